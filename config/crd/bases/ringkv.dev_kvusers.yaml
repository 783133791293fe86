---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  labels:
    servicebinding.io/provisioned-service: "true"
  name: kvusers.ringkv.dev
spec:
  group: ringkv.dev
  names:
    categories:
    - ringkv
    kind: KVUser
    listKind: KVUserList
    plural: kvusers
    shortNames:
    - kvu
    singular: kvuser
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Name of the KVCluster
      jsonPath: .spec.cluster
      name: Cluster
      type: string
    - description: True if the user can authenticate on all nodes
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Reason of the Ready condition
      jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - description: Secret with the user's password
      jsonPath: .status.secretName
      name: Secret
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          KVUser is an ACL user of a KVCluster in the same namespace, typically for one application. The
          name of the KVUser is the username.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: Desired state of the user.
            properties:
              cluster:
                description: Name of a KVCluster in the same namespace. Cannot be
                  changed.
                maxLength: 52
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: 'cluster cannot be changed: create a new KVUser instead'
                  rule: self == oldSelf
              databases:
                description: |-
                  Databases that the user may access. The list applies to all rules, including selectors, which then
                  cannot contain `db=`, `alldbs` or `resetdbs`. If unset, only the rules limit the databases.
                items:
                  format: int32
                  maximum: 15
                  minimum: 0
                  type: integer
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-type: set
              rules:
                description: |-
                  Permissions of the user as Redis ACL rules, such as "~cart:* +@read +@write +@connection
                  -@dangerous". Passwords and flags such as `on` and `nopass` are not allowed. If unset, the user
                  has no permissions.
                maxLength: 16384
                type: string
              secretMetadata:
                description: Additional labels and annotations for that Secret, if
                  the operator created it.
                properties:
                  annotations:
                    additionalProperties:
                      type: string
                    description: Additional annotations.
                    maxProperties: 64
                    type: object
                    x-kubernetes-validations:
                    - message: 'annotations must not contain ringkv.dev/*: the operator
                        uses these annotations'
                      rule: self.all(k, !k.startsWith('ringkv.dev/'))
                  labels:
                    additionalProperties:
                      type: string
                    description: Additional labels.
                    maxProperties: 64
                    type: object
                    x-kubernetes-validations:
                    - message: 'labels must not contain ringkv.dev/* or the app.kubernetes.io
                        labels name, instance, component and managed-by: the operator
                        sets them'
                      rule: self.all(k, !k.startsWith('ringkv.dev/') && !(k in ['app.kubernetes.io/name',
                        'app.kubernetes.io/instance', 'app.kubernetes.io/component',
                        'app.kubernetes.io/managed-by']))
                type: object
              secretName:
                description: |-
                  Name of the Secret that holds the user's `password` and, during a rotation, `previousPassword`.
                  Defaults to NAME-kv. If the Secret does not exist, the operator creates it with a random
                  password and the connection details. Its keys are then username, password, host, port, uri, type,
                  provider and, if the cluster has spec.tls, ca.crt.
                maxLength: 253
                minLength: 1
                type: string
            required:
            - cluster
            type: object
          status:
            default:
              observedGeneration: -1
            description: Most recently observed state of the user.
            properties:
              binding:
                description: Secret that a ServiceBinding projects into a workload.
                properties:
                  name:
                    description: Name of the Secret.
                    type: string
                required:
                - name
                type: object
              conditions:
                description: |-
                  The Ready condition is True if the user can authenticate on all nodes and has the permissions in
                  the spec.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              observedGeneration:
                description: Generation of the spec that this status reflects.
                format: int64
                type: integer
              revision:
                description: Revision of the cluster's user list in which this user
                  was applied.
                format: int64
                type: integer
              secretName:
                description: Name of the Secret that holds the user's password.
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: the name of a user must have at most 128 characters
          rule: self.metadata.name.size() <= 128
    served: true
    storage: true
    subresources:
      status: {}
