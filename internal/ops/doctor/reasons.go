package doctor

import (
	"regexp"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/ops/target"
)

// electionAdvice is the advice for leaderless partitions whose nodes are all up.
const electionAdvice = "a leader election takes about a second and a half, so check again; if the problem persists, check the network " +
	"between the nodes"

// foreignAdvice is the advice for a node of another cluster. Its volume may be all that is left of that.
const foreignAdvice = "attach the right volume to that node, and keep the present one for its own cluster"

// startOverPage explains how to delete everything that a new cluster with the same name would adopt.
const startOverPage = "see ringkv's docs/operate/delete.md#start-over-with-the-same-name"

// advice maps the reasons of KVCluster conditions and of a blocked coordinator to a suggested fix. In the text, PROGRAM
// stands for the kvctl invocation (empty in its shell), KUBECTL for kubectl with the namespace, and OBJECT for the
// KVCluster.
//
// The advice is empty for reasons that are harmless or resolve on their own.
var advice = map[string]string{
	// The cluster is unavailable or degraded.
	"PartitionsUnavailable": "bring back the nodes that are down: KUBECTL get pods",
	"NoEndpoints":           "find out why no pod is ready: KUBECTL describe pods",
	"Unavailable":           "bring back the nodes that are down",
	"NodesUnreachable":      "allow the operator to reach port 7000 of the pods: KUBECTL get networkpolicies",
	"NodesDown":             "find out why Kubernetes is not running the pods: KUBECTL get events --sort-by=.lastTimestamp",
	"NodesDisconnected":     "check the network, and any firewall or network policy, between the peer ports of those nodes",
	"PodsRefused":           "adjust the pods to fit the quotas and limits in the message: KUBECTL edit OBJECT",
	"CopiesMissing":         "bring back the nodes that are down; replicas that are being rebuilt need no action: PROGRAM rebalance",
	"VolumeLost": "find out why the volume was lost; its replicas are rebuilt automatically, and PROGRAM rebalance shows the " +
		"progress",
	"ClaimsDeleted":  "do what the message asks, if anything, and keep the pods running; PROGRAM status shows the rescue",
	"NodeProblems":   "",
	"WritesRejected": "give the nodes more memory, delete keys, or add nodes in every zone: KUBECTL edit OBJECT",
	"KeysFillMemory": "give the nodes more memory, delete keys, or add nodes in every zone: KUBECTL edit OBJECT",
	"NothingToEvict": "give keys a TTL, use an allkeys policy, delete keys, or give the nodes more memory: KUBECTL edit OBJECT",
	"ReplicasColocated": "add or uncordon a machine, then move a node there: PROGRAM replacevolume NODE if its volume is local, or else " +
		"delete its pod",
	"QuorumLost":      "reattach the missing volumes, or see what continuing without them would lose: PROGRAM recover",
	"VolumeAbandoned": "give those nodes empty volumes: PROGRAM replacevolume NODE",
	"DataLost":        "recover a volume or restore a backup; if you do not need the data, start over: " + startOverPage,
	"ReplicaRefused":  "bring back the nodes that are down: the damaged replica is rebuilt from theirs",

	// The desired state cannot be reached.
	"TooFewNodes":         "add nodes: PROGRAM addnode; or lower the replication factor: PROGRAM setreplica 1",
	"NotEnoughRoom":       "run more nodes: PROGRAM addnode; or give the nodes larger volumes or more memory",
	"InvalidSpec":         "fix the field named in the message: KUBECTL edit OBJECT",
	"DatabasesUnchanged":  "resolve the cause in the message, or set the databases and key groups back to what PROGRAM stats shows",
	"FormatTooOld":        "follow ringkv's docs/operate/versions.md#upgrade-from-an-older-release",
	"StorageRefused":      "set spec.storage to a value that the message allows: KUBECTL edit OBJECT",
	"CertificateUnusable": "fix the Secret named in the message; it is reloaded every few seconds",
	"CertificateExpires":  "renew the certificate or CA named in the message",
	"CredentialsUnusable": "fix the Secret named in the message; it is reloaded within a minute",
	"BuildTooOld":         "run the same version on that node as on the others: KUBECTL edit OBJECT",
	"ImageTooOld":         "set spec.image to a newer image: KUBECTL edit OBJECT",
	"ImageUnusable":       "correct spec.image or spec.imagePullSecrets: KUBECTL edit OBJECT",
	"SidecarFailing":      "fix the container named in the message: KUBECTL edit OBJECT",
	"UsersNotInForce":     "bring back the nodes that are down: KUBECTL get pods",
	"ApplyFailed":         "fix the fields that the API server rejects, usually resources or placement: KUBECTL edit OBJECT",
	"NotOurs":             "rename or delete the object named in the message",

	// The coordinator's view of the cluster is unreliable.
	"RecordUnreadable": "", // see recordAdvice
	"StaleRecord":      "",
	"ForeignData":      foreignAdvice,
	"NodeUnknown":      "bring back the node named in the message",

	// Backup problems. The cluster keeps serving clients.
	"BucketNotFound":       "create the bucket, or correct its URL: KUBECTL edit OBJECT",
	"PrimaryUnreachable":   "make the primary reachable from the nodes; they retry automatically",
	"BucketUnreachable":    "make the object store reachable from the nodes; they retry automatically",
	"BucketFull":           "free up space in the backup location, or keep fewer backups: KUBECTL edit OBJECT",
	"CredentialsRefused":   "correct the credentials named in the message; they are reloaded automatically",
	"BackupNotFound":       "list the available backups: PROGRAM backup ls --all",
	"BackupDamaged":        "create a new backup: PROGRAM backup now; check whether a lifecycle rule of the object store deletes objects",
	"BackupTooNew":         "use the version that created the backup, or a later one",
	"NotCovered":           "choose a time within the range given in the message",
	"LogBehind":            "check that the nodes can write to the object store; they then catch up automatically",
	"DatedInFuture":        "check the clocks; if they are right: PROGRAM resettime",
	"ScheduleMissed":       "create a backup now: PROGRAM backup now",
	"BackupFailed":         "fix the cause given in the message, then try again: PROGRAM backup now",
	"NoVolumeClaim":        "create the PersistentVolumeClaim named in the message",
	"ScheduleInvalid":      "correct spec.backup.schedule: KUBECTL edit OBJECT",
	"NoPlace":              "set a backup location: KUBECTL edit OBJECT",
	"NoSuchCluster":        "create the KVCluster named in the message",
	"SeveralClusters":      "set spec.restore.cluster to one of the listed clusters: KUBECTL edit OBJECT",
	"CertificateUntrusted": "add the object store's CA certificate to the credentials, as ca.crt",
	"EarlierBackupsFound": "restore that data, or dismiss this warning: " +
		"see ringkv's docs/operate/restore.md#earlier-backups",
	"FirstBackup":  "",
	"CopiesDiffer": "the backup is unchanged, so delete the new cluster and restore again: " + startOverPage,
	"PromoteSet":   "remove spec.promote from the new standby",
	"DataFound":    "use a different name for the KVCluster, or delete the earlier one's data: " + startOverPage,

	// The cluster may run on a copy of the volumes.
	"CheckingOriginal": "",
	"Replaced":         "send clients to the cluster that has taken over; see ringkv's docs/operate/recover.md#a-replaced-original",
	"CopyOfVolumes": "if this is a drill, see ringkv's docs/operate/recover.md#run-a-drill; " +
		"if it has moved or replaces the original: PROGRAM takeover",
	"Drill": "",

	// Transitional or requested states.
	"WaitingForNodes":      "",
	"Waiting":              "",
	"Paused":               "resume rebalancing: KUBECTL patch OBJECT --type merge -p '{\"spec\":{\"rebalance\":{\"paused\":false}}}'",
	"ReconciliationPaused": "set spec.paused to false: KUBECTL edit OBJECT",
	"Starting":             "",
	"Restoring":            "",
	"NotObserved":          "",
	"Deleting":             "",
	"FormatHeld":           "PROGRAM upgrade finalize",
	"UnevenNodeCounts":     "use a multiple of the number of zones for spec.nodes: KUBECTL edit OBJECT",
	"QuorumInOneZone":      zonesAdvice,
	"OpenLoadBalancer":     "set spec.access.mode to Required: KUBECTL edit OBJECT",
	"PlainPortsOpen":       "set spec.tls.plain to Refused: KUBECTL edit OBJECT",
	"Stopped":              "PROGRAM start",
}

