package health

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// edit is the Row.Kubectl of advice that changes the spec.
const edit = "edit OBJECT"

const (
	sendClientsToCopy = "[send clients to the copy](recover.md#a-replaced-original)"
	emptyDirectory    = "move the node's data directory away, and restart it"
)

// Problems has the reasons for which a cluster is degraded or not ready. Its order is their severity: a condition has the first reason
// that applies.
var Problems = Table{
	{Reason: ClaimsDeleted, Meaning: "Volume claims with data were deleted. Stops, restarts and evictions wait",
		Advice: "follow the message, and keep the pods running during [the rescue](recover.md#volume-claims-were-deleted)"},
	{Reason: DataFound, Permanent: true, Meaning: "A restore has found an earlier cluster's volumes",
		Advice: "to keep that data, remove `spec.restore`; otherwise choose another name, or " +
			"[set the volumes aside](restore.md#restore-under-the-same-name)"},
	{Reason: Superseded, Permanent: true, Meaning: "A standby has taken over",
		Advice: "[recover the lost writes](standby.md#recover-the-lost-writes)"},
	{Reason: Replaced, Permanent: true, Meaning: "A copy has taken over", Advice: sendClientsToCopy},
	{Reason: DataLost, Permanent: true, Meaning: "All replicas of some partitions are gone. They never start empty",
		Advice: "reattach a volume or [restore a backup](restore.md#restore-under-the-same-name); if you do not need the data, " +
			"[start over](delete.md#start-over-with-the-same-name)"},
	{Reason: string(coordinator.ReasonQuorumLost), Permanent: true, Meaning: "A majority of a partition's replicas are permanently lost",
		Advice: "reattach a volume, or see what [continuing without them](recover.md#a-majority-is-lost-for-good) loses: `PROGRAM recover`"},
	{Reason: PartitionsUnavailable, Also: []string{Unavailable}, Meaning: "Some partitions have no leader",
		Advice: "bring back the nodes that are down", Kubectl: "get pods"},
	{Reason: NoEndpoints, Meaning: "The client Service has no ready pod yet",
		Advice: "if it lasts, check the pods and their sidecars", Kubectl: "describe pods"},
	{Reason: RecordUnreadable, Also: []string{string(coordinator.ReasonStaleRecord)},
		Meaning: "The ConfigMap `NAME-map` is missing, corrupt or outdated. The nodes keep serving, but no data moves",
		Advice:  "keep the volumes, and wait until the operator has [rebuilt the record](recover.md#the-cluster-record-is-missing)",
		Local:   "keep the nodes' data, and restore the latest copy of the cluster record: no changes are made without it"},
	{Reason: ForeignData, Permanent: true, Meaning: "A volume belongs to another cluster",
		Advice: "attach the right volume, and keep the present one for its own cluster"},
	{Reason: VolumeAbandoned, Meaning: "A [recovery](recover.md#a-majority-is-lost-for-good) has continued without these nodes' volumes",
		Advice: "for each node: `PROGRAM replacevolume NODE`", Local: emptyDirectory},
	{Reason: VolumeLost, Meaning: "A node restarted with an empty volume",
		Advice: "check your storage; the replicas are rebuilt automatically"},
	{Reason: PodsRefused, Meaning: "Kubernetes rejected a pod, or would reject it after a restart",
		Advice: "fix that ResourceQuota, LimitRange or PriorityClass, or set `spec.resources`", Kubectl: edit},
	{Reason: NodesDown, Meaning: "Nodes do not respond, and are not merely starting",
		Advice: "check those pods", Kubectl: "get events --sort-by=.lastTimestamp"},
	{Reason: NodesDisconnected,
		Meaning: "Running nodes [cannot reach each other](../use/guarantees.md#a-link-between-two-nodes-breaks). Restarts and drains wait",
		Advice:  "check the network and its policies for port 7000, or delete one of the two pods",
		Local:   "check the network and any firewall between the peer ports of those nodes"},
	{Reason: MaxLossExceeded, Meaning: "The standby is more than [`maxLoss`](standby.md#limit-the-loss) behind, so writes are refused",
		Advice: "[check the standby](standby.md#check-the-standby); remove `maxLoss` only if it has not been promoted"},
	{Reason: ClientsPaused, Meaning: "A client has sent `CLIENT PAUSE`, so writes wait",
		Advice: "if that is not intended, send `CLIENT UNPAUSE`"},
	{Reason: KeysLocked,
		Meaning: "Transactions [keep their locks](../use/guarantees.md#a-replica-set-is-lost) until another partition is back",
		Advice:  "bring back the nodes of that partition, or recover it"},
	{Reason: DisksSlow, Meaning: "A node's volume [hangs or is very slow](../use/guarantees.md#a-disk-hangs-or-is-very-slow)",
		Advice: "check that volume and its machine, and disrupt no other node"},
	{Reason: CopiesMissing, Meaning: "A node is down or still catching up. `Degraded` reports this after two minutes",
		Advice: "bring back the nodes that are down, and disrupt no other node or volume"},
	{Reason: string(coordinator.ReasonReplicaRefused), Meaning: "A corrupt replica cannot be replaced yet",
		Advice: "bring back the nodes that are down"},
	{Reason: WritesRejected,
		Meaning: "A node has [reached its memory limit](runbook.md#ringkvwritesrefused) or, with tiering, filled its volume",
		Advice:  "delete keys, add nodes in every zone, or raise `resources.limits.memory` for `OOM` and `storage.size` for `DISKFULL`",
		Local:   "delete keys, add nodes in every zone, or add memory for `OOM` and disk space for `DISKFULL`", Kubectl: edit},
	{Reason: KeysFillMemory, Meaning: "With [tiering](tiering.md#when-a-node-is-full), keys and short values fill a node's memory",
		Advice: "add memory, delete keys, or add nodes in every zone", Kubectl: edit},
	{Reason: NothingToEvict, Meaning: "Keys that the [eviction policy](../use/eviction.md) may not evict fill a node's memory",
		Advice: "give keys a TTL, use an `allkeys` policy, delete keys, or add memory", Kubectl: edit},
	{Reason: NodeProblems, Meaning: "A node reports a local problem, such as a full disk"},
	{Reason: NodesUnreachable, Meaning: "Ready pods do not respond to the operator",
		Advice: "allow the operator to reach port 7000 of the pods", Kubectl: "get networkpolicies"},
	{Reason: string(coordinator.ReasonWaiting),
		Also:    []string{string(coordinator.ReasonWaitingForNodes), string(coordinator.ReasonNodeUnknown)},
		Meaning: "A change waits for a node or replica. `Degraded` reports `Waiting` after two minutes",
		Advice:  "if it lasts, check that node"},
	{Reason: CertificateUnusable, Also: []string{CredentialsUnusable},
		Meaning: "A Secret is missing or invalid, or its password is too short. Running nodes keep their certificate and users",
		Advice:  "create or correct that Secret"},
	{Reason: ImageTooOld, Permanent: true, Meaning: "The image cannot read the cluster's [log format](versions.md#roll-back)",
		Advice: "set a newer `spec.image`", Kubectl: edit},
	{Reason: ImageUnusable, Meaning: "A new image cannot be pulled or run. The nodes keep theirs",
		Advice: "correct `spec.image` or `spec.imagePullSecrets`", Kubectl: edit},
	{Reason: UsersNotInForce, Meaning: "The nodes have not applied `spec.access` after 30 seconds",
		Advice: "bring back the nodes that are down", Kubectl: "get pods"},
	{Reason: CertificateExpires, Meaning: "A certificate or its CA expires soon, and the operator cannot renew it",
		Advice: "renew that Secret or CA"},
	{Reason: NotOurs, Meaning: "An unrelated object has a name that the operator needs",
		Advice: "rename or delete that object"},
	{Reason: ApplyFailed, Meaning: "The API server rejected an object",
		Advice: "correct those fields", Kubectl: edit},
	{Reason: StorageRefused, Meaning: "A volume cannot be provisioned, expanded or moved to another class",
		Advice: "revert `spec.storage`, or use another StorageClass", Kubectl: edit},
	{Reason: FormatTooOld, Permanent: true, Meaning: "The log format is from before 0.5.0, so an upgrade cannot roll",
		Advice: "[upgrade in two steps, or stop and start](versions.md#upgrade-from-an-older-release)"},
	{Reason: string(coordinator.ReasonBuildTooOld), Meaning: "A node is too old for the cluster's [log format](versions.md#upgrade)",
		Advice: "run the same version on all nodes", Kubectl: edit},
	{Reason: string(coordinator.ReasonInvalidSpec), Permanent: true, Meaning: "The spec is inconsistent",
		Advice: "correct that field", Kubectl: edit},
	{Reason: string(coordinator.ReasonTooFewNodes), Permanent: true, Meaning: "There are fewer nodes than replicas",
		Advice: "add nodes: `PROGRAM addnode`; or lower the replication factor"},
	{Reason: string(coordinator.ReasonNotEnoughRoom), Meaning: "The data does not fit on the remaining nodes, a new cluster or a standby",
		Advice: "run more nodes: `PROGRAM addnode`; or give them larger volumes or more memory"},
	{Reason: string(coordinator.ReasonDatabasesUnchanged),
		Meaning: "The [layout cannot be changed](../use/key-groups.md#change-the-layout) yet",
		Advice:  "resolve the cause, or revert the databases and key groups to what `PROGRAM stats` shows"},
	{Reason: SidecarFailing, Meaning: "Another container keeps a node's pod from being ready",
		Advice: "correct or remove that container in `spec.pod`", Kubectl: edit},
	{Reason: ReplicasColocated, Meaning: "Partitions would lose their quorum if one Kubernetes node failed",
		Advice: "add or uncordon a Kubernetes node, then delete one of those pods or, if [its volume is local](scale.md#replace-a-volume): " +
			"`PROGRAM replacevolume NODE`"},
}

