package main

// dnsMutants each remove one of the defenses against stale DNS answers.
var dnsMutants = []mutant{
	{
		name: "ignore the addresses in a handshake", breaks: "two restarted nodes find each other without DNS or the coordinator",
		file: "internal/kv/replication/transport/dial.go", in: "func (p *peer) handshake(",
		old: "h.Get(headerHints)", new: `""`,
		killers: []killer{{transportTests, "TestRestartedPeersFindEachOtherThroughAThird"}},
	},
	{
		name: "call a peer by name", breaks: "backups work while DNS is stale",
		file: "internal/kv/protocol/admin/snapshots.go", in: "func (d PeerDialer) Dial(",
		old: "d.Connect(ctx, id, address)", new: `d.Connect(ctx, "", address)`,
		killers: []killer{{"./internal/kv/protocol/server", "TestClusterWorksWhileNoNameResolves"}},
	},
	{
		name: "balance leadership onto a new pod", breaks: "clients are sent only to pods that they can reach",
		file: "internal/kv/cluster/coordinator/leadership.go", in: "func (p *planner) isStable(",
		old: " || n.slot.WarmingUp", new: "",
		killers: []killer{{coordinatorTests, "TestNodeThatWarmsUpIsGivenNoLeadership"}},
	},
	{
		name: "move leadership onto a new pod", breaks: "clients are sent only to pods that they can reach",
		file: "internal/kv/cluster/coordinator/move.go", in: "func (mv *move) transferLeadership(",
		old: " || mv.isWarmingUp(r)", new: "",
		killers: []killer{{coordinatorTests, "TestNodeThatWarmsUpIsGivenNoLeadership"}},
	},
}
