# Image of the operator. It is also the default image for new KVClusters.
image:
  # `make deploy` and `make push` set this to the repository in your registry.
  repository: ghcr.io/ringkv/ringkv
  # Defaults to the chart's appVersion.
  tag: ""
  # Pins the image by digest (sha256:...), regardless of the tag.
  digest: ""
  pullPolicy: IfNotPresent

# Image (repository:tag) for new KVClusters that do not set spec.image. Defaults to the operator's image.
# Existing KVClusters keep their image, so upgrading the operator does not restart their pods.
nodeImage: ""

# Secrets for pulling the operator's image, such as [{name: registry}].
imagePullSecrets: []

# Number of operator pods. One is the leader; the others are standbys.
replicas: 2

# Create a PodDisruptionBudget, so that a drain evicts only one operator pod at a time.
podDisruptionBudget: true

# Namespaces in which the operator manages KVClusters. Empty means all namespaces. If set, the operator
# has permissions only in these namespaces, plus read access to Nodes and StorageClasses.
namespaces: []

# Allow the operator to create Secrets for peer certificates and generated passwords. It can never list
# or delete Secrets. If false, a new KVCluster waits for you to create its password Secret, and the
# certificates that spec.peerTLS refers to.
manageSecrets: true

# Reject direct attempts to scale, change or delete the StatefulSet of a KVCluster, which would stop
# nodes before their data has moved, and to delete its volume claims or its record. The error names the
# command to use instead. Requires Kubernetes 1.30 or later, and has no effect on earlier versions.
admissionPolicy: true

# Number of KVClusters that the operator reconciles concurrently.
concurrency: 8

metrics:
  # Serve the operator's metrics (port 8080) over TLS and require authorization. Bind the scraper's
  # ServiceAccount to the ClusterRole RELEASE-metrics-reader.
  secure: false

# Create a ServiceMonitor for the operator and a PodMonitor for all nodes. Requires the Prometheus Operator.
# A KVCluster with access.metrics: Required needs its own PodMonitor, with credentials.
monitors:
  enabled: false
  # Labels that your Prometheus selects monitors by, such as {release: prometheus}.
  labels: {}
  # Scrape interval, such as 15s. Defaults to the interval of your Prometheus.
  interval: ""

# Create a PrometheusRule from alerts/ringkv.yaml. Requires the Prometheus Operator, and a Prometheus
# that scrapes the operator and the nodes.
alerts:
  enabled: false
  # Labels that your Prometheus selects rules by, such as {release: prometheus}.
  labels: {}
  # Alerts to omit, such as [RingkvDiskSlow].
  disabled: []
  # URL of your copy of docs/operate/runbook.md. If set, each alert links to its section in runbook_url.
  runbookURL: ""
  # Maximum age of the latest restorable point, in hours, and of the last verification, in days.
  # Increase them if spec.backup takes or verifies backups less often.
  newestHours: 26
  verifiedDays: 9

# Create a ConfigMap from dashboards/ringkv.json, for the dashboard sidecar of the Grafana chart.
dashboard:
  enabled: false
  # Labels that the sidecar selects dashboards by.
  labels:
    grafana_dashboard: "1"
  # Annotations for the ConfigMap, such as {grafana_folder: Databases}.
  annotations: {}

# debug, info, warn or error
logLevel: info
# json or text
logFormat: json

# Add the ringkv resources to the built-in view, edit and admin roles.
aggregateRoles: true

serviceAccount:
  # Defaults to the full name of the release.
  name: ""
  annotations: {}

# CPU and memory of each operator pod.
resources:
  requests:
    cpu: 50m
    memory: 96Mi
  limits:
    memory: 512Mi

# Environment variables of the operator, such as [{name: HTTPS_PROXY, value: "http://proxy:3128"}].
env: []

# Security context of the operator pods. By default, they run as the image's non-root user, or as the
# user that OpenShift assigns, with the runtime's default seccomp profile.
podSecurityContext: {}

# Additional labels and annotations for the operator pods.
podLabels: {}
podAnnotations: {}

# Scheduling constraints for the operator pods.
nodeSelector: {}
tolerations: []
# By default, the operator pods prefer different Kubernetes nodes.
affinity: {}
priorityClassName: ""
