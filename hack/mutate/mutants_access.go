package main

// accessMutants each remove one authentication or authorization check.
var accessMutants = []mutant{
	{
		name: "serve an unauthenticated client", breaks: "no data is returned or changed before authentication",
		file: "internal/kv/protocol/resp/login.go", in: "func (c *conn) deniesIn(",
		old: "known != nil && known.Flags&command.NoAuth != 0", new: "known != nil",
		killers: []killer{{respTests, "TestCommandsRequireLogin"}},
	},
	{
		name: "load the users only once", breaks: "user changes apply to open connections",
		file: "internal/kv/protocol/resp/login.go", in: "func (c *conn) refreshUser(",
		old: "if now == c.users {", new: "if c.users != nil {",
		killers: []killer{{respTests, "TestUserChangesApplyToOpenConnections"}},
	},
	{
		name: "skip the permission check in EXEC", breaks: "EXEC uses the permissions at execution time, not at queueing time",
		file: "internal/kv/protocol/resp/transaction.go", in: "func (c *conn) beginStep(",
		old: "t.user != c.user && c.deniesTransaction(t)", new: "false",
		killers: []killer{{respTests, "TestPermissionsApplyInsideAndOutsideTransactions"}},
	},
	{
		name: "skip the permission check after CLIENT PAUSE", breaks: "paused commands use the permissions at execution time",
		file: "internal/kv/protocol/resp/group.go", in: "func (c *conn) fillGroup(",
		old: "!c.unrestricted && c.denies(spec, args)", new: "false",
		killers: []killer{{respTests, "TestPausedCommandsAreReauthorized"}},
	},
	{
		name: "list unreadable keys", breaks: "KEYS, SCAN and RANDOMKEY return only keys that the user may read",
		file: "internal/kv/commands/command/listing.go", in: "func (r *Reply) FilteredListing(",
		old: "!visible(BulkText(name))", new: "false",
		killers: []killer{{respTests, "TestKeyListingsOmitUnreadableKeys"}},
	},
	{
		name: "write with read permission", breaks: "read and write permissions are separate",
		file: "internal/kv/commands/access/selector.go", in: "func (s *selector) mayUse(",
		old: "p.perms&need == need && ", new: "",
		killers: []killer{{respTests, "TestPermissionsApplyInsideAndOutsideTransactions"}},
	},
	{
		name: "flush with partial key permissions", breaks: "FLUSHALL requires write permission for all keys",
		file: "internal/kv/commands/access/selector.go", in: "func (s *selector) check(",
		old: "!s.mayUseAllKeys(permWrite)", new: "false",
		killers: []killer{{respTests, "TestPermissionsApplyInsideAndOutsideTransactions"}},
	},
	{
		name: "keep a deleted user connected", breaks: "deleting or disabling a user closes its connections",
		file: "internal/kv/protocol/resp/login.go", in: "func (c *conn) refreshUser(",
		old: "c.closing = true", new: "",
		killers: []killer{{respTests, "TestUserChangesApplyToOpenConnections"}},
	},
	{
		name: "keep an idle client connected", breaks: "the idle timeout closes connections",
		file: "internal/kv/protocol/resp/server.go", old: "idle > 0 && ", new: "idle < 0 && ",
		killers: []killer{{respTests, "TestIdleClientsAreClosed"}},
	},
}
