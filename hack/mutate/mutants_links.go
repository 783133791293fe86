package main

// linkMutants break what a node does while a link is broken or a replica set is lost.
var linkMutants = []mutant{
	{
		name: "move a stream without its backlog", breaks: "a stream that moves loses nothing",
		file: "internal/kv/replication/transport/out_stream.go", in: "func (s *outStream) flush(",
		old: "s.backlog.discard(s.acknowledged.Load())", new: "s.backlog.discard(s.written)",
		killers: []killer{{"./internal/kv/replication/transport", "TestStreamMovesToARelayAndBackWithoutLoss"}},
	},
	{
		name: "read a moved stream twice", breaks: "a stream that moves repeats nothing",
		file: "internal/kv/replication/transport/in_path.go", in: "func (path *inPath) readAt(",
		old: "int64(offset-path.offset)", new: "0",
		killers: []killer{{"./internal/kv/replication/transport", "TestStreamMovesToARelayAndBackWithoutLoss"}},
	},
	{
		name: "relay for an unlisted node", breaks: "a relay connects only members",
		file: "internal/kv/replication/transport/relay.go", in: "func (t *Transport) serveRelay(",
		old: `listed == ""`, new: `listed == "?"`,
		killers: []killer{{"./internal/kv/replication/transport", "TestRelayConnectsOnlyMembersToMembers"}},
	},
	{
		name: "step down in silence", breaks: "a leader without followers is not the sequencer",
		file: "internal/kv/node/announcer.go", in: "func (a *announcer) resignIfDue(",
		old: "case !t.isResigned &&", new: "case t.isResigned &&",
		killers: []killer{{nodeTests, "TestLostSetAffectsOnlyItsKeysAndThoseInFlight"}},
	},
	{
		name: "overtake a script during an outage", breaks: "a pipeline keeps its order while a partition is lost",
		file: "internal/kv/node/router/pipeline_scripts.go", in: "func mayLeavePartition(",
		old: "c.AvoidsLocks ||", new: "",
		killers: []killer{{nodeTests, "TestLostSetAffectsOnlyItsKeysAndThoseInFlight"}},
	},
}
