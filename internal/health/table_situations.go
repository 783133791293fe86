package health

import "github.com/ringkv/ringkv/internal/kv/cluster/coordinator"

// The keys of Situations. No condition has them as its reason.
const (
	ProcessExited      = "ProcessExited"
	PodSilent          = "PodSilent"
	PodMissing         = "PodMissing"
	PodChanging        = "PodChanging"
	ClaimUnbound       = "ClaimUnbound"
	MachineDeleted     = "MachineDeleted"
	MachineDown        = "MachineDown"
	VolumeMachineDown  = "VolumeMachineDown"
	MachineCordoned    = "MachineCordoned"
	DrainBlocked       = "DrainBlocked"
	NodeNotReady       = "NodeNotReady"
	NodeRestarts       = "NodeRestarts"
	NodeAbandoned      = "NodeAbandoned"
	ToolCutOff         = "ToolCutOff"
	Electing           = "Electing"
	ReplicasStarting   = "ReplicasStarting"
	MajorityDown       = "MajorityDown"
	MajorityGone       = "MajorityGone"
	LastReplica        = "LastReplica"
	ReplicasRebuilding = "ReplicasRebuilding"
	ReplicaDamaged     = "ReplicaDamaged"
	ReplicasLag        = "ReplicasLag"
	FewReplicas        = "FewReplicas"
	FewNodes           = "FewNodes"
	ReplicasInOneZone  = "ReplicasInOneZone"
	SharedMachine      = "SharedMachine"
	DiskAlmostFull     = "DiskAlmostFull"
	DiskFilling        = "DiskFilling"
	AllDisksSlow       = "AllDisksSlow"
	MemoryAlmostFull   = "MemoryAlmostFull"
	NoMemoryLimit      = "NoMemoryLimit"
	CPUStarved         = "CPUStarved"
	ExtraPartitions    = "ExtraPartitions"
	SplitAhead         = "SplitAhead"
	KeyGroupProposed   = "KeyGroupProposed"
	ClocksDiffer       = "ClocksDiffer"
	ClockCorrected     = "ClockCorrected"
	VersionsDiffer     = "VersionsDiffer"
	StandbyOutdated    = "StandbyOutdated"
	StandbyUneven      = "StandbyUneven"
	PromotionsMayRace  = "PromotionsMayRace"
	UsersOutdated      = "UsersOutdated"
	LockedOut          = "LockedOut"
	StandbyLockedOut   = "StandbyLockedOut"
	ProtectedMode      = "ProtectedMode"
	StandbyProtected   = "StandbyProtected"
	NoClientTLS        = "NoClientTLS"
	PeerCertificateDue = "PeerCertificateDue"
	BackupsDisabled    = "BackupsDisabled"
	FirstBackupPending = "FirstBackupPending"
	BackupDue          = "BackupDue"
	VerificationDue    = "VerificationDue"
	OldLogDamaged      = "OldLogDamaged"
)

const (
	waysOut = "[continue from the surviving replicas](recover.md#a-majority-is-lost-for-good): `PROGRAM recover`; " +
		"or restore a backup, or fail over to a standby"
	restartNode = "check its log and restart it with its volume"
)

