# Prevents users from deleting the volume claims and the cluster record that a KVCluster uses. The operator marks
# them, and removes the marks when a node has left or the KVCluster is deleted. Every operation in a namespace that
# is being deleted is allowed.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: ringkv-data
spec:
  # The policy only guards against mistakes, so an error in the policy must not block requests.
  failurePolicy: Ignore
  matchConstraints:
    objectSelector:
      matchLabels:
        app.kubernetes.io/name: ringkv
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [DELETE]
        resources: [persistentvolumeclaims, configmaps]
  matchConditions:
    - name: in-use
      expression: >-
        'ringkv.dev/holds-data' in oldObject.metadata.?finalizers.orValue([]) ||
        oldObject.metadata.?annotations[?'ringkv.dev/in-use'].orValue('') == 'true'
    - name: not-exempt
      expression: oldObject.metadata.?annotations[?'ringkv.dev/allow-deletion'].orValue('') != 'true'
  variables:
    - name: byOperator
      expression: request.userInfo.username.endsWith(':ringkv-manager')
    # The garbage collector and the namespace controller.
    - name: byKubernetes
      expression: request.userInfo.username == 'system:kube-controller-manager' || 'system:serviceaccounts:kube-system' in request.userInfo.?groups.orValue([])
    - name: inDeletedNamespace
      expression: has(namespaceObject.metadata.deletionTimestamp)
    - name: cluster
      expression: oldObject.metadata.labels['app.kubernetes.io/instance']
  validations:
    - expression: variables.byOperator || variables.byKubernetes || variables.inDeletedNamespace
      messageExpression: >-
        (request.resource.resource == 'configmaps'
        ? 'this ConfigMap is the record of KVCluster ' + variables.cluster + '. '
        : 'this claim holds data of KVCluster ' + variables.cluster + '. To give its node an empty volume, run: kubectl kv --namespace ' +
        request.namespace + ' replacevolume ' + oldObject.metadata.name.substring(5) + '. ') +
        'To delete the cluster, first run: kubectl delete kvcluster/' + variables.cluster + ' --namespace ' + request.namespace +
        '. To delete only this object, which the operator then replaces, annotate it with ringkv.dev/allow-deletion=true'
