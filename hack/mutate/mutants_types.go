package main

const (
	treeTests     = "./internal/kv/storage/tree"
	keyspaceTests = "./internal/kv/storage/keyspace"
	hashTests     = "./internal/kv/commands/types/hashes"
	setTests      = "./internal/kv/commands/types/sets"
)

// typesMutants break hashes, lists, sets, sorted sets and blocking commands.
var typesMutants = []mutant{
	{
		name: "miscount a subtree", breaks: "every tree node has the correct count of the elements below it",
		file: "internal/kv/storage/tree/tree.go", in: "func (t *Tree) adjustCounts(",
		old: "range int(t.Height)", new: "range int(t.Height) - 1",
		killers: []killer{{treeTests, "TestTreeMatchesSliceModel"}},
	},
	{
		name: "share tree nodes with a copy", breaks: "a key and its copy are modified independently",
		file: "internal/kv/storage/store/collection.go", in: "func (s *Store) Copy(",
		old: "= s.copySubtree(root.Node, root.Height)", new: "= root.Node",
		killers: []killer{{keyspaceTests, "TestRenameAndCopyCollections"}},
	},
	{
		name: "modify elements during a snapshot", breaks: "a snapshot contains the elements of a single instant",
		file: "internal/kv/storage/store/nodes.go", in: "func (t *treeNodes) Edit(",
		old: "if t.index.snapshots == 0 && t.index.splitEpoch == 0 && t.undo == nil {", new: "if true {",
		killers: []killer{{keyspaceTests, "TestHashWithExpiryMatchesModel|TestListMatchesModel|TestSetMatchesModel|TestStreamMatchesModel"}},
	},
	{
		name: "pop a member without removing it", breaks: "changes made through an accessor are saved",
		file: "internal/kv/storage/keyspace/set.go", in: "func (s *Set) RemoveAt(",
		old: "s.changed = true", new: "",
		killers: []killer{{setTests, "TestMembersArePopped"}},
	},
	{
		name: "overwrite another type", breaks: "a command for one type does not modify keys of other types",
		file: "internal/kv/commands/command/accessors.go", in: "func (c *Context) item(",
		old: "return store.Item{}, false", new: "return store.Item{}, true",
		killers: []killer{{hashTests, "TestWrongTypeIsRejected"}},
	},
	{
		name: "keep the expiry of an overwritten field", breaks: "HSET clears the expiry time of a field",
		file: "internal/kv/commands/types/hashes/fields.go", in: "func setFields(",
		old:     "if h.Put(keyspace.Field{Name: args[i], Value: args[i+1]}) {",
		new:     "if old, _ := h.Get(args[i]); h.Put(keyspace.Field{Name: args[i], Value: args[i+1], ExpireAt: old.ExpireAt}) {",
		killers: []killer{{hashTests, "Expire"}},
	},
	{
		name: "delete expired fields outside the log", breaks: "all replicas delete an expired field at the same log position",
		file: "internal/kv/replication/leader/expiry/expiry.go", in: "func (r *sweepResult) find(",
		old:     "r.count += expired",
		new:     "r.count += expired\n\t\t\th := keyspace.OpenHash(st, key, it, r.now)\n\t\t\th.DropExpired(expiryBatch)\n\t\t\th.Save()",
		killers: []killer{{"./internal/kv/replication/leader/expiry", "TestFieldExpiryUsesNewerFormat"}},
	},
	{
		name:   "keep the random state between commands",
		breaks: "SPOP removes the same members on all replicas, regardless of earlier commands",
		file:   "internal/kv/commands/command/random.go", in: "func (c *Context) Begin(",
		old: "c.random.Seed(b.Proposer^uint64(b.Now)<<20, b.Seq)", new: "",
		killers: []killer{{replicaTests, "TestReplicasPopSameRandomMembers"}},
	},
	{
		name: "serve the newest blocked client", breaks: "the client that has waited longest gets the element",
		file: "internal/kv/replication/leader/waiters/index.go", in: "func compareWaiters(",
		old: "cmp.Compare(a.Wait.Start, b.Wait.Start)", new: "cmp.Compare(b.Wait.Start, a.Wait.Start)",
		killers: []killer{{waitersTests, "TestOldestWaiterIsServedFirst"}},
	},
	{
		name: "serve a blocked client again after a failover", breaks: "a blocking command gets one element, even across a leader change",
		file: "internal/kv/replication/leader/waiters/waiters.go", in: "func (s *Set) knownUnserved(",
		old: "if s.served.has(w.Wait.ID) {", new: "if false {",
		killers: []killer{{waitersTests, "TestNewLeaderKnowsServedWaiters"}},
	},
	{
		name: "serve a blocked client whose key is locked", breaks: "a blocking command waits for transaction locks on all of its keys",
		file: "internal/kv/replication/leader/waiters/batch.go", in: "func (s *Set) isLocked(",
		old: "s.locks.Blocks(w.Request, after)", new: "false",
		killers: []killer{{waitersTests, "TestWaiterRunsAfterItsKeysAreUnlocked"}},
	},
	{
		name: "pop a key that is reserved", breaks: "a client that is blocked on several partitions is served before later commands",
		file: "internal/kv/replication/leader/waiters/reservations.go", in: "func (s *Set) Delays(",
		old: "s.conflicts(req)", new: "false",
		killers: []killer{{waitersTests, "TestKeyIsReservedUntilCalledClientsHavePopped"}},
	},
	{
		name: "overtake a client that was called", breaks: "clients that are blocked on several partitions are served in order",
		file: "internal/kv/replication/leader/waiters/turns.go", in: "func (s *Set) isBehind(",
		old: "s.watches == 0 && len(s.behind) == 0 && len(s.open) == 0", new: "s.watches >= 0",
		killers: []killer{{waitersTests, "TestKeyIsReservedUntilCalledClientsHavePopped"}},
	},
	{
		name: "acknowledge a push before its chain of moves ends", breaks: "a blocked client is served before later commands",
		file: "internal/kv/replication/leader/waiters/chains.go", in: "func (s *Set) chainKeys(",
		old: "maxElements <= 1", new: "maxElements >= 0",
		killers: []killer{{waitersTests, "TestChainOfMovesEndsBeforeTheNextCommand"}},
	},
	{
		name: "miss an element that arrives during a retry", breaks: "no client stays blocked while an element is available",
		file: "internal/kv/replication/leader/waiters/index.go", in: "func (w *waiter) wasSignaled(",
		old: "q.signaledAt > w.triedAt", new: "false",
		killers: []killer{{simTests, "TestBlockingPopsDeliverEachElementOnce"}},
	},
	{
		name: "keep the waits of a lost connection", breaks: "no element is popped for the clients of a failed node",
		file: "internal/kv/node/blocking/service.go", in: "func (svc *Service) PeerDown(",
		old: "router.ForwardedBy(req) == id", new: "router.ForwardedBy(req) == id && false",
		killers: []killer{{nodeTests, "TestWaitersOfStoppedNodeConsumeNothing"}},
	},
	{
		name: "miscount a trimmed stream", breaks: "a collection has the right length when it shrinks",
		file: "internal/kv/storage/keyspace/stream.go", in: "func (s *Stream) DropFirst(",
		old: "s.length -= uint64(n)", new: "s.length--",
		killers: []killer{{keyspaceTests, "TestStreamMatchesModel"}},
	},
}