// nextFault matches the start of each further fault in a condition message, which lists the most severe fault first:
// "DataLost: ... Besides: NodesDown: ...; StorageRefused: ...".
var nextFault = regexp.MustCompile(`(?:\. Besides: |; )([A-Z][A-Za-z]+): `)

// splitFaults splits a condition message into its faults.
func splitFaults(message string) (out []string) {
	from := 0
	for _, at := range nextFault.FindAllStringSubmatchIndex(message, -1) {
		if _, known := advice[message[at[2]:at[3]]]; known {
			out, from = append(out, message[from:at[0]]), at[2]
		}
	}
	return append(out, message[from:])
}

// adviceFor returns the advice for a message that starts with a reason, such as "StorageRefused: ...".
func (ch *checker) adviceFor(what string) string {
	reason, _, _ := strings.Cut(what, ": ")
	if strings.HasSuffix(reason, "Unavailable") && !slices.ContainsFunc(ch.o.Nodes, func(n target.Node) bool { return !n.Up() }) {
		return electionAdvice // all nodes are up
	}
	if reason == "RecordUnreadable" || reason == "StaleRecord" {
		return ch.expandCommands(ch.recordAdvice())
	}
	return ch.expandCommands(advice[reason])
}

// recordAdvice returns the advice for a cluster record that is missing, damaged or out of date.
func (ch *checker) recordAdvice() string {
	if ch.o.Object == "" {
		return "keep the nodes' data, and restore the latest copy of the cluster record: no changes are made without it"
	}
	return "keep the volumes, and wait: the operator rebuilds the record within a minute once the nodes respond; if it does not, see " +
		"ringkv's docs/operate/recover.md#the-cluster-record-is-missing"
}

// expandCommands replaces the placeholders in text with the commands for this cluster.
func (ch *checker) expandCommands(text string) string {
	if ch.o.Object == "" {
		text, _, _ = strings.Cut(text, ": KUBECTL") // not running in Kubernetes
	}
	return strings.NewReplacer("PROGRAM ", ch.program, "KUBECTL", "kubectl -n "+ch.o.Namespace, "OBJECT", ch.o.Object).Replace(text)
}
