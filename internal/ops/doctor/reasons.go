package doctor

import (
	"regexp"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/ops/target"
)

// electing says what to do about partitions without a leader whose nodes all run.
const electing = "an election takes about a second and a half: look again; if it stays so, see whether the nodes reach each other"

// advice says what to do about a reason: those of a KVCluster's conditions, and those
// for which the coordinator does not go on. In it PROGRAM stands for kvctl as it was
// called (nothing in its shell), KUBECTL for kubectl with the namespace, and OBJECT for the KVCluster.
//
// What passes by itself, and what is no trouble, has the empty advice.
var advice = map[string]string{
	// The cluster cannot do its work.
	"PartitionsUnavailable": "bring back the nodes that are down: KUBECTL get pods",
	"Unavailable":           "bring back the nodes that are down",
	"NodesUnreachable":      "let the operator reach port 7000 of the pods: KUBECTL get networkpolicies",
	"NodesDown":             "see why Kubernetes does not run them: KUBECTL get events --sort-by=.lastTimestamp",
	"PodsRefused":           "let the pods fit the quotas and limits that the message names: KUBECTL edit OBJECT",
	"CopiesMissing":         "bring back the nodes that are down; what is being copied ends by itself: PROGRAM rebalance",
	"VolumeLost":            "nothing: the copies are made anew, and PROGRAM rebalance shows how far they are; find out why the volume was lost",
	"NodeProblems":          "",
	"QuorumLost":            "bring back the volumes of the nodes that are gone: each has every acknowledged write",
	"DataLost":              "bring back a volume or a backup; if the data is not needed, delete the KVCluster with its volumes and make it anew",
	"ReplicaRefused":        "bring back the nodes that are down: the damaged copy is made anew from theirs",

	// The wish cannot be granted.
	"TooFewNodes":         "ask for more nodes: PROGRAM addnode; or for fewer copies of the data: PROGRAM setcopies 1",
	"NotEnoughRoom":       "keep more nodes: PROGRAM addnode; or give them larger volumes or more memory",
	"InvalidSpec":         "mend the field that the message names: KUBECTL edit OBJECT",
	"PartitionsFixed":     "run the newest image on all nodes, or set spec.partitions back: KUBECTL edit OBJECT",
	"StorageRefused":      "set spec.storage to what the message says is possible: KUBECTL edit OBJECT",
	"CertificateUnusable": "mend the Secret that the message names; it is read again every few seconds",
	"CertificateExpires":  "renew the certificate or the authority that the message names",
	"CredentialsUnusable": "mend the Secret that the message names; it is read again within a minute",
	"BuildTooOld":         "name a newer image in spec.image: KUBECTL edit OBJECT",
	"ImageTooOld":         "name a newer image in spec.image: KUBECTL edit OBJECT",
	"UsersNotInForce":     "bring back the nodes that are down: KUBECTL get pods",
	"ApplyFailed":         "mend what the API server refuses, mostly resources or placement: KUBECTL edit OBJECT",
	"NotOurs":             "rename or delete the object that the message names",

	// What the coordinator knows is in doubt.
	"RecordUnreadable": "restore the newest copy of the ConfigMap NAME-map: KUBECTL apply -f COPY",
	"StaleRecord":      "restore the newest copy of the record: with an old one nothing is changed",
	"ForeignData":      "give that node an empty volume, or restore the record that belongs to its data",
	"NodeUnknown":      "bring back the node that the message names",

	// Backups. The cluster serves all the same.
	"BucketNotFound":       "make the bucket, or correct its address: KUBECTL edit OBJECT",
	"BucketUnreachable":    "let the nodes reach the store; they try again by themselves",
	"BucketFull":           "make room there, or keep fewer backups: KUBECTL edit OBJECT",
	"CredentialsRefused":   "correct the credentials that the message names: they are read again by themselves",
	"BackupNotFound":       "see what there is: PROGRAM backup ls --all",
	"BackupDamaged":        "make another one: PROGRAM backup now; see whether a lifecycle rule of the store deletes objects",
	"BackupTooNew":         "use the build that made it, or a later one",
	"NotCovered":           "choose a moment in the range that the message names",
	"LogBehind":            "let the nodes reach the store; they catch up by themselves",
	"ScheduleMissed":       "make one now: PROGRAM backup now",
	"BackupFailed":         "mend what the message names, and try again: PROGRAM backup now",
	"NoVolumeClaim":        "make the PersistentVolumeClaim that the message names",
	"ScheduleInvalid":      "correct spec.backup.schedule: KUBECTL edit OBJECT",
	"NoPlace":              "say where backups go: KUBECTL edit OBJECT",
	"SeveralClusters":      "name one of the listed clusters in spec.restore.cluster: KUBECTL edit OBJECT",
	"CertificateUntrusted": "add the store's certificate authority to the credentials, as ca.crt",
	"EarlierBackupsFound":  "restore that data, or dismiss this: https://github.com/ringkv/ringkv/blob/main/docs/operate/restore.md#earlier-backups",
	"FirstBackup":          "",
	"CopiesDiffer":         "delete the new cluster and restore again: the backup is as it was",
	"DataFound":            "make a KVCluster of another name, or delete the volumes that the message names",

	// On its way, or as wished.
	"WaitingForNodes": "",
	"Waiting":         "",
	"Paused":          "let data move again: KUBECTL patch OBJECT --type merge -p '{\"spec\":{\"rebalance\":{\"paused\":false}}}'",
	"Starting":        "",
	"Restoring":       "",
	"NotObserved":     "",
	"Deleting":        "",
	"Stopped":         "PROGRAM start",
}

// A condition names the worst fault first, and then the others: "DataLost: ... Besides:
// NodesDown: ...; StorageRefused: ...".
var nextFault = regexp.MustCompile(`(?:\. Besides: |; )([A-Z][A-Za-z]+): `)

// faults takes such a message apart.
func faults(message string) (out []string) {
	from := 0
	for _, at := range nextFault.FindAllStringSubmatchIndex(message, -1) {
		if _, known := advice[message[at[2]:at[3]]]; known {
			out, from = append(out, message[from:at[0]]), at[2]
		}
	}
	return append(out, message[from:])
}

// about returns the advice for what begins with a reason: "StorageRefused: ...".
func (e *exam) about(what string) string {
	reason, _, _ := strings.Cut(what, ": ")
	if strings.HasSuffix(reason, "Unavailable") && !slices.ContainsFunc(e.o.Nodes, func(n target.Node) bool { return !n.Up() }) {
		return electing // there is nobody to bring back
	}
	return e.spell(advice[reason])
}

// spell writes commands as they are to be typed here.
func (e *exam) spell(text string) string {
	if e.o.Object == "" {
		text, _, _ = strings.Cut(text, ": KUBECTL") // there is no Kubernetes
	}
	return strings.NewReplacer("PROGRAM ", e.program, "KUBECTL", "kubectl -n "+e.o.Namespace, "OBJECT", e.o.Object).Replace(text)
}
