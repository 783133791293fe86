package main

var (
	concurrentGrowthTest = killer{nodeTests, "TestConcurrentLargeWritesShareTheFreeMemory"}
	logLimitTest         = killer{nodeTests, "TestLogLimitLeavesSpaceForTheSnapshot"}
	evictTest            = killer{"./internal/kv/commands/types/keys", "TestEvictSkipsWhatChangedSinceTheChoice"}
)

// capacityMutants break the memory and disk limits.
var capacityMutants = []mutant{
	{
		name: "keep snapshots whatever an entry copies", breaks: "no entry takes more memory than a pod has",
		file: "internal/kv/replication/state/machine.go", in: "func (m *Machine) Apply(",
		old: "st.LimitCopies(e.CopyRoom)", new: "st.LimitCopies(0)",
		killers: []killer{{nodeTests, "TestAnEntryThatWouldDoubleTheDataRevokesOpenSnapshots"}},
	},
	{
		name: "ignore the growth limit of an entry", breaks: "concurrent scripts share the free memory",
		file: "internal/kv/replication/state/machine.go", in: "func (m *Machine) execute(",
		old: "if limited {", new: "if false && limited {",
		killers: []killer{concurrentGrowthTest},
	},
	{
		name: "keep the writes of a deferred transaction", breaks: "a transaction runs once",
		file: "internal/kv/commands/command/growth_limit.go", in: "func (c *Context) executeDeferrable(",
		old: "c.Store.Rollback()", new: "c.Store.Commit()",
		killers: []killer{concurrentGrowthTest},
	},
	{
		name: "overtake a deferred script", breaks: "the commands of a connection take effect in order",
		file: "internal/kv/replication/replica/growth_limit.go", in: "func (s sources) precedes(",
		old: "return found", new: "return false && found",
		killers: []killer{{nodeTests, "TestDeferredScriptKeepsItsPlaceInAPipeline"}},
	},
	{
		name: "admit a large write before its claim is acknowledged", breaks: "leaders do not use the same free memory",
		file: "internal/kv/limits/capacity/claim.go", in: "func (l *Ledger) evaluateClaimed(",
		old: "l.isAcknowledged(c.id)", new: "true",
		killers: []killer{{"./internal/kv/limits/capacity", "TestLeadersDoNotAdmitLargeWritesIntoTheSameCapacity"}},
	},
	{
		name: "evict a key that was written since it was chosen", breaks: "eviction deletes only the value that the leader chose",
		file: "internal/kv/commands/types/keys/evict.go", in: "func evict(",
		old: "it.Version != version,", new: "false && it.Version != version,",
		killers: []killer{evictTest},
	},
	{
		name: "evict a locked key", breaks: "only its transaction changes a locked key",
		file: "internal/kv/commands/types/keys/evict.go", in: "func evict(",
		old: ", command.IsLocked(c.Store, key, nil):", new: ":",
		killers: []killer{evictTest},
	},
	{
		name: "evict under an outdated policy", breaks: "nothing is evicted after CONFIG SET has turned eviction off",
		file: "internal/kv/commands/types/keys/evict.go", in: "func evict(",
		old: "if c.Store.EvictionSettings()", new: "if false && c.Store.EvictionSettings()",
		killers: []killer{evictTest},
	},
	{
		name: "tell no follower about reads", breaks: "a new leader knows which keys are in use",
		file: "internal/kv/storage/store/uses.go", in: "func (s *Store) RecordUse(",
		old: "mark |= raisedByRead", new: "",
		killers: []killer{{layoutTests, "TestPopularKeysSurviveAFailoverBeforeTheFirstEviction"}},
	},
	{
		name: "evict a key that its policy protects", breaks: "a volatile policy evicts no key without a TTL",
		file: "internal/kv/storage/store/evict_choice.go", in: "func (c *choice) candidate(",
		old: "!c.policies.Of(r.key()).Allows(r.expireAt())", new: "false",
		killers: []killer{{storeTests, "TestVolatilePolicyBesideAnotherKeepsKeysWithoutTTL"}},
	},
	{
		name: "let a write see use counts", breaks: "applying the log is deterministic",
		file: "internal/kv/commands/command/uses.go", in: "func (c *Context) UseCount(",
		old: "!c.isRead", new: "false",
		killers: []killer{{"./internal/kv/protocol/server", "TestOnlyUsesRaiseTheFrequency"}},
	},
	{
		name: "accept an entry of any size", breaks: "a large entry does not fill a follower's volume",
		file: "internal/kv/node/volume.go", in: "func (v *volume) reserve(",
		old: " || !v.fits(bytes)", new: "",
		killers: []killer{{nodeTests, "TestFollowerRejectsAnEntryThatItsVolumeCannotHold"}},
	},
	{
		name: "let the log take half of its headroom", breaks: "the log leaves space for the next snapshot",
		file: "internal/kv/node/volume.go", in: "func (v *volume) check(",
		old: "LogHeadroom/entrySpaceFactor", new: "LogHeadroom/2",
		killers: []killer{logLimitTest},
	},
	{
		name: "overlook the growth of spools", breaks: "a standby leaves space for the next snapshot",
		file: "internal/kv/node/volume.go", in: "func (v *volume) sideFiles(",
		old: " + v.spools.Bytes()", new: "",
		killers: []killer{logLimitTest},
	},
	{
		name: "evict nothing for a waiting transaction", breaks: "a full cache accepts writes that span partitions",
		file: "internal/kv/limits/capacity/admit.go", in: "func (l *Ledger) ReserveTxn(",
		old: "l.want(now, demands)", new: "",
		killers: []killer{{layoutTests, "TestLargeWritesAcrossPartitionsEvictWhatTheyNeed"}},
	},
	{
		name: "retry SWAPDB on a full cache", breaks: "a swap that does not fit leaves the cache intact",
		file: "internal/kv/node/txn/swap.go", in: "func (s *admittingStager) Stage(",
		old: "v.MakingRoom = v.MakingRoom && s.addsData", new: "",
		killers: []killer{{layoutTests, "TestSwapOfAFullCacheFailsWithoutEmptyingIt"}},
	},
}
