# A new cluster, restored from the latest backup in the location. It serves clients after all data is
# loaded. The number of nodes, replicas and partitions can differ from the original.
apiVersion: ringkv.dev/v1alpha1
kind: KVCluster
metadata:
  name: shop-b
spec:
  nodes: 6
  restore:
    url: s3://acme-backups/shop
    secretName: shop-bucket
    # cluster: shop/shop   # required if the location has backups of several clusters
