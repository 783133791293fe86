// Package backups is a node's part in backup and restore. Package backup defines the formats and has the Manager, which
// coordinates a backup across the cluster. The three services here act on the node's own replicas and log: Snapshots
// for full backups, Archiver for point-in-time recovery, and Restorer for creating a cluster from a backup.
//
// # A full backup
//
// The Manager that is active, the one on the leader of partition 0, drives every node through manager.Member. It reaches
// other nodes through package admin. The comment of package backup/manager follows that side.
//
//	Snapshots.PauseAndSnapshot   registers a snapshotSet under the backup's name
//	 Replica.PauseWrites         on each leader: waits for writes in flight, then takes a copy-on-write snapshot
//	Snapshots.ResumeWrites       once all nodes have paused; fails if a pause ended early
//	Snapshots.UploadSnapshots    starts the upload in the background
//	 Snapshots.uploadSnapshot    writes one partition to the backup location, and releases its snapshot
//	Snapshots.UploadStatus       polled by the Manager, which writes the manifest when all nodes are done
//	Snapshots.ReleaseSnapshots   frees whatever is left
//
// All partitions are paused at the same moment, so their snapshots form one consistent cluster snapshot. A snapshot pins
// the memory of the data that is overwritten during its lifetime. Snapshots.Tick therefore aborts a backup if writes need
// that memory, or if its Manager has disappeared.
//
// # Log archiving
//
//	Archiver.Tick                starts a round at the configured interval
//	 Archiver.shipFormer         uploads the last entries of partitions that this node no longer leads
//	 Archiver.shipBeforeSending  uploads the entries that precede the snapshots for other replicas
//	 Archiver.awaitProof         confirms that this node still leads its partitions, which dates the upload
//	 Archiver.ship               uploads their new entries, and allows the local log to discard them
//
// # A restore
//
// A cluster can be created from a backup. Its first map then has a Restore field, and each node proceeds as follows:
//
//	Restorer.Begin       returns immediately; the node has not joined yet
//	restoreJob.load      reads the backup, one run of partitions at a time, and writes
//	                     each partition's first snapshot; failures are retried
//	RestoreConfig.Join   the node logs the initial replicas, writes the map file and joins
//
// A node that exits before the map file is written starts over. Clients are served once the coordinator has verified
// that every node is complete and says so in the next map.
package backups
