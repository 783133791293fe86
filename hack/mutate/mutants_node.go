package main

const (
	transportTests = "./internal/kv/replication/transport"
	ringTests      = "./internal/kv/cluster/ring"
	respTests      = "./internal/kv/protocol/resp"
	commandTests   = "./internal/kv/commands/command"
	operationTests = "./internal/kv/commands/operations"
)

// nodeMutants break a node's routing, peer transport and command handling.
var nodeMutants = []mutant{
	{
		name: "time out in a backlog", breaks: "overload causes no unknown outcomes",
		file: "internal/kv/node/router/outcome.go", in: "func (r *Router) checkForBacklog(",
		old: "c.Client != nil", new: "false",
		killers: []killer{{"./internal/kv/protocol/server", "TestOverloadDelaysWritesInsteadOfFailingThem"}},
	},
	{
		name: "let every pipeline fill its window", breaks: "overload causes no unknown outcomes",
		file: "internal/kv/protocol/resp/fair_share.go", in: "func (f *fairShare) enter(",
		old: "len(g.remote) > 1", new: "false",
		killers: []killer{{"./internal/kv/protocol/resp", "TestPipelinesShareALimitedNumberOfCommandsInFlight"}},
	},
	{
		name: "sync after an hour", breaks: "with sync: Interval, a power loss loses at most one second",
		file: "internal/kv/node/open.go", in: "func syncOf(",
		old: "wal.Interval(time.Second)", new: "wal.Interval(time.Hour)",
		killers: []killer{{simTests, "TestPowerLossOfAllNodesWithSyncIntervalLosesOnlyLogTail"}},
	},
	{
		name:   "retry a write with an unknown outcome",
		breaks: "a write forwarded to a failed node is resent only if it has a request ID in the log",
		file:   "internal/kv/node/router/forward.go", in: "func (r *Router) forwardLost(",
		old: "r.handleOutcome(req, replica.Unknown)", new: "r.handleOutcome(req, replica.NotExecuted)",
		killers: []killer{{nodeTests, "TestLostWriteWithoutRequestIDIsNotResent"}},
	},
	{
		name: "execute an abandoned command", breaks: "a command that waits for a leader is canceled when its client disconnects",
		file: "internal/kv/commands/command/call.go", in: "func (c *Client) IsDisconnected(",
		old: "c != nil && ", new: "false && ",
		killers: []killer{{nodeTests, "TestWriteRejectedWithoutQuorumIsNeverApplied"}},
	},
	{
		name:   "drop a command on disconnect",
		breaks: "if there is a leader, a command is executed even if its client disconnects immediately",
		file:   "internal/kv/node/router/local_writes.go", in: "func (b *localWrites) add(",
		old:     "if b.router.rejectInvalid(p.Partition, p.Call) {",
		new:     "if b.router.rejectInvalid(p.Partition, p.Call) || p.Call.Client.IsDisconnected() {",
		killers: []killer{{nodeTests, "TestCommandRunsAfterClientDisconnects"}},
	},
	{
		name: "miss a client's disconnect", breaks: "the node detects closed connections, including TLS connections",
		file: "internal/kv/protocol/resp/goroutine_driver.go", in: "func (d *goroutineDriver) wait(",
		old: "if hungUp(d.socket) {", new: "if false && hungUp(d.socket) {",
		killers: []killer{{respTests, "TestBackendSeesClientDisconnect"}},
	},
	{
		name: "require all partitions for readiness", breaks: "one partition without a leader does not remove nodes from the Service",
		file: "internal/kv/node/availability.go", in: "func (a *availability) canServe(",
		old: "\tfor p := range", new: "\tif missing, _ := v.Leaders.Leaderless(); missing > 0 {\n\t\treturn false\n\t}\n\tfor p := range",
		killers: []killer{{nodeTests, "TestNodeIsReadyIfAnyPartitionIsServable"}},
	},
	{
		name: "use one timeout for all sizes", breaks: "the timeout grows with the size of the value",
		file: "internal/kv/replication/peer/interim.go", in: "func TransferTime(",
		old: "time.Duration(bytes) * time.Second", new: "0 * time.Duration(bytes) * time.Second",
		killers: []killer{{nodeTests, "TestLargeValueExtendsDeadline"}},
	},
	{
		name: "account for memory only periodically", breaks: "a write succeeds immediately after FLUSHALL at the memory limit",
		file: "internal/kv/replication/replica/apply.go", in: "func (r *Replica) applyBatch(",
		old: "r.reportApplied()", new: "",
		killers: []killer{{nodeTests, "TestFreedMemoryIsReusableImmediately"}},
	},
	{
		name: "accept a map with a huge revision", breaks: "a mistyped revision does not block all later cluster maps",
		file: "internal/kv/node/clustermap.go", in: "func (n *Node) checkNextMap(",
		old: "m.Revision-have > maxRevisionGap", new: "m.Revision-have > maxRevisionGap && false",
		killers: []killer{{nodeTests, "TestImplausibleMapIsRejected"}},
	},
	{
		name: "remove a current member", breaks: "a delayed request does not remove a replica that is a member again",
		file: "internal/kv/node/admin.go", in: "func checkNotMember(",
		old: "removedAt != 0 && ", new: "false && ",
		killers: []killer{{nodeTests, "TestRemoveReplicaRejectsStaleConfig"}},
	},
	{
		name: "forget a replica before its tombstone is durable", breaks: "a removed replica does not reappear after a crash",
		file: "internal/kv/node/admin.go", in: "func (n *Node) RemoveReplica(",
		old:     "if err := n.writeAndWait(&wal.Write{Partition: req.Partition, Replica: req.ID, Tombstone: req.ID + 1}); err != nil {",
		new:     "if err := error(nil); err != nil {",
		killers: []killer{{nodeTests, "TestRemovedReplicaIDCannotBeReused"}},
	},
	{
		name: "create a replica with a used ID", breaks: "a delayed request does not recreate a removed replica",
		file: "internal/kv/node/admin.go", in: "func (n *Node) CreateReplica(",
		old: "case req.ID < smallest:", new: "case req.ID < smallest && false:",
		killers: []killer{{nodeTests, "TestRemovedReplicaIDCannotBeReused"}},
	},
	{
		name: "accept an older map", breaks: "a node never reverts to an earlier membership",
		file: "internal/kv/node/clustermap.go", in: "func (n *Node) PublishMap(",
		old: "m.Revision <= have.Map.Revision && member.Joined", new: "m.Revision == have.Map.Revision && member.Joined",
		killers: []killer{{nodeTests, "TestOlderMapIsIgnored"}},
	},
	{
		name: "start empty when the log is lost", breaks: "a node that lost its log does not vote as if it were new",
		file: "internal/kv/node/open.go", in: "func (n *Node) open(",
		old: `if m != nil && member.ClusterID == "" {`, new: `if false && m != nil && member.ClusterID == "" {`,
		killers: []killer{{nodeTests, "TestOpenFailsIfLogIsLost"}},
	},
	{
		name: "treat a newer format as corruption", breaks: "an older version does not modify a newer version's volume",
		file: "internal/kv/node/open.go", in: "func (n *Node) startReplica(",
		old: "if errors.Is(err, store.ErrNewerFormat) {", new: "if false && errors.Is(err, store.ErrNewerFormat) {",
		killers: []killer{{nodeTests, "TestOpenRejectsNewerSnapshotFormat"}},
	},
	{
		name: "MOVED off by one", breaks: "a cluster client is redirected to the leader of the requested slot",
		file: "internal/kv/node/router/redirect.go", in: "func (r *Router) movedError(",
		old: `fmt.Sprintf("MOVED %d %s:%d", slot, to.Host, to.Port)`, new: `fmt.Sprintf("MOVED %d %s:%d", slot+1, to.Host, to.Port)`,
		killers: []killer{{nodeTests, "TestClusterClientIsRedirectedToLeader"}},
	},
	{
		name:   "redirect to a failed node",
		breaks: "while there is no leader, a cluster client waits instead of being redirected in a loop",
		file:   "internal/kv/node/router/redirect.go", in: "func (r *Router) redirect(",
		old: "case !r.mux.Linked(leader):", new: "case false:",
		killers: []killer{{nodeTests, "TestRedirectWaitsForNewLeader"}},
	},
	{
		name: "skip a frame's CRC", breaks: "a flipped bit between nodes is detected",
		file: "internal/kv/replication/transport/frame.go", in: "func (f frameHeader) verify(",
		old: "crc != f.crc {", new: "crc != f.crc && false {",
		killers: []killer{
			{
				transportTests,
				"FuzzFrameReader|TestInvalidFrameHeaders|TestEncodeAndDeliverRoundTrip|TestFrameRoundTrip|TestFramesOfThisProtocolMatchGolden|" +
					"TestPartialFrameTimesOut|TestUnaliasedMessagesDoNotReferenceFrame|TestQueuedMessagesShareFrames",
			},
		},
	},
	{
		name: "end a snapshot stream early", breaks: "a truncated snapshot transfer is rejected",
		file: "internal/kv/replication/transport/snapshot_format.go", in: "func (d *snapshotDecoder) end(",
		old: "if size != d.size || total != d.total {", new: "if false {",
		killers: []killer{
			{
				transportTests,
				"FuzzSnapshotStream|TestEncodedSnapshotIsCompleteOrFails|TestCloseEndsSnapshotsOnBothSides|TestCorruptSnapshotStreamFails|" +
					"TestSnapshotTransfer|TestReorderedOrMissingChunksAreDetected|TestSnapshotContextCancellation|" +
					"TestSnapshotReceiverErrorReachesSender|TestSnapshotSourceErrorReachesBothSides|TestSnapshotRateIsSharedAndCanChange|" +
					"TestSnapshotStreamRoundTrip|TestSnapshotEncoderPropagatesSourceError|TestSnapshotStreamsOfThisProtocolMatchGolden|" +
					"TestPartiallyReadSnapshotFails|TestSnapshotsAreRefusedLikeStreams|TestSnapshotsOverLimitReturnErrBusy|" +
					"TestStalledSnapshotTimesOut",
			},
		},
	},
	{
		name: "accept a peer from another cluster", breaks: "nodes of different clusters do not connect",
		file: "internal/kv/replication/transport/handshake.go", in: "func (t *Transport) checkIdentities(",
		old: "case theirs != ours:", new: "case theirs != ours && false:",
		killers: []killer{{transportTests, "TestInvalidHandshakes|TestWrongIdentityIsRejectedWithReason"}},
	},
	{
		name: "accept a connection meant for another node", breaks: "a reused address does not lead to the wrong node",
		file: "internal/kv/replication/transport/handshake.go", in: "func (t *Transport) checkIdentities(",
		old: "case to != t.config.Self:", new: "case to != t.config.Self && false:",
		killers: []killer{{transportTests, "TestInvalidHandshakes|TestWrongIdentityIsRejectedWithReason"}},
	},
	{
		name: "slot mapping off by one", breaks: "the mapping of slots to partitions is the same on all nodes and versions",
		file: "internal/kv/cluster/ring/slot.go", in: "func Partition(",
		old: "uint32(slot) * uint32(partitions) / Slots", new: "(uint32(slot) + 1) % Slots * uint32(partitions) / Slots",
		killers: []killer{{ringTests, "."}},
	},
	{
		name: "ignore the hash tag", breaks: "keys with the same hash tag share a slot, as in Redis Cluster",
		file: "internal/kv/cluster/ring/slot.go", in: "func Tag(",
		old: "if length <= 0 {", new: "if length <= 0 || true {",
		killers: []killer{{ringTests, "."}},
	},
	{
		name: "execute after a watched key changed", breaks: "a transaction aborts if a watched key has changed",
		file: "internal/kv/storage/store/tombstones.go", in: "func (s *Store) SetSince(",
		old: "return r.version() > revision", new: "return r.version() > revision && false",
		killers: []killer{{storeTests, "TestSetSinceDetectsDeletedKey"}, {commandTests, "Transaction"}},
	},
	{
		name: "repeat an idempotent write", breaks: "a write with an idempotency key is executed only once",
		file: "internal/kv/commands/operations/idempotency.go", in: "func deduplicatePart(",
		old: "; found {", new: "; found && false {",
		killers: []killer{{operationTests, "TestIdempotentWriteExecutesOnce"}},
	},
	{
		name: "repeat a write whose reply was dropped", breaks: "a write with an idempotency key is executed only once, whatever follows it",
		file: "internal/kv/commands/operations/idempotency.go", in: "func deduplicatePart(",
		old: "if c.Store.HasExecuted(id, c.Now) {", new: "if false {",
		killers: []killer{{operationTests, "TestARetryNeverRunsAgainWhateverFollowedTheWrite"}},
	},
	{
		name: "forget recent requests under load", breaks: "an idempotency key is remembered for five minutes",
		file: "internal/kv/storage/store/request_ids.go", in: "func (s *requestIDs) canTrim(",
		old: "isOld && s.count > UsualRequests", new: "isOld || s.count > UsualRequests",
		killers: []killer{{storeTests, "TestRequestsAreKeptByTimeAtAnyRate"}},
	},
	{
		name: "omit idempotency records from a snapshot", breaks: "a write that is retried after a restart is not executed again",
		file: "internal/kv/storage/store/restore.go", in: "func (l *idempotencyLog) load(",
		old: "l.add(id, fingerprint, reply, expireAt)", new: "_, _, _ = id, fingerprint, reply",
		killers: []killer{{storeTests, "TestIdempotencyRecordsKeptUntilExpiredOrEvicted"}},
	},
	{
		name: "miss a change before a watch blocks", breaks: "a change just before a watch starts waiting still wakes it",
		file: "internal/kv/node/blocking/longpoll.go", in: "func (svc *Service) ParkLongPoll(",
		old: "missed := r.State().Revision() != seen", new: "missed := false",
		killers: []killer{{nodeTests, "TestChangeBeforeParkingWakesPoll"}},
	},
	{
		name: "hold a watch at a follower", breaks: "watches wait at the leader, which sees every change first",
		file: "internal/kv/node/blocking/longpoll.go", in: "func (svc *Service) ParkLongPoll(",
		old: "case !leading:", new: "case !leading && false:",
		killers: []killer{{nodeTests, "TestLongPollIsParkedOnlyOnLeader"}},
	},
	{
		name: "accept a reused idempotency key", breaks: "an idempotency key is rejected if it comes with a different write",
		file: "internal/kv/commands/operations/idempotency.go", in: "func deduplicatePart(",
		old: "case before == ofPart, before == whole:", new: "case true:",
		killers: []killer{{operationTests, "TestReusedIdempotencyKeyIsRejected"}},
	},
	{
		name: "omit values from the fingerprint", breaks: "an idempotency key covers the entire write, including its values",
		file: "internal/kv/commands/operations/idempotency.go", in: "func NewIdempotency(",
		old: "[][]byte{o.Key, o.encode(), o.Value}", new: "[][]byte{o.Key, o.encode()}",
		killers: []killer{{operationTests, "TestReusedIdempotencyKeyIsRejected"}},
	},
	{
		name: "expire idempotency records immediately", breaks: "an idempotency record is kept for a day, if there is space",
		file: "internal/kv/storage/store/idempotency.go", in: "func (l *idempotencyLog) find(",
		old: "record.expireAt() >= now", new: "record.expireAt() >= now+3_600_000",
		killers: []killer{
			{storeTests, "TestIdempotencyRecordsKeptUntilExpiredOrEvicted|TestIdempotencyRecordsAreNotKeys"},
			{operationTests, "TestIdempotentWriteExecutesOnce|TestIdempotencyKeyExpires|TestReusedIdempotencyKeyIsRejected"},
		},
	},
	{
		name: "accept clients without a certificate", breaks: "a client must present a certificate from the CA",
		file: "internal/certificate/certificate.go", in: "func (p PEM) Config(",
		old: "tls.RequireAndVerifyClientCert", new: "tls.VerifyClientCertIfGiven",
		killers: []killer{{certificateTests, "."}},
	},
	{
		name: "accept any client certificate", breaks: "a certificate from another CA is rejected",
		file: "internal/certificate/certificate.go", in: "func (p PEM) Config(",
		old: "tls.RequireAndVerifyClientCert", new: "tls.RequireAnyClientCert",
		killers: []killer{{certificateTests, "."}},
	},
	{
		name: "never reload the certificate", breaks: "a new certificate is served without a restart",
		file: "internal/certificate/watched.go", in: "func (w *Watched[T]) Current(",
		old: "if err == nil && state == w.loaded {", new: "if err == nil || state == w.loaded {",
		killers: []killer{{certificateTests, "."}},
	},
	{
		name: "load a certificate without its key", breaks: "an unusable certificate does not replace the current one",
		file: "internal/certificate/watched.go", in: "func (w *Watched[T]) Current(",
		old: "\tcase state != w.rejected:", new: "\tcase func() bool { var none T; w.value = none; return state != w.rejected }():",
		killers: []killer{{certificateTests, "."}},
	},
	{
		name: "fail to wake a watch", breaks: "a watch is notified of every matching change immediately",
		file: "internal/kv/node/blocking/longpoll_set.go", in: "func (s *pollSet) takeAffected(",
		old: "maps.Copy(affected, s.keys[string(ch.Key)])", new: `maps.Copy(affected, s.keys[""])`,
		killers: []killer{{nodeTests + "/blocking", "TestChangeWakesOnlyAffectedPolls|TestLongPollMissesNoChange"}},
	},
}
