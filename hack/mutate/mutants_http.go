package main

const httpapiTests = "./internal/kv/protocol/httpapi"

// httpMutants each remove one authentication or authorization check from the HTTP and gRPC APIs.
var httpMutants = []mutant{
	{
		name: "keep the permissions from login time", breaks: "user changes apply to HTTP requests in progress",
		file: "internal/kv/protocol/httpapi/auth.go", in: "func (c caller) userIn(",
		old: "users.Current(c.user)", new: "c.user",
		killers: []killer{{httpapiTests, "TestWatchEndsWhenPermissionsChange"}},
	},
	{
		name: "list unreadable keys over HTTP", breaks: "listings omit keys that the user may not read",
		file: "internal/kv/protocol/httpapi/page.go", in: "func (s *scanner) page(",
		old: "return !filter.allows(k.Key, k.Item.Type)", new: "return filter.user == nil",
		killers: []killer{{httpapiTests, "TestDumpReturnsOnlyReadableKeys"}},
	},
	{
		name: "watch unreadable keys", breaks: "watches omit keys that the user may not read",
		file: "internal/kv/protocol/httpapi/api_watch.go", in: "func (w *watch) eventsFrom(",
		old: "!filter.allows(c.Key, c.Type)", new: "filter.user == nil",
		killers: []killer{{httpapiTests, "TestWatchEndsWhenPermissionsChange"}},
	},
	{
		name: "authorize only the first operation", breaks: "a batch is executed only if all of its operations are allowed",
		file: "internal/kv/protocol/httpapi/api_batch.go", in: "func (s *service) newBatch(",
		old: "s.authorize(ctx, b.ops...)", new: "s.authorize(ctx, b.ops[:1]...)",
		killers: []killer{{httpapiTests, "TestPartlyUnauthorizedBatchExecutesNothing"}},
	},
	{
		name: "evaluate conditions before permissions", breaks: "a condition reveals nothing about keys that the user may not access",
		file: "internal/kv/protocol/httpapi/rest.go", in: "func (h *restHandler) key(",
		old: "h.service.authorizeIn(r.Context(), h.database, op)", new: "h.service.authorize(r.Context())",
		killers: []killer{{httpapiTests, "TestPartlyUnauthorizedBatchExecutesNothing|TestUnauthorizedRequestRejectedBeforeBody"}},
	},
	{
		name: "keep watches after a permission change", breaks: "a watch ends when its user's permissions change",
		file: "internal/kv/protocol/httpapi/auth_permissions.go", in: "func (w *watch) checkUserUnchanged(",
		old: "err != nil || now == w.user", new: "now != nil",
		killers: []killer{{httpapiTests, "TestWatchEndsWhenPermissionsChange"}},
	},
	{
		name: "omit overwritten values from a watch", breaks: "a watch that has caught up after a gap receives every later write",
		file: "internal/kv/commands/operations/changes.go", in: "func runChanges(",
		old: " && ch.Type != store.String", new: "",
		killers: []killer{{simTests, "TestCacheEvictsUnderFaults"}},
	},
}
