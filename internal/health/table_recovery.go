package health

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// Backups has the reasons for which BackedUp is False, or a KVBackup is not ready.
var Backups = Table{
	{Reason: string(cluster.BackupBucketNotFound), Advice: "create the bucket, or correct its URL, endpoint and region", Kubectl: edit},
	{Reason: string(cluster.BackupBucketUnreachable),
		Advice: "check the endpoint, and the network between the nodes and the object store"},
	{Reason: string(cluster.BackupCertificateUntrusted),
		Advice: "correct the endpoint, or add the object store's CA certificate to the credentials as `ca.crt`"},
	{Reason: string(cluster.BackupCredentialsRefused),
		Advice: "correct the credentials or their [permissions](buckets.md); the nodes reload them automatically"},
	{Reason: string(cluster.BackupBucketFull), Advice: "free up space, or keep fewer backups", Kubectl: edit},
	{Reason: FirstBackup, Planned: true, Advice: "wait: it starts automatically"},
	{Reason: NoVolumeClaim, Advice: "create the claim in `volumeClaimName`, with the access mode `ReadWriteMany`"},
	{Reason: ScheduleInvalid, Advice: "correct `schedule`, which never matches; the previous one stays in effect", Kubectl: edit},
	{Reason: string(cluster.BackupMissed), Also: []string{string(cluster.BackupFailed)},
		Advice: "fix the cause, and try again: `PROGRAM backup now`"},
	{Reason: string(cluster.BackupLogBehind), Advice: "fix the cause; the nodes then archive the recent writes"},
	{Reason: string(cluster.BackupInFuture), Advice: "correct the [clocks](recover.md#clocks), and then run: `PROGRAM resettime`"},
	{Reason: string(cluster.BackupDamaged),
		Advice: "take a new backup: `PROGRAM backup now`; check whether a lifecycle rule of the bucket deletes or modifies objects"},
	{Reason: NoPlace, Also: []string{NoSuchCluster}, Advice: "create the KVBackup's KVCluster, with `spec.backup`"},
}

// Restores has the reasons for which a new cluster cannot load a backup.
var Restores = Table{
	{Reason: string(cluster.BackupDamaged), Advice: "[choose what to restore instead](restore.md#if-the-latest-data-is-damaged)"},
	{Reason: string(cluster.BackupNotFound), Also: []string{string(cluster.BackupNotCovered)},
		Advice: "choose another backup or time: `PROGRAM backup ls --all`"},
	{Reason: string(cluster.BackupAmbiguous),
		Advice: "[select one](restore.md#choose-the-cluster) of those clusters", Kubectl: edit},
	{Reason: string(cluster.BackupTooNew), Advice: "use that version, or a later one"},
	{Reason: string(coordinator.ReasonCopiesDiffer), Permanent: true,
		Advice: "the backup is unchanged, so [delete the new cluster](delete.md#start-over-with-the-same-name) and restore again"},
}

// Standbys has the reasons of the Following condition and of kvctl standby status.
var Standbys = Table{
	{Reason: string(cluster.StandbyStarting),
		Also:    []string{string(cluster.StandbyReshaping), string(cluster.StandbyPromoting), string(cluster.StandbyCopying)},
		Meaning: "The standby is catching up, resynchronizing or being promoted", Advice: "wait"},
	{Reason: string(cluster.StandbyReshapeBlocked), Meaning: "The standby cannot follow a split or merge",
		Advice: "start the operator, or those nodes"},
	{Reason: string(cluster.StandbySwitchingOver), Meaning: "The primary has stopped accepting writes",
		Advice: "wait. If the standby was lost just then, run `standby failover` on the former primary, which loses nothing, and create the " +
			"standby again. Never do that while the standby runs: even with `maxLoss`, both could accept writes until they reach each other"},
	{Reason: string(cluster.StandbyPrimaryUnreachable), Meaning: "Neither the bucket nor the address works",
		Advice: "fix the cause; only if the primary is lost, see what a [failover](standby.md#fail-over) loses"},
	{Reason: string(cluster.StandbyPrimarySilent), Meaning: "No consistent point arrives",
		Advice: "check the primary: it is down, is in a long transaction, has a partition without a leader, or cannot archive its log; " +
			"with a bucket, also check that the clocks of its nodes agree"},
	{Reason: string(cluster.StandbyBucketUnusable), Meaning: "The standby cannot write to the primary's backup location, or could not " +
		"fall back on it. On a new primary: it cannot tell the former one to stop"},
	{Reason: string(cluster.StandbyNotStreaming),
		Meaning: "The primary's address has not worked for 30 seconds, so the standby follows through the bucket"},
	{Reason: string(cluster.StandbyDrill),
		Meaning: "This cluster is a [copy](recover.md#copies-moves-and-drills), which does not contact the other one", Advice: "nothing"},
	{Reason: string(cluster.StandbySilent), Also: []string{string(cluster.StandbyNotFollowing)},
		Meaning: "On the primary: the standby does not report, or has a problem",
		Advice:  "check the standby; a primary without `maxLoss` forgets a silent one after a day"},
	{Reason: string(cluster.StandbyNotAccepted),
		Meaning: "The primary has another standby, or another has taken over. This one cannot be promoted",
		Advice:  "[keep only one standby](standby.md#replace-the-standby)"},
	{Reason: string(cluster.StandbyFailoverRefused), Meaning: "A failover would lose writes that may still be readable, or leave two " +
		"primaries. It is retried while `spec.promote` asks for it",
		Advice: "fix the cause, or decide whether to [accept the loss](standby.md#fail-over)"},
	{Reason: NoStandby, Meaning: "The primary has no standby", Advice: "[create one](standby.md#create-a-standby)"},
	{Reason: string(cluster.StandbyNotConfigured), Meaning: "The standby has no primary", Advice: "set `spec.follow`",
		Local: "[tell it which primary to follow](standby.md#create-a-standby)"},
	{Reason: PromoteSet, Permanent: true, Meaning: "A new standby has `spec.promote`", Advice: "remove that field", Kubectl: edit},
	{Reason: string(cluster.StandbyUnavailable), Meaning: "A partition of this cluster has no leader",
		Advice: "[bring its nodes back](recover.md#a-partition-has-lost-its-quorum)"},
	{Reason: string(cluster.StandbyPrimaryTooNew), Meaning: "The primary writes a newer log format", Advice: "upgrade the standby"},
	{Reason: string(cluster.StandbyTooFarBehind), Meaning: "The log that the standby needs is corrupt or gone, or cannot be archived",
		Advice: "wait until it has resynchronized; if the reason stays, fix the cause"},
	{Reason: string(cluster.StandbyDiverged), Meaning: "The primary has lost writes that the standby has, as in a rollback of its volumes",
		Advice: "save those writes with `dump --stale`, and then [replace the standby](standby.md#replace-the-standby)"},
}
