package main

const steps = "internal/kv/command/together.go"

var (
	ofOneMoment = killer{simTests, "TestTransactionsOverPartitionsAreOfOneMoment"}
	stepTests   = killer{"./internal/kv/command", "TestSteps"}
)

// txnMutants break cross-partition transactions.
var togetherMutants = []mutant{
	{
		name: "commit an aborted transaction", breaks: "an aborted transaction takes effect in no partition",
		file: steps, in: "func decide(", old: "case c.Store.Document(store.Decisions, string(id)) != nil:", new: "case false:",
		killers: []killer{stepTests},
	},
	{
		name: "finish a transaction twice", breaks: "each participant executes its part of a transaction once",
		file: steps, in: "func finish(", old: "!holds(c.Store, id, keys[0])", new: "false",
		killers: []killer{stepTests},
	},
	{
		name: "read a locked key", breaks: "no client sees part of a cross-partition transaction",
		file: "internal/kv/command/context.go", in: "func (c *Call) readLocked(", old: "c.meetsLock(st, partition)", new: "c.meetsLock(st, partition) && false",
		killers: []killer{ofOneMoment},
	},
	{
		name: "write a locked key", breaks: "keys that a cross-partition transaction has read do not change until it ends",
		file: "internal/kv/replica/parked.go", in: "func (r *Replica) meetsLock(", old: "return waits || comes || p.all || command.IsLocked(st, key, own)", new: "return (waits || comes || p.all || command.IsLocked(st, key, own)) && own != nil",
		killers: []killer{ofOneMoment},
	},
	{
		name: "write an undeclared key that is locked", breaks: "a script waits for transaction locks on keys that it does not declare",
		file: "internal/kv/replica/parked.go", in: "func isWide(", old: " || c.Spec.UsesUndeclaredKeys(c.Args)", new: "",
		killers: []killer{{nodeTests, "TestUndeclaredKeys"}},
	},
	{
		name: "read an undeclared key that is locked", breaks: "a read-only script never sees part of a cross-partition transaction",
		file: "internal/kv/command/context.go", in: "func (c *Context) Reaches(", old: "c.checkLocks && ", new: "false && ",
		killers: []killer{{nodeTests, "TestUndeclaredKeys"}},
	},
	{
		name: "overtake a write that waits for a lock", breaks: "the writes of a pipeline take effect in order",
		file: "internal/kv/replica/parked.go", in: "func (r *Replica) meetsLock(", old: "behind && call.Ordered", new: "behind && false",
		killers: []killer{{nodeTests, "TestPipelinedWrites"}},
	},
	{
		name: "swap databases without locking", breaks: "no client sees a partial SWAPDB",
		file: "internal/kv/command/everything.go", in: "func lockOn(", old: "return st.Document(store.Transactions, everythingLock)", new: "return nil",
		killers: []killer{{nodeTests, "TestNobodySeesHalfOfTwoDatabases"}},
	},
	{
		name: "freeze in the middle of a transaction", breaks: "a backup contains all or none of a cross-partition transaction",
		file: "internal/kv/replica/hold.go", in: "func (r *Replica) freeze(", old: " || r.hasLocks()", new: "",
		killers: []killer{ofOneMoment},
	},
}
