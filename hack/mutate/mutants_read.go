package main

const twophaseTests = "./internal/kv/commands/twophase"

var (
	changeVerdicts = killer{twophaseTests, "TestReadReportsWhetherItsKeysHaveChanged"}
	laterWrite     = killer{nodeTests, "TestReadAcrossPartitionsNeverSeesOnlyTheLaterWrite"}
)

const readsAreSnapshots = "a read across partitions sees them all at one instant"

// readMutants break the reads that span partitions.
var readMutants = []mutant{
	{
		name: "never confirm a read", breaks: readsAreSnapshots,
		file: "internal/kv/node/txn/read.go", in: "func (t *txn) confirm(", old: "first < 0", new: "true",
		killers: []killer{txnIsolation},
	},
	{
		name: "skip the confirmation of one of several changes", breaks: readsAreSnapshots,
		file: "internal/kv/node/txn/read.go", in: "func (t *txn) confirm(",
		old: "i != first || !isOnly", new: "i != first || !isOnly && false",
		killers: []killer{laterWrite},
	},
	{
		name: "overlook a deletion during a read", breaks: readsAreSnapshots,
		file: "internal/kv/storage/store/store.go", in: "func (s *Store) remove(", old: "s.Stamps.recordRemoval(hash)", new: "",
		killers: []killer{laterWrite},
	},
	{
		name: "overlook an expiry during a read", breaks: readsAreSnapshots,
		file: "internal/kv/commands/command/shared_read.go", in: "func (c *Context) ChangedSince(",
		old: " || it.Expired(then) != it.Expired(c.Now)", new: "",
		killers: []killer{changeVerdicts},
	},
	{
		name: "trust the stamp of another leader", breaks: readsAreSnapshots,
		file: "internal/kv/storage/store/stamps.go", in: "func (st *Stamps) Head(", old: "since.Store != st.id || ", new: "",
		killers: []killer{{storeTests, "TestStampsOfAnotherReplicaProveNothing"}},
	},
	{
		name: "read a locked key in a batch", breaks: "no client sees part of a cross-partition transaction",
		file: "internal/kv/commands/command/shared_read.go", in: "func (c *Context) RunIfReady(",
		old: "hasLocks && blocksRead(c.Store, c.Partition, key) || ", new: "",
		killers: []killer{txnIsolation},
	},
	{
		name: "read a reserved key in a batch", breaks: "no client sees an element that a blocked client is about to take",
		file: "internal/kv/commands/twophase/snapshot_batch.go", in: "var readBatchSpec", old: ", AwaitsReservations: true", new: "",
		killers: []killer{{nodeTests, "TestReadAcrossPartitionsWaitsUntilBlockedClientsAreServed"}},
	},
}
