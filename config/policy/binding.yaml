apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: ringkv-statefulsets
spec:
  policyName: ringkv-statefulsets
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: ringkv-data
spec:
  policyName: ringkv-data
  validationActions: [Deny]
