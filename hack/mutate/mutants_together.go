package main

const steps = "internal/kv/command/together.go"

var (
	ofOneMoment = killer{simTests, "TestTransactionsOverPartitionsAreOfOneMoment"}
	stepTests   = killer{"./internal/kv/command", "TestSteps"}
)

// togetherMutants break transactions over several partitions.
var togetherMutants = []mutant{
	{
		name: "decide what was given up", breaks: "a transaction whose locks were taken back never happens, in no partition",
		file: steps, in: "func decide(", old: "case c.Store.Document(store.Decisions, string(id)) != nil:", new: "case false:",
		killers: []killer{stepTests},
	},
	{
		name: "finish twice", breaks: "each partition does its part of a transaction once",
		file: steps, in: "func finish(", old: "!holds(c.Store, id, keys[0])", new: "false",
		killers: []killer{stepTests},
	},
	{
		name: "read what is locked", breaks: "nobody sees half of a transaction over several partitions",
		file: "internal/kv/command/context.go", in: "func (c *Call) readLocked(", old: "c.meetsLock(st, partition)", new: "c.meetsLock(st, partition) && false",
		killers: []killer{ofOneMoment},
	},
	{
		name: "write what is locked", breaks: "what a transaction over several partitions has seen stays until it is over",
		file: "internal/kv/replica/parked.go", in: "func (r *Replica) meetsLock(", old: "return waits || comes || p.all || command.IsLocked(st, key, own)", new: "return (waits || comes || p.all || command.IsLocked(st, key, own)) && own != nil",
		killers: []killer{ofOneMoment},
	},
	{
		name: "write an undeclared key that is locked", breaks: "a script waits for transaction locks on keys that it does not declare",
		file: "internal/kv/replica/parked.go", in: "func isWide(", old: " || c.Spec.UsesUndeclaredKeys(c.Args)", new: "",
		killers: []killer{{nodeTests, "TestUndeclaredKeys"}},
	},
	{
		name: "read an undeclared key that is locked", breaks: "a read-only script never sees half of a cross-partition transaction",
		file: "internal/kv/command/context.go", in: "func (c *Context) Reaches(", old: "c.checkLocks && ", new: "false && ",
		killers: []killer{{nodeTests, "TestUndeclaredKeys"}},
	},
	{
		name: "overtake a write that waits for a lock", breaks: "the writes of a pipeline take effect in order",
		file: "internal/kv/replica/parked.go", in: "func (r *Replica) meetsLock(", old: "behind && call.Ordered", new: "behind && false",
		killers: []killer{{nodeTests, "TestPipelinedWrites"}},
	},
	{
		name: "exchange databases while others look", breaks: "nobody sees half of two databases that SWAPDB exchanges",
		file: "internal/kv/command/everything.go", in: "func lockOn(", old: "return st.Document(store.Transactions, everythingLock)", new: "return nil",
		killers: []killer{{nodeTests, "TestNobodySeesHalfOfTwoDatabases"}},
	},
	{
		name: "freeze in the middle of a transaction", breaks: "a backup has a transaction over several partitions as a whole or not at all",
		file: "internal/kv/replica/hold.go", in: "func (r *Replica) freeze(", old: " || r.hasLocks()", new: "",
		killers: []killer{ofOneMoment},
	},
}
