# Flux resources for the operator and for a directory of KVClusters. See docs/operate/gitops.md.
apiVersion: source.toolkit.fluxcd.io/v1
kind: OCIRepository
metadata:
  name: ringkv
  namespace: flux-system
spec:
  interval: 1h
  url: oci://registry.example.com/team/charts/ringkv
  ref:
    tag: VERSION # `make push` prints the URL and the version
  layerSelector:
    mediaType: application/vnd.cncf.helm.chart.content.v1.tar+gzip
    operation: copy
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: ringkv
  namespace: flux-system
spec:
  interval: 1h
  releaseName: ringkv
  targetNamespace: ringkv-system
  chartRef:
    kind: OCIRepository
    name: ringkv
  install:
    createNamespace: true
    crds: CreateReplace
  upgrade:
    crds: CreateReplace # by default, CRDs are not upgraded
---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: shop-data
  namespace: flux-system
spec:
  interval: 10m
  retryInterval: 1m # until the operator's CRDs exist
  sourceRef:
    kind: GitRepository
    name: flux-system
  path: ./data
  targetNamespace: shop
  prune: true
  wait: true # for the Ready condition of each KVCluster and KVUser
  timeout: 30m # long enough for a rolling restart or a rebalance
