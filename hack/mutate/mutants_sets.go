package main

// setMutants break replica sets, and the merges of any neighbors that they need.
var setMutants = []mutant{
	{
		name: "form sets with nodes that lack them", breaks: "a cluster below the minimum format moves no data",
		file: "internal/kv/cluster/coordinator/sets.go", in: "func (p *planner) updatePlacement(",
		old: "p.splitsDisabledReason(), ", new: "",
		killers: []killer{{coordinatorTests, "TestClusterBelowTheMinimumIsOnlyRepaired"}},
	},
	{
		name: "fill one set at a time", breaks: "nodes that exchange slots stay close to their share",
		file: "internal/kv/cluster/coordinator/move_start.go", in: "func (p *planner) waitingMoves(",
		old: "cmp.Compare(excess[a], excess[b])", new: "cmp.Compare(0*excess[a], 0*excess[b])",
		killers: []killer{{coordinatorTests, "TestOldClusterAdoptsSetsByItself"}},
	},
	{
		name: "receive before giving away", breaks: "adding nodes to a full cache evicts no keys",
		file: "internal/kv/cluster/coordinator/move.go", in: "func (p *planner) startMoves(",
		old: "(active > 0 || mv != mayEvict)", new: "mv != mayEvict && false",
		killers: []killer{{coordinatorTests, "TestScalingAFullCacheEvictsOnlyWhatDoesNotFit"}},
	},
	{
		name: "add replicas before splitting", breaks: "a higher replication factor needs only the final capacity",
		file: "internal/kv/cluster/coordinator/splits.go", in: "func (g *group) maySplit(",
		old: "g.isStableWith(0)", new: "g.isStable()",
		killers: []killer{{coordinatorTests, "TestHigherReplicationFactorNeedsOnlyTheFinalCapacity"}},
	},
	{
		name: "keep the tags of another seed", breaks: "the keys of an absorbed partition can be found",
		file: "internal/kv/storage/store/merge.go", in: "func (s *Store) adoptKeys(",
		old: "if child.seed != s.seed {", new: "if child.seed == s.seed {",
		killers: []killer{{storeTests, "TestAbsorbedTreesKeepTheirOrder"}},
	},
	{
		name: "resolve splits against the old slots", breaks: "a backup can follow splits that the map has not confirmed",
		file: "internal/kv/recovery/backup/manager/snapshot_set.go", in: "func (set *SnapshotSet) resolveHistory(",
		old: "slots = set.SlotMap() //", new: "//",
		killers: []killer{{nodeTests, "TestPointInTimeRecoveryAcrossMerges"}},
	},
}
