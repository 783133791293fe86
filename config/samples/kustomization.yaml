apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - autoscaler.yaml
  - backup.yaml
  - minimal.yaml
  - production.yaml
  - restore.yaml
  - single.yaml
  - user.yaml
