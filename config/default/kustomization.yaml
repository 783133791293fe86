# Installs the operator without Helm:
#
#   kubectl apply --server-side -k config/default
#
# First set newName and newTag below to the image that `make push` prints. That image also becomes the
# default for new KVClusters. If you change the image in an overlay instead, also set DEFAULT_IMAGE there.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ringkv-system
resources:
  - ../crd
  - ../rbac
  - ../manager
  - ../policy # needs Kubernetes 1.30 or later: remove this line on 1.29
images:
  - name: ringkv
    newName: ghcr.io/ringkv/ringkv
    newTag: 0.6.0
replacements:
  - source:
      kind: Deployment
      name: ringkv-manager
      fieldPath: spec.template.spec.containers.[name=manager].image
    targets:
      - select:
          kind: Deployment
          name: ringkv-manager
        fieldPaths:
          - spec.template.spec.containers.[name=manager].env.[name=DEFAULT_IMAGE].value
