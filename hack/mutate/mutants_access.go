package main

// accessMutants each remove one authentication or authorization check.
var accessMutants = []mutant{
	{
		name: "serve an unauthenticated client", breaks: "no data is returned or changed before authentication",
		file: "internal/kv/resp/login.go", in: "func (c *conn) mayNot(",
		old: "known != nil && known.Flags&command.NoAuth != 0", new: "known != nil",
		killers: []killer{{respTests, "TestNobodyIsServed"}},
	},
	{
		name: "load the users only once", breaks: "user changes apply to open connections",
		file: "internal/kv/resp/login.go", in: "func (c *conn) knowUsers(",
		old: "if now == c.users {", new: "if c.users != nil {",
		killers: []killer{{respTests, "TestAChangeOfUsers"}},
	},
	{
		name: "skip the permission check in EXEC", breaks: "EXEC uses the permissions at execution time, not at queueing time",
		file: "internal/kv/resp/transaction.go", in: "func (c *conn) beginStep(",
		old: "t.user != c.user && c.forbids(t)", new: "false",
		killers: []killer{{respTests, "TestACommandNeeds"}},
	},
	{
		name: "skip the permission check after CLIENT PAUSE", breaks: "paused commands use the permissions at execution time",
		file: "internal/kv/resp/login.go", in: "func (c *conn) checkAgain(",
		old: "c.users == before || c.free", new: "c.users == before || true",
		killers: []killer{{respTests, "TestWhatWasHeld"}},
	},
	{
		name: "list unreadable keys", breaks: "KEYS, SCAN and RANDOMKEY return only keys that the user may read",
		file: "internal/kv/resp/naming.go", in: "func readableOf(",
		old: "user.MayRead(nameIn(name))", new: "user != nil",
		killers: []killer{{respTests, "TestNamesThat"}},
	},
	{
		name: "write with read permission", breaks: "read and write permissions are separate",
		file: "internal/kv/access/selector.go", in: "func (s *selector) mayUse(",
		old: "p.rights&need == need && ", new: "",
		killers: []killer{{respTests, "TestACommandNeeds"}},
	},
	{
		name: "flush with partial key permissions", breaks: "FLUSHALL requires write permission for all keys",
		file: "internal/kv/access/selector.go", in: "func (s *selector) check(",
		old: "!s.mayAll(writes)", new: "false",
		killers: []killer{{respTests, "TestACommandNeeds"}},
	},
}