// Situations has the advice for what no condition reports, and for the particular causes of a reason in Problems.
var Situations = Table{
	{Reason: ProcessExited, Meaning: "A node's process has exited",
		Advice: "`KUBECTL logs NODE --previous`; if its volume is lost or damaged: `PROGRAM replacevolume NODE`", Local: restartNode},
	{Reason: PodSilent, Meaning: "A node does not respond, for no known cause",
		Advice: "`KUBECTL describe pod NODE`; if its volume is lost: `PROGRAM replacevolume NODE`", Local: restartNode},
	{Reason: PodMissing, Meaning: "A node has no pod",
		Advice: "find out why Kubernetes is not creating the pod", Kubectl: "get events --sort-by=.lastTimestamp"},
	{Reason: PodChanging, Meaning: "A pod is being replaced",
		Advice: "wait: its pod is stopping or has just been created; for details: `KUBECTL describe pod NODE`"},
	{Reason: ClaimUnbound, Meaning: "A claim has no volume", Advice: "`KUBECTL describe pvc CLAIM`"},
	{Reason: MachineDeleted, Meaning: "The machine of a local volume was deleted",
		Advice: "the operator replaces that volume after a minute, if every partition has a quorum; to do it now: " +
			"`PROGRAM emptymachine MACHINE`"},
	{Reason: VolumeMachineDown, Meaning: "The machine of a local volume is down",
		Advice: "its machine MACHINE is not ready; if that machine is not coming back: `PROGRAM emptymachine MACHINE`"},
	{Reason: MachineDown, Meaning: "The machine of a pod is down",
		Advice: "its machine MACHINE is not ready; if that machine is shut down: `" + OutOfServiceCommand + "`"},
	{Reason: MachineCordoned, Meaning: "The machine of a local volume is cordoned",
		Advice: "`kubectl uncordon MACHINE`; if that machine is not coming back: `PROGRAM emptymachine MACHINE`"},
	{Reason: DrainBlocked, Meaning: "A drain cannot finish, because the machine has several local volumes",
		Advice: "`PROGRAM emptymachine MACHINE`"},
	{Reason: NodeNotReady, Meaning: "A node runs, but is not ready",
		Advice: "if this persists, check the other findings and the node's log"},
	{Reason: NodeRestarts, Meaning: "A node has restarted three times or more", Advice: "check its log for the cause"},
	{Reason: NodeAbandoned, Meaning: "A node needs an empty volume after a recovery",
		Advice: "`PROGRAM replacevolume NODE`", Local: emptyDirectory},
	{Reason: ToolCutOff, Meaning: "The cluster is available, but `doctor` cannot reach most nodes",
		Advice: "try again; if it persists, check that this works: `KUBECTL port-forward NODE 7000`"},

	{Reason: Electing, Meaning: "A partition has a majority, but no leader",
		Advice: "a leader election takes about a second and a half, so check again; if the problem persists, check the network " +
			"between the nodes"},
	{Reason: ReplicasStarting, Meaning: "The nodes respond, but their replicas are not running",
		Advice: "wait until the nodes have started; if one reports a missing file, put that back and restart the node"},
	{Reason: MajorityDown, Meaning: "A majority of a partition's replicas is down",
		Advice: "bring back NODE, or enough of them to give each partition a quorum. If they are gone for good, " + waysOut},
	{Reason: MajorityGone, Meaning: "A majority of a partition's replicas is lost or damaged",
		Advice: "reattach an old volume if you still have one, which loses nothing. Otherwise, " + waysOut},
	{Reason: LastReplica, Meaning: "A partition has only one healthy replica",
		Advice: "keep the node with that replica running, and bring back the others"},
	{Reason: ReplicasRebuilding, Meaning: "Replicas are missing while data moves", Advice: "wait for the missing replicas to be rebuilt"},
	{Reason: ReplicaDamaged, Meaning: "A replica is damaged",
		Advice: "the replica is rebuilt automatically; check the node's disk (for details, stop the node and run " +
			"`kvctl wal verify` on its volume)"},
	{Reason: ReplicasLag, Meaning: "A follower is more than 10,000 entries behind",
		Advice: "check its disk (`ringkv_log_sync_seconds_max`) and its network"},
	{Reason: FewReplicas, Meaning: "The replication factor is below 3", Advice: "`PROGRAM setreplica 3`"},
	{Reason: FewNodes, Meaning: "So is the number of nodes",
		Advice: "add nodes until there are three, each with `PROGRAM addnode`; then `PROGRAM setreplica 3`"},
	{Reason: ReplicasInOneZone, Meaning: "All replicas of a partition are in one of several zones",
		Advice: "the coordinator spreads replicas across zones automatically where the nodes allow it"},
	{Reason: SharedMachine, Meaning: "One machine has a partition's quorum, and there is no other",
		Advice: "run each node on a machine of its own"},

	{Reason: DiskAlmostFull, Meaning: "A volume has under 10% free, or its data is above 85% of what fits",
		Advice: "expand its volume, add nodes or delete keys: at the limit, writes to all its partitions fail with `DISKFULL`"},
	{Reason: DiskFilling, Meaning: "A volume has under 15% free", Advice: "plan for a larger volume or more nodes"},
	{Reason: AllDisksSlow, Meaning: "All disks are slow", Advice: "use faster storage, or write less"},
	{Reason: MemoryAlmostFull, Meaning: "A node uses over 85% of its memory limit",
		Advice: "give it more memory, delete keys, or add nodes in every zone: at the limit, writes to all its partitions fail with `OOM`"},
	{Reason: NoMemoryLimit, Meaning: "An eviction policy has no effect", Advice: "[set a memory limit](size.md#memory)"},
	{Reason: CPUStarved, Meaning: "Commands wait for a CPU",
		Advice: "raise the CPU limit and request of the nodes, or move other work off that machine"},
	{Reason: ExtraPartitions, Meaning: "There are more partitions than the nodes need",
		Advice: "[merge them](size.md#merges) if you can, because commands that span partitions take longer"},
	{Reason: SplitAhead, Meaning: "With another node, commands would span partitions",
		Advice: "before you scale out, " + coordinator.TrafficRemedy + "; preview the change with `PROGRAM plan --nodes COUNT`"},
	{Reason: KeyGroupProposed, Meaning: "A key group would keep commands in one partition", Advice: "`PROGRAM setkeygroups RULES`"},

	{Reason: ClocksDiffer, Meaning: "A node's clock disagrees with this machine's",
		Advice: "check the time synchronization (NTP) of both machines; if the node's clock was ahead, then run: `PROGRAM resettime`"},
	{Reason: ClockCorrected, Meaning: "A node's clock has just been corrected",
		Advice: "wait a minute until the node accepts its corrected clock; if that was ahead, then run: `PROGRAM resettime`"},
	{Reason: VersionsDiffer, Meaning: "Nodes run different versions", Advice: "finish the upgrade"},
	{Reason: StandbyOutdated, Meaning: "A new log format waits for the standby", Advice: "upgrade the standby, and finalize its upgrade"},
	{Reason: StandbyUneven, Meaning: "A standby's nodes cannot share the partitions evenly",
		Advice: "give the standby as many nodes as the primary, or set `spec.partitions` on the primary"},
	{Reason: PromotionsMayRace, Meaning: "The backup location ignores conditional writes",
		Advice: "use a store that honors `If-None-Match`, or delete a standby before you create its replacement"},

	{Reason: UsersOutdated, Meaning: "A node has an old user list",
		Advice: "check that the node can reach its peers; it then updates its users automatically"},
	{Reason: LockedOut, Meaning: "No client can log in, or none can manage users",
		Advice: "let the operator reset the default user and its password: `" + RequirePasswordCommand + "`",
		Local:  "`PROGRAM user recover USER`"},
	{Reason: StandbyLockedOut, Meaning: "The same, on a standby", Advice: "run doctor on the primary, whose users this cluster has"},
	{Reason: ProtectedMode, Meaning: "Without a password, clients on other machines are refused",
		Advice: "to serve them, set a password: `PROGRAM user recover default`"},
	{Reason: StandbyProtected, Meaning: "The same, on a standby",
		Advice: "to serve them, set a password on the primary, whose users this cluster has"},
	{Reason: NoClientTLS, Meaning: "Clients connect in plaintext", Advice: "[enable TLS](tls.md#tls-for-clients)"},
	{Reason: PeerCertificateDue, Meaning: "A node's certificate should have been renewed",
		Advice: "the operator renews it, unless you provide the Secret yourself: check the Degraded condition with `KUBECTL describe OBJECT`",
		Local:  "renew the certificate or its CA in `--peer-cert-file`, `--peer-key-file` and `--peer-ca-file`: no restart is needed"},

	{Reason: BackupsDisabled, Meaning: "Backups are not configured", Advice: "[enable them](backup.md#enable-backups)"},
	{Reason: FirstBackupPending, Meaning: "The first backup is not complete", Advice: "`PROGRAM backup ls`"},
	{Reason: BackupDue, Meaning: "No backup is scheduled, or none covers the last 26 hours", Advice: "`PROGRAM backup now`"},
	{Reason: VerificationDue, Meaning: "No backup was verified for nine days", Advice: "`PROGRAM backup verify latest`"},
	{Reason: OldLogDamaged, Meaning: "A period between two backups cannot be restored",
		Advice: "check whether a lifecycle rule of the object store deletes objects"},
}
