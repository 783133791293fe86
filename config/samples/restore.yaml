# A new cluster that begins with the newest backup in the place. Clients are served when all of it is
# there. The number of nodes, copies and partitions may be another one than before.
apiVersion: ringkv.dev/v1alpha1
kind: KVCluster
metadata:
  name: shop-b
spec:
  nodes: 5
  access: {}
  restore:
    url: s3://acme-backups/shop
    secretName: shop-bucket
    # cluster: shop/shop   # required if the location has backups of several clusters
