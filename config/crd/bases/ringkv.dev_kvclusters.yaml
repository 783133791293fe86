---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  labels:
    servicebinding.io/provisioned-service: "true"
  name: kvclusters.ringkv.dev
spec:
  group: ringkv.dev
  names:
    categories:
    - ringkv
    kind: KVCluster
    listKind: KVClusterList
    plural: kvclusters
    shortNames:
    - kvc
    singular: kvcluster
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Number of nodes that the spec calls for
      jsonPath: .status.desiredNodes
      name: Desired
      type: integer
    - description: Number of nodes whose pods are ready
      jsonPath: .status.readyNodes
      name: Up
      type: integer
    - description: Replication factor
      jsonPath: .status.replicationFactor
      name: RF
      type: integer
    - description: True if the cluster matches its spec, accepts writes and has all
        its replicas
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Reason of the Ready condition
      jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - description: Progress of the rebalance
      jsonPath: .status.rebalance.progress
      name: Rebalance
      type: string
    - description: True if every key can be read and written
      jsonPath: .status.conditions[?(@.type=="Available")].status
      name: Available
      type: string
    - description: 'Authentication mode: Required, Optional or Open'
      jsonPath: .status.access.mode
      name: Access
      type: string
    - description: Role in the replication to a standby
      jsonPath: .status.standby.role
      name: Role
      type: string
    - description: Reason of the Degraded condition
      jsonPath: .status.conditions[?(@.type=="Degraded")].reason
      name: Degraded
      priority: 1
      type: string
    - description: Age of the latest backup
      jsonPath: .status.backup.last
      name: Backup
      priority: 1
      type: date
    - description: Container image of the nodes
      jsonPath: .status.image
      name: Image
      priority: 1
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          KVCluster is a Redis-compatible, replicated key-value store. Each of its nodes is a pod with its
          own volume, and each key is replicated to several nodes.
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
            default: {}
            description: Desired state of the cluster.
            properties:
              access:
                description: |-
                  Client authentication. If unset, a new cluster requires the password in the Secret NAME-access,
                  which the operator creates, and an existing cluster keeps its settings, which are in
                  `status.access.default`. Only `mode: Open` opens a cluster to clients without a password.
                properties:
                  metrics:
                    default: Open
                    description: |-
                      Whether the nodes' metrics endpoint requires authentication. Changing it triggers a rolling
                      restart.
                      Open: anyone can read the metrics.
                      Required: only users with permission to run INFO can read them.
                    enum:
                    - Open
                    - Required
                    type: string
                  mode:
                    default: Required
                    description: |-
                      Whether clients must authenticate. Changes take effect immediately.
                      Required: clients must authenticate.
                      Optional: credentials are checked, but clients that send none are still served. Use this while
                      you distribute passwords to the applications of a running cluster.
                      Open: every client has full access, and any password is accepted.
                    enum:
                    - Open
                    - Optional
                    - Required
                    type: string
                  secretMetadata:
                    description: Additional labels and annotations for that Secret,
                      if the operator created it.
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: Additional annotations.
                        maxProperties: 64
                        type: object
                        x-kubernetes-validations:
                        - message: 'annotations must not contain ringkv.dev/*: the
                            operator uses these annotations'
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
                          rule: self.all(k, !k.startsWith('ringkv.dev/') && !(k in
                            ['app.kubernetes.io/name', 'app.kubernetes.io/instance',
                            'app.kubernetes.io/component', 'app.kubernetes.io/managed-by']))
                    type: object
                  secretName:
                    description: |-
                      Name of the Secret that holds the password of the user "default", which has full access. Its
                      `password` key must have at least 16 characters. To rotate the password without downtime, keep
                      the old one in `previousPassword` until no application uses it. Defaults to NAME-access. If the
                      Secret does not exist, the operator creates it with a random password. If you change the name,
                      the cluster keeps using the previous Secret until you have created the new one.
                    maxLength: 253
                    minLength: 1
                    type: string
                type: object
              backup:
                description: |-
                  Location, schedule and retention of backups. If unset, no backups are taken. The nodes take
                  backups online. If the location is unreachable, the cluster keeps serving and the BackedUp
                  condition reports the problem.
                properties:
                  encryption:
                    description: Server-side encryption settings for the object store.
                    properties:
                      kmsKey:
                        description: |-
                          KMS key to encrypt backups with, such as alias/backups, or on Azure an encryption scope. If
                          unset, the bucket's default encryption applies.
                        maxLength: 2048
                        type: string
                    type: object
                  endpoint:
                    description: |-
                      Endpoint of the object store, such as https://s3.example.com or
                      https://ACCOUNT.blob.core.windows.net. Omit it for Amazon S3 and Google Cloud Storage.
                    maxLength: 512
                    type: string
                    x-kubernetes-validations:
                    - message: endpoint must be a URL such as https://s3.example.com,
                        without the bucket
                      rule: self.matches('^https?://[^/?# ]+/?$')
                  final:
                    description: |-
                      If true, a final backup is taken before the volumes are deleted with the KVCluster
                      (storage.whenDeleted: Delete). Writes made after this backup starts are lost, so stop your
                      clients first. If the backup does not complete within ten minutes, the KVCluster is deleted but
                      the volumes are kept.
                    type: boolean
                  keep:
                    default: {}
                    description: Retention policy for backups.
                    properties:
                      atLeast:
                        default: 3
                        description: Minimum number of good backups to keep, regardless
                          of their age.
                        format: int32
                        maximum: 1000
                        minimum: 1
                        type: integer
                      days:
                        default: 14
                        description: Number of days after which a backup is deleted.
                          0 keeps backups forever.
                        format: int32
                        maximum: 36500
                        minimum: 0
                        type: integer
                    type: object
                  log:
                    description: 'Log archiving, for point-in-time recovery. It is
                      on unless you set `log: {disabled: true}`.'
                    properties:
                      disabled:
                        description: If true, the log is not archived. You can then
                          restore only to the time of a backup.
                        type: boolean
                      every:
                        default: 10s
                        description: |-
                          Interval at which each node uploads its recent writes. If the whole cluster is lost, writes
                          since the last upload are lost with it. A shorter interval means more requests, which object
                          stores charge for.
                        type: string
                        x-kubernetes-validations:
                        - message: log.every must be between 2s and 1h
                          rule: duration(self) >= duration('2s') && duration(self)
                            <= duration('1h')
                    type: object
                  region:
                    description: Region of an S3 bucket. Set it only if automatic
                      detection fails.
                    maxLength: 64
                    type: string
                  schedule:
                    default: 0 3 * * *
                    description: |-
                      Backup schedule in cron format (minute, hour, day of month, month, day of week), in UTC. An
                      empty string disables scheduled backups. You can still take one by creating a KVBackup or
                      running `kubectl kv backup now`.
                    maxLength: 100
                    type: string
                    x-kubernetes-validations:
                    - message: schedule must have five fields separated by single
                        spaces (minute, hour, day, month, weekday), such as 0 3 *
                        * *; seconds and macros such as @daily are not supported
                      rule: self == '' || self.matches('^[^ ]+( [^ ]+){4}$')
                    - message: 'schedule has an invalid value: use minute 0-59, hour
                        0-23, day 1-31, month 1-12 or JAN-DEC, weekday 0-6 or SUN-SAT
                        (0 is Sunday)'
                      rule: self.split(' ').size() != 5 || [0, 1, 2, 3, 4].all(i,
                        self.split(' ')[i].matches('^(([*]|N(-N)?)(/[1-9][0-9]*)?(,|$))+$'.replace('N',
                        ['[0-5]?[0-9]', '([01]?[0-9]|2[0-3])', '(0?[1-9]|[12][0-9]|3[01])',
                        '(0?[1-9]|1[0-2]|[A-Za-z]{3})', '([0-6]|[A-Za-z]{3})'][i])))
                  secretName:
                    description: |-
                      Name of a Secret in the KVCluster's namespace with the credentials: the keys AWS_ACCESS_KEY_ID
                      and AWS_SECRET_ACCESS_KEY for S3, a service account's key.json for Google, or AZURE_STORAGE_KEY
                      for Azure. The nodes reload updated credentials within two minutes, without a restart. Changing
                      the name triggers a rolling restart. If unset, the pods use their workload identity; see
                      serviceAccountAnnotations.
                    maxLength: 253
                    minLength: 1
                    type: string
                  url:
                    description: |-
                      Backup location: s3://BUCKET for Amazon S3 and compatible object stores, gs://BUCKET for Google
                      Cloud Storage or azblob://CONTAINER for Azure Blob Storage, each with an optional /PREFIX, or
                      file:///PATH for a directory on the volume named by volumeClaimName. Several clusters can share a
                      location.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  verify:
                    default: Weekly
                    description: How often to read the latest backup in full, to verify
                      that it can be restored.
                    enum:
                    - Never
                    - Daily
                    - Weekly
                    - Monthly
                    type: string
                  volumeClaimName:
                    description: |-
                      Name of a ReadWriteMany PersistentVolumeClaim in the KVCluster's namespace, which all pods
                      mount. Required for a file:// URL, and not allowed otherwise. Changing it triggers a rolling
                      restart.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - url
                type: object
                x-kubernetes-validations:
                - message: url must be s3://BUCKET, gs://BUCKET or azblob://CONTAINER,
                    with an optional /PREFIX, or file:///PATH for a directory on the
                    volume named by volumeClaimName
                  rule: self.url.matches('^((s3://[a-z0-9][-a-z0-9.]{1,61}|gs://[a-z0-9][-a-z0-9._]{1,220}|azblob://[a-z0-9][-a-z0-9]{1,61})[a-z0-9](/[^?#]*)?|file:///[^?#]*)$')
                - message: 'a file:// url and volumeClaimName must be set together:
                    the directory is on that volume, which all pods mount'
                  rule: self.url.startsWith('file:') == has(self.volumeClaimName)
                - message: endpoint, region and secretName do not apply to a file://
                    url
                  rule: '!self.url.startsWith(''file:'') || (!has(self.endpoint) &&
                    !has(self.region) && !has(self.secretName))'
              compaction:
                default: {}
                description: |-
                  Thresholds at which a partition's log is replaced by a snapshot. To limit snapshot writes, a
                  partition with more than 16 MiB of data also waits until its log is half the size of the data
                  above 16 MiB.
                properties:
                  bytes:
                    anyOf:
                    - type: integer
                    - type: string
                    default: 16Mi
                    description: Size of the log that triggers a snapshot.
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: 'compaction.bytes must be at least 64Ki: a number without
                        a unit means bytes (write 16Mi, not 16)'
                      rule: quantity(string(self)).compareTo(quantity('64Ki')) >=
                        0
                  operations:
                    default: 100000
                    description: Number of writes in the log that triggers a snapshot.
                    format: int64
                    minimum: 100
                    type: integer
                type: object
              databases:
                description: |-
                  How database 0 is stored. Databases 1 to 15 are always stored
                  in a single partition each, where multi-key commands, transactions and scripts are faster.
                  Spread: database 0 is sharded across all nodes.
                  Whole: database 0 is also stored in a single partition. Its multi-key operations
                  are then faster, but its data must fit on one node.
                  If unset, a new cluster is Spread and an existing one keeps its layout. When the value changes,
                  commands in database 0 wait while its keys move.
                enum:
                - Spread
                - Whole
                type: string
              drill:
                description: |-
                  If true, the volumes are a copy for a recovery drill. The cluster serves its clients, but never
                  writes to the backup location or contacts a primary or standby, even if the original is down.
                type: boolean
              eviction:
                description: |-
                  Which keys are deleted when memory is full. Changes take effect immediately. By default, no key is
                  evicted. Eviction needs a memory limit in `resources`.
                properties:
                  databases:
                    description: |-
                      Databases with a policy of their own. If unset, clients can choose them with CONFIG SET
                      maxmemory-policy-databases.
                    items:
                      description: DatabaseEviction is the eviction policy of one
                        database.
                      properties:
                        number:
                          description: Number of the database, as in SELECT.
                          format: int32
                          maximum: 15
                          minimum: 0
                          type: integer
                        policy:
                          description: Policy of the database.
                          enum:
                          - noeviction
                          - allkeys-lfu
                          - allkeys-lru
                          - allkeys-lrm
                          - allkeys-random
                          - volatile-lfu
                          - volatile-lru
                          - volatile-lrm
                          - volatile-random
                          - volatile-ttl
                          type: string
                      required:
                      - number
                      - policy
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - number
                    x-kubernetes-list-type: map
                  policy:
                    description: |-
                      Policy of the databases that are not listed in `databases`. Use allkeys-lfu for most caches.
                      If unset, clients can choose it with CONFIG SET maxmemory-policy, and the default is noeviction.
                    enum:
                    - noeviction
                    - allkeys-lfu
                    - allkeys-lru
                    - allkeys-lrm
                    - allkeys-random
                    - volatile-lfu
                    - volatile-lru
                    - volatile-lrm
                    - volatile-random
                    - volatile-ttl
                    type: string
                type: object
              externalAccess:
                description: |-
                  Creates a Service for each node, named POD-ext, for Redis Cluster clients outside Kubernetes.
                  Clients that connect through these Services are redirected to the addresses in
                  status.members[].externalAddress. If spec.tls is set, they must use TLS. Adding or removing this
                  field triggers a rolling restart; changing it does not.
                properties:
                  firstNodePort:
                    description: Node port of pod 0. Pod N uses this port plus N.
                      If unset, Kubernetes chooses the ports.
                    format: int32
                    maximum: 65535
                    minimum: 1
                    type: integer
                  host:
                    description: |-
                      Host name or IPv4 address that the nodes announce, without a port. $(POD_NAME) is replaced with
                      the name of the pod. Defaults to the address of the load balancer, or with type NodePort to the
                      IP address of the pod's Kubernetes node.
                    maxLength: 253
                    type: string
                    x-kubernetes-validations:
                    - message: externalAccess.host must be a host name or IPv4 address
                        without a port, such as $(POD_NAME).kv.example.com
                      rule: self.matches('^([A-Za-z0-9.-]|[$][(]POD_NAME[)])+$')
                  loadBalancerClass:
                    description: |-
                      Load balancer implementation, as in the Service field of the same name. Changing it recreates
                      the Services.
                    maxLength: 253
                    type: string
                  loadBalancerSourceRanges:
                    description: Client IP ranges that the load balancers accept,
                      such as 10.0.0.0/8. If unset, they accept all.
                    items:
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  serviceMetadata:
                    description: |-
                      Additional labels and annotations for the Services. $(POD_NAME) in a value is replaced with the
                      name of the pod.
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: Additional annotations.
                        maxProperties: 64
                        type: object
                        x-kubernetes-validations:
                        - message: 'annotations must not contain ringkv.dev/*: the
                            operator uses these annotations'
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
                          rule: self.all(k, !k.startsWith('ringkv.dev/') && !(k in
                            ['app.kubernetes.io/name', 'app.kubernetes.io/instance',
                            'app.kubernetes.io/component', 'app.kubernetes.io/managed-by']))
                    type: object
                  type:
                    description: |-
                      Type of the Services.
                      NodePort: each node has its own port on the Kubernetes nodes.
                      LoadBalancer: each node has its own load balancer, on port 6381.
                    enum:
                    - NodePort
                    - LoadBalancer
                    type: string
                required:
                - type
                type: object
                x-kubernetes-validations:
                - message: externalAccess.firstNodePort requires externalAccess.type
                    NodePort
                  rule: '!has(self.firstNodePort) || self.type == ''NodePort'''
                - message: externalAccess.loadBalancerClass and loadBalancerSourceRanges
                    require externalAccess.type LoadBalancer
                  rule: self.type == 'LoadBalancer' || !(has(self.loadBalancerClass)
                    || has(self.loadBalancerSourceRanges))
                - message: 'each load balancer has its own address: externalAccess.host
                    must contain $(POD_NAME)'
                  rule: self.type != 'LoadBalancer' || !has(self.host) || self.host.contains('$(POD_NAME)')
              failover:
                default: {}
                description: Behavior when a partition loses its quorum.
                properties:
                  onQuorumLoss:
                    default: Wait
                    description: |-
                      What to do when a majority of a partition's replicas are down and do not return. Changes take
                      effect immediately.
                      Wait: the partition is unavailable for reads and writes until a majority is back.
                      PromoteSurvivor: after two minutes, a surviving replica continues alone if it is certain to have
                      every acknowledged write. With replicationFactor 2, both replicas qualify. The partition has no
                      redundancy until the other replica returns or is replaced.
                    enum:
                    - Wait
                    - PromoteSurvivor
                    type: string
                type: object
              follow:
                description: |-
                  Follow makes a new cluster the standby of a primary, unless restore is set. It never changes the role of an existing
                  cluster: on a primary, it names the cluster to follow after a switchover.
                properties:
                  address:
                    description: Address is the URL of the primary's HTTP port, from
                      which the standby streams the log directly.
                    maxLength: 512
                    type: string
                    x-kubernetes-validations:
                    - message: address must be a URL such as https://shop.east.example.com:8443
                      rule: self.matches('^https?://[^/?#@ ]+/?$')
                  cluster:
                    description: 'Cluster selects the primary if the location has
                      backups of several clusters: an ID, NAME or NAMESPACE/NAME.'
                    maxLength: 320
                    type: string
                  endpoint:
                    description: Endpoint is the primary's spec.backup.endpoint.
                    maxLength: 512
                    type: string
                    x-kubernetes-validations:
                    - message: endpoint must be a URL such as https://s3.example.com,
                        without the bucket
                      rule: self.matches('^https?://[^/?# ]+/?$')
                  loginSecretName:
                    description: LoginSecretName is a Secret with the keys user, password
                      and ca.crt for the address. Each is optional.
                    maxLength: 253
                    type: string
                  region:
                    description: Region is the bucket's region, if it is not detected.
                    maxLength: 64
                    type: string
                  secretName:
                    description: SecretName is a Secret with credentials for the bucket.
                      The default is spec.backup.secretName.
                    maxLength: 253
                    type: string
                  url:
                    description: URL is the primary's spec.backup.url. The primary
                      must archive its log.
                    maxLength: 1024
                    type: string
                    x-kubernetes-validations:
                    - message: url must be s3://BUCKET, gs://BUCKET or azblob://CONTAINER,
                        with an optional /PREFIX
                      rule: self.matches('^(s3://[a-z0-9][-a-z0-9.]{1,61}|gs://[a-z0-9][-a-z0-9._]{1,220}|azblob://[a-z0-9][-a-z0-9]{1,61})[a-z0-9](/[^?#]*)?$')
                type: object
                x-kubernetes-validations:
                - message: set url to the primary's backup location, address to its
                    HTTP port, or both
                  rule: has(self.url) || has(self.address)
                - message: endpoint, region, secretName and cluster require url
                  rule: has(self.url) || !(has(self.endpoint) || has(self.region)
                    || has(self.secretName) || has(self.cluster))
                - message: loginSecretName requires address
                  rule: has(self.address) || !has(self.loginSecretName)
              holdFormat:
                description: |-
                  Keeps the cluster's current log format, so that an upgrade can be rolled back. Set it before you
                  change `image`, or at the same time. Commands that need a newer format are rejected until you
                  finalize the upgrade by setting this field to false, which cannot be undone. By default, the
                  format is raised as soon as all nodes support it.
                type: boolean
              image:
                description: |-
                  Container image of the nodes. Changing it triggers a rolling upgrade. If unset, a new cluster
                  uses the operator's default image, and keeps that image when the operator is upgraded. If you
                  remove this field later, the nodes run `status.fallbackImage`, the last image that worked on all
                  of them. Removing the field therefore rolls back a failed upgrade. To roll back a completed
                  upgrade, set the previous image. The operator refuses an image that cannot read the cluster's log
                  format, so set `holdFormat` before you upgrade.
                maxLength: 512
                type: string
              imagePullSecrets:
                description: Secrets with credentials for pulling the image. Changing
                  them triggers a rolling restart.
                items:
                  description: |-
                    LocalObjectReference contains enough information to let you locate the
                    referenced object inside the same namespace.
                  properties:
                    name:
                      default: ""
                      description: |-
                        Name of the referent.
                        This field is effectively required, but due to backwards compatibility is
                        allowed to be empty. Instances of this type with an empty value here are
                        almost certainly wrong.
                        More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                      type: string
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              keyGroups:
                description: |-
                  Rules that keep related keys of database 0 in one partition, such as "bull:*:". The start of a
                  key that a rule matches acts as its hash tag, and * matches one segment. When the rules change,
                  commands on the affected keys wait while those move. They have no effect with databases: Whole.
                items:
                  maxLength: 128
                  minLength: 1
                  pattern: ^[^\x00-\x1f\x7f-\x9f]*$
                  type: string
                  x-kubernetes-validations:
                  - message: 'a key group rule cannot contain ** or braces: give the
                      start that related keys share, such as bull:*:'
                    rule: '!self.contains(''**'') && !self.contains(''{'') && !self.contains(''}'')'
                maxItems: 64
                type: array
                x-kubernetes-list-type: set
              maxLoss:
                description: Maximum replication lag of the standby. Above it, the
                  primary rejects writes, which limits data loss in a failover.
                maxLength: 32
                type: string
                x-kubernetes-validations:
                - message: maxLoss must be at least 10s
                  rule: duration(self) >= duration('10s')
              minReadySeconds:
                default: 35
                description: |-
                  Seconds that a new pod must have been ready before it is given leadership, and before a rolling
                  restart or a drain stops the next pod. It must cover the time that DNS caches and load balancers
                  take to learn the pod's address.
                format: int32
                maximum: 3600
                minimum: 0
                type: integer
              networkPolicy:
                description: |-
                  If set, the operator creates a NetworkPolicy for the pods. Some network plugins do not enforce
                  policies; spec.access and spec.peerTLS protect the cluster regardless.
                properties:
                  clients:
                    description: |-
                      Pods, namespaces or IP blocks that may connect to the client ports, in the format of a
                      NetworkPolicy's `from` field.
                    items:
                      description: |-
                        NetworkPolicyPeer describes a peer to allow traffic to/from. Only certain combinations of
                        fields are allowed
                      properties:
                        ipBlock:
                          description: |-
                            ipBlock defines policy on a particular IPBlock. If this field is set then
                            neither of the other fields can be.
                          properties:
                            cidr:
                              description: |-
                                cidr is a string representing the IPBlock
                                Valid examples are "192.168.1.0/24" or "2001:db8::/64"
                              type: string
                            except:
                              description: |-
                                except is a slice of CIDRs that should not be included within an IPBlock
                                Valid examples are "192.168.1.0/24" or "2001:db8::/64"
                                Except values will be rejected if they are outside the cidr range
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                          required:
                          - cidr
                          type: object
                        namespaceSelector:
                          description: |-
                            namespaceSelector selects namespaces using cluster-scoped labels. This field follows
                            standard label selector semantics; if present but empty, it selects all namespaces.

                            If podSelector is also set, then the NetworkPolicyPeer as a whole selects
                            the pods matching podSelector in the namespaces selected by namespaceSelector.
                            Otherwise it selects all pods in the namespaces selected by namespaceSelector.
                          properties:
                            matchExpressions:
                              description: matchExpressions is a list of label selector
                                requirements. The requirements are ANDed.
                              items:
                                description: |-
                                  A label selector requirement is a selector that contains values, a key, and an operator that
                                  relates the key and values.
                                properties:
                                  key:
                                    description: key is the label key that the selector
                                      applies to.
                                    type: string
                                  operator:
                                    description: |-
                                      operator represents a key's relationship to a set of values.
                                      Valid operators are In, NotIn, Exists and DoesNotExist.
                                    type: string
                                  values:
                                    description: |-
                                      values is an array of string values. If the operator is In or NotIn,
                                      the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                      the values array must be empty. This array is replaced during a strategic
                                      merge patch.
                                    items:
                                      type: string
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - key
                                - operator
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: |-
                                matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                map is equivalent to an element of matchExpressions, whose key field is "key", the
                                operator is "In", and the values array contains only "value". The requirements are ANDed.
                              type: object
                          type: object
                          x-kubernetes-map-type: atomic
                        podSelector:
                          description: |-
                            podSelector is a label selector which selects pods. This field follows standard label
                            selector semantics; if present but empty, it selects all pods.

                            If namespaceSelector is also set, then the NetworkPolicyPeer as a whole selects
                            the pods matching podSelector in the Namespaces selected by NamespaceSelector.
                            Otherwise it selects the pods matching podSelector in the policy's own namespace.
                          properties:
                            matchExpressions:
                              description: matchExpressions is a list of label selector
                                requirements. The requirements are ANDed.
                              items:
                                description: |-
                                  A label selector requirement is a selector that contains values, a key, and an operator that
                                  relates the key and values.
                                properties:
                                  key:
                                    description: key is the label key that the selector
                                      applies to.
                                    type: string
                                  operator:
                                    description: |-
                                      operator represents a key's relationship to a set of values.
                                      Valid operators are In, NotIn, Exists and DoesNotExist.
                                    type: string
                                  values:
                                    description: |-
                                      values is an array of string values. If the operator is In or NotIn,
                                      the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                      the values array must be empty. This array is replaced during a strategic
                                      merge patch.
                                    items:
                                      type: string
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - key
                                - operator
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: |-
                                matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                map is equivalent to an element of matchExpressions, whose key field is "key", the
                                operator is "In", and the values array contains only "value". The requirements are ANDed.
                              type: object
                          type: object
                          x-kubernetes-map-type: atomic
                      type: object
                    maxItems: 64
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  metrics:
                    description: |-
                      Pods, namespaces or IP blocks that may connect to the metrics port, 9090. If unset, none may.
                      The kubelet's probes are always allowed.
                    items:
                      description: |-
                        NetworkPolicyPeer describes a peer to allow traffic to/from. Only certain combinations of
                        fields are allowed
                      properties:
                        ipBlock:
                          description: |-
                            ipBlock defines policy on a particular IPBlock. If this field is set then
                            neither of the other fields can be.
                          properties:
                            cidr:
                              description: |-
                                cidr is a string representing the IPBlock
                                Valid examples are "192.168.1.0/24" or "2001:db8::/64"
                              type: string
                            except:
                              description: |-
                                except is a slice of CIDRs that should not be included within an IPBlock
                                Valid examples are "192.168.1.0/24" or "2001:db8::/64"
                                Except values will be rejected if they are outside the cidr range
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                          required:
                          - cidr
                          type: object
                        namespaceSelector:
                          description: |-
                            namespaceSelector selects namespaces using cluster-scoped labels. This field follows
                            standard label selector semantics; if present but empty, it selects all namespaces.

                            If podSelector is also set, then the NetworkPolicyPeer as a whole selects
                            the pods matching podSelector in the namespaces selected by namespaceSelector.
                            Otherwise it selects all pods in the namespaces selected by namespaceSelector.
                          properties:
                            matchExpressions:
                              description: matchExpressions is a list of label selector
                                requirements. The requirements are ANDed.
                              items:
                                description: |-
                                  A label selector requirement is a selector that contains values, a key, and an operator that
                                  relates the key and values.
                                properties:
                                  key:
                                    description: key is the label key that the selector
                                      applies to.
                                    type: string
                                  operator:
                                    description: |-
                                      operator represents a key's relationship to a set of values.
                                      Valid operators are In, NotIn, Exists and DoesNotExist.
                                    type: string
                                  values:
                                    description: |-
                                      values is an array of string values. If the operator is In or NotIn,
                                      the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                      the values array must be empty. This array is replaced during a strategic
                                      merge patch.
                                    items:
                                      type: string
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - key
                                - operator
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: |-
                                matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                map is equivalent to an element of matchExpressions, whose key field is "key", the
                                operator is "In", and the values array contains only "value". The requirements are ANDed.
                              type: object
                          type: object
                          x-kubernetes-map-type: atomic
                        podSelector:
                          description: |-
                            podSelector is a label selector which selects pods. This field follows standard label
                            selector semantics; if present but empty, it selects all pods.

                            If namespaceSelector is also set, then the NetworkPolicyPeer as a whole selects
                            the pods matching podSelector in the Namespaces selected by NamespaceSelector.
                            Otherwise it selects the pods matching podSelector in the policy's own namespace.
                          properties:
                            matchExpressions:
                              description: matchExpressions is a list of label selector
                                requirements. The requirements are ANDed.
                              items:
                                description: |-
                                  A label selector requirement is a selector that contains values, a key, and an operator that
                                  relates the key and values.
                                properties:
                                  key:
                                    description: key is the label key that the selector
                                      applies to.
                                    type: string
                                  operator:
                                    description: |-
                                      operator represents a key's relationship to a set of values.
                                      Valid operators are In, NotIn, Exists and DoesNotExist.
                                    type: string
                                  values:
                                    description: |-
                                      values is an array of string values. If the operator is In or NotIn,
                                      the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                      the values array must be empty. This array is replaced during a strategic
                                      merge patch.
                                    items:
                                      type: string
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - key
                                - operator
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: |-
                                matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                map is equivalent to an element of matchExpressions, whose key field is "key", the
                                operator is "In", and the values array contains only "value". The requirements are ANDed.
                              type: object
                          type: object
                          x-kubernetes-map-type: atomic
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - clients
                type: object
              nodes:
                default: 3
                description: |-
                  Number of nodes. Each node is a pod with its own volume. `kubectl scale` sets this field. When
                  it changes, data is rebalanced online, and a node is removed only after all of its data is on
                  other nodes. If the cluster spans zones, use a multiple of the number of zones: the zone with
                  the fewest nodes limits the capacity.
                format: int32
                maximum: 500
                minimum: 1
                type: integer
              nodesMultipleOf:
                description: |-
                  If set, the number of nodes is `nodes` rounded up to a multiple of this value. Set it to the
                  number of zones, so that an autoscaler adds and removes one node in every zone at a time.
                format: int32
                maximum: 16
                minimum: 1
                type: integer
              otlpEndpoint:
                description: |-
                  URL of an OTLP/HTTP collector for traces of HTTP and gRPC calls, such as
                  http://collector.monitoring:4318. Changing it triggers a rolling restart.
                maxLength: 1024
                pattern: ^https?://[^/]+
                type: string
              partitions:
                description: |-
                  Minimum number of partitions, a power of two. A partition is the unit of replication and
                  rebalancing. If unset, the cluster has as few as its nodes, data and load need, which is
                  fastest.
                enum:
                - 1
                - 2
                - 4
                - 8
                - 16
                - 32
                - 64
                - 128
                - 256
                - 512
                - 1024
                format: int32
                type: integer
              paused:
                description: |-
                  If true, the operator stops reconciling the cluster: it does not apply spec changes, move data,
                  replace pods or repair its objects. The nodes keep serving, the status is still updated, and
                  the nodes' certificates are still renewed.
                type: boolean
              peerTLS:
                description: |-
                  Mutual TLS between the nodes, and between the nodes and the operator. It is on unless `mode` is
                  Disabled. In an older cluster, the operator turns it on with a rolling restart, if the image
                  supports it and the operator may create Secrets.
                properties:
                  issuerSecretName:
                    description: |-
                      Name of a Secret with the certificate (tls.crt) and private key (tls.key) of the certificate
                      authority (CA) that signs the peer certificates. A cert-manager Certificate with isCA: true
                      produces such a Secret. If unset, the operator creates a CA for this cluster in the Secret
                      NAME-ca. Delete that Secret to rotate the CA; the nodes switch to the new one without a restart.
                    maxLength: 253
                    minLength: 1
                    type: string
                  mode:
                    default: Required
                    description: |-
                      Whether the peer port, 7000, requires mutual TLS. Changing it triggers a rolling restart.
                      Required: every connection needs a certificate of this cluster.
                      Disabled: anyone who can reach the port can read and destroy all data, so a cluster with a
                      password refuses this. Use it only to roll back to an operator or image without peer TLS support.
                    enum:
                    - Disabled
                    - Required
                    type: string
                  operatorSecretName:
                    description: |-
                      Name of a Secret with your own certificate for the operator, with the same keys as secretName.
                      The certificate must have the DNS name operator.NAME.NAMESPACE.ringkv.internal and allow client
                      authentication.
                    maxLength: 253
                    minLength: 1
                    type: string
                  secretName:
                    description: |-
                      Name of a Secret with your own certificate for the nodes (tls.crt), its private key (tls.key)
                      and the CAs to trust (ca.crt). The certificate must have the DNS name
                      node.NAME.NAMESPACE.ringkv.internal and allow both client and server authentication. If this is
                      set, the operator neither issues nor renews certificates.
                    maxLength: 253
                    minLength: 1
                    type: string
                type: object
                x-kubernetes-validations:
                - message: 'peerTLS.secretName and peerTLS.operatorSecretName must
                    be set together: one certificate is for the nodes and the other
                    for the operator'
                  rule: has(self.secretName) == has(self.operatorSecretName)
                - message: 'peerTLS.issuerSecretName and peerTLS.secretName are mutually
                    exclusive: set issuerSecretName to let the operator issue certificates,
                    or secretName and operatorSecretName to provide your own'
                  rule: '!has(self.secretName) || !has(self.issuerSecretName)'
              placement:
                description: Scheduling constraints for the pods. Changing them triggers
                  a rolling restart.
                properties:
                  affinity:
                    description: Affinity rules for the pods. If unset, the pods of
                      a cluster prefer different Kubernetes nodes.
                    properties:
                      nodeAffinity:
                        description: Describes node affinity scheduling rules for
                          the pod.
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: |-
                              The scheduler will prefer to schedule pods to nodes that satisfy
                              the affinity expressions specified by this field, but it may choose
                              a node that violates one or more of the expressions. The node that is
                              most preferred is the one with the greatest sum of weights, i.e.
                              for each node that meets all of the scheduling requirements (resource
                              request, requiredDuringScheduling affinity expressions, etc.),
                              compute a sum by iterating through the elements of this field and adding
                              "weight" to the sum if the node matches the corresponding matchExpressions; the
                              node(s) with the highest sum are the most preferred.
                            items:
                              description: |-
                                An empty preferred scheduling term matches all objects with implicit weight 0
                                (i.e. it's a no-op). A null preferred scheduling term matches no objects (i.e. is also a no-op).
                              properties:
                                preference:
                                  description: A node selector term, associated with
                                    the corresponding weight.
                                  properties:
                                    matchExpressions:
                                      description: A list of node selector requirements
                                        by node's labels.
                                      items:
                                        description: |-
                                          A node selector requirement is a selector that contains values, a key, and an operator
                                          that relates the key and values.
                                        properties:
                                          key:
                                            description: The label key that the selector
                                              applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              Represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                            type: string
                                          values:
                                            description: |-
                                              An array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. If the operator is Gt or Lt, the values
                                              array must have a single element, which will be interpreted as an integer.
                                              This array is replaced during a strategic merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchFields:
                                      description: A list of node selector requirements
                                        by node's fields.
                                      items:
                                        description: |-
                                          A node selector requirement is a selector that contains values, a key, and an operator
                                          that relates the key and values.
                                        properties:
                                          key:
                                            description: The label key that the selector
                                              applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              Represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                            type: string
                                          values:
                                            description: |-
                                              An array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. If the operator is Gt or Lt, the values
                                              array must have a single element, which will be interpreted as an integer.
                                              This array is replaced during a strategic merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                  x-kubernetes-map-type: atomic
                                weight:
                                  description: Weight associated with matching the
                                    corresponding nodeSelectorTerm, in the range 1-100.
                                  format: int32
                                  type: integer
                              required:
                              - preference
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: |-
                              If the affinity requirements specified by this field are not met at
                              scheduling time, the pod will not be scheduled onto the node.
                              If the affinity requirements specified by this field cease to be met
                              at some point during pod execution (e.g. due to an update), the system
                              may or may not try to eventually evict the pod from its node.
                            properties:
                              nodeSelectorTerms:
                                description: Required. A list of node selector terms.
                                  The terms are ORed.
                                items:
                                  description: |-
                                    A null or empty node selector term matches no objects. The requirements of
                                    them are ANDed.
                                    The TopologySelectorTerm type implements a subset of the NodeSelectorTerm.
                                  properties:
                                    matchExpressions:
                                      description: A list of node selector requirements
                                        by node's labels.
                                      items:
                                        description: |-
                                          A node selector requirement is a selector that contains values, a key, and an operator
                                          that relates the key and values.
                                        properties:
                                          key:
                                            description: The label key that the selector
                                              applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              Represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                            type: string
                                          values:
                                            description: |-
                                              An array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. If the operator is Gt or Lt, the values
                                              array must have a single element, which will be interpreted as an integer.
                                              This array is replaced during a strategic merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchFields:
                                      description: A list of node selector requirements
                                        by node's fields.
                                      items:
                                        description: |-
                                          A node selector requirement is a selector that contains values, a key, and an operator
                                          that relates the key and values.
                                        properties:
                                          key:
                                            description: The label key that the selector
                                              applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              Represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                            type: string
                                          values:
                                            description: |-
                                              An array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. If the operator is Gt or Lt, the values
                                              array must have a single element, which will be interpreted as an integer.
                                              This array is replaced during a strategic merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                  x-kubernetes-map-type: atomic
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - nodeSelectorTerms
                            type: object
                            x-kubernetes-map-type: atomic
                        type: object
                      podAffinity:
                        description: Describes pod affinity scheduling rules (e.g.
                          co-locate this pod in the same node, zone, etc. as some
                          other pod(s)).
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: |-
                              The scheduler will prefer to schedule pods to nodes that satisfy
                              the affinity expressions specified by this field, but it may choose
                              a node that violates one or more of the expressions. The node that is
                              most preferred is the one with the greatest sum of weights, i.e.
                              for each node that meets all of the scheduling requirements (resource
                              request, requiredDuringScheduling affinity expressions, etc.),
                              compute a sum by iterating through the elements of this field and adding
                              "weight" to the sum if the node has pods which matches the corresponding podAffinityTerm; the
                              node(s) with the highest sum are the most preferred.
                            items:
                              description: The weights of all of the matched WeightedPodAffinityTerm
                                fields are added per-node to find the most preferred
                                node(s)
                              properties:
                                podAffinityTerm:
                                  description: Required. A pod affinity term, associated
                                    with the corresponding weight.
                                  properties:
                                    labelSelector:
                                      description: |-
                                        A label query over a set of resources, in this case pods.
                                        If it's null, this PodAffinityTerm matches with no Pods.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions is a list
                                            of label selector requirements. The requirements
                                            are ANDed.
                                          items:
                                            description: |-
                                              A label selector requirement is a selector that contains values, a key, and an operator that
                                              relates the key and values.
                                            properties:
                                              key:
                                                description: key is the label key
                                                  that the selector applies to.
                                                type: string
                                              operator:
                                                description: |-
                                                  operator represents a key's relationship to a set of values.
                                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                                type: string
                                              values:
                                                description: |-
                                                  values is an array of string values. If the operator is In or NotIn,
                                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                  the values array must be empty. This array is replaced during a strategic
                                                  merge patch.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: |-
                                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                                          type: object
                                      type: object
                                      x-kubernetes-map-type: atomic
                                    matchLabelKeys:
                                      description: |-
                                        MatchLabelKeys is a set of pod label keys to select which pods will
                                        be taken into consideration. The keys are used to lookup values from the
                                        incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                        to select the group of existing pods which pods will be taken into consideration
                                        for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                        pod labels will be ignored. The default value is empty.
                                        The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                        Also, matchLabelKeys cannot be set when labelSelector isn't set.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: |-
                                        MismatchLabelKeys is a set of pod label keys to select which pods will
                                        be taken into consideration. The keys are used to lookup values from the
                                        incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                        to select the group of existing pods which pods will be taken into consideration
                                        for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                        pod labels will be ignored. The default value is empty.
                                        The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                        Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: |-
                                        A label query over the set of namespaces that the term applies to.
                                        The term is applied to the union of the namespaces selected by this field
                                        and the ones listed in the namespaces field.
                                        null selector and null or empty namespaces list means "this pod's namespace".
                                        An empty selector ({}) matches all namespaces.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions is a list
                                            of label selector requirements. The requirements
                                            are ANDed.
                                          items:
                                            description: |-
                                              A label selector requirement is a selector that contains values, a key, and an operator that
                                              relates the key and values.
                                            properties:
                                              key:
                                                description: key is the label key
                                                  that the selector applies to.
                                                type: string
                                              operator:
                                                description: |-
                                                  operator represents a key's relationship to a set of values.
                                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                                type: string
                                              values:
                                                description: |-
                                                  values is an array of string values. If the operator is In or NotIn,
                                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                  the values array must be empty. This array is replaced during a strategic
                                                  merge patch.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: |-
                                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                                          type: object
                                      type: object
                                      x-kubernetes-map-type: atomic
                                    namespaces:
                                      description: |-
                                        namespaces specifies a static list of namespace names that the term applies to.
                                        The term is applied to the union of the namespaces listed in this field
                                        and the ones selected by namespaceSelector.
                                        null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: |-
                                        This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                        the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                        whose value of the label with key topologyKey matches that of any node on which any of the
                                        selected pods is running.
                                        Empty topologyKey is not allowed.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: |-
                                    weight associated with matching the corresponding podAffinityTerm,
                                    in the range 1-100.
                                  format: int32
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: |-
                              If the affinity requirements specified by this field are not met at
                              scheduling time, the pod will not be scheduled onto the node.
                              If the affinity requirements specified by this field cease to be met
                              at some point during pod execution (e.g. due to a pod label update), the
                              system may or may not try to eventually evict the pod from its node.
                              When there are multiple elements, the lists of nodes corresponding to each
                              podAffinityTerm are intersected, i.e. all terms must be satisfied.
                            items:
                              description: |-
                                Defines a set of pods (namely those matching the labelSelector
                                relative to the given namespace(s)) that this pod should be
                                co-located (affinity) or not co-located (anti-affinity) with,
                                where co-located is defined as running on a node whose value of
                                the label with key <topologyKey> matches that of any node on which
                                a pod of the set of pods is running
                              properties:
                                labelSelector:
                                  description: |-
                                    A label query over a set of resources, in this case pods.
                                    If it's null, this PodAffinityTerm matches with no Pods.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions is a list of label
                                        selector requirements. The requirements are
                                        ANDed.
                                      items:
                                        description: |-
                                          A label selector requirement is a selector that contains values, a key, and an operator that
                                          relates the key and values.
                                        properties:
                                          key:
                                            description: key is the label key that
                                              the selector applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              operator represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists and DoesNotExist.
                                            type: string
                                          values:
                                            description: |-
                                              values is an array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. This array is replaced during a strategic
                                              merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: |-
                                        matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                        map is equivalent to an element of matchExpressions, whose key field is "key", the
                                        operator is "In", and the values array contains only "value". The requirements are ANDed.
                                      type: object
                                  type: object
                                  x-kubernetes-map-type: atomic
                                matchLabelKeys:
                                  description: |-
                                    MatchLabelKeys is a set of pod label keys to select which pods will
                                    be taken into consideration. The keys are used to lookup values from the
                                    incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                    to select the group of existing pods which pods will be taken into consideration
                                    for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                    pod labels will be ignored. The default value is empty.
                                    The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                    Also, matchLabelKeys cannot be set when labelSelector isn't set.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: |-
                                    MismatchLabelKeys is a set of pod label keys to select which pods will
                                    be taken into consideration. The keys are used to lookup values from the
                                    incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                    to select the group of existing pods which pods will be taken into consideration
                                    for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                    pod labels will be ignored. The default value is empty.
                                    The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                    Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: |-
                                    A label query over the set of namespaces that the term applies to.
                                    The term is applied to the union of the namespaces selected by this field
                                    and the ones listed in the namespaces field.
                                    null selector and null or empty namespaces list means "this pod's namespace".
                                    An empty selector ({}) matches all namespaces.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions is a list of label
                                        selector requirements. The requirements are
                                        ANDed.
                                      items:
                                        description: |-
                                          A label selector requirement is a selector that contains values, a key, and an operator that
                                          relates the key and values.
                                        properties:
                                          key:
                                            description: key is the label key that
                                              the selector applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              operator represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists and DoesNotExist.
                                            type: string
                                          values:
                                            description: |-
                                              values is an array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. This array is replaced during a strategic
                                              merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: |-
                                        matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                        map is equivalent to an element of matchExpressions, whose key field is "key", the
                                        operator is "In", and the values array contains only "value". The requirements are ANDed.
                                      type: object
                                  type: object
                                  x-kubernetes-map-type: atomic
                                namespaces:
                                  description: |-
                                    namespaces specifies a static list of namespace names that the term applies to.
                                    The term is applied to the union of the namespaces listed in this field
                                    and the ones selected by namespaceSelector.
                                    null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: |-
                                    This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                    the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                    whose value of the label with key topologyKey matches that of any node on which any of the
                                    selected pods is running.
                                    Empty topologyKey is not allowed.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                      podAntiAffinity:
                        description: Describes pod anti-affinity scheduling rules
                          (e.g. avoid putting this pod in the same node, zone, etc.
                          as some other pod(s)).
                        properties:
                          preferredDuringSchedulingIgnoredDuringExecution:
                            description: |-
                              The scheduler will prefer to schedule pods to nodes that satisfy
                              the anti-affinity expressions specified by this field, but it may choose
                              a node that violates one or more of the expressions. The node that is
                              most preferred is the one with the greatest sum of weights, i.e.
                              for each node that meets all of the scheduling requirements (resource
                              request, requiredDuringScheduling anti-affinity expressions, etc.),
                              compute a sum by iterating through the elements of this field and subtracting
                              "weight" from the sum if the node has pods which matches the corresponding podAffinityTerm; the
                              node(s) with the highest sum are the most preferred.
                            items:
                              description: The weights of all of the matched WeightedPodAffinityTerm
                                fields are added per-node to find the most preferred
                                node(s)
                              properties:
                                podAffinityTerm:
                                  description: Required. A pod affinity term, associated
                                    with the corresponding weight.
                                  properties:
                                    labelSelector:
                                      description: |-
                                        A label query over a set of resources, in this case pods.
                                        If it's null, this PodAffinityTerm matches with no Pods.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions is a list
                                            of label selector requirements. The requirements
                                            are ANDed.
                                          items:
                                            description: |-
                                              A label selector requirement is a selector that contains values, a key, and an operator that
                                              relates the key and values.
                                            properties:
                                              key:
                                                description: key is the label key
                                                  that the selector applies to.
                                                type: string
                                              operator:
                                                description: |-
                                                  operator represents a key's relationship to a set of values.
                                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                                type: string
                                              values:
                                                description: |-
                                                  values is an array of string values. If the operator is In or NotIn,
                                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                  the values array must be empty. This array is replaced during a strategic
                                                  merge patch.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: |-
                                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                                          type: object
                                      type: object
                                      x-kubernetes-map-type: atomic
                                    matchLabelKeys:
                                      description: |-
                                        MatchLabelKeys is a set of pod label keys to select which pods will
                                        be taken into consideration. The keys are used to lookup values from the
                                        incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                        to select the group of existing pods which pods will be taken into consideration
                                        for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                        pod labels will be ignored. The default value is empty.
                                        The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                        Also, matchLabelKeys cannot be set when labelSelector isn't set.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: |-
                                        MismatchLabelKeys is a set of pod label keys to select which pods will
                                        be taken into consideration. The keys are used to lookup values from the
                                        incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                        to select the group of existing pods which pods will be taken into consideration
                                        for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                        pod labels will be ignored. The default value is empty.
                                        The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                        Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: |-
                                        A label query over the set of namespaces that the term applies to.
                                        The term is applied to the union of the namespaces selected by this field
                                        and the ones listed in the namespaces field.
                                        null selector and null or empty namespaces list means "this pod's namespace".
                                        An empty selector ({}) matches all namespaces.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions is a list
                                            of label selector requirements. The requirements
                                            are ANDed.
                                          items:
                                            description: |-
                                              A label selector requirement is a selector that contains values, a key, and an operator that
                                              relates the key and values.
                                            properties:
                                              key:
                                                description: key is the label key
                                                  that the selector applies to.
                                                type: string
                                              operator:
                                                description: |-
                                                  operator represents a key's relationship to a set of values.
                                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                                type: string
                                              values:
                                                description: |-
                                                  values is an array of string values. If the operator is In or NotIn,
                                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                  the values array must be empty. This array is replaced during a strategic
                                                  merge patch.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: |-
                                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                                          type: object
                                      type: object
                                      x-kubernetes-map-type: atomic
                                    namespaces:
                                      description: |-
                                        namespaces specifies a static list of namespace names that the term applies to.
                                        The term is applied to the union of the namespaces listed in this field
                                        and the ones selected by namespaceSelector.
                                        null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: |-
                                        This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                        the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                        whose value of the label with key topologyKey matches that of any node on which any of the
                                        selected pods is running.
                                        Empty topologyKey is not allowed.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                weight:
                                  description: |-
                                    weight associated with matching the corresponding podAffinityTerm,
                                    in the range 1-100.
                                  format: int32
                                  type: integer
                              required:
                              - podAffinityTerm
                              - weight
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          requiredDuringSchedulingIgnoredDuringExecution:
                            description: |-
                              If the anti-affinity requirements specified by this field are not met at
                              scheduling time, the pod will not be scheduled onto the node.
                              If the anti-affinity requirements specified by this field cease to be met
                              at some point during pod execution (e.g. due to a pod label update), the
                              system may or may not try to eventually evict the pod from its node.
                              When there are multiple elements, the lists of nodes corresponding to each
                              podAffinityTerm are intersected, i.e. all terms must be satisfied.
                            items:
                              description: |-
                                Defines a set of pods (namely those matching the labelSelector
                                relative to the given namespace(s)) that this pod should be
                                co-located (affinity) or not co-located (anti-affinity) with,
                                where co-located is defined as running on a node whose value of
                                the label with key <topologyKey> matches that of any node on which
                                a pod of the set of pods is running
                              properties:
                                labelSelector:
                                  description: |-
                                    A label query over a set of resources, in this case pods.
                                    If it's null, this PodAffinityTerm matches with no Pods.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions is a list of label
                                        selector requirements. The requirements are
                                        ANDed.
                                      items:
                                        description: |-
                                          A label selector requirement is a selector that contains values, a key, and an operator that
                                          relates the key and values.
                                        properties:
                                          key:
                                            description: key is the label key that
                                              the selector applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              operator represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists and DoesNotExist.
                                            type: string
                                          values:
                                            description: |-
                                              values is an array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. This array is replaced during a strategic
                                              merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: |-
                                        matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                        map is equivalent to an element of matchExpressions, whose key field is "key", the
                                        operator is "In", and the values array contains only "value". The requirements are ANDed.
                                      type: object
                                  type: object
                                  x-kubernetes-map-type: atomic
                                matchLabelKeys:
                                  description: |-
                                    MatchLabelKeys is a set of pod label keys to select which pods will
                                    be taken into consideration. The keys are used to lookup values from the
                                    incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                    to select the group of existing pods which pods will be taken into consideration
                                    for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                    pod labels will be ignored. The default value is empty.
                                    The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                    Also, matchLabelKeys cannot be set when labelSelector isn't set.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: |-
                                    MismatchLabelKeys is a set of pod label keys to select which pods will
                                    be taken into consideration. The keys are used to lookup values from the
                                    incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                    to select the group of existing pods which pods will be taken into consideration
                                    for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                    pod labels will be ignored. The default value is empty.
                                    The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                    Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: |-
                                    A label query over the set of namespaces that the term applies to.
                                    The term is applied to the union of the namespaces selected by this field
                                    and the ones listed in the namespaces field.
                                    null selector and null or empty namespaces list means "this pod's namespace".
                                    An empty selector ({}) matches all namespaces.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions is a list of label
                                        selector requirements. The requirements are
                                        ANDed.
                                      items:
                                        description: |-
                                          A label selector requirement is a selector that contains values, a key, and an operator that
                                          relates the key and values.
                                        properties:
                                          key:
                                            description: key is the label key that
                                              the selector applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              operator represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists and DoesNotExist.
                                            type: string
                                          values:
                                            description: |-
                                              values is an array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. This array is replaced during a strategic
                                              merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: |-
                                        matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                        map is equivalent to an element of matchExpressions, whose key field is "key", the
                                        operator is "In", and the values array contains only "value". The requirements are ANDed.
                                      type: object
                                  type: object
                                  x-kubernetes-map-type: atomic
                                namespaces:
                                  description: |-
                                    namespaces specifies a static list of namespace names that the term applies to.
                                    The term is applied to the union of the namespaces listed in this field
                                    and the ones selected by namespaceSelector.
                                    null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: |-
                                    This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                    the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                    whose value of the label with key topologyKey matches that of any node on which any of the
                                    selected pods is running.
                                    Empty topologyKey is not allowed.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                    type: object
                  nodeSelector:
                    additionalProperties:
                      type: string
                    description: Labels that a Kubernetes node must have to run the
                      pods.
                    type: object
                  priorityClassName:
                    description: Name of an existing PriorityClass for the pods.
                    maxLength: 253
                    type: string
                  tolerations:
                    description: Tolerations of the pods.
                    items:
                      description: |-
                        The pod this Toleration is attached to tolerates any taint that matches
                        the triple <key,value,effect> using the matching operator <operator>.
                      properties:
                        effect:
                          description: |-
                            Effect indicates the taint effect to match. Empty means match all taint effects.
                            When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                          type: string
                        key:
                          description: |-
                            Key is the taint key that the toleration applies to. Empty means match all taint keys.
                            If the key is empty, operator must be Exists; this combination means to match all values and all keys.
                          type: string
                        operator:
                          description: |-
                            Operator represents a key's relationship to the value.
                            Valid operators are Exists, Equal, Lt, and Gt. Defaults to Equal.
                            Exists is equivalent to wildcard for value, so that a pod can
                            tolerate all taints of a particular category.
                            Lt and Gt perform numeric comparisons (requires feature gate TaintTolerationComparisonOperators).
                          type: string
                        tolerationSeconds:
                          description: |-
                            TolerationSeconds represents the period of time the toleration (which must be
                            of effect NoExecute, otherwise this field is ignored) tolerates the taint. By default,
                            it is not set, which means tolerate the taint forever (do not evict). Zero and
                            negative values will be treated as 0 (evict immediately) by the system.
                          format: int64
                          type: integer
                        value:
                          description: |-
                            Value is the taint value the toleration matches to.
                            If the operator is Exists, the value should be empty, otherwise just a regular string.
                          type: string
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  topologySpreadConstraints:
                    description: |-
                      Topology spread constraints for the pods. If unset, the pods are spread across zones and
                      Kubernetes nodes where possible.
                    items:
                      description: TopologySpreadConstraint specifies how to spread
                        matching pods among the given topology.
                      properties:
                        labelSelector:
                          description: |-
                            LabelSelector is used to find matching pods.
                            Pods that match this label selector are counted to determine the number of pods
                            in their corresponding topology domain.
                          properties:
                            matchExpressions:
                              description: matchExpressions is a list of label selector
                                requirements. The requirements are ANDed.
                              items:
                                description: |-
                                  A label selector requirement is a selector that contains values, a key, and an operator that
                                  relates the key and values.
                                properties:
                                  key:
                                    description: key is the label key that the selector
                                      applies to.
                                    type: string
                                  operator:
                                    description: |-
                                      operator represents a key's relationship to a set of values.
                                      Valid operators are In, NotIn, Exists and DoesNotExist.
                                    type: string
                                  values:
                                    description: |-
                                      values is an array of string values. If the operator is In or NotIn,
                                      the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                      the values array must be empty. This array is replaced during a strategic
                                      merge patch.
                                    items:
                                      type: string
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - key
                                - operator
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            matchLabels:
                              additionalProperties:
                                type: string
                              description: |-
                                matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                map is equivalent to an element of matchExpressions, whose key field is "key", the
                                operator is "In", and the values array contains only "value". The requirements are ANDed.
                              type: object
                          type: object
                          x-kubernetes-map-type: atomic
                        matchLabelKeys:
                          description: |-
                            MatchLabelKeys is a set of pod label keys to select the pods over which
                            spreading will be calculated. The keys are used to lookup values from the
                            incoming pod labels, those key-value labels are ANDed with labelSelector
                            to select the group of existing pods over which spreading will be calculated
                            for the incoming pod. The same key is forbidden to exist in both MatchLabelKeys and LabelSelector.
                            MatchLabelKeys cannot be set when LabelSelector isn't set.
                            Keys that don't exist in the incoming pod labels will
                            be ignored. A null or empty list means only match against labelSelector.

                            This is a beta field and requires the MatchLabelKeysInPodTopologySpread feature gate to be enabled (enabled by default).
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                        maxSkew:
                          description: |-
                            MaxSkew describes the degree to which pods may be unevenly distributed.
                            When `whenUnsatisfiable=DoNotSchedule`, it is the maximum permitted difference
                            between the number of matching pods in the target topology and the global minimum.
                            The global minimum is the minimum number of matching pods in an eligible domain
                            or zero if the number of eligible domains is less than MinDomains.
                            For example, in a 3-zone cluster, MaxSkew is set to 1, and pods with the same
                            labelSelector spread as 2/2/1:
                            In this case, the global minimum is 1.
                            | zone1 | zone2 | zone3 |
                            |  P P  |  P P  |   P   |
                            - if MaxSkew is 1, incoming pod can only be scheduled to zone3 to become 2/2/2;
                            scheduling it onto zone1(zone2) would make the ActualSkew(3-1) on zone1(zone2)
                            violate MaxSkew(1).
                            - if MaxSkew is 2, incoming pod can be scheduled onto any zone.
                            When `whenUnsatisfiable=ScheduleAnyway`, it is used to give higher precedence
                            to topologies that satisfy it.
                            It's a required field. Default value is 1 and 0 is not allowed.
                          format: int32
                          type: integer
                        minDomains:
                          description: |-
                            MinDomains indicates a minimum number of eligible domains.
                            When the number of eligible domains with matching topology keys is less than minDomains,
                            Pod Topology Spread treats "global minimum" as 0, and then the calculation of Skew is performed.
                            And when the number of eligible domains with matching topology keys equals or greater than minDomains,
                            this value has no effect on scheduling.
                            As a result, when the number of eligible domains is less than minDomains,
                            scheduler won't schedule more than maxSkew Pods to those domains.
                            If value is nil, the constraint behaves as if MinDomains is equal to 1.
                            Valid values are integers greater than 0.
                            When value is not nil, WhenUnsatisfiable must be DoNotSchedule.

                            For example, in a 3-zone cluster, MaxSkew is set to 2, MinDomains is set to 5 and pods with the same
                            labelSelector spread as 2/2/2:
                            | zone1 | zone2 | zone3 |
                            |  P P  |  P P  |  P P  |
                            The number of domains is less than 5(MinDomains), so "global minimum" is treated as 0.
                            In this situation, new pod with the same labelSelector cannot be scheduled,
                            because computed skew will be 3(3 - 0) if new Pod is scheduled to any of the three zones,
                            it will violate MaxSkew.
                          format: int32
                          type: integer
                        nodeAffinityPolicy:
                          description: |-
                            NodeAffinityPolicy indicates how we will treat Pod's nodeAffinity/nodeSelector
                            when calculating pod topology spread skew. Options are:
                            - Honor: only nodes matching nodeAffinity/nodeSelector are included in the calculations.
                            - Ignore: nodeAffinity/nodeSelector are ignored. All nodes are included in the calculations.

                            If this value is nil, the behavior is equivalent to the Honor policy.
                          type: string
                        nodeTaintsPolicy:
                          description: |-
                            NodeTaintsPolicy indicates how we will treat node taints when calculating
                            pod topology spread skew. Options are:
                            - Honor: nodes without taints, along with tainted nodes for which the incoming pod
                            has a toleration, are included.
                            - Ignore: node taints are ignored. All nodes are included.

                            If this value is nil, the behavior is equivalent to the Ignore policy.
                          type: string
                        topologyKey:
                          description: |-
                            TopologyKey is the key of node labels. Nodes that have a label with this key
                            and identical values are considered to be in the same topology.
                            We consider each <key, value> as a "bucket", and try to put balanced number
                            of pods into each bucket.
                            We define a domain as a particular instance of a topology.
                            Also, we define an eligible domain as a domain whose nodes meet the requirements of
                            nodeAffinityPolicy and nodeTaintsPolicy.
                            e.g. If TopologyKey is "kubernetes.io/hostname", each Node is a domain of that topology.
                            And, if TopologyKey is "topology.kubernetes.io/zone", each zone is a domain of that topology.
                            It's a required field.
                          type: string
                        whenUnsatisfiable:
                          description: |-
                            WhenUnsatisfiable indicates how to deal with a pod if it doesn't satisfy
                            the spread constraint.
                            - DoNotSchedule (default) tells the scheduler not to schedule it.
                            - ScheduleAnyway tells the scheduler to schedule the pod in any location,
                              but giving higher precedence to topologies that would help reduce the
                              skew.
                            A constraint is considered "Unsatisfiable" for an incoming pod
                            if and only if every possible node assignment for that pod would violate
                            "MaxSkew" on some topology.
                            For example, in a 3-zone cluster, MaxSkew is set to 1, and pods with the same
                            labelSelector spread as 3/1/1:
                            | zone1 | zone2 | zone3 |
                            | P P P |   P   |   P   |
                            If WhenUnsatisfiable is set to DoNotSchedule, incoming pod can only be scheduled
                            to zone2(zone3) to become 3/2/1(3/1/2) as ActualSkew(2-1) on zone2(zone3) satisfies
                            MaxSkew(1). In other words, the cluster can still be imbalanced, but scheduler
                            won't make it *more* imbalanced.
                            It's a required field.
                          type: string
                      required:
                      - maxSkew
                      - topologyKey
                      - whenUnsatisfiable
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
              pod:
                description: |-
                  Security context, environment, volumes and additional containers of the pods. Changing them
                  triggers a rolling restart.
                properties:
                  containerSecurityContext:
                    description: |-
                      Security context of the kvnode container. It replaces the default, which has a read-only root
                      file system, no capabilities and no privilege escalation.
                    properties:
                      allowPrivilegeEscalation:
                        type: boolean
                      appArmorProfile:
                        properties:
                          localhostProfile:
                            type: string
                          type:
                            type: string
                        required:
                        - type
                        type: object
                      capabilities:
                        properties:
                          add:
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                          drop:
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                      privileged:
                        type: boolean
                      procMount:
                        type: string
                      readOnlyRootFilesystem:
                        type: boolean
                      runAsGroup:
                        format: int64
                        type: integer
                      runAsNonRoot:
                        type: boolean
                      runAsUser:
                        format: int64
                        type: integer
                      seLinuxOptions:
                        properties:
                          level:
                            type: string
                          role:
                            type: string
                          type:
                            type: string
                          user:
                            type: string
                        type: object
                      seccompProfile:
                        properties:
                          localhostProfile:
                            type: string
                          type:
                            type: string
                        required:
                        - type
                        type: object
                      windowsOptions:
                        properties:
                          gmsaCredentialSpec:
                            type: string
                          gmsaCredentialSpecName:
                            type: string
                          hostProcess:
                            type: boolean
                          runAsUserName:
                            type: string
                        type: object
                    type: object
                  env:
                    description: |-
                      Additional environment variables of the kvnode container, such as GOGC, HTTPS_PROXY, or
                      RINGKV_MAX_CONNECTIONS for the flag --max-connections.
                    items:
                      properties:
                        name:
                          type: string
                        value:
                          type: string
                        valueFrom:
                          properties:
                            configMapKeyRef:
                              properties:
                                key:
                                  type: string
                                name:
                                  default: ""
                                  type: string
                                optional:
                                  type: boolean
                              required:
                              - key
                              type: object
                              x-kubernetes-map-type: atomic
                            fieldRef:
                              properties:
                                apiVersion:
                                  type: string
                                fieldPath:
                                  type: string
                              required:
                              - fieldPath
                              type: object
                              x-kubernetes-map-type: atomic
                            fileKeyRef:
                              properties:
                                key:
                                  type: string
                                optional:
                                  default: false
                                  type: boolean
                                path:
                                  type: string
                                volumeName:
                                  type: string
                              required:
                              - key
                              - path
                              - volumeName
                              type: object
                              x-kubernetes-map-type: atomic
                            resourceFieldRef:
                              properties:
                                containerName:
                                  type: string
                                divisor:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                  x-kubernetes-int-or-string: true
                                resource:
                                  type: string
                              required:
                              - resource
                              type: object
                              x-kubernetes-map-type: atomic
                            secretKeyRef:
                              properties:
                                key:
                                  type: string
                                name:
                                  default: ""
                                  type: string
                                optional:
                                  type: boolean
                              required:
                              - key
                              type: object
                              x-kubernetes-map-type: atomic
                          type: object
                      required:
                      - name
                      type: object
                    maxItems: 128
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                    x-kubernetes-validations:
                    - message: 'pod.env must not set POD_NAME, RINGKV_SINGLE_NODE,
                        or the variables that the operator derives from peerTLS, access,
                        sentinel, backup, restore and otlpEndpoint: set those fields
                        instead'
                      rule: self.all(e, !e.name.startsWith('RINGKV_PEER_') && !e.name.startsWith('RINGKV_SENTINEL_')
                        && !(e.name in ['POD_NAME', 'RINGKV_REQUIRE_PEER_TLS', 'RINGKV_PROTECTED_MODE',
                        'RINGKV_METRICS_LOGIN', 'RINGKV_AWAIT_RESTORE', 'RINGKV_BACKUP_CREDENTIALS',
                        'RINGKV_RESTORE_CREDENTIALS', 'RINGKV_OTLP_ENDPOINT', 'RINGKV_SINGLE_NODE']))
                  envFrom:
                    description: ConfigMaps and Secrets whose keys become environment
                      variables of the kvnode container.
                    items:
                      properties:
                        configMapRef:
                          properties:
                            name:
                              default: ""
                              type: string
                            optional:
                              type: boolean
                          type: object
                          x-kubernetes-map-type: atomic
                        prefix:
                          type: string
                        secretRef:
                          properties:
                            name:
                              default: ""
                              type: string
                            optional:
                              type: boolean
                          type: object
                          x-kubernetes-map-type: atomic
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  initContainers:
                    description: Containers that run before kvnode starts. They can
                      mount the node's volume, which is named data.
                    items:
                      properties:
                        args:
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                        command:
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                        env:
                          items:
                            properties:
                              name:
                                type: string
                              value:
                                type: string
                              valueFrom:
                                properties:
                                  configMapKeyRef:
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        default: ""
                                        type: string
                                      optional:
                                        type: boolean
                                    required:
                                    - key
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  fieldRef:
                                    properties:
                                      apiVersion:
                                        type: string
                                      fieldPath:
                                        type: string
                                    required:
                                    - fieldPath
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  fileKeyRef:
                                    properties:
                                      key:
                                        type: string
                                      optional:
                                        default: false
                                        type: boolean
                                      path:
                                        type: string
                                      volumeName:
                                        type: string
                                    required:
                                    - key
                                    - path
                                    - volumeName
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  resourceFieldRef:
                                    properties:
                                      containerName:
                                        type: string
                                      divisor:
                                        anyOf:
                                        - type: integer
                                        - type: string
                                        pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                        x-kubernetes-int-or-string: true
                                      resource:
                                        type: string
                                    required:
                                    - resource
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  secretKeyRef:
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        default: ""
                                        type: string
                                      optional:
                                        type: boolean
                                    required:
                                    - key
                                    type: object
                                    x-kubernetes-map-type: atomic
                                type: object
                            required:
                            - name
                            type: object
                          type: array
                          x-kubernetes-list-map-keys:
                          - name
                          x-kubernetes-list-type: map
                        envFrom:
                          items:
                            properties:
                              configMapRef:
                                properties:
                                  name:
                                    default: ""
                                    type: string
                                  optional:
                                    type: boolean
                                type: object
                                x-kubernetes-map-type: atomic
                              prefix:
                                type: string
                              secretRef:
                                properties:
                                  name:
                                    default: ""
                                    type: string
                                  optional:
                                    type: boolean
                                type: object
                                x-kubernetes-map-type: atomic
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        image:
                          type: string
                        imagePullPolicy:
                          type: string
                        lifecycle:
                          properties:
                            postStart:
                              properties:
                                exec:
                                  properties:
                                    command:
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                httpGet:
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      items:
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                        required:
                                        - name
                                        - value
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    protocol:
                                      type: string
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                  type: object
                                sleep:
                                  properties:
                                    seconds:
                                      format: int64
                                      type: integer
                                  required:
                                  - seconds
                                  type: object
                                tcpSocket:
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                                  type: object
                              type: object
                            preStop:
                              properties:
                                exec:
                                  properties:
                                    command:
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                httpGet:
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      items:
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                        required:
                                        - name
                                        - value
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    protocol:
                                      type: string
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                  type: object
                                sleep:
                                  properties:
                                    seconds:
                                      format: int64
                                      type: integer
                                  required:
                                  - seconds
                                  type: object
                                tcpSocket:
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                                  type: object
                              type: object
                            stopSignal:
                              type: string
                          type: object
                        livenessProbe:
                          properties:
                            exec:
                              properties:
                                command:
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                            failureThreshold:
                              format: int32
                              type: integer
                            grpc:
                              properties:
                                mode:
                                  type: string
                                port:
                                  format: int32
                                  type: integer
                                service:
                                  default: ""
                                  type: string
                              required:
                              - port
                              type: object
                            httpGet:
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  items:
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                    required:
                                    - name
                                    - value
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                protocol:
                                  type: string
                                scheme:
                                  type: string
                              required:
                              - port
                              type: object
                            initialDelaySeconds:
                              format: int32
                              type: integer
                            periodSeconds:
                              format: int32
                              type: integer
                            successThreshold:
                              format: int32
                              type: integer
                            tcpSocket:
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                              type: object
                            terminationGracePeriodSeconds:
                              format: int64
                              type: integer
                            timeoutSeconds:
                              format: int32
                              type: integer
                          type: object
                        name:
                          type: string
                        ports:
                          items:
                            properties:
                              containerPort:
                                format: int32
                                type: integer
                              hostIP:
                                type: string
                              hostPort:
                                format: int32
                                type: integer
                              name:
                                type: string
                              protocol:
                                default: TCP
                                type: string
                            required:
                            - containerPort
                            type: object
                          type: array
                          x-kubernetes-list-map-keys:
                          - containerPort
                          - protocol
                          x-kubernetes-list-type: map
                        readinessProbe:
                          properties:
                            exec:
                              properties:
                                command:
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                            failureThreshold:
                              format: int32
                              type: integer
                            grpc:
                              properties:
                                mode:
                                  type: string
                                port:
                                  format: int32
                                  type: integer
                                service:
                                  default: ""
                                  type: string
                              required:
                              - port
                              type: object
                            httpGet:
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  items:
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                    required:
                                    - name
                                    - value
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                protocol:
                                  type: string
                                scheme:
                                  type: string
                              required:
                              - port
                              type: object
                            initialDelaySeconds:
                              format: int32
                              type: integer
                            periodSeconds:
                              format: int32
                              type: integer
                            successThreshold:
                              format: int32
                              type: integer
                            tcpSocket:
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                              type: object
                            terminationGracePeriodSeconds:
                              format: int64
                              type: integer
                            timeoutSeconds:
                              format: int32
                              type: integer
                          type: object
                        resizePolicy:
                          items:
                            properties:
                              resourceName:
                                type: string
                              restartPolicy:
                                type: string
                            required:
                            - resourceName
                            - restartPolicy
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        resources:
                          properties:
                            claims:
                              items:
                                properties:
                                  name:
                                    type: string
                                  request:
                                    type: string
                                required:
                                - name
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - name
                              x-kubernetes-list-type: map
                            limits:
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                x-kubernetes-int-or-string: true
                              type: object
                            requests:
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                x-kubernetes-int-or-string: true
                              type: object
                          type: object
                        restartPolicy:
                          type: string
                        restartPolicyRules:
                          items:
                            properties:
                              action:
                                type: string
                              exitCodes:
                                properties:
                                  operator:
                                    type: string
                                  values:
                                    items:
                                      format: int32
                                      type: integer
                                    type: array
                                    x-kubernetes-list-type: set
                                required:
                                - operator
                                type: object
                            required:
                            - action
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        securityContext:
                          properties:
                            allowPrivilegeEscalation:
                              type: boolean
                            appArmorProfile:
                              properties:
                                localhostProfile:
                                  type: string
                                type:
                                  type: string
                              required:
                              - type
                              type: object
                            capabilities:
                              properties:
                                add:
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                drop:
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                            privileged:
                              type: boolean
                            procMount:
                              type: string
                            readOnlyRootFilesystem:
                              type: boolean
                            runAsGroup:
                              format: int64
                              type: integer
                            runAsNonRoot:
                              type: boolean
                            runAsUser:
                              format: int64
                              type: integer
                            seLinuxOptions:
                              properties:
                                level:
                                  type: string
                                role:
                                  type: string
                                type:
                                  type: string
                                user:
                                  type: string
                              type: object
                            seccompProfile:
                              properties:
                                localhostProfile:
                                  type: string
                                type:
                                  type: string
                              required:
                              - type
                              type: object
                            windowsOptions:
                              properties:
                                gmsaCredentialSpec:
                                  type: string
                                gmsaCredentialSpecName:
                                  type: string
                                hostProcess:
                                  type: boolean
                                runAsUserName:
                                  type: string
                              type: object
                          type: object
                        startupProbe:
                          properties:
                            exec:
                              properties:
                                command:
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                            failureThreshold:
                              format: int32
                              type: integer
                            grpc:
                              properties:
                                mode:
                                  type: string
                                port:
                                  format: int32
                                  type: integer
                                service:
                                  default: ""
                                  type: string
                              required:
                              - port
                              type: object
                            httpGet:
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  items:
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                    required:
                                    - name
                                    - value
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                protocol:
                                  type: string
                                scheme:
                                  type: string
                              required:
                              - port
                              type: object
                            initialDelaySeconds:
                              format: int32
                              type: integer
                            periodSeconds:
                              format: int32
                              type: integer
                            successThreshold:
                              format: int32
                              type: integer
                            tcpSocket:
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                              type: object
                            terminationGracePeriodSeconds:
                              format: int64
                              type: integer
                            timeoutSeconds:
                              format: int32
                              type: integer
                          type: object
                        stdin:
                          type: boolean
                        stdinOnce:
                          type: boolean
                        terminationMessagePath:
                          type: string
                        terminationMessagePolicy:
                          type: string
                        tty:
                          type: boolean
                        volumeDevices:
                          items:
                            properties:
                              devicePath:
                                type: string
                              name:
                                type: string
                            required:
                            - devicePath
                            - name
                            type: object
                          type: array
                          x-kubernetes-list-map-keys:
                          - devicePath
                          x-kubernetes-list-type: map
                        volumeMounts:
                          items:
                            properties:
                              bindMountOptions:
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: set
                              mountPath:
                                type: string
                              mountPropagation:
                                type: string
                              name:
                                type: string
                              readOnly:
                                type: boolean
                              recursiveReadOnly:
                                type: string
                              subPath:
                                type: string
                              subPathExpr:
                                type: string
                            required:
                            - mountPath
                            - name
                            type: object
                          type: array
                          x-kubernetes-list-map-keys:
                          - mountPath
                          x-kubernetes-list-type: map
                        workingDir:
                          type: string
                      required:
                      - name
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                    x-kubernetes-validations:
                    - message: each of pod.initContainers needs an image, and a name
                        other than kvnode
                      rule: self.all(c, c.name != 'kvnode' && has(c.image))
                  securityContext:
                    description: |-
                      Security context of the pods. It replaces the default, which runs as user and group 65532, or
                      on OpenShift as the user that the platform assigns. Set fsGroup unless the platform does: the
                      nodes access their volumes and Secrets through that group.
                    properties:
                      appArmorProfile:
                        properties:
                          localhostProfile:
                            type: string
                          type:
                            type: string
                        required:
                        - type
                        type: object
                      fsGroup:
                        format: int64
                        type: integer
                      fsGroupChangePolicy:
                        type: string
                      runAsGroup:
                        format: int64
                        type: integer
                      runAsNonRoot:
                        type: boolean
                      runAsUser:
                        format: int64
                        type: integer
                      seLinuxChangePolicy:
                        type: string
                      seLinuxOptions:
                        properties:
                          level:
                            type: string
                          role:
                            type: string
                          type:
                            type: string
                          user:
                            type: string
                        type: object
                      seccompProfile:
                        properties:
                          localhostProfile:
                            type: string
                          type:
                            type: string
                        required:
                        - type
                        type: object
                      supplementalGroups:
                        items:
                          format: int64
                          type: integer
                        type: array
                        x-kubernetes-list-type: atomic
                      supplementalGroupsPolicy:
                        type: string
                      sysctls:
                        items:
                          properties:
                            name:
                              type: string
                            value:
                              type: string
                          required:
                          - name
                          - value
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      windowsOptions:
                        properties:
                          gmsaCredentialSpec:
                            type: string
                          gmsaCredentialSpecName:
                            type: string
                          hostProcess:
                            type: boolean
                          runAsUserName:
                            type: string
                        type: object
                    type: object
                  sidecars:
                    description: Containers that run next to kvnode. A pod is ready
                      only while its sidecars are.
                    items:
                      properties:
                        args:
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                        command:
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: atomic
                        env:
                          items:
                            properties:
                              name:
                                type: string
                              value:
                                type: string
                              valueFrom:
                                properties:
                                  configMapKeyRef:
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        default: ""
                                        type: string
                                      optional:
                                        type: boolean
                                    required:
                                    - key
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  fieldRef:
                                    properties:
                                      apiVersion:
                                        type: string
                                      fieldPath:
                                        type: string
                                    required:
                                    - fieldPath
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  fileKeyRef:
                                    properties:
                                      key:
                                        type: string
                                      optional:
                                        default: false
                                        type: boolean
                                      path:
                                        type: string
                                      volumeName:
                                        type: string
                                    required:
                                    - key
                                    - path
                                    - volumeName
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  resourceFieldRef:
                                    properties:
                                      containerName:
                                        type: string
                                      divisor:
                                        anyOf:
                                        - type: integer
                                        - type: string
                                        pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                        x-kubernetes-int-or-string: true
                                      resource:
                                        type: string
                                    required:
                                    - resource
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  secretKeyRef:
                                    properties:
                                      key:
                                        type: string
                                      name:
                                        default: ""
                                        type: string
                                      optional:
                                        type: boolean
                                    required:
                                    - key
                                    type: object
                                    x-kubernetes-map-type: atomic
                                type: object
                            required:
                            - name
                            type: object
                          type: array
                          x-kubernetes-list-map-keys:
                          - name
                          x-kubernetes-list-type: map
                        envFrom:
                          items:
                            properties:
                              configMapRef:
                                properties:
                                  name:
                                    default: ""
                                    type: string
                                  optional:
                                    type: boolean
                                type: object
                                x-kubernetes-map-type: atomic
                              prefix:
                                type: string
                              secretRef:
                                properties:
                                  name:
                                    default: ""
                                    type: string
                                  optional:
                                    type: boolean
                                type: object
                                x-kubernetes-map-type: atomic
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        image:
                          type: string
                        imagePullPolicy:
                          type: string
                        lifecycle:
                          properties:
                            postStart:
                              properties:
                                exec:
                                  properties:
                                    command:
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                httpGet:
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      items:
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                        required:
                                        - name
                                        - value
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    protocol:
                                      type: string
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                  type: object
                                sleep:
                                  properties:
                                    seconds:
                                      format: int64
                                      type: integer
                                  required:
                                  - seconds
                                  type: object
                                tcpSocket:
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                                  type: object
                              type: object
                            preStop:
                              properties:
                                exec:
                                  properties:
                                    command:
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                httpGet:
                                  properties:
                                    host:
                                      type: string
                                    httpHeaders:
                                      items:
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                        required:
                                        - name
                                        - value
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    path:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                    protocol:
                                      type: string
                                    scheme:
                                      type: string
                                  required:
                                  - port
                                  type: object
                                sleep:
                                  properties:
                                    seconds:
                                      format: int64
                                      type: integer
                                  required:
                                  - seconds
                                  type: object
                                tcpSocket:
                                  properties:
                                    host:
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                                  type: object
                              type: object
                            stopSignal:
                              type: string
                          type: object
                        livenessProbe:
                          properties:
                            exec:
                              properties:
                                command:
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                            failureThreshold:
                              format: int32
                              type: integer
                            grpc:
                              properties:
                                mode:
                                  type: string
                                port:
                                  format: int32
                                  type: integer
                                service:
                                  default: ""
                                  type: string
                              required:
                              - port
                              type: object
                            httpGet:
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  items:
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                    required:
                                    - name
                                    - value
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                protocol:
                                  type: string
                                scheme:
                                  type: string
                              required:
                              - port
                              type: object
                            initialDelaySeconds:
                              format: int32
                              type: integer
                            periodSeconds:
                              format: int32
                              type: integer
                            successThreshold:
                              format: int32
                              type: integer
                            tcpSocket:
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                              type: object
                            terminationGracePeriodSeconds:
                              format: int64
                              type: integer
                            timeoutSeconds:
                              format: int32
                              type: integer
                          type: object
                        name:
                          type: string
                        ports:
                          items:
                            properties:
                              containerPort:
                                format: int32
                                type: integer
                              hostIP:
                                type: string
                              hostPort:
                                format: int32
                                type: integer
                              name:
                                type: string
                              protocol:
                                default: TCP
                                type: string
                            required:
                            - containerPort
                            type: object
                          type: array
                          x-kubernetes-list-map-keys:
                          - containerPort
                          - protocol
                          x-kubernetes-list-type: map
                        readinessProbe:
                          properties:
                            exec:
                              properties:
                                command:
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                            failureThreshold:
                              format: int32
                              type: integer
                            grpc:
                              properties:
                                mode:
                                  type: string
                                port:
                                  format: int32
                                  type: integer
                                service:
                                  default: ""
                                  type: string
                              required:
                              - port
                              type: object
                            httpGet:
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  items:
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                    required:
                                    - name
                                    - value
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                protocol:
                                  type: string
                                scheme:
                                  type: string
                              required:
                              - port
                              type: object
                            initialDelaySeconds:
                              format: int32
                              type: integer
                            periodSeconds:
                              format: int32
                              type: integer
                            successThreshold:
                              format: int32
                              type: integer
                            tcpSocket:
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                              type: object
                            terminationGracePeriodSeconds:
                              format: int64
                              type: integer
                            timeoutSeconds:
                              format: int32
                              type: integer
                          type: object
                        resizePolicy:
                          items:
                            properties:
                              resourceName:
                                type: string
                              restartPolicy:
                                type: string
                            required:
                            - resourceName
                            - restartPolicy
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        resources:
                          properties:
                            claims:
                              items:
                                properties:
                                  name:
                                    type: string
                                  request:
                                    type: string
                                required:
                                - name
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - name
                              x-kubernetes-list-type: map
                            limits:
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                x-kubernetes-int-or-string: true
                              type: object
                            requests:
                              additionalProperties:
                                anyOf:
                                - type: integer
                                - type: string
                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                x-kubernetes-int-or-string: true
                              type: object
                          type: object
                        restartPolicy:
                          type: string
                        restartPolicyRules:
                          items:
                            properties:
                              action:
                                type: string
                              exitCodes:
                                properties:
                                  operator:
                                    type: string
                                  values:
                                    items:
                                      format: int32
                                      type: integer
                                    type: array
                                    x-kubernetes-list-type: set
                                required:
                                - operator
                                type: object
                            required:
                            - action
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        securityContext:
                          properties:
                            allowPrivilegeEscalation:
                              type: boolean
                            appArmorProfile:
                              properties:
                                localhostProfile:
                                  type: string
                                type:
                                  type: string
                              required:
                              - type
                              type: object
                            capabilities:
                              properties:
                                add:
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                drop:
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                            privileged:
                              type: boolean
                            procMount:
                              type: string
                            readOnlyRootFilesystem:
                              type: boolean
                            runAsGroup:
                              format: int64
                              type: integer
                            runAsNonRoot:
                              type: boolean
                            runAsUser:
                              format: int64
                              type: integer
                            seLinuxOptions:
                              properties:
                                level:
                                  type: string
                                role:
                                  type: string
                                type:
                                  type: string
                                user:
                                  type: string
                              type: object
                            seccompProfile:
                              properties:
                                localhostProfile:
                                  type: string
                                type:
                                  type: string
                              required:
                              - type
                              type: object
                            windowsOptions:
                              properties:
                                gmsaCredentialSpec:
                                  type: string
                                gmsaCredentialSpecName:
                                  type: string
                                hostProcess:
                                  type: boolean
                                runAsUserName:
                                  type: string
                              type: object
                          type: object
                        startupProbe:
                          properties:
                            exec:
                              properties:
                                command:
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                            failureThreshold:
                              format: int32
                              type: integer
                            grpc:
                              properties:
                                mode:
                                  type: string
                                port:
                                  format: int32
                                  type: integer
                                service:
                                  default: ""
                                  type: string
                              required:
                              - port
                              type: object
                            httpGet:
                              properties:
                                host:
                                  type: string
                                httpHeaders:
                                  items:
                                    properties:
                                      name:
                                        type: string
                                      value:
                                        type: string
                                    required:
                                    - name
                                    - value
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                path:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                                protocol:
                                  type: string
                                scheme:
                                  type: string
                              required:
                              - port
                              type: object
                            initialDelaySeconds:
                              format: int32
                              type: integer
                            periodSeconds:
                              format: int32
                              type: integer
                            successThreshold:
                              format: int32
                              type: integer
                            tcpSocket:
                              properties:
                                host:
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                              type: object
                            terminationGracePeriodSeconds:
                              format: int64
                              type: integer
                            timeoutSeconds:
                              format: int32
                              type: integer
                          type: object
                        stdin:
                          type: boolean
                        stdinOnce:
                          type: boolean
                        terminationMessagePath:
                          type: string
                        terminationMessagePolicy:
                          type: string
                        tty:
                          type: boolean
                        volumeDevices:
                          items:
                            properties:
                              devicePath:
                                type: string
                              name:
                                type: string
                            required:
                            - devicePath
                            - name
                            type: object
                          type: array
                          x-kubernetes-list-map-keys:
                          - devicePath
                          x-kubernetes-list-type: map
                        volumeMounts:
                          items:
                            properties:
                              bindMountOptions:
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: set
                              mountPath:
                                type: string
                              mountPropagation:
                                type: string
                              name:
                                type: string
                              readOnly:
                                type: boolean
                              recursiveReadOnly:
                                type: string
                              subPath:
                                type: string
                              subPathExpr:
                                type: string
                            required:
                            - mountPath
                            - name
                            type: object
                          type: array
                          x-kubernetes-list-map-keys:
                          - mountPath
                          x-kubernetes-list-type: map
                        workingDir:
                          type: string
                      required:
                      - name
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                    x-kubernetes-validations:
                    - message: each of pod.sidecars needs an image, and a name other
                        than kvnode
                      rule: self.all(c, c.name != 'kvnode' && has(c.image))
                  volumeMounts:
                    description: Additional volume mounts of the kvnode container.
                    items:
                      properties:
                        bindMountOptions:
                          items:
                            type: string
                          type: array
                          x-kubernetes-list-type: set
                        mountPath:
                          type: string
                        mountPropagation:
                          type: string
                        name:
                          type: string
                        readOnly:
                          type: boolean
                        recursiveReadOnly:
                          type: string
                        subPath:
                          type: string
                        subPathExpr:
                          type: string
                      required:
                      - mountPath
                      - name
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-map-keys:
                    - mountPath
                    x-kubernetes-list-type: map
                    x-kubernetes-validations:
                    - message: 'pod.volumeMounts must not use /, /data, /tls, /peer-tls,
                        /backups, /backup-credentials, /restore, /restore-credentials,
                        /follow-credentials or /follow-login: the operator uses these
                        paths'
                      rule: self.all(m, !m.mountPath.startsWith('/data/') && !(m.mountPath
                        in ['/', '/data', '/tls', '/peer-tls', '/backups', '/backup-credentials',
                        '/follow-credentials', '/follow-login', '/restore', '/restore-credentials']))
                  volumes:
                    description: Additional volumes of the pods.
                    items:
                      properties:
                        awsElasticBlockStore:
                          properties:
                            fsType:
                              type: string
                            partition:
                              format: int32
                              type: integer
                            readOnly:
                              type: boolean
                            volumeID:
                              type: string
                          required:
                          - volumeID
                          type: object
                        azureDisk:
                          properties:
                            cachingMode:
                              type: string
                            diskName:
                              type: string
                            diskURI:
                              type: string
                            fsType:
                              default: ext4
                              type: string
                            kind:
                              type: string
                            readOnly:
                              default: false
                              type: boolean
                          required:
                          - diskName
                          - diskURI
                          type: object
                        azureFile:
                          properties:
                            readOnly:
                              type: boolean
                            secretName:
                              type: string
                            shareName:
                              type: string
                          required:
                          - secretName
                          - shareName
                          type: object
                        cephfs:
                          properties:
                            monitors:
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            path:
                              type: string
                            readOnly:
                              type: boolean
                            secretFile:
                              type: string
                            secretRef:
                              properties:
                                name:
                                  default: ""
                                  type: string
                              type: object
                              x-kubernetes-map-type: atomic
                            user:
                              type: string
                          required:
                          - monitors
                          type: object
                        cinder:
                          properties:
                            fsType:
                              type: string
                            readOnly:
                              type: boolean
                            secretRef:
                              properties:
                                name:
                                  default: ""
                                  type: string
                              type: object
                              x-kubernetes-map-type: atomic
                            volumeID:
                              type: string
                          required:
                          - volumeID
                          type: object
                        configMap:
                          properties:
                            defaultMode:
                              format: int32
                              type: integer
                            defaultUser:
                              format: int64
                              type: integer
                            items:
                              items:
                                properties:
                                  key:
                                    type: string
                                  mode:
                                    format: int32
                                    type: integer
                                  path:
                                    type: string
                                  user:
                                    format: int64
                                    type: integer
                                required:
                                - key
                                - path
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            name:
                              default: ""
                              type: string
                            optional:
                              type: boolean
                          type: object
                          x-kubernetes-map-type: atomic
                        csi:
                          properties:
                            driver:
                              type: string
                            fsType:
                              type: string
                            nodePublishSecretRef:
                              properties:
                                name:
                                  default: ""
                                  type: string
                              type: object
                              x-kubernetes-map-type: atomic
                            readOnly:
                              type: boolean
                            volumeAttributes:
                              additionalProperties:
                                type: string
                              type: object
                          required:
                          - driver
                          type: object
                        downwardAPI:
                          properties:
                            defaultMode:
                              format: int32
                              type: integer
                            defaultUser:
                              format: int64
                              type: integer
                            items:
                              items:
                                properties:
                                  fieldRef:
                                    properties:
                                      apiVersion:
                                        type: string
                                      fieldPath:
                                        type: string
                                    required:
                                    - fieldPath
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  mode:
                                    format: int32
                                    type: integer
                                  path:
                                    type: string
                                  resourceFieldRef:
                                    properties:
                                      containerName:
                                        type: string
                                      divisor:
                                        anyOf:
                                        - type: integer
                                        - type: string
                                        pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                        x-kubernetes-int-or-string: true
                                      resource:
                                        type: string
                                    required:
                                    - resource
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  user:
                                    format: int64
                                    type: integer
                                required:
                                - path
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                          type: object
                        emptyDir:
                          properties:
                            medium:
                              type: string
                            mode:
                              format: int32
                              type: integer
                            sizeLimit:
                              anyOf:
                              - type: integer
                              - type: string
                              pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                              x-kubernetes-int-or-string: true
                          type: object
                        ephemeral:
                          properties:
                            volumeClaimTemplate:
                              properties:
                                metadata:
                                  type: object
                                spec:
                                  properties:
                                    accessModes:
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    dataSource:
                                      properties:
                                        apiGroup:
                                          type: string
                                        kind:
                                          type: string
                                        name:
                                          type: string
                                      required:
                                      - kind
                                      - name
                                      type: object
                                      x-kubernetes-map-type: atomic
                                    dataSourceRef:
                                      properties:
                                        apiGroup:
                                          type: string
                                        kind:
                                          type: string
                                        name:
                                          type: string
                                        namespace:
                                          type: string
                                      required:
                                      - kind
                                      - name
                                      type: object
                                    resources:
                                      properties:
                                        limits:
                                          additionalProperties:
                                            anyOf:
                                            - type: integer
                                            - type: string
                                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                            x-kubernetes-int-or-string: true
                                          type: object
                                        requests:
                                          additionalProperties:
                                            anyOf:
                                            - type: integer
                                            - type: string
                                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                            x-kubernetes-int-or-string: true
                                          type: object
                                      type: object
                                    selector:
                                      properties:
                                        matchExpressions:
                                          items:
                                            properties:
                                              key:
                                                type: string
                                              operator:
                                                type: string
                                              values:
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          type: object
                                      type: object
                                      x-kubernetes-map-type: atomic
                                    storageClassName:
                                      type: string
                                    volumeAttributesClassName:
                                      type: string
                                    volumeMode:
                                      type: string
                                    volumeName:
                                      type: string
                                  type: object
                              required:
                              - spec
                              type: object
                          type: object
                        fc:
                          properties:
                            fsType:
                              type: string
                            lun:
                              format: int32
                              type: integer
                            readOnly:
                              type: boolean
                            targetWWNs:
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            wwids:
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                          type: object
                        flexVolume:
                          properties:
                            driver:
                              type: string
                            fsType:
                              type: string
                            options:
                              additionalProperties:
                                type: string
                              type: object
                            readOnly:
                              type: boolean
                            secretRef:
                              properties:
                                name:
                                  default: ""
                                  type: string
                              type: object
                              x-kubernetes-map-type: atomic
                          required:
                          - driver
                          type: object
                        flocker:
                          properties:
                            datasetName:
                              type: string
                            datasetUUID:
                              type: string
                          type: object
                        gcePersistentDisk:
                          properties:
                            fsType:
                              type: string
                            partition:
                              format: int32
                              type: integer
                            pdName:
                              type: string
                            readOnly:
                              type: boolean
                          required:
                          - pdName
                          type: object
                        gitRepo:
                          properties:
                            directory:
                              type: string
                            repository:
                              type: string
                            revision:
                              type: string
                          required:
                          - repository
                          type: object
                        glusterfs:
                          properties:
                            endpoints:
                              type: string
                            path:
                              type: string
                            readOnly:
                              type: boolean
                          required:
                          - endpoints
                          - path
                          type: object
                        hostPath:
                          properties:
                            path:
                              type: string
                            type:
                              type: string
                          required:
                          - path
                          type: object
                        image:
                          properties:
                            pullPolicy:
                              type: string
                            reference:
                              type: string
                          type: object
                        iscsi:
                          properties:
                            chapAuthDiscovery:
                              type: boolean
                            chapAuthSession:
                              type: boolean
                            fsType:
                              type: string
                            initiatorName:
                              type: string
                            iqn:
                              type: string
                            iscsiInterface:
                              default: default
                              type: string
                            lun:
                              format: int32
                              type: integer
                            portals:
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            readOnly:
                              type: boolean
                            secretRef:
                              properties:
                                name:
                                  default: ""
                                  type: string
                              type: object
                              x-kubernetes-map-type: atomic
                            targetPortal:
                              type: string
                          required:
                          - iqn
                          - lun
                          - targetPortal
                          type: object
                        name:
                          type: string
                        nfs:
                          properties:
                            path:
                              type: string
                            readOnly:
                              type: boolean
                            server:
                              type: string
                          required:
                          - path
                          - server
                          type: object
                        persistentVolumeClaim:
                          properties:
                            claimName:
                              type: string
                            readOnly:
                              type: boolean
                          required:
                          - claimName
                          type: object
                        photonPersistentDisk:
                          properties:
                            fsType:
                              type: string
                            pdID:
                              type: string
                          required:
                          - pdID
                          type: object
                        portworxVolume:
                          properties:
                            fsType:
                              type: string
                            readOnly:
                              type: boolean
                            volumeID:
                              type: string
                          required:
                          - volumeID
                          type: object
                        projected:
                          properties:
                            defaultMode:
                              format: int32
                              type: integer
                            defaultUser:
                              format: int64
                              type: integer
                            sources:
                              items:
                                properties:
                                  clusterTrustBundle:
                                    properties:
                                      labelSelector:
                                        properties:
                                          matchExpressions:
                                            items:
                                              properties:
                                                key:
                                                  type: string
                                                operator:
                                                  type: string
                                                values:
                                                  items:
                                                    type: string
                                                  type: array
                                                  x-kubernetes-list-type: atomic
                                              required:
                                              - key
                                              - operator
                                              type: object
                                            type: array
                                            x-kubernetes-list-type: atomic
                                          matchLabels:
                                            additionalProperties:
                                              type: string
                                            type: object
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      name:
                                        type: string
                                      optional:
                                        type: boolean
                                      path:
                                        type: string
                                      signerName:
                                        type: string
                                      user:
                                        format: int64
                                        type: integer
                                    required:
                                    - path
                                    type: object
                                  configMap:
                                    properties:
                                      items:
                                        items:
                                          properties:
                                            key:
                                              type: string
                                            mode:
                                              format: int32
                                              type: integer
                                            path:
                                              type: string
                                            user:
                                              format: int64
                                              type: integer
                                          required:
                                          - key
                                          - path
                                          type: object
                                        type: array
                                        x-kubernetes-list-type: atomic
                                      name:
                                        default: ""
                                        type: string
                                      optional:
                                        type: boolean
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  downwardAPI:
                                    properties:
                                      items:
                                        items:
                                          properties:
                                            fieldRef:
                                              properties:
                                                apiVersion:
                                                  type: string
                                                fieldPath:
                                                  type: string
                                              required:
                                              - fieldPath
                                              type: object
                                              x-kubernetes-map-type: atomic
                                            mode:
                                              format: int32
                                              type: integer
                                            path:
                                              type: string
                                            resourceFieldRef:
                                              properties:
                                                containerName:
                                                  type: string
                                                divisor:
                                                  anyOf:
                                                  - type: integer
                                                  - type: string
                                                  pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                                  x-kubernetes-int-or-string: true
                                                resource:
                                                  type: string
                                              required:
                                              - resource
                                              type: object
                                              x-kubernetes-map-type: atomic
                                            user:
                                              format: int64
                                              type: integer
                                          required:
                                          - path
                                          type: object
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    type: object
                                  podCertificate:
                                    properties:
                                      certificateChainPath:
                                        type: string
                                      credentialBundlePath:
                                        type: string
                                      keyPath:
                                        type: string
                                      keyType:
                                        type: string
                                      maxExpirationSeconds:
                                        format: int32
                                        type: integer
                                      signerName:
                                        type: string
                                      user:
                                        format: int64
                                        type: integer
                                      userAnnotations:
                                        additionalProperties:
                                          type: string
                                        type: object
                                    required:
                                    - keyType
                                    - signerName
                                    type: object
                                  secret:
                                    properties:
                                      items:
                                        items:
                                          properties:
                                            key:
                                              type: string
                                            mode:
                                              format: int32
                                              type: integer
                                            path:
                                              type: string
                                            user:
                                              format: int64
                                              type: integer
                                          required:
                                          - key
                                          - path
                                          type: object
                                        type: array
                                        x-kubernetes-list-type: atomic
                                      name:
                                        default: ""
                                        type: string
                                      optional:
                                        type: boolean
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  serviceAccountToken:
                                    properties:
                                      audience:
                                        type: string
                                      expirationSeconds:
                                        format: int64
                                        type: integer
                                      path:
                                        type: string
                                      user:
                                        format: int64
                                        type: integer
                                    required:
                                    - path
                                    type: object
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                          type: object
                        quobyte:
                          properties:
                            group:
                              type: string
                            readOnly:
                              type: boolean
                            registry:
                              type: string
                            tenant:
                              type: string
                            user:
                              type: string
                            volume:
                              type: string
                          required:
                          - registry
                          - volume
                          type: object
                        rbd:
                          properties:
                            fsType:
                              type: string
                            image:
                              type: string
                            keyring:
                              default: /etc/ceph/keyring
                              type: string
                            monitors:
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            pool:
                              default: rbd
                              type: string
                            readOnly:
                              type: boolean
                            secretRef:
                              properties:
                                name:
                                  default: ""
                                  type: string
                              type: object
                              x-kubernetes-map-type: atomic
                            user:
                              default: admin
                              type: string
                          required:
                          - image
                          - monitors
                          type: object
                        scaleIO:
                          properties:
                            fsType:
                              default: xfs
                              type: string
                            gateway:
                              type: string
                            protectionDomain:
                              type: string
                            readOnly:
                              type: boolean
                            secretRef:
                              properties:
                                name:
                                  default: ""
                                  type: string
                              type: object
                              x-kubernetes-map-type: atomic
                            sslEnabled:
                              type: boolean
                            storageMode:
                              default: ThinProvisioned
                              type: string
                            storagePool:
                              type: string
                            system:
                              type: string
                            volumeName:
                              type: string
                          required:
                          - gateway
                          - secretRef
                          - system
                          type: object
                        secret:
                          properties:
                            defaultMode:
                              format: int32
                              type: integer
                            defaultUser:
                              format: int64
                              type: integer
                            items:
                              items:
                                properties:
                                  key:
                                    type: string
                                  mode:
                                    format: int32
                                    type: integer
                                  path:
                                    type: string
                                  user:
                                    format: int64
                                    type: integer
                                required:
                                - key
                                - path
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            optional:
                              type: boolean
                            secretName:
                              type: string
                          type: object
                        storageos:
                          properties:
                            fsType:
                              type: string
                            readOnly:
                              type: boolean
                            secretRef:
                              properties:
                                name:
                                  default: ""
                                  type: string
                              type: object
                              x-kubernetes-map-type: atomic
                            volumeName:
                              type: string
                            volumeNamespace:
                              type: string
                          type: object
                        vsphereVolume:
                          properties:
                            fsType:
                              type: string
                            storagePolicyID:
                              type: string
                            storagePolicyName:
                              type: string
                            volumePath:
                              type: string
                          required:
                          - volumePath
                          type: object
                      required:
                      - name
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                    x-kubernetes-validations:
                    - message: 'pod.volumes must not be named data, tls, peer-tls,
                        backups, backup-credentials, restore, restore-credentials,
                        follow-credentials or follow-login: the operator uses these
                        names'
                      rule: self.all(v, !(v.name in ['data', 'tls', 'peer-tls', 'backups',
                        'backup-credentials', 'restore', 'restore-credentials', 'follow-credentials',
                        'follow-login']))
                type: object
              podAnnotations:
                additionalProperties:
                  type: string
                description: Additional annotations for the pods. Changing them triggers
                  a rolling restart.
                maxProperties: 64
                type: object
                x-kubernetes-validations:
                - message: 'podAnnotations must not contain ringkv.dev/*: the operator
                    uses these annotations'
                  rule: self.all(k, !k.startsWith('ringkv.dev/'))
              podLabels:
                additionalProperties:
                  type: string
                description: Additional labels for the pods. Changing them triggers
                  a rolling restart.
                maxProperties: 64
                type: object
                x-kubernetes-validations:
                - message: 'podLabels must not contain ringkv.dev/* or the app.kubernetes.io
                    labels name, instance, component and managed-by: the operator
                    uses them to select its pods'
                  rule: self.all(k, !k.startsWith('ringkv.dev/') && !(k in ['app.kubernetes.io/name',
                    'app.kubernetes.io/instance', 'app.kubernetes.io/component', 'app.kubernetes.io/managed-by']))
              promote:
                description: Promote makes a standby the primary. `kubectl kv standby`
                  sets it. Applying an old value again does nothing.
                properties:
                  acceptLoss:
                    description: AcceptLoss lets a failover go ahead if the standby
                      cannot read or apply the rest of the primary's log, as when
                      the bucket is gone.
                    type: boolean
                  mode:
                    description: Mode is Switchover, which needs the primary and loses
                      nothing, or Failover, which loses the writes that have not been
                      replicated.
                    enum:
                    - Switchover
                    - Failover
                    type: string
                  timeline:
                    description: Timeline must be status.standby.timeline plus 1.
                      With any other value the request does nothing.
                    format: int64
                    minimum: 2
                    type: integer
                required:
                - mode
                - timeline
                type: object
              reads:
                default: Lease
                description: |-
                  How reads are served. Changes take effect immediately.
                  Lease: the leader serves reads locally while a majority has recently confirmed its leadership.
                  Reads are linearizable.
                  ReadIndex: the leader checks with a majority before it replies. Reads are slower, but
                  linearizable even if the clocks are unreliable.
                  Any: any replica serves reads, which may return stale values.
                enum:
                - Lease
                - ReadIndex
                - Any
                type: string
              rebalance:
                default: {}
                description: Limits on moving data between nodes.
                properties:
                  bytesPerSecond:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      Maximum rate at which each node sends data to move partitions, such as 50Mi. Unlimited if 0 or
                      unset.
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: 'rebalance.bytesPerSecond must be 0 (no limit) or at
                        least 1Ki: a number without a unit means bytes (write 50Mi,
                        not 50)'
                      rule: quantity(string(self)).compareTo(quantity('1Ki')) >= 0
                        || quantity(string(self)).compareTo(quantity('0')) == 0
                  goal:
                    description: |-
                      What the cluster optimizes when it places data on nodes.
                      LeastMovement (the default): scaling moves as little data as it can.
                      FewestPartitions: each replica set has one range of slots, which can move most of the data.
                      It overrides spec.partitions.
                    enum:
                    - LeastMovement
                    - FewestPartitions
                    type: string
                  maxConcurrentMoves:
                    default: 4
                    description: Maximum number of partitions that move at the same
                      time.
                    format: int32
                    maximum: 256
                    minimum: 1
                    type: integer
                  paused:
                    description: |-
                      If true, no new moves start for rebalancing or for removing nodes. Moves in progress finish, and
                      lost replicas are still replaced.
                    type: boolean
                type: object
              replicationFactor:
                default: 3
                description: |-
                  Number of replicas of each key. Must not exceed `nodes`. A write is acknowledged once a majority
                  of replicas have it on disk. When this field changes, replicas are added or removed in the
                  background.
                format: int32
                maximum: 7
                minimum: 1
                type: integer
              resources:
                description: |-
                  CPU and memory of each node. There is no default. In production, set at least the requests: pods
                  without requests are evicted first, and are rejected in namespaces with a quota. Data can use
                  three quarters of the memory limit. Beyond that, keys are evicted (see `eviction`) or writes fail
                  with an OOM error, while reads and deletes still work. Without a limit, data can use all the memory
                  of the Kubernetes node. Changing this field triggers a rolling restart.
                properties:
                  claims:
                    description: |-
                      Claims lists the names of resources, defined in spec.resourceClaims,
                      that are used by this container.

                      This field depends on the
                      DynamicResourceAllocation feature gate.

                      This field is immutable. It can only be set for containers.
                    items:
                      description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                      properties:
                        name:
                          description: |-
                            Name must match the name of one entry in pod.spec.resourceClaims of
                            the Pod where this field is used. It makes that resource available
                            inside a container.
                          type: string
                        request:
                          description: |-
                            Request is the name chosen for a request in the referenced claim.
                            If empty, everything from the claim is made available, otherwise
                            only the result of this request.
                          type: string
                      required:
                      - name
                      type: object
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  limits:
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    description: |-
                      Limits describes the maximum amount of compute resources allowed.
                      More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                    type: object
                  requests:
                    additionalProperties:
                      anyOf:
                      - type: integer
                      - type: string
                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                      x-kubernetes-int-or-string: true
                    description: |-
                      Requests describes the minimum amount of compute resources required.
                      If Requests is omitted for a container, it defaults to Limits if that is explicitly specified,
                      otherwise to an implementation-defined value. Requests cannot exceed Limits.
                      More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                    type: object
                type: object
                x-kubernetes-validations:
                - message: 'resources.limits.memory must be at least 16Mi: a number
                    without a unit means bytes, and m means thousandths (write 512Mi,
                    not 512 or 512m)'
                  rule: '!has(self.limits) || !(''memory'' in self.limits) || quantity(string(self.limits[''memory''])).compareTo(quantity(''16Mi''))
                    >= 0'
                - message: 'resources.requests.memory must be at least 1Mi: a number
                    without a unit means bytes, and m means thousandths (write 512Mi,
                    not 512 or 512m)'
                  rule: '!has(self.requests) || !(''memory'' in self.requests) ||
                    quantity(string(self.requests[''memory''])).compareTo(quantity(''1Mi''))
                    >= 0 || quantity(string(self.requests[''memory''])).compareTo(quantity(''0''))
                    == 0'
              restore:
                description: |-
                  Backup to restore when the cluster is created. The source cluster can have a different number of
                  nodes, replicas and partitions. The cluster serves clients after all data is loaded. From then
                  on, this field is ignored and can be removed.
                properties:
                  backup:
                    description: |-
                      Name of the backup to restore. Use CLUSTERID/NAME if several clusters in the location have a
                      backup with this name. Defaults to the latest backup.
                    maxLength: 128
                    type: string
                  cluster:
                    description: |-
                      Source cluster: the NAME or NAMESPACE/NAME of its KVCluster, or its cluster ID. Required if the
                      location has backups of several clusters, which status.restore.candidates then lists. With
                      ifNoBackup: StartEmpty, it defaults to this KVCluster's namespace and name.
                    maxLength: 128
                    type: string
                  endpoint:
                    description: |-
                      Endpoint of the object store, such as https://s3.example.com or
                      https://ACCOUNT.blob.core.windows.net. Omit it for Amazon S3 and Google Cloud Storage.
                    maxLength: 512
                    type: string
                    x-kubernetes-validations:
                    - message: endpoint must be a URL such as https://s3.example.com,
                        without the bucket
                      rule: self.matches('^https?://[^/?# ]+/?$')
                  expiry:
                    default: Keep
                    description: |-
                      How to restore keys that have a TTL.
                      Keep: keys keep their original expiry time. Keys that have expired since are not restored.
                      Shift: keys get the TTL that they had remaining at the restored point in time.
                    enum:
                    - Keep
                    - Shift
                    type: string
                  ifNoBackup:
                    description: |-
                      What to do if the location has no backup of the source cluster.
                      Wait (default): the cluster does not start, and the Degraded condition gives the reason.
                      StartEmpty: the cluster starts empty, so that one manifest works for both installation and
                      recovery. It still waits if the location is unreadable, and retained volumes take precedence
                      over backups. This is the only form of spec.restore that can be added to a running cluster.
                    enum:
                    - Wait
                    - StartEmpty
                    type: string
                  oldUsers:
                    description: |-
                      If true, the cluster gets the users and passwords of the restored point in time, including any
                      that were revoked later. By default, it gets the latest ones.
                    type: boolean
                  region:
                    description: Region of an S3 bucket. Set it only if automatic
                      detection fails.
                    maxLength: 64
                    type: string
                  secretName:
                    description: |-
                      Name of a Secret in the KVCluster's namespace with the credentials: the keys AWS_ACCESS_KEY_ID
                      and AWS_SECRET_ACCESS_KEY for S3, a service account's key.json for Google, or AZURE_STORAGE_KEY
                      for Azure. The nodes reload updated credentials within two minutes, without a restart. Changing
                      the name triggers a rolling restart. If unset, the pods use their workload identity; see
                      serviceAccountAnnotations.
                    maxLength: 253
                    minLength: 1
                    type: string
                  time:
                    description: |-
                      Target time for point-in-time recovery, such as 2026-12-21T14:03:00Z. If unset, the cluster is
                      restored to the latest restorable time or, if `backup` is set, to the time of that backup.
                    format: date-time
                    type: string
                  url:
                    description: |-
                      Backup location: s3://BUCKET for Amazon S3 and compatible object stores, gs://BUCKET for Google
                      Cloud Storage or azblob://CONTAINER for Azure Blob Storage, each with an optional /PREFIX, or
                      file:///PATH for a directory on the volume named by volumeClaimName. Several clusters can share a
                      location.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  volumeClaimName:
                    description: |-
                      Name of a ReadWriteMany PersistentVolumeClaim in the KVCluster's namespace, which all pods
                      mount. Required for a file:// URL, and not allowed otherwise. Changing it triggers a rolling
                      restart.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - url
                type: object
                x-kubernetes-validations:
                - message: 'ifNoBackup: StartEmpty always restores the latest state
                    and cannot be combined with backup or time: remove ifNoBackup,
                    or remove backup and time'
                  rule: '!has(self.ifNoBackup) || self.ifNoBackup != ''StartEmpty''
                    || (!has(self.backup) && !has(self.time))'
                - message: url must be s3://BUCKET, gs://BUCKET or azblob://CONTAINER,
                    with an optional /PREFIX, or file:///PATH for a directory on the
                    volume named by volumeClaimName
                  rule: self.url.matches('^((s3://[a-z0-9][-a-z0-9.]{1,61}|gs://[a-z0-9][-a-z0-9._]{1,220}|azblob://[a-z0-9][-a-z0-9]{1,61})[a-z0-9](/[^?#]*)?|file:///[^?#]*)$')
                - message: 'a file:// url and volumeClaimName must be set together:
                    the directory is on that volume, which all pods mount'
                  rule: self.url.startsWith('file:') == has(self.volumeClaimName)
                - message: endpoint, region and secretName do not apply to a file://
                    url
                  rule: '!self.url.startsWith(''file:'') || (!has(self.endpoint) &&
                    !has(self.region) && !has(self.secretName))'
              secretMetadata:
                description: |-
                  Additional labels and annotations for all Secrets that the operator creates for the cluster,
                  including those with private keys. To replicate only the password to other namespaces, use
                  access.secretMetadata instead.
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
              sentinel:
                description: |-
                  Settings for Redis Sentinel clients. Most need none, because the nodes answer SENTINEL commands
                  on the Redis ports. Changing this field triggers a rolling restart.
                properties:
                  discoveryPort:
                    description: |-
                      Opens port 26379, which tells clients the nodes' addresses without a login and serves no data.
                      Plaintext: it sends clients to port 6379.
                      TLS: it uses the certificate of spec.tls, and sends clients to port 6389.
                    enum:
                    - Plaintext
                    - TLS
                    type: string
                  masterNames:
                    description: |-
                      Master names that SENTINEL MASTERS lists, for clients such as redis-py that look for their name
                      there. Defaults to mymaster. The other SENTINEL commands accept any name.
                    items:
                      maxLength: 128
                      pattern: ^[A-Za-z0-9._:-]+$
                      type: string
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: set
                type: object
              service:
                default: {}
                description: The Service that clients connect to. It has the same
                  name as the KVCluster.
                properties:
                  annotations:
                    additionalProperties:
                      type: string
                    description: Annotations for the Service.
                    maxProperties: 64
                    type: object
                  clusterAddress:
                    description: |-
                      Address (host:port) that the nodes announce to Redis Cluster clients, such as
                      $(POD_NAME).kv.example.com:6380. $(POD_NAME) is replaced with the name of the pod. Defaults to
                      the pod's DNS name inside Kubernetes and port 6380. Changing it triggers a rolling restart.
                    maxLength: 253
                    pattern: ^[A-Za-z0-9.-]*\$\(POD_NAME\)[A-Za-z0-9.-]*:[1-9][0-9]{0,4}$
                    type: string
                  httpAppProtocol:
                    description: |-
                      The appProtocol of the port named http, on both Services. That port serves HTTP/1.1 and gRPC.
                      Istio passes both with `tcp`, and gateways need `kubernetes.io/h2c` for gRPC. By default it is
                      unset, because some gateways reject a value that they do not know.
                    maxLength: 63
                    pattern: ^([a-z0-9]+([-.][a-z0-9]+)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                    type: string
                  labels:
                    additionalProperties:
                      type: string
                    description: Additional labels for the Service.
                    maxProperties: 64
                    type: object
                    x-kubernetes-validations:
                    - message: 'service.labels must not contain ringkv.dev/* or the
                        app.kubernetes.io labels name, instance, component and managed-by:
                        the operator sets them'
                      rule: self.all(k, !k.startsWith('ringkv.dev/') && !(k in ['app.kubernetes.io/name',
                        'app.kubernetes.io/instance', 'app.kubernetes.io/component',
                        'app.kubernetes.io/managed-by']))
                  loadBalancerClass:
                    description: |-
                      Load balancer implementation, as in the Service field of the same name. Requires type
                      LoadBalancer. To change it, first set type to ClusterIP.
                    maxLength: 253
                    type: string
                  loadBalancerSourceRanges:
                    description: |-
                      Client IP ranges that the load balancer accepts, such as 10.0.0.0/8. If unset, it accepts all.
                      Requires type LoadBalancer.
                    items:
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  nodePorts:
                    additionalProperties:
                      format: int32
                      type: integer
                    description: |-
                      Fixed node ports by port name, such as `{resp: 30379}`. The names are resp, resp-cluster, http,
                      resp-tls, cluster-tls, https and outside. Kubernetes chooses the ports that are not listed.
                    maxProperties: 7
                    type: object
                    x-kubernetes-validations:
                    - message: service.nodePorts maps the names resp, resp-cluster,
                        http, resp-tls, cluster-tls, https and outside to port numbers
                      rule: self.all(k, k in ['resp', 'resp-cluster', 'http', 'resp-tls',
                        'cluster-tls', 'https', 'outside'] && self[k] >= 1 && self[k]
                        <= 65535)
                  outsideAddress:
                    description: |-
                      Additional address for Redis Cluster clients that cannot reach the pods directly, such as
                      $(POD_NAME).kv.example.com:443. $(POD_NAME) is replaced with the name of the pod, and the port
                      defaults to 6381. If set, the pods also listen on port 6381 and announce this address to clients
                      that connect there. Clients on other ports are not affected. If spec.tls is set, port 6381 uses
                      TLS. Changing this field triggers a rolling restart.
                    maxLength: 253
                    pattern: ^[A-Za-z0-9.-]*\$\(POD_NAME\)[A-Za-z0-9.-]*(:[1-9][0-9]{0,4})?$
                    type: string
                  type:
                    default: ClusterIP
                    description: Type of the Service.
                    enum:
                    - ClusterIP
                    - NodePort
                    - LoadBalancer
                    type: string
                type: object
                x-kubernetes-validations:
                - message: service.loadBalancerClass requires service.type LoadBalancer
                  rule: '!has(self.loadBalancerClass) || self.type == ''LoadBalancer'''
                - message: service.loadBalancerSourceRanges requires service.type
                    LoadBalancer
                  rule: '!has(self.loadBalancerSourceRanges) || self.type == ''LoadBalancer'''
                - message: 'service.loadBalancerClass cannot be changed while service.type
                    is LoadBalancer: set type to ClusterIP and remove loadBalancerClass,
                    then set both to the new values (this replaces the load balancer,
                    so its address may change)'
                  rule: self.type != 'LoadBalancer' || oldSelf.type != 'LoadBalancer'
                    || (has(self.loadBalancerClass) == has(oldSelf.loadBalancerClass)
                    && (!has(self.loadBalancerClass) || self.loadBalancerClass ==
                    oldSelf.loadBalancerClass))
                - message: service.nodePorts requires service.type NodePort or LoadBalancer
                  rule: '!has(self.nodePorts) || self.type != ''ClusterIP'''
              serviceAccountAnnotations:
                additionalProperties:
                  type: string
                description: |-
                  Annotations for the pods' ServiceAccount, such as eks.amazonaws.com/role-arn. Use them to give
                  the pods a workload identity for the backup bucket. Running pods pick up a change at their next
                  restart.
                maxProperties: 64
                type: object
              stopped:
                description: |-
                  If true, all pods are stopped, and the volumes and their data are kept. Clients cannot connect
                  until you set it back to false.
                type: boolean
              storage:
                default: {}
                description: Persistent volume of each node.
                properties:
                  claimMetadata:
                    description: Additional labels and annotations for the PersistentVolumeClaims.
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: Additional annotations.
                        maxProperties: 64
                        type: object
                        x-kubernetes-validations:
                        - message: 'annotations must not contain ringkv.dev/*: the
                            operator uses these annotations'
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
                          rule: self.all(k, !k.startsWith('ringkv.dev/') && !(k in
                            ['app.kubernetes.io/name', 'app.kubernetes.io/instance',
                            'app.kubernetes.io/component', 'app.kubernetes.io/managed-by']))
                    type: object
                  size:
                    anyOf:
                    - type: integer
                    - type: string
                    default: 1Gi
                    description: |-
                      Size of each volume. If the StorageClass allows volume expansion, raising it expands the volumes
                      in place, without a restart. If expansion fails, set the previous size again. Volumes never
                      shrink, so one that is already larger keeps its size.
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: 'storage.size must be at least 64Mi: a number without
                        a unit means bytes (write 10Gi, not 10)'
                      rule: quantity(string(self)).compareTo(quantity('64Mi')) >=
                        0
                  storageClassName:
                    description: |-
                      StorageClass of the volumes. If unset, the default StorageClass is used. Changing it replaces
                      the volumes one at a time, each rebuilt from the other nodes, which requires a replicationFactor
                      of at least 2. If you remove the field, existing volumes keep their class.
                    maxLength: 253
                    type: string
                  tiering:
                    description: |-
                      Whether to keep cold values on the volume, so that the data can be many times larger than memory.
                      Keys stay in memory. Tiering needs a memory limit in `resources`. Changing this field triggers a
                      rolling restart.
                    type: boolean
                  whenDeleted:
                    default: Retain
                    description: |-
                      What happens to the volumes when the KVCluster is deleted.
                      Retain: the volumes are kept. A new KVCluster with the same namespace and name adopts them with
                      all their data.
                      Delete: the volumes and their data are deleted.
                    enum:
                    - Retain
                    - Delete
                    type: string
                  whenScaled:
                    default: Delete
                    description: |-
                      Whether to delete or retain the volume of a node that is removed by lowering `nodes`. In both
                      cases, all of the node's data is moved to other nodes first.
                    enum:
                    - Retain
                    - Delete
                    type: string
                type: object
              sync:
                default: Always
                description: |-
                  When writes are flushed to disk. Changes take effect immediately.
                  Always: before the write is acknowledged.
                  Interval: within a second after the write is acknowledged. A node that loses power loses up to
                  one second of writes. These writes are lost permanently if the other replicas fail within the
                  same second.
                enum:
                - Always
                - Interval
                type: string
              tls:
                description: |-
                  Enables TLS for clients on additional ports: 6389 for Redis clients, 6390 for Redis Cluster
                  clients, and 8443 for HTTP and gRPC. See `plain` for the plaintext ports.
                  Adding, changing or removing this field triggers a rolling restart. A renewed certificate in the
                  same Secret is reloaded without a restart.
                properties:
                  clientAuth:
                    default: None
                    description: |-
                      Whether clients must present a certificate (mutual TLS).
                      None: no client certificate is needed.
                      Require: clients must present a certificate signed by a CA in the Secret's ca.crt.
                    enum:
                    - None
                    - Require
                    type: string
                  generate:
                    description: |-
                      If set, the operator creates the Secret secretName and renews its certificate, which is valid
                      for the cluster's Service, pods and external addresses. The certificate authority (CA) is in the
                      Secret NAME-client-ca. With clientAuth Require, the operator also adds a client certificate to
                      each password Secret that it created.
                    properties:
                      hosts:
                        description: Additional DNS names and IP addresses for the
                          certificate, such as that of a load balancer.
                        items:
                          maxLength: 253
                          pattern: ^(([*][.])?[A-Za-z0-9-]+([.][A-Za-z0-9-]+)*|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*)$
                          type: string
                        maxItems: 64
                        type: array
                        x-kubernetes-list-type: set
                    type: object
                  plain:
                    description: |-
                      Whether the plaintext client ports (6379, 6380 and 8080) accept connections. Changing it
                      triggers a rolling restart.
                      Allowed: the ports stay open.
                      Refused: the ports are reachable only through `kubectl port-forward`, and therefore by `kubectl
                      kv`.
                      If unset, it is Refused in a new cluster and with clientAuth Require. Otherwise the ports stay as
                      they are, so that you can add TLS to a running cluster and then move its clients.
                    enum:
                    - Allowed
                    - Refused
                    type: string
                  secretName:
                    description: |-
                      Name of a Secret in the KVCluster's namespace with the certificate (tls.crt) and its private key
                      (tls.key), usually of type kubernetes.io/tls. While the Secret is missing or invalid, running
                      pods keep their current TLS settings.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    type: string
                required:
                - secretName
                type: object
              virtualNodes:
                default: 128
                description: |-
                  Number of points per node on the hash ring. The ring chooses among equally good nodes.
                  Changing it starts a rebalance immediately.
                format: int32
                maximum: 1024
                minimum: 1
                type: integer
            type: object
            x-kubernetes-validations:
            - message: 'each replica needs its own node: replicationFactor must not
                be larger than nodes (to use fewer nodes, lower replicationFactor
                first; to stop all nodes, set spec.stopped)'
              rule: '!has(self.replicationFactor) || !has(self.nodes) || self.replicationFactor
                <= self.nodes'
            - message: 'access requires TLS between the nodes to protect passwords:
                peerTLS.mode can be Disabled only if access.mode is Open'
              rule: '!has(self.access) || self.access.mode == ''Open'' || !has(self.peerTLS)
                || self.peerTLS.mode != ''Disabled'''
            - message: 'storage.tiering needs resources.limits.memory: it determines
                how much data stays in memory'
              rule: '!has(self.storage) || !has(self.storage.tiering) || !self.storage.tiering
                || has(self.resources) && has(self.resources.limits) && ''memory''
                in self.resources.limits'
            - message: 'externalAccess and service.outsideAddress are mutually exclusive:
                move the host name to externalAccess.host'
              rule: '!has(self.externalAccess) || !has(self.service) || !has(self.service.outsideAddress)'
            - message: sentinel.discoveryPort TLS requires spec.tls, and Plaintext
                together with spec.tls requires that tls.plain is Allowed
              rule: '!has(self.sentinel) || !has(self.sentinel.discoveryPort) || (self.sentinel.discoveryPort
                == ''TLS'' ? has(self.tls) : !has(self.tls) || (has(self.tls.plain)
                && self.tls.plain == ''Allowed''))'
          status:
            default:
              observedGeneration: -1
            description: Most recently observed state of the cluster.
            properties:
              access:
                description: Authentication settings that the nodes have applied.
                properties:
                  default:
                    description: 'Settings that apply if spec.access is unset: those
                      that the cluster had last.'
                    properties:
                      metrics:
                        description: As in spec.access.
                        type: string
                      mode:
                        description: |-
                          As in spec.access, or Unmanaged if the operator leaves the users as they are, because the
                          cluster was created without spec.access before release 0.6.0.
                        type: string
                      secretName:
                        description: Name of the Secret with the password of the user
                          "default".
                        type: string
                    type: object
                  mode:
                    description: Authentication mode that the nodes have applied.
                    type: string
                  revision:
                    description: Revision of the user list that the nodes have applied.
                      It increases with every change to a user.
                    format: int64
                    type: integer
                type: object
              backup:
                description: Summary of the cluster's backups. `kubectl get kvbackups`
                  lists them.
                properties:
                  count:
                    description: Number of complete backups.
                    format: int32
                    type: integer
                  last:
                    description: Snapshot time of the latest complete backup.
                    format: date-time
                    type: string
                  next:
                    description: Time of the next scheduled backup.
                    format: date-time
                    type: string
                  storedBytes:
                    description: Storage used by all backups, in bytes.
                    format: int64
                    type: integer
                  verified:
                    description: Time when a backup was last verified.
                    format: date-time
                    type: string
                type: object
              binding:
                description: The Secret of the user "default", which a ServiceBinding
                  projects into a workload.
                properties:
                  name:
                    description: Name of the Secret.
                    type: string
                required:
                - name
                type: object
              clusterID:
                description: |-
                  Random ID, assigned when the cluster first starts. Once it is set, the cluster never
                  reinitializes itself on empty volumes.
                type: string
              conditions:
                description: |-
                  Ready, Reconciling, Stalled, Available, Progressing, Rebalanced and Degraded are always present.
                  BackedUp is present if spec.backup is set. A condition is Unknown if the operator cannot determine it.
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
              databases:
                description: Current layout of database 0. It is unset while the condition
                  DatabasesIgnored is present.
                enum:
                - Spread
                - Whole
                type: string
              desiredNodes:
                description: 'Number of nodes that the spec calls for: `nodes`, rounded
                  up to `nodesMultipleOf`.'
                format: int32
                type: integer
              epoch:
                description: Version of the cluster's membership. It increases when
                  nodes join or leave.
                format: int64
                type: integer
              fallbackImage:
                description: |-
                  Image that the nodes run if spec.image is unset: the last image with which all nodes were ready
                  and had all their data. If the cluster has never been ready, it is the operator's default image
                  at the time of creation.
                type: string
              image:
                description: Current target image of the nodes. During an upgrade,
                  some pods still run the previous image.
                type: string
              keyGroups:
                description: Key group rules that are in effect.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: set
              logFormat:
                description: Log format that the nodes write. An image must be able
                  to read it. See spec.holdFormat.
                format: int32
                type: integer
              members:
                description: |-
                  All nodes, sorted by name. A pod that lost its volume is listed twice until its replicas are
                  rebuilt: once as Lost, and once as the new node.
                items:
                  description: |-
                    MemberStatus is the observed state of a node.

                    Keys and Bytes are approximate. They are updated only when another status field changes, or when
                    they are off by more than half. The nodes' metrics have the exact values.
                  properties:
                    bytes:
                      description: |-
                        Approximate size of the keys and values on this node, in bytes. The metrics
                        have the exact size.
                      format: int64
                      type: integer
                    externalAddress:
                      description: Address (host:port) of the node for clients outside
                        Kubernetes, with spec.externalAccess.
                      type: string
                    keys:
                      description: Approximate number of keys on this node. The metrics
                        have the exact number.
                      format: int64
                      type: integer
                    lastSeen:
                      description: Time when the node last responded. Set only while
                        it is unreachable.
                      format: date-time
                      type: string
                    leaders:
                      description: Number of partitions that this node leads.
                      format: int32
                      type: integer
                    name:
                      description: Name of the pod.
                      type: string
                    nodeID:
                      description: ID that the node stores on its volume. It changes
                        if the pod loses its volume.
                      type: string
                    ready:
                      description: Whether the pod is ready.
                      type: boolean
                    replicas:
                      description: Number of partition replicas on this node.
                      format: int32
                      type: integer
                    state:
                      description: |-
                        Membership state of the node.
                        Joining: it has no data yet.
                        Active: it holds its share of the data.
                        Leaving: its data is moving to other nodes.
                        Lost: its volume is gone, and its replicas are being rebuilt from other nodes.
                      type: string
                    up:
                      description: Whether the node responds to the operator.
                      type: boolean
                    zone:
                      description: Zone of the Kubernetes node that the pod runs on.
                      type: string
                  required:
                  - name
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              nodes:
                description: Number of pods.
                format: int32
                type: integer
              observedGeneration:
                description: |-
                  Generation of the spec that this status reflects. If it is lower than metadata.generation, the
                  operator has not processed the latest change yet.
                format: int64
                type: integer
              peerTLS:
                description: State of TLS on the peer port.
                properties:
                  expires:
                    description: Expiry time of the nodes' certificate. The operator
                      renews the certificates that it issued.
                    format: date-time
                    type: string
                  mode:
                    description: |-
                      Current mode of the peer port.
                      Disabled: connections are not authenticated.
                      Required: every connection needs a certificate of this cluster.
                      Switching: the cluster is changing from one mode to the other.
                    type: string
                type: object
              plainPorts:
                description: Whether the pod template opens the plaintext client ports.
                  See spec.tls.plain.
                enum:
                - Allowed
                - Refused
                type: string
              problems:
                description: Problems that make the cluster Degraded, most severe
                  first.
                items:
                  description: Problem is one cause of the Degraded condition.
                  properties:
                    message:
                      description: Description for people.
                      type: string
                    reason:
                      description: Reason that the condition would have if this were
                        the only problem.
                      type: string
                  required:
                  - message
                  - reason
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              readyNodes:
                description: Number of pods that are ready.
                format: int32
                type: integer
              rebalance:
                description: Progress of the current rebalance.
                properties:
                  blocked:
                    description: Reason why moves are blocked. Empty if they are not.
                    type: string
                  bytesDone:
                    description: Size of the keys and values moved so far, in bytes.
                    format: int64
                    type: integer
                  bytesTotal:
                    description: Size of the keys and values to move in this rebalance,
                      in bytes.
                    format: int64
                    type: integer
                  eta:
                    description: Estimated completion time, based on the current rate.
                    format: date-time
                    type: string
                  merges:
                    description: Why the cluster has extra partitions, if it does.
                    type: string
                  movesDone:
                    description: Number of completed moves.
                    format: int32
                    type: integer
                  movesTotal:
                    description: Number of moves in this rebalance, including those
                      that have not started.
                    format: int32
                    type: integer
                  percent:
                    description: Percentage of moves completed. 100 if there are none.
                    format: int32
                    type: integer
                  progress:
                    description: |-
                      Human-readable progress: "100%" when the cluster is balanced, a lower percentage during a
                      rebalance, "Pending" before moves can start, "Finishing" while old replicas are deleted,
                      "Splitting", "Merging", "ScalingIn" or "Restarting" during those steps, "CopiesMissing" while
                      replicas are missing, "Stopped", or "Unknown" if the operator cannot determine it.
                    type: string
                  reason:
                    description: Cause of the rebalance. Empty if none is in progress.
                    type: string
                type: object
              replicationFactor:
                description: Current target number of replicas of each key. It follows
                  spec.replicationFactor.
                format: int32
                type: integer
              restore:
                description: Source and progress of the restore that initialized the
                  cluster.
                properties:
                  backup:
                    description: Source backup, as CLUSTERID/NAME.
                    type: string
                  candidates:
                    description: |-
                      Clusters that have backups in the location, most recent first. Set only while the restore is
                      waiting because spec.restore does not select exactly one of them.
                    items:
                      description: BackupSource is a cluster that has backups in a
                        location.
                      properties:
                        backups:
                          description: Number of complete backups.
                          format: int32
                          type: integer
                        clusterID:
                          description: Cluster ID, for use in spec.restore.cluster.
                          type: string
                        keys:
                          description: Number of keys in the latest backup.
                          format: int64
                          type: integer
                        name:
                          description: NAMESPACE/NAME of the KVCluster. Backups from
                            0.2.0 do not record it.
                          type: string
                        restorableUntil:
                          description: Latest restorable time.
                          format: date-time
                          type: string
                        restoredFrom:
                          description: ID of the cluster that this one was restored
                            from.
                          type: string
                      required:
                      - clusterID
                      type: object
                    type: array
                    x-kubernetes-list-type: atomic
                  changedSettings:
                    description: Spec fields that differed from those of the source
                      KVCluster when the restore started.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  cluster:
                    description: NAMESPACE/NAME of the source KVCluster, if the backup
                      records it.
                    type: string
                  eta:
                    description: Estimated completion time, based on the current rate.
                    format: date-time
                    type: string
                  percent:
                    description: |-
                      Percentage of the data that has been loaded. The cluster serves clients after every node has
                      finished.
                    format: int32
                    type: integer
                  time:
                    description: Point in time that the data is restored to.
                    format: date-time
                    type: string
                type: object
              selector:
                description: Label selector for the pods, used by autoscalers.
                type: string
              standby:
                description: Standby is set if the cluster has, had or is a standby.
                properties:
                  peer:
                    description: Peer is the ID of the other cluster.
                    type: string
                  role:
                    description: Role is Primary, Standby or Superseded.
                    type: string
                  supersededAt:
                    description: SupersededAt is the time after which this cluster's
                      writes were not replicated to the new primary.
                    format: date-time
                    type: string
                  timeline:
                    description: Timeline starts at 1, and every promotion increments
                      it.
                    format: int64
                    type: integer
                required:
                - role
                - timeline
                type: object
              storageSize:
                anyOf:
                - type: integer
                - type: string
                description: Size that all volumes have reached. spec.storage.size
                  cannot be set lower.
                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                x-kubernetes-int-or-string: true
            type: object
        type: object
        x-kubernetes-validations:
        - message: 'the name of a KVCluster becomes part of DNS names and pod labels:
            use at most 52 lower-case letters, digits and ''-'', and start with a
            letter'
          rule: self.metadata.name.size() <= 52 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
        - message: 'storage.size may only grow: volumes cannot shrink'
          messageExpression: '''storage.size may only grow: all volumes have '' +
            string(oldSelf.status.storageSize) + '', and volumes cannot shrink'''
          rule: '!has(oldSelf.status) || !has(oldSelf.status.storageSize) || quantity(string(self.spec.storage.size)).compareTo(quantity(string(oldSelf.spec.storage.size)))
            >= 0 || quantity(string(self.spec.storage.size)).compareTo(quantity(string(oldSelf.status.storageSize)))
            >= 0'
        - message: 'a cluster that has started cannot be restored in place: create
            a new KVCluster with spec.restore and switch your clients to it'
          rule: '!has(oldSelf.status) || !has(oldSelf.status.clusterID) || !has(self.spec.restore)
            || (has(self.spec.restore.ifNoBackup) && self.spec.restore.ifNoBackup
            == ''StartEmpty'') || (has(oldSelf.spec.restore) && self.spec.restore
            == oldSelf.spec.restore)'
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.nodes
        statusReplicasPath: .status.nodes
      status: {}
