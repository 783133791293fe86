---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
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
    - description: Number of nodes in the spec
      jsonPath: .spec.nodes
      name: Desired
      type: integer
    - description: Number of nodes whose pods are ready
      jsonPath: .status.readyNodes
      name: Ready
      type: integer
    - description: Number of copies of each key
      jsonPath: .status.replicationFactor
      name: RF
      type: integer
    - description: Share of the data that is where it should be
      jsonPath: .status.rebalance.progress
      name: Rebalance
      type: string
    - description: True if every key can be read and written
      jsonPath: .status.conditions[?(@.type=="Available")].status
      name: Available
      type: string
    - description: 'Whether clients must log in: Required, Optional or Open'
      jsonPath: .status.access.mode
      name: Access
      type: string
    - description: What is wrong, if anything
      jsonPath: .status.conditions[?(@.type=="Degraded")].reason
      name: Degraded
      priority: 1
      type: string
    - description: How long ago the moment is that the newest backup is of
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
          KVCluster is a distributed key-value store. It consists of nodes with a volume
          each, and keeps a copy of every key on several of them.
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
            description: What you want the cluster to be.
            properties:
              access:
                description: |-
                  Who may use the cluster. An empty field (access: {}) means that clients must log in
                  with the password in the Secret NAME-access, which the operator makes. Without this
                  field everybody may do everything. It switches peerTLS on, since passwords must not
                  be readable between the nodes.
                properties:
                  metrics:
                    default: Open
                    description: |-
                      Open: everybody may read the nodes' metrics. Required: only users who may run INFO.
                      A change replaces the pods one at a time.
                    enum:
                    - Open
                    - Required
                    type: string
                  mode:
                    default: Required
                    description: |-
                      Required: clients must log in.
                      Optional: logins are checked, and clients that send none are served all the same.
                      It is for the time in which you give a running cluster's applications their password.
                      Open: everybody may do everything. Any password is accepted.
                      A change takes effect at once.
                    enum:
                    - Open
                    - Optional
                    - Required
                    type: string
                  secretName:
                    description: |-
                      Name of the Secret with the password of the user default, who may do everything.
                      Its key password has at least 16 characters. To replace a password without an
                      outage, put the old one into previousPassword until no application uses it any more.
                      If not set, it is NAME-access. If there is no such Secret, the operator makes it,
                      with a random password.
                    maxLength: 253
                    minLength: 1
                    type: string
                type: object
              backup:
                description: |-
                  Where backups of the cluster go, and when they are made. Without this field there are none.
                  The nodes make them while clients go on working. If the place cannot be reached, the
                  condition BackedUp says so, and the cluster serves on.
                properties:
                  encryption:
                    description: How the store encrypts what it keeps.
                    properties:
                      kmsKey:
                        description: |-
                          Key of the store's key management, such as alias/backups. If not set, it is as the bucket
                          says.
                        maxLength: 2048
                        type: string
                    type: object
                  endpoint:
                    description: Address of the store, such as https://s3.example.com.
                      If not set, it is that of Amazon S3.
                    maxLength: 512
                    type: string
                    x-kubernetes-validations:
                    - message: endpoint must be an address such as https://s3.example.com,
                        without the bucket
                      rule: self.matches('^https?://[^/?# ]+/?$')
                  final:
                    description: |-
                      Set to true to have one more backup made before the volumes are deleted with the KVCluster
                      (storage.whenDeleted: Delete). What clients write after it began is lost, so stop them
                      first. If it cannot be made within ten minutes, the KVCluster goes and the volumes stay.
                    type: boolean
                  keep:
                    default: {}
                    description: How long backups are kept.
                    properties:
                      atLeast:
                        default: 3
                        description: Number of good backups that are kept in any case,
                          however old they are.
                        format: int32
                        maximum: 1000
                        minimum: 1
                        type: integer
                      days:
                        default: 14
                        description: A backup is deleted when it is older than this
                          many days; 0 means never.
                        format: int32
                        maximum: 36500
                        minimum: 0
                        type: integer
                    type: object
                  log:
                    description: |-
                      Archives the log between backups as well, so that the cluster can be restored to any second.
                      An empty field (log: {}) is enough. Without it, a restore goes back to a backup.
                    properties:
                      every:
                        default: 10s
                        description: |-
                          How often each node archives what was written. If everything is lost at once, so is what was
                          written since then. Each time is an upload, which stores charge for.
                        type: string
                        x-kubernetes-validations:
                        - message: log.every must be from 2s to 1h
                          rule: duration(self) >= duration('2s') && duration(self)
                            <= duration('1h')
                    type: object
                  region:
                    description: Region of the bucket, if the store has regions and
                      does not tell which.
                    maxLength: 64
                    type: string
                  schedule:
                    default: 0 3 * * *
                    description: |-
                      When a backup is made: minute, hour, day, month and weekday as in cron, in UTC. An empty
                      text means that backups are only made when somebody asks for one, with a KVBackup or with
                      `kubectl kv backup now`.
                    maxLength: 100
                    type: string
                    x-kubernetes-validations:
                    - message: 'schedule must have five fields with one space between
                        them: minute, hour, day, month, weekday, such as 0 3 * * *
                        (there are no seconds, and no words such as @daily)'
                      rule: self == '' || self.matches('^[^ ]+( [^ ]+){4}$')
                    - message: 'schedule has a value that cannot be: minute is 0-59,
                        hour 0-23, day 1-31, month 1-12 or JAN-DEC, weekday 0-6 or
                        SUN-SAT (0 is Sunday)'
                      rule: self.split(' ').size() != 5 || [0, 1, 2, 3, 4].all(i,
                        self.split(' ')[i].matches('^(([*]|N(-N)?)(/[1-9][0-9]*)?(,|$))+$'.replace('N',
                        ['[0-5]?[0-9]', '([01]?[0-9]|2[0-3])', '(0?[1-9]|[12][0-9]|3[01])',
                        '(0?[1-9]|1[0-2]|[A-Za-z]{3})', '([0-6]|[A-Za-z]{3})'][i])))
                  secretName:
                    description: |-
                      Name of the Secret with the credentials, in the namespace of the KVCluster. Its keys are
                      AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. The nodes take up new credentials in the same
                      Secret without a restart, within two minutes. Another name replaces the pods one at a time.
                      If not set, the pods' own identity counts: see serviceAccountAnnotations.
                    maxLength: 253
                    minLength: 1
                    type: string
                  url:
                    description: |-
                      s3://BUCKET or s3://BUCKET/FOLDER for Amazon S3 and stores like it, or file:///FOLDER for a
                      folder on the volume that volumeClaimName names. Several clusters may share a place.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  verify:
                    default: Weekly
                    description: How often the newest backup is read back whole, to
                      see that it can be restored.
                    enum:
                    - Never
                    - Daily
                    - Weekly
                    - Monthly
                    type: string
                  volumeClaimName:
                    description: |-
                      Name of a PersistentVolumeClaim that all pods can mount at the same time (ReadWriteMany), in
                      the namespace of the KVCluster. Only with url file:///FOLDER. Another name replaces the pods
                      one at a time.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - url
                type: object
                x-kubernetes-validations:
                - message: url must be s3://BUCKET or s3://BUCKET/FOLDER, or file:///FOLDER
                    for a folder on the volume that volumeClaimName names
                  rule: self.url.matches('^(s3://[a-z0-9][-a-z0-9.]{1,61}[a-z0-9](/[^?#]*)?|file:///[^?#]*)$')
                - message: 'url file:///FOLDER and volumeClaimName go together: the
                    folder is on that volume, which all pods mount'
                  rule: self.url.startsWith('file:') == has(self.volumeClaimName)
                - message: endpoint, region and secretName are for url s3://BUCKET
                    only
                  rule: '!self.url.startsWith(''file:'') || (!has(self.endpoint) &&
                    !has(self.region) && !has(self.secretName))'
              compaction:
                default: {}
                description: |-
                  How long the log of a partition may get before a snapshot replaces it. The log of a partition with
                  more than 16 MiB of data may always have half of what is beyond that.
                properties:
                  bytes:
                    anyOf:
                    - type: integer
                    - type: string
                    default: 16Mi
                    description: Size of the log.
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: 'compaction.bytes must be at least 64Ki: a number without
                        a unit means bytes (write 16Mi, not 16)'
                      rule: quantity(string(self)).compareTo(quantity('64Ki')) >=
                        0
                  operations:
                    default: 100000
                    description: Number of writes in the log.
                    format: int64
                    minimum: 100
                    type: integer
                type: object
              databases:
                default: Spread
                description: |-
                  Where the keys of databases 0 to 15 lie. Cannot be changed later.
                  Spread: those of database 0 are spread over all nodes. Each of the others is whole: it
                  lies in one partition, and all that happens in it is atomic, as in one Redis.
                  Whole: database 0 is whole, too. Applications that were made for one Redis then run with
                  an address and nothing else changed, and their data has to fit into one node.
                enum:
                - Spread
                - Whole
                type: string
              failover:
                default: {}
                description: What to do when a partition has lost a majority of its
                  copies.
                properties:
                  onQuorumLoss:
                    default: Wait
                    description: |-
                      What to do when a partition has lost a majority of its copies and they do not
                      come back. A change takes effect at once.
                      Wait: its keys cannot be read or written until enough copies are back.
                      PromoteSurvivor: after two minutes, a remaining copy continues alone if it
                      certainly has every acknowledged write. With replicationFactor 2, either copy
                      does. Until the other copy is back or replaced, this is the only one.
                    enum:
                    - Wait
                    - PromoteSurvivor
                    type: string
                type: object
              image:
                description: |-
                  Container image of the nodes. A change replaces the pods one at a time.
                  If you leave it empty, a new cluster gets the operator's default image, and
                  keeps it when the operator is upgraded. If you remove this field later, the
                  nodes run the image in `status.fallbackImage`: the last one that worked on
                  all of them. Removing the field therefore takes back an upgrade that failed.
                  To take back one that succeeded, name the old image.
                maxLength: 512
                type: string
              imagePullSecrets:
                description: |-
                  Secrets with the credentials for pulling the image. A change replaces the
                  pods one at a time.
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
              networkPolicy:
                description: |-
                  Makes a NetworkPolicy for the pods. Without this field there is none. Some networks of
                  Kubernetes ignore policies: spec.access and spec.peerTLS guard the cluster anyway.
                properties:
                  clients:
                    description: |-
                      Who reaches the ports for clients: pods or namespaces by their labels, or addresses, as
                      in the field from of a NetworkPolicy.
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
                    description: Who reads the metrics on port 9090. Nobody if not
                      set. Kubernetes itself always reaches it.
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
                  Number of nodes; each is a pod with its own volume. `kubectl scale` sets
                  this field. When it changes, data moves between the nodes while clients go
                  on working. A node is removed only after all of its data is on other nodes.
                format: int32
                maximum: 500
                minimum: 1
                type: integer
              otlpEndpoint:
                description: |-
                  Where the nodes send traces of HTTP and gRPC calls: the address of a collector
                  that takes OTLP over HTTP, such as http://collector.monitoring:4318. A change
                  replaces the pods one at a time.
                maxLength: 1024
                pattern: ^https?://[^/]+
                type: string
              partitions:
                description: |-
                  Number of parts that the keys are divided into at least; a power of two. Without it a cluster
                  has as many as its nodes need, and splits them by itself when it gets more nodes, data or load.
                  Data moves between nodes one partition at a time. A lower number than there are changes nothing.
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
              peerTLS:
                description: |-
                  TLS between the nodes, and between them and the operator. New clusters have it anyway.
                  An older one gets it with an empty field (peerTLS: {}): its pods are replaced one at a
                  time, and clients notice nothing. If you remove the field, it goes back.
                properties:
                  issuerSecretName:
                    description: |-
                      Name of a Secret with the authority that signs the certificates: its own
                      certificate (tls.crt) and private key (tls.key). cert-manager makes one with
                      isCA: true. If not set, the operator makes an authority for this cluster alone,
                      in the Secret NAME-ca. Delete that Secret to get a new authority: the nodes go
                      over to it without a restart.
                    maxLength: 253
                    minLength: 1
                    type: string
                  mode:
                    default: Required
                    description: |-
                      Required: everybody who comes to port 7000 needs a certificate of this cluster.
                      Disabled: nobody does, and whoever reaches the port can read and destroy all data. It is for
                      going back to an operator or image that knows no TLS there.
                      A change replaces the pods one at a time.
                    enum:
                    - Disabled
                    - Required
                    type: string
                  operatorSecretName:
                    description: |-
                      Name of a Secret with the same for the operator. Its certificate needs the DNS name
                      operator.NAME.NAMESPACE.ringkv.internal, and the usage client authentication.
                    maxLength: 253
                    minLength: 1
                    type: string
                  secretName:
                    description: |-
                      Name of a Secret with the certificate of the nodes (tls.crt), its private key
                      (tls.key) and the authorities to trust (ca.crt), if the operator should make
                      none. The certificate needs the DNS name node.NAME.NAMESPACE.ringkv.internal, and
                      the usages client and server authentication. You renew it.
                    maxLength: 253
                    minLength: 1
                    type: string
                type: object
                x-kubernetes-validations:
                - message: 'peerTLS.secretName and peerTLS.operatorSecretName go together:
                    one certificate is for the nodes, the other one for the operator'
                  rule: has(self.secretName) == has(self.operatorSecretName)
                - message: peerTLS needs either issuerSecretName, and the operator
                    makes the certificates, or secretName and operatorSecretName with
                    certificates of yours
                  rule: '!has(self.secretName) || !has(self.issuerSecretName)'
              placement:
                description: Which machines the pods may run on. A change replaces
                  the pods one at a time.
                properties:
                  affinity:
                    description: |-
                      Affinity of the pods. If you leave it empty, Kubernetes places the pods of the
                      cluster on different machines where it can.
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
                    description: Labels that a machine must have.
                    type: object
                  priorityClassName:
                    description: PriorityClass of the pods. It must exist.
                    maxLength: 253
                    type: string
                  tolerations:
                    description: Taints of machines that the pods tolerate.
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
                      Topology spread constraints of the pods. If you leave it empty, Kubernetes
                      spreads the pods over zones and machines where it can.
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
              podAnnotations:
                additionalProperties:
                  type: string
                description: Extra annotations for the pods. A change replaces the
                  pods one at a time.
                maxProperties: 64
                type: object
                x-kubernetes-validations:
                - message: 'podAnnotations must not contain ringkv.dev/*: the operator
                    uses these annotations'
                  rule: self.all(k, !k.startsWith('ringkv.dev/'))
              podLabels:
                additionalProperties:
                  type: string
                description: Extra labels for the pods. A change replaces the pods
                  one at a time.
                maxProperties: 64
                type: object
                x-kubernetes-validations:
                - message: 'podLabels must not contain ringkv.dev/* or the app.kubernetes.io
                    labels name, instance, component and managed-by: the operator
                    finds its pods by them'
                  rule: self.all(k, !k.startsWith('ringkv.dev/') && !(k in ['app.kubernetes.io/name',
                    'app.kubernetes.io/instance', 'app.kubernetes.io/component', 'app.kubernetes.io/managed-by']))
              reads:
                default: Lease
                description: |-
                  Which replica may answer a read. A change takes effect at once.
                  Lease: the leader, from memory, as long as a majority has confirmed it
                  recently. Reads are linearizable.
                  ReadIndex: the leader, after it has asked a majority. Reads are linearizable
                  even if the clocks of the machines cannot be trusted, and take longer.
                  Any: any replica. Reads may return old values.
                enum:
                - Lease
                - ReadIndex
                - Any
                type: string
              rebalance:
                default: {}
                description: Limits for moving data between nodes.
                properties:
                  bytesPerSecond:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      Bytes per second that each node may send to move data, such as 50Mi. There is
                      no limit if it is 0 or not set.
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: 'rebalance.bytesPerSecond must be 0 (no limit) or at
                        least 1Ki: a number without a unit means bytes (write 50Mi,
                        not 50)'
                      rule: quantity(string(self)).compareTo(quantity('1Ki')) >= 0
                        || quantity(string(self)).compareTo(quantity('0')) == 0
                  maxConcurrentMoves:
                    default: 4
                    description: Number of partitions that may move at the same time.
                    format: int32
                    maximum: 256
                    minimum: 1
                    type: integer
                  paused:
                    description: |-
                      Set to true to stop moving data for balance or for removing nodes. Moves that
                      have begun are finished, and lost copies are still replaced.
                    type: boolean
                type: object
              replicationFactor:
                default: 3
                description: |-
                  Number of nodes that keep a copy of each key, at most `nodes`. A write is
                  acknowledged when a majority of them have it on stable storage. A change
                  takes effect at once: copies are made or removed in the background.
                format: int32
                maximum: 7
                minimum: 1
                type: integer
              resources:
                description: |-
                  CPU and memory of each node, as for any container. There is no default: set
                  at least the requests in production. Pods without requests are evicted first,
                  and a namespace with a quota refuses them.
                  Data may use three quarters of the memory limit. Further writes are refused
                  with an OOM error; reads and deletes continue. Without a limit, data can use
                  all memory of the machine.
                  A change replaces the pods one at a time.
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
                  What a new cluster begins with: a backup of another one, which may have had another number
                  of nodes, copies and partitions. Clients are served when all of it is there. After that
                  this field is ignored, and can be removed.
                properties:
                  backup:
                    description: |-
                      Name of the backup. If several clusters in the place have one of this name, write
                      CLUSTERID/NAME. If not set, it is the newest.
                    maxLength: 128
                    type: string
                  cluster:
                    description: |-
                      Cluster whose backups are restored: NAME or NAMESPACE/NAME of its KVCluster, or its cluster
                      ID. Required if the location has backups of several clusters; status.restore.candidates then
                      lists them. With ifNoBackup: StartEmpty the default is this KVCluster's namespace and name.
                    maxLength: 128
                    type: string
                  endpoint:
                    description: Address of the store, such as https://s3.example.com.
                      If not set, it is that of Amazon S3.
                    maxLength: 512
                    type: string
                    x-kubernetes-validations:
                    - message: endpoint must be an address such as https://s3.example.com,
                        without the bucket
                      rule: self.matches('^https?://[^/?# ]+/?$')
                  expiry:
                    default: Keep
                    description: |-
                      What becomes of keys that expire.
                      Keep: at the same moment as they would have. Those whose time is over do not come back.
                      Shift: they live on for as long as they had left then.
                    enum:
                    - Keep
                    - Shift
                    type: string
                  ifNoBackup:
                    description: |-
                      What happens if the location has no backup of that cluster.
                      Wait (the default): the cluster does not start, and the condition Degraded says why.
                      StartEmpty: it starts empty, so that one manifest serves for the first installation and for
                      recovery. It still waits if the location cannot be read. Retained volumes take precedence
                      over backups. This is the only form of spec.restore that can be added to a running cluster.
                    enum:
                    - Wait
                    - StartEmpty
                    type: string
                  region:
                    description: Region of the bucket, if the store has regions and
                      does not tell which.
                    maxLength: 64
                    type: string
                  secretName:
                    description: |-
                      Name of the Secret with the credentials, in the namespace of the KVCluster. Its keys are
                      AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. The nodes take up new credentials in the same
                      Secret without a restart, within two minutes. Another name replaces the pods one at a time.
                      If not set, the pods' own identity counts: see serviceAccountAnnotations.
                    maxLength: 253
                    minLength: 1
                    type: string
                  time:
                    description: Moment to go back to, such as 2026-12-21T14:03:00Z.
                      If not set, it is that of the backup.
                    format: date-time
                    type: string
                  url:
                    description: |-
                      s3://BUCKET or s3://BUCKET/FOLDER for Amazon S3 and stores like it, or file:///FOLDER for a
                      folder on the volume that volumeClaimName names. Several clusters may share a place.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  volumeClaimName:
                    description: |-
                      Name of a PersistentVolumeClaim that all pods can mount at the same time (ReadWriteMany), in
                      the namespace of the KVCluster. Only with url file:///FOLDER. Another name replaces the pods
                      one at a time.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - url
                type: object
                x-kubernetes-validations:
                - message: 'ifNoBackup: StartEmpty restores the newest state, if there
                    is one: remove it, or remove backup and time'
                  rule: '!has(self.ifNoBackup) || self.ifNoBackup != ''StartEmpty''
                    || (!has(self.backup) && !has(self.time))'
                - message: url must be s3://BUCKET or s3://BUCKET/FOLDER, or file:///FOLDER
                    for a folder on the volume that volumeClaimName names
                  rule: self.url.matches('^(s3://[a-z0-9][-a-z0-9.]{1,61}[a-z0-9](/[^?#]*)?|file:///[^?#]*)$')
                - message: 'url file:///FOLDER and volumeClaimName go together: the
                    folder is on that volume, which all pods mount'
                  rule: self.url.startsWith('file:') == has(self.volumeClaimName)
                - message: endpoint, region and secretName are for url s3://BUCKET
                    only
                  rule: '!self.url.startsWith(''file:'') || (!has(self.endpoint) &&
                    !has(self.region) && !has(self.secretName))'
              service:
                default: {}
                description: The Service that clients connect to. It has the name
                  of the KVCluster.
                properties:
                  annotations:
                    additionalProperties:
                      type: string
                    description: Annotations of the Service.
                    maxProperties: 64
                    type: object
                  clusterAddress:
                    description: |-
                      Address (host:port) that the nodes announce to clients of Redis Cluster, such
                      as $(POD_NAME).kv.example.com:6380. $(POD_NAME) stands for the name of the pod.
                      If not set, it is the DNS name of the pod inside Kubernetes with port 6380.
                      A change replaces the pods one at a time.
                    maxLength: 253
                    pattern: ^[A-Za-z0-9.-]*\$\(POD_NAME\)[A-Za-z0-9.-]*:[1-9][0-9]{0,4}$
                    type: string
                  labels:
                    additionalProperties:
                      type: string
                    description: Extra labels of the Service.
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
                      Which implementation of load balancers to use, as in the Service's field of
                      this name. Only with type LoadBalancer. To change it, first set type to
                      ClusterIP.
                    maxLength: 253
                    type: string
                  loadBalancerSourceRanges:
                    description: |-
                      Client addresses that the load balancer lets in, such as 10.0.0.0/8; all if
                      not set. Only with type LoadBalancer.
                    items:
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  outsideAddress:
                    description: |-
                      Second address for clients of Redis Cluster that cannot reach the pods
                      directly, such as $(POD_NAME).kv.example.com:443. $(POD_NAME) stands for the
                      name of the pod; without a port it is 6381. If set, the pods also listen on
                      port 6381 and announce this address to clients that connect there. Clients on
                      other ports are not affected. With spec.tls, port 6381 uses TLS.
                      A change replaces the pods one at a time.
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
                - message: service.loadBalancerClass needs service.type LoadBalancer
                  rule: '!has(self.loadBalancerClass) || self.type == ''LoadBalancer'''
                - message: service.loadBalancerSourceRanges needs service.type LoadBalancer
                  rule: '!has(self.loadBalancerSourceRanges) || self.type == ''LoadBalancer'''
                - message: 'service.loadBalancerClass cannot be changed while service.type
                    is LoadBalancer: set type to ClusterIP and remove loadBalancerClass,
                    then set both to what you want (the load balancer is replaced
                    and may get another address)'
                  rule: self.type != 'LoadBalancer' || oldSelf.type != 'LoadBalancer'
                    || (has(self.loadBalancerClass) == has(oldSelf.loadBalancerClass)
                    && (!has(self.loadBalancerClass) || self.loadBalancerClass ==
                    oldSelf.loadBalancerClass))
              serviceAccountAnnotations:
                additionalProperties:
                  type: string
                description: |-
                  Annotations for the ServiceAccount of the pods. They give the pods an identity for the bucket
                  of their backups, such as eks.amazonaws.com/role-arn. Pods that run take it up when they are
                  restarted.
                maxProperties: 64
                type: object
              stopped:
                description: |-
                  Set to true to stop all pods and keep the volumes with all data. Clients
                  cannot connect until you set it back to false.
                type: boolean
              storage:
                default: {}
                description: The volume of each node.
                properties:
                  size:
                    anyOf:
                    - type: integer
                    - type: string
                    default: 1Gi
                    description: |-
                      Size of each volume. To enlarge the volumes, raise it: they grow in place and
                      without a restart if their storage class allows volume expansion. If they
                      cannot grow, set it back. Volumes never shrink: one that is larger than this
                      stays as it is.
                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: 'storage.size must be at least 64Mi: a number without
                        a unit means bytes (write 10Gi, not 10)'
                      rule: quantity(string(self)).compareTo(quantity('64Mi')) >=
                        0
                  storageClassName:
                    description: |-
                      StorageClass of the volumes. If you leave it empty, they get the default class
                      of the Kubernetes cluster. It can be changed until the cluster has started.
                      Volumes that exist by then keep their class.
                    maxLength: 253
                    type: string
                  whenDeleted:
                    default: Retain
                    description: |-
                      What happens to the data when you delete the KVCluster. Retain: the volumes
                      stay, and a new KVCluster with the same name in the same namespace starts with
                      all data. Delete: the volumes are deleted with all data.
                    enum:
                    - Retain
                    - Delete
                    type: string
                  whenScaled:
                    default: Delete
                    description: |-
                      What happens to the volume of a node that is removed because you lowered
                      `nodes`. Delete: it is deleted. Retain: it stays. In either case all of its
                      data is on other nodes before the node is removed.
                    enum:
                    - Retain
                    - Delete
                    type: string
                type: object
              sync:
                default: Always
                description: |-
                  When a write is flushed to disk. A change takes effect at once.
                  Always: before it is acknowledged.
                  Interval: within a second after it is acknowledged. If a machine loses power,
                  it loses up to the last second of writes. They are lost for good if the other
                  copies are lost in the same second.
                enum:
                - Always
                - Interval
                type: string
              tls:
                description: |-
                  Opens extra ports for clients that connect with TLS: 6389 for Redis clients, 6390 for
                  clients of Redis Cluster, and 8443 for HTTP and gRPC. The ports without TLS stay
                  open. Adding, changing or removing this field replaces the pods one at a time. A
                  renewed certificate in the same Secret is used without a restart.
                properties:
                  clientAuth:
                    default: None
                    description: |-
                      Whether clients must present a certificate. None: they need not. Require: they
                      must present one that is signed by an authority in ca.crt of the Secret.
                    enum:
                    - None
                    - Require
                    type: string
                  plain:
                    default: Allowed
                    description: |-
                      What becomes of the client ports without TLS. Allowed: they stay open. Refused:
                      only `kubectl port-forward`, and so `kubectl kv`, reaches them. Ports 6379, 6380
                      and 8080 are closed to everybody else. A change replaces the pods one at a time.
                    enum:
                    - Allowed
                    - Refused
                    type: string
                  secretName:
                    description: |-
                      Name of the Secret with the certificate (tls.crt) and its private key
                      (tls.key), in the namespace of the KVCluster. It usually has the type
                      kubernetes.io/tls. As long as it is missing or cannot be used, running pods
                      keep their present TLS settings.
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
                  Number of points that each node has on the hash ring. More points spread the
                  partitions more evenly. A change takes effect at once and moves data.
                format: int32
                maximum: 1024
                minimum: 1
                type: integer
            type: object
            x-kubernetes-validations:
            - message: 'every replica of a key needs a node of its own: replicationFactor
                must not be larger than nodes (to use fewer nodes, lower replicationFactor
                first)'
              rule: '!has(self.replicationFactor) || !has(self.nodes) || self.replicationFactor
                <= self.nodes'
            - message: 'access needs TLS between the nodes, or passwords could be
                read there: remove access before you set peerTLS.mode to Disabled'
              rule: '!has(self.access) || !has(self.peerTLS) || self.peerTLS.mode
                != ''Disabled'''
          status:
            description: What the operator has last seen of the cluster.
            properties:
              access:
                description: Who may use the cluster.
                properties:
                  mode:
                    description: Mode in force on the nodes.
                    type: string
                  revision:
                    description: Version of the list of users that is in force. Every
                      change of a user raises it.
                    format: int64
                    type: integer
                type: object
              backup:
                description: The backups that are in their place. `kubectl get kvbackups`
                  lists them.
                properties:
                  count:
                    description: Number of whole backups.
                    format: int32
                    type: integer
                  last:
                    description: Moment that the newest whole backup is of.
                    format: date-time
                    type: string
                  next:
                    description: When the next one is made.
                    format: date-time
                    type: string
                  storedBytes:
                    description: Size of all backups in their place, in bytes.
                    format: int64
                    type: integer
                  verified:
                    description: When a backup was last read back whole.
                    format: date-time
                    type: string
                type: object
              clusterID:
                description: |-
                  Random ID of the cluster, set when it starts for the first time. From then on
                  it never starts again with empty volumes.
                type: string
              conditions:
                description: |-
                  The conditions Available, Progressing, Rebalanced and Degraded are always
                  present, and BackedUp is if spec.backup is set. They are Unknown if the operator
                  cannot tell.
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
              epoch:
                description: 'Version of the membership: it rises when nodes join
                  or leave.'
                format: int64
                type: integer
              fallbackImage:
                description: |-
                  Container image that the nodes run if spec.image is empty: the last one with
                  which all nodes were ready and had all of their data. For a cluster that has
                  never been ready, it is the operator's default when the cluster was created.
                type: string
              image:
                description: |-
                  Container image that the nodes should run now. During an upgrade some pods
                  still run the previous one.
                type: string
              members:
                description: |-
                  All nodes, sorted by name. A pod that lost its volume is listed twice until its
                  data has been copied again: once as Lost and once as the new node.
                items:
                  description: |-
                    MemberStatus is a node of the cluster.

                    Keys and Bytes are for a first impression: they are written again when
                    anything else in the status changes, or when they are off by more than half.
                    Exact figures are the nodes' metrics.
                  properties:
                    bytes:
                      description: |-
                        Approximate size of the keys and values on this node, in bytes. The metrics
                        have the exact size.
                      format: int64
                      type: integer
                    keys:
                      description: Approximate number of keys on this node. The metrics
                        have the exact number.
                      format: int64
                      type: integer
                    lastSeen:
                      description: When the node last answered; only set while it
                        does not.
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
                      description: ID that the node keeps on its volume. It changes
                        if the pod loses its volume.
                      type: string
                    ready:
                      description: Whether the pod is ready.
                      type: boolean
                    replicas:
                      description: Number of partitions that this node has a copy
                        of.
                      format: int32
                      type: integer
                    state:
                      description: |-
                        Joining: the node has no data yet. Active: it holds its share. Leaving: it is
                        handing its data to the other nodes. Lost: its volume is gone, and its data is
                        being copied from the other nodes.
                      type: string
                    up:
                      description: Whether the node answers the operator.
                      type: boolean
                    zone:
                      description: Zone of the machine that the pod runs on.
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
                  Generation of the spec that this status is about. If it is lower than
                  metadata.generation, the operator has not seen the latest change yet.
                format: int64
                type: integer
              peerTLS:
                description: How the port between the nodes is guarded.
                properties:
                  default:
                    description: |-
                      Whether the cluster has TLS there if spec.peerTLS is not set. It is Required for a
                      cluster that was made by an operator that knows TLS, or that got TLS with spec.access,
                      and Disabled for others.
                    type: string
                  expires:
                    description: When the certificate of the nodes ends. The operator
                      renews those that it made.
                    format: date-time
                    type: string
                  mode:
                    description: |-
                      Disabled: by nothing. Required: everybody needs a certificate of this cluster.
                      Switching: it is on the way from one to the other.
                    type: string
                type: object
              readyNodes:
                description: Number of pods that are ready.
                format: int32
                type: integer
              rebalance:
                description: Progress of moving data to where it should be.
                properties:
                  blocked:
                    description: What the moves are waiting for. Empty if they are
                      not waiting.
                    type: string
                  bytesDone:
                    description: Size of the keys and values that have been moved,
                      in bytes.
                    format: int64
                    type: integer
                  bytesTotal:
                    description: Size of the keys and values to move in this rebalance,
                      in bytes.
                    format: int64
                    type: integer
                  eta:
                    description: When the rebalance will be done if it continues at
                      the present speed.
                    format: date-time
                    type: string
                  movesDone:
                    description: Number of moves that are done.
                    format: int32
                    type: integer
                  movesTotal:
                    description: Number of moves in this rebalance, including those
                      that have not begun.
                    format: int32
                    type: integer
                  percent:
                    description: Percentage of the moves that are done; 100 if there
                      are none.
                    format: int32
                    type: integer
                  progress:
                    description: |-
                      Summary for people: "100%" when all data is where it should be, "40%" on the
                      way, "Pending" before moves can begin, "CopiesMissing" or "Stopped", and "Unknown"
                      if the operator cannot tell.
                    type: string
                  reason:
                    description: Why data moves. Empty if it does not.
                    type: string
                type: object
              replicationFactor:
                description: |-
                  Number of copies that each key should have now. It follows
                  spec.replicationFactor.
                format: int32
                type: integer
              restore:
                description: The backup that the cluster began with.
                properties:
                  backup:
                    description: The backup, as CLUSTERID/NAME.
                    type: string
                  candidates:
                    description: |-
                      Clusters that have backups in the location, the most recent first, while the restore waits
                      because spec.restore selects none of them or several.
                    items:
                      description: BackupSource is a cluster that has backups in a
                        location.
                      properties:
                        backups:
                          description: Number of complete backups.
                          format: int32
                          type: integer
                        clusterID:
                          description: ID of the cluster, for spec.restore.cluster.
                          type: string
                        keys:
                          description: Number of keys in the newest backup.
                          format: int64
                          type: integer
                        name:
                          description: NAMESPACE/NAME of its KVCluster. Backups of
                            earlier releases do not record it.
                          type: string
                        restorableUntil:
                          description: Latest time that can be restored.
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
                    description: Fields of the spec that differed from that KVCluster's
                      when the restore began.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  cluster:
                    description: NAMESPACE/NAME of the KVCluster that made the backup,
                      if the backup records it.
                    type: string
                  eta:
                    description: When the nodes will have all of it if they continue
                      at the present speed.
                    format: date-time
                    type: string
                  percent:
                    description: Percentage that the nodes have read. Clients are
                      served when all of them have all of it.
                    format: int32
                    type: integer
                  time:
                    description: Moment that the data is of.
                    format: date-time
                    type: string
                type: object
              selector:
                description: Label selector of the pods. Autoscalers use it.
                type: string
              storageSize:
                anyOf:
                - type: integer
                - type: string
                description: Size that all volumes have reached. spec.storage.size
                  cannot be set to less.
                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                x-kubernetes-int-or-string: true
            type: object
        type: object
        x-kubernetes-validations:
        - message: 'the name of a KVCluster becomes part of DNS names and pod labels:
            use at most 52 lower-case letters, digits and ''-'', and start with a
            letter'
          rule: self.metadata.name.size() <= 52 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
        - message: 'storage.storageClassName cannot be changed after the cluster has
            started: volumes keep their class'
          rule: '!has(oldSelf.status) || !has(oldSelf.status.clusterID) || (has(self.spec.storage.storageClassName)
            == has(oldSelf.spec.storage.storageClassName) && (!has(self.spec.storage.storageClassName)
            || self.spec.storage.storageClassName == oldSelf.spec.storage.storageClassName))'
        - message: 'storage.size may only grow: volumes cannot be made smaller'
          messageExpression: '''storage.size may only grow: all volumes have '' +
            string(oldSelf.status.storageSize) + '', and volumes cannot be made smaller'''
          rule: '!has(oldSelf.status) || !has(oldSelf.status.storageSize) || quantity(string(self.spec.storage.size)).compareTo(quantity(string(oldSelf.spec.storage.size)))
            >= 0 || quantity(string(self.spec.storage.size)).compareTo(quantity(string(oldSelf.status.storageSize)))
            >= 0'
        - message: 'a cluster that has started cannot be restored in place: make another
            KVCluster with spec.restore, and have clients use that one'
          rule: '!has(oldSelf.status) || !has(oldSelf.status.clusterID) || !has(self.spec.restore)
            || (has(self.spec.restore.ifNoBackup) && self.spec.restore.ifNoBackup
            == ''StartEmpty'') || (has(oldSelf.spec.restore) && self.spec.restore
            == oldSelf.spec.restore)'
        - fieldPath: .spec.databases
          message: 'databases cannot be changed after the cluster was created: make
            a new KVCluster with it, and take the data over with spec.restore'
          rule: self.spec.databases == oldSelf.spec.databases || (has(oldSelf.spec.restore)
            && (!has(oldSelf.status) || !has(oldSelf.status.clusterID)))
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.nodes
        statusReplicasPath: .status.nodes
      status: {}
