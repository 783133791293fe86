package main

// usersMutants break cluster-wide authentication, and the checks that protect older versions from formats they cannot
// read.
var usersMutants = []mutant{
	{
		name: "acknowledge a user change too early", breaks: "a user change is applied on all connected nodes before it is acknowledged",
		file: "internal/kv/node/users/sync.go", in: "func (s *Service) nodesBehind(",
		old: "if !confirmed {", new: "if !confirmed && false {",
		killers: []killer{{simTests, "TestDeletedUsersCannotLogIn"}},
	},
	{
		name: "lose the users in a restart", breaks: "a restarted node knows the users without contacting a peer",
		file: "internal/kv/node/users/service.go", in: "func (s *Service) save(",
		old: "if encoded == nil {", new: "if true {",
		killers: []killer{{nodeTests, "TestUsersSurviveRestartWithoutPeers"}},
	},
	{
		name: "accept logins on a new node too early", breaks: "a joining node rejects logins until it has the user list",
		file: "internal/kv/node/users/service.go", in: "func (s *Service) Expect(",
		old: "if m.HasUsers &&", new: "if false &&",
		killers: []killer{{nodeTests, "TestNewNodeRejectsLoginsUntilUsersArrive"}},
	},
	{
		name: "omit the users from a snapshot", breaks: "a replica that starts from a snapshot has the users",
		file: "internal/kv/storage/store/restore.go", in: "func (s *Store) Restore(",
		old: "fresh.requests, fresh.users", new: "fresh.requests, s.users",
		killers: []killer{{storeTests, "TestUsersAreState"}},
	},
	{
		name: "lead below the minimum format", breaks: "a node that is upgraded too early stalls no older one",
		file: "internal/kv/replication/replica/unsupported.go", in: "func (r *Replica) cannotCampaign(",
		old: "r.host.Format() < formats.Minimum", new: "r.host.Format() < formats.Base",
		killers: []killer{{"./internal/kv/replication/replica", "TestReplicaDoesNotCampaignBelowTheMinimumFormat"}},
	},
	{
		name: "write a format that old members cannot read", breaks: "a new format is used only when all members can read it",
		file: "internal/kv/cluster/coordinator/format.go", in: "func (p *planner) commonFormat(",
		old: "slices.Min(supported)", new: "slices.Max(supported)",
		killers: []killer{
			{"./internal/kv/cluster/coordinator", "TestFormatRaisedWhenAllMembersSupportIt"},
			{simTests, "TestRollingUpgradeWritesNoUnsupportedFormat"},
		},
	},
}
