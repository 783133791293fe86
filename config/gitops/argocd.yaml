# Argo CD Applications for the operator and for a directory of KVClusters. See docs/operate/gitops.md.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: ringkv
  namespace: argocd
spec:
  project: default
  source:
    repoURL: registry.example.com/team/charts
    chart: ringkv
    targetRevision: VERSION # `make push` prints the URL and the version
  destination:
    server: https://kubernetes.default.svc
    namespace: ringkv-system
  syncPolicy:
    automated:
      selfHeal: true # without prune, because deleting a CRD deletes its resources
    syncOptions: [CreateNamespace=true]
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: shop-data
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example.com/shop/deploy.git
    path: data
    targetRevision: main
  destination:
    server: https://kubernetes.default.svc
    namespace: shop
  syncPolicy:
    automated:
      prune: true
      selfHeal: true
    syncOptions: [CreateNamespace=true, SkipDryRunOnMissingResource=true]
    retry: # until the operator's CRDs exist
      limit: 10
