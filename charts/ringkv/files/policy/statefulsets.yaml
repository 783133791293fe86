# Prevents users and autoscalers from scaling or deleting the StatefulSet of a KVCluster, which would
# stop nodes before their data has moved. Changes to labels and annotations and `kubectl rollout restart`
# are allowed, as is every operation in a namespace that is being deleted.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: ringkv-statefulsets
spec:
  # The policy only guards against mistakes, so an error in the policy must not block requests.
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE, DELETE]
        resources: [statefulsets, statefulsets/scale]
  matchConditions:
    # A Scale object has no labels, so match its pod selector instead.
    - name: of-a-kvcluster
      expression: >-
        request.?subResource.orValue('') == 'scale'
        ? oldObject.status.selector.contains('app.kubernetes.io/component=node,') && oldObject.status.selector.contains('app.kubernetes.io/name=ringkv')
        : oldObject.metadata.?labels[?'app.kubernetes.io/managed-by'].orValue('') == 'ringkv-operator'
  variables:
    - name: scales
      expression: request.?subResource.orValue('') == 'scale'
    - name: byOperator
      expression: request.userInfo.username.endsWith(':ringkv-manager')
    # The garbage collector and the namespace controller.
    - name: byKubernetes
      expression: request.userInfo.username == 'system:kube-controller-manager' || 'system:serviceaccounts:kube-system' in request.userInfo.?groups.orValue([])
    - name: inDeletedNamespace
      expression: has(namespaceObject.metadata.deletionTimestamp)
    - name: kvcluster
      expression: "'kvcluster/' + oldObject.metadata.name + ' --namespace ' + oldObject.metadata.namespace"
  validations:
    - expression: request.operation != 'DELETE' || variables.byOperator || variables.byKubernetes || variables.inDeletedNamespace
      messageExpression: "'this StatefulSet is managed by a KVCluster, and deleting it would stop all nodes. To delete the cluster, run: kubectl delete ' + variables.kvcluster"
    # A Scale object omits spec.replicas when it is 0.
    - expression: "!variables.scales || variables.byOperator || object.spec.?replicas.orValue(0) == oldObject.spec.?replicas.orValue(0)"
      messageExpression: >-
        'this StatefulSet is managed by a KVCluster, which must move data off a node before stopping it. ' + (object.spec.?replicas.orValue(0) == 0
        ? 'To stop all nodes, set spec.stopped: kubectl edit ' + variables.kvcluster
        : 'To scale it, run: kubectl scale ' + variables.kvcluster + ' --replicas=' + string(object.spec.replicas))
    - expression: >-
        request.operation == 'DELETE' || variables.scales || variables.byOperator ||
        (object.spec.replicas == oldObject.spec.replicas &&
        object.spec.updateStrategy == oldObject.spec.updateStrategy &&
        object.spec.?persistentVolumeClaimRetentionPolicy == oldObject.spec.?persistentVolumeClaimRetentionPolicy &&
        object.spec.?ordinals == oldObject.spec.?ordinals &&
        object.spec.template.metadata.labels == oldObject.spec.template.metadata.labels &&
        object.spec.template.spec == oldObject.spec.template.spec)
      messageExpression: "'this StatefulSet is managed by a KVCluster, and the operator would revert the change. Edit the KVCluster instead: kubectl edit ' + variables.kvcluster"
