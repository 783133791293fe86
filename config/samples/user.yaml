# An ACL user of the KVCluster demo, for one application. The operator stores the password and the
# connection details in the Secret checkout-kv.
apiVersion: ringkv.dev/v1alpha1
kind: KVUser
metadata:
  name: checkout
spec:
  cluster: demo
  rules: "~cart:* %R~price:* +@read +@write +@connection -@dangerous"
