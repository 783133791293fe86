// Package backup reads and writes the objects in a backup location, and finds the backups and recovery points that they provide.
// A location has this layout:
//
//	CLUSTERID/backups/NAME/manifest.json             written last; a backup without it is incomplete
//	CLUSTERID/backups/NAME/begun.json                whether the backup was completed: see marker.go
//	CLUSTERID/backups/NAME/ATTEMPT/00007.state.zst   the snapshot of partition 7
//	CLUSTERID/backups/NAME/verified.json             time and result of the last verification
//	CLUSTERID/backups/NAME/ATTEMPT/claim.json        the layers that a running backup needs: see layer_collect.go
//	CLUSTERID/layers/ATTEMPT/00007.data.zst          in place of a snapshot, with tiering: see layer.go
//	CLUSTERID/layers/ATTEMPT/00007.index.zst
//	CLUSTERID/log/HOUR/...                           the archived log: see log_object.go
//	CLUSTERID/log-summaries/                         coverage of the sealed hours: see log_summary.go
//	CLUSTERID/rollbacks/TIME                         the end of a history: see history.go
//	CLUSTERID/users/GENERATION-REVISION.json         a user list: see users_record.go
//	CLUSTERID/owner/                                 tells the cluster from copies of its volumes: see owner.go
//	CLUSTERID/standby/                               messages from a standby or a successor: see package standby
//
// Package manager decides when to write them, and package restore turns them back into data.
package backup
