# Nightly backups to an S3 bucket, kept for two weeks. The Secret shop-bucket must have the keys
# AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
apiVersion: ringkv.dev/v1alpha1
kind: KVCluster
metadata:
  name: shop
spec:
  backup:
    url: s3://acme-backups/shop
    secretName: shop-bucket
    schedule: "0 3 * * *" # UTC
    keep:
      days: 14
      atLeast: 3
    log:
      every: 10s # for point-in-time recovery
    verify: Weekly
---
# An on-demand backup.
apiVersion: ringkv.dev/v1alpha1
kind: KVBackup
metadata:
  name: before-release
spec:
  cluster: shop
