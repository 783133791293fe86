package main

const (
	treeTests     = "./internal/kv/tree"
	keyspaceTests = "./internal/kv/keyspace"
	hashTests     = "./internal/kv/types/hashes"
	setTests      = "./internal/kv/types/sets"
)

// typesMutants break hashes, lists, sets, sorted sets and blocking commands.
var typesMutants = []mutant{
	{
		name: "miscount a subtree", breaks: "every tree node has the correct count of the elements below it",
		file: "internal/kv/tree/tree.go", in: "func (t *Tree) adjustCounts(",
		old: "range int(t.Height)", new: "range int(t.Height) - 1",
		killers: []killer{{treeTests, "TestTreeMatchesSliceModel"}},
	},
	{
		name: "share tree nodes with a copy", breaks: "a key and its copy are modified independently",
		file: "internal/kv/store/collection.go", in: "func (s *Store) Copy(",
		old: "= source.Copy()", new: "= source.Root",
		killers: []killer{{keyspaceTests, "TestRenameAndCopyCollections"}},
	},
	{
		name: "modify elements during a snapshot", breaks: "a snapshot contains the elements of a single instant",
		file: "internal/kv/store/nodes.go", in: "func (s *treeNodes) Edit(",
		old: "if s.index.snapshots == 0 && s.index.splitEpoch == 0 && s.undo == nil {", new: "if true {",
		killers: []killer{{keyspaceTests, "TestHashWithExpiryMatchesModel|TestListMatchesModel|TestSetMatchesModel|TestStreamMatchesModel"}},
	},
	{
		name: "pop a member without removing it", breaks: "changes made through an accessor are saved",
		file: "internal/kv/keyspace/set.go", in: "func (s *Set) RemoveAt(",
		old: "s.changed = true", new: "",
		killers: []killer{{setTests, "TestMembersArePopped"}},
	},
	{
		name: "overwrite another type", breaks: "a command for one type does not modify keys of other types",
		file: "internal/kv/command/accessors.go", in: "func (c *Context) item(",
		old: "return store.Item{}, false", new: "return store.Item{}, true",
		killers: []killer{{hashTests, "TestWrongTypeIsRejected"}},
	},
	{
		name: "keep the expiry of an overwritten field", breaks: "HSET clears the expiry time of a field",
		file: "internal/kv/types/hashes/fields.go", in: "func setFields(",
		old:     "if h.Put(keyspace.Field{Name: args[i], Value: args[i+1]}) {",
		new:     "if old, _ := h.Get(args[i]); h.Put(keyspace.Field{Name: args[i], Value: args[i+1], ExpireAt: old.ExpireAt}) {",
		killers: []killer{{hashTests, "Expire"}},
	},
	{
		name: "delete expired fields outside the log", breaks: "all replicas delete an expired field at the same log position",
		file: "internal/kv/replica/expiry.go", in: "func (e *sweepResult) find(",
		old: "e.count += h.NumExpired()", new: "e.count += h.NumExpired()\n\t\t\th.DropExpired(expiryBatch)\n\t\t\th.Save()",
		killers: []killer{{replicaTests, "TestFieldExpiryUsesNewerFormat"}},
	},
	{
		name:   "keep the random state between commands",
		breaks: "SPOP removes the same members on all replicas, regardless of earlier commands",
		file:   "internal/kv/command/random.go", in: "func (c *Context) Begin(",
		old: "c.random.Seed(b.Proposer^uint64(b.Now)<<20, b.Seq)", new: "",
		killers: []killer{{replicaTests, "TestReplicasPopSameRandomMembers"}},
	},
	{
		name: "serve the newest blocked client", breaks: "the client that has waited longest gets the element",
		file: "internal/kv/replica/wait.go", in: "func compareWaiters(",
		old: "cmp.Compare(a.Wait.Start, b.Wait.Start)", new: "cmp.Compare(b.Wait.Start, a.Wait.Start)",
		killers: []killer{{replicaTests, "TestOldestWaiterIsServedFirst"}},
	},
	{
		name: "serve a blocked client again after a failover", breaks: "a blocking command gets one element, even across a leader change",
		file: "internal/kv/replica/waiters.go", in: "func (r *Replica) knownUnserved(",
		old: "if r.served.has(w.ID) {", new: "if false {",
		killers: []killer{{replicaTests, "TestNewLeaderKnowsServedWaiters"}},
	},
	{
		name: "miss an element that arrives during a retry", breaks: "no client stays blocked while an element is available",
		file: "internal/kv/replica/waiters.go", in: "func (ws *waiters) wasSignaled(",
		old: "l.signaledAt > c.Wait.triedAt", new: "false",
		killers: []killer{{simTests, "TestBlockingPopsDeliverEachElementOnce"}},
	},
	{
		name: "keep the waits of a lost connection", breaks: "no element is popped for the clients of a failed node",
		file: "internal/kv/node/blocking_remote.go", in: "func (n *Node) releasePeerWaiters(",
		old: "return ok && o.from == to", new: "return ok && o.from == to && false",
		killers: []killer{{nodeTests, "TestWaitersOfStoppedNodeConsumeNothing"}},
	},
}
