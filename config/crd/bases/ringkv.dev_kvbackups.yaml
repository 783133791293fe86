---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: kvbackups.ringkv.dev
spec:
  group: ringkv.dev
  names:
    categories:
    - ringkv
    kind: KVBackup
    listKind: KVBackupList
    plural: kvbackups
    shortNames:
    - kvb
    singular: kvbackup
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Name of the KVCluster
      jsonPath: .spec.cluster
      name: Cluster
      type: string
    - description: Age of the backup
      jsonPath: .status.taken
      name: Taken
      type: date
    - description: Number of keys
      jsonPath: .status.keys
      name: Keys
      type: integer
    - description: Size of keys and values
      jsonPath: .status.size
      name: Size
      type: string
    - description: Time since the last verification
      jsonPath: .status.verified
      name: Verified
      type: date
    - description: True if the backup can be restored
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      priority: 1
      type: string
    - description: Reason of the Ready condition
      jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      priority: 1
      type: string
    - description: Name to use in spec.restore.backup
      jsonPath: .status.backup
      name: Backup
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          KVBackup represents a backup of a KVCluster in the same namespace. Create a KVBackup to take an
          on-demand backup. The operator creates one for every other backup. Deleting a KVBackup deletes
          its backup, unless the deletion includes the latest backup or would leave fewer than
          spec.backup.keep.atLeast. The annotation ringkv.dev/delete-backup: "true" overrides this
          safeguard. Deleting the KVCluster or the namespace never deletes a backup.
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
            description: Identifies the backup.
            properties:
              backup:
                description: Name of the backup in the backup location. Defaults to
                  the name of the KVBackup.
                maxLength: 63
                pattern: ^[A-Za-z0-9][-A-Za-z0-9_.]*$
                type: string
              cluster:
                description: Name of a KVCluster in the same namespace. That cluster
                  must have spec.backup set.
                maxLength: 52
                minLength: 1
                type: string
            required:
            - cluster
            type: object
            x-kubernetes-validations:
            - message: 'the spec of a KVBackup is immutable: create a new KVBackup
                instead'
              rule: self == oldSelf
          status:
            default:
              observedGeneration: -1
            description: Most recently observed state of the backup.
            properties:
              backup:
                description: The backup as CLUSTERID/NAME, for use in spec.restore.backup
                  of a new KVCluster.
                type: string
              conditions:
                description: The Ready condition is True if the backup is complete
                  and can be restored.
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
              keys:
                description: Number of keys.
                format: int64
                type: integer
              observedGeneration:
                description: Generation of the spec that this status reflects.
                format: int64
                type: integer
              size:
                description: Total size of the keys and values, in human-readable
                  form.
                type: string
              storedBytes:
                description: Storage used by the backup, in bytes.
                format: int64
                type: integer
              taken:
                description: |-
                  Snapshot time. The backup contains every write acknowledged before this time, and none that
                  started after it.
                format: date-time
                type: string
              url:
                description: 'Backup location: the KVCluster''s spec.backup.url when
                  the backup was taken.'
                type: string
              verified:
                description: Time when the backup was last verified.
                format: date-time
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: the name of a backup must have at most 63 characters
          rule: has(self.spec.backup) || self.metadata.name.size() <= 63
    served: true
    storage: true
    subresources:
      status: {}
