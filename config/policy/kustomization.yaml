apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - statefulsets.yaml # the chart has copies of the policies in files/policy
  - data.yaml
  - binding.yaml