// Notices has the reasons of the conditions that are present only while they are True, apart from Unprotected.
var Notices = Table{
	{Condition: "EarlierBackups", Reason: EarlierBackupsFound, Meaning: "The cluster started empty, but an earlier one has backups",
		Advice: "[restore that data, or dismiss this warning](restore.md#earlier-backups)"},
	{Condition: "PasswordsDiffer", Reason: NotThePrimarysPasswords, Also: []string{InheritedPasswordsValid, LoginRequiredAfterPromotion},
		Meaning: "Some users have passwords that their Secrets lack, or only the standby requires a login",
		Advice:  "[check the passwords](authentication.md#passwords-after-a-promotion-or-restore)"},
	{Condition: "HoldsBack", Reason: string(cluster.BackupCheckingOriginal), Also: []string{string(cluster.BackupDrill)},
		Meaning: "The cluster may be a [copy or a drill](recover.md#copies-moves-and-drills)"},
	{Condition: "HoldsBack", Reason: string(cluster.BackupCopy), Meaning: "The volumes were copied or moved",
		Advice: "[declare a drill](recover.md#run-a-drill); or, if this cluster has moved or replaces the original: `PROGRAM takeover`"},
	{Condition: "HoldsBack", Reason: Replaced, Meaning: "A copy has taken over", Advice: sendClientsToCopy},
	{Condition: "UpgradePending", Reason: FormatHeld, Meaning: "The [log format is held](versions.md#hold-the-log-format) after an upgrade",
		Advice: "when you no longer need to roll back, unset `spec.holdFormat`: `PROGRAM upgrade finalize`",
		Local:  "when you no longer need to roll back: `PROGRAM upgrade finalize`"},
	{Condition: "ZonesUneven", Reason: UnevenNodeCounts, Meaning: "[A zone with fewer nodes](size.md#zones) limits the capacity",
		Advice: "preview a change with `PROGRAM plan --nodes N`"},
	{Condition: "DependsOnZone", Reason: QuorumInOneZone, Meaning: "Partitions would lose their quorum if one zone failed",
		Advice: "run nodes in at least [three zones](size.md#zones)"},
	{Condition: "DatabasesIgnored", Reason: LayoutDiffers,
		Meaning: "Adopted volumes have [another layout](../use/key-groups.md#change-the-layout) than `spec.databases`"},
}

