package main

const coordinatorTests = "./internal/kv/cluster/coordinator"

// clusterMutants break the coordinator's rules for moving and removing replicas.
var clusterMutants = []mutant{
	{
		name: "treat an unreachable node as empty", breaks: "an unreachable node is unknown, never empty",
		file: "internal/kv/cluster/coordinator/group.go", in: "func (g *group) brokenReason(",
		old: "if n == nil {\n\t\treturn \"\"", new: "if n == nil {\n\t\treturn \"it is missing from its node\"",
		killers: []killer{{coordinatorTests, "."}},
	},
	{
		name: "trust a stale status", breaks: "only a recent status counts as evidence",
		file: "internal/kv/cluster/coordinator/view.go", in: "func (v *view) validateProbe(",
		old: "v.in.Now.Sub(a.At) > v.limits.FreshFor", new: "false && v.in.Now.Sub(a.At) > v.limits.FreshFor",
		killers: []killer{{coordinatorTests, "TestUnreliableEvidenceRemovesNothing"}},
	},
	{
		name:   "remove a node before its replicas have moved",
		breaks: "a node is removed only when every partition is fully replicated elsewhere",
		file:   "internal/kv/cluster/coordinator/proof.go",
		old:    "allVotersRespond, everyPartitionFull,\n\t\tenoughMembersRemain", new: "allVotersRespond, enoughMembersRemain",
		killers: []killer{{coordinatorTests, "TestUnreliableEvidenceRemovesNothing"}},
	},
	{
		name: "remove a node without its confirmation", breaks: "a node is removed only when it reports that it holds no data",
		file: "internal/kv/cluster/coordinator/proof.go",
		old:  "notInMap, hasCurrentMap, hasNoReplicas,", new: "notInMap, hasCurrentMap,",
		killers: []killer{{coordinatorTests, "TestNodeWithReplicasIsNotRemoved"}},
	},
	{
		name: "trust a leader without a quorum", breaks: "a leader's status counts only if a quorum has confirmed the leader",
		file: "internal/kv/cluster/coordinator/group.go", in: "func (g *group) findLeader(",
		old: "if claim == nil || len(claim.Progress) == 0 {", new: "if claim == nil {",
		killers: []killer{{coordinatorTests, "."}},
	},
	{
		name: "skip the joint configuration change", breaks: "a move adds the new voter and removes the old one atomically",
		file: "internal/kv/cluster/coordinator/move.go", in: "func (mv *move) promote(",
		old: "Promote: []uint64{learner.ID}, Remove: []uint64{old.ID}}", new: "Remove: []uint64{old.ID}}",
		killers: []killer{{coordinatorTests, "TestStory"}},
	},
	{
		name: "promote a lagging learner", breaks: "a learner is promoted only when it has caught up",
		file: "internal/kv/cluster/coordinator/group.go", in: "func (g *group) isCaughtUp(",
		old: " && last+g.v.limits.CatchUpLag >= g.leader.LastIndex", new: "",
		killers: []killer{{coordinatorTests, "TestLearnerPromotedOnlyWhenCaughtUp"}},
	},
	{
		name: "allocate a replica ID twice", breaks: "the coordinator never reuses a replica ID",
		file: "internal/kv/cluster/coordinator/group.go", in: "func (g *group) nextID(",
		old: "id = max(id, r.ID+1)", new: "_ = r",
		killers: []killer{{coordinatorTests, "TestReplicaIDsAreNotReused"}},
	},
	{
		name: "replace a volume while another replica lags", breaks: "a volume is replaced only when all other replicas are in sync",
		file: "internal/kv/cluster/coordinator/replace.go",
		old:  "case !g.inSync(r.ID) || g.brokenReason(r) != \"\":", new: "case g.brokenReason(r) != \"\":",
		killers: []killer{{coordinatorTests, "TestVolumeKeptWhileItsReplicasAreNeeded"}},
	},
	{
		name: "break the quorum of two replicas", breaks: "a two-replica group removes a member before its volume is replaced",
		file: "internal/kv/cluster/coordinator/replace.go",
		old:  "case here && others == 1:", new: "case false:",
		killers: []killer{{coordinatorTests, "TestVolumeReplacementKeepsQuorum"}},
	},
	{
		name: "count an unreachable node's replicas as in sync", breaks: "a replica is in sync only if its node has reported recently",
		file: "internal/kv/cluster/coordinator/group.go", in: "func (g *group) unhealthyVoters(",
		old: "if n != nil && g.brokenReason(r) == \"\" {", new: "if g.brokenReason(r) == \"\" {\n\t\t\tif n == nil {\n\t\t\t\tcontinue\n\t\t\t}",
		killers: []killer{{coordinatorTests, "TestHealthReportsUnhealthyReplicasImmediately"}},
	},
	{
		name: "bootstrap a cluster twice", breaks: "an existing cluster is never restarted on empty volumes",
		file: "internal/kv/cluster/coordinator/plan.go", in: "func Plan(",
		old:     "case !p.initialized():",
		new:     `case !p.initialized() || !slices.ContainsFunc(p.sortedNodes(), func(n *node) bool { return n.status.ClusterID != "" }):`,
		killers: []killer{{coordinatorTests, "TestClusterIsNeverReinitialized|TestStoryAllVolumesLost"}},
	},
}