// Unprotected has the reasons of the condition with that name.
var Unprotected = Table{
	{Reason: NoPassword, Meaning: "`spec.access.mode` is or was last `Open` or `Optional`, or the cluster has never had a password",
		Advice: "[require a password](authentication.md#enable-authentication-on-a-running-cluster)"},
	{Reason: OpenLoadBalancer, Meaning: "In addition, a [load balancer](../use/clients.md#from-outside-kubernetes) admits any address",
		Advice: "require a password, or set `loadBalancerSourceRanges`", Kubectl: edit},
	{Reason: PeerPortOpen, Meaning: "The peer port needs no certificate",
		Advice: "[require certificates](tls.md#tls-between-nodes)"},
	{Reason: PlainPortsOpen, Meaning: "`tls.clientAuth` is `Require`, but clients can use the plaintext ports",
		Advice: "set `spec.tls.plain` to `Refused`", Kubectl: edit},
}

// Normal has the reasons of a cluster that is healthy or does what it was asked to. The manual omits their advice.
var Normal = Table{
	{Reason: AllPartitionsAvailable, Also: []string{Balanced, Complete, AsExpected, Restorable, Following}, Meaning: "The cluster is healthy"},
	{Reason: Starting, Also: []string{Restoring, Deleting}, Planned: true, Meaning: "The cluster is being started, restored or deleted"},
	{Reason: PodsStarting, Meaning: "Some pods are not ready. If that lasts, check their machines"},
	{Reason: ScalingOut, Also: []string{ScalingIn, Moving},
		Meaning: "Nodes are joining or leaving, or data is moving. `status.rebalance` shows the progress"},
	{Reason: Splitting, Also: []string{Merging, ChangingDatabases, Restarting, ReplacingVolume, ResizingVolumes, Stopping},
		Meaning: "That operation is in progress, or the message says what it waits for"},
	{Reason: Paused, Meaning: "`spec.rebalance.paused` is true",
		Advice: "resume rebalancing", Kubectl: `patch OBJECT --type merge -p '{"spec":{"rebalance":{"paused":false}}}'`},
	{Reason: ReconciliationPaused, Meaning: "`spec.paused` is true", Advice: "set `spec.paused` to false", Kubectl: edit},
	{Reason: Stopped, Planned: true, Meaning: "`spec.stopped` is true", Advice: "`PROGRAM start`"},
	{Reason: ExposingNodes,
		Meaning: "A Service for `spec.externalAccess` has no address yet. After five minutes, check your load balancer controller"},
	{Reason: CheckingImage, Meaning: "The operator is [checking a new image](versions.md#upgrade-the-nodes). After five minutes, check the " +
		"pod of the Job `NAME-check`"},
	{Reason: Applying, Meaning: "A change of the spec has not reached the nodes yet"},
	{Reason: WarmingUp, Meaning: "A replaced pod has not been ready for [`minReadySeconds`](scale.md#warm-up-of-new-pods) yet"},
	{Reason: NotObserved, Meaning: "The operator has not checked the nodes yet"},
	{Reason: Standby, Meaning: "`BackedUp` is Unknown, because only the primary takes backups"},
	{Reason: Running, Meaning: "A KVBackup is in progress"},
}
