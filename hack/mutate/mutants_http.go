package main

const rpcTests = "./internal/kv/rpc"

// httpMutants each remove one authentication or authorization check from the HTTP and gRPC APIs.
var httpMutants = []mutant{
	{
		name: "keep the permissions from login time", breaks: "user changes apply to HTTP requests in progress",
		file: "internal/kv/rpc/auth.go", in: "func (s *service) userOf(",
		old: "users.Current(who.user)", new: "who.user",
		killers: []killer{{rpcTests, "TestAWatchEndsWith"}},
	},
	{
		name: "list unreadable keys over HTTP", breaks: "listings omit keys that the user may not read",
		file: "internal/kv/rpc/page.go", in: "func (l *looker) page(",
		old: "return !may.has(k.Key, k.Item.Type)", new: "return may.user == nil",
		killers: []killer{{rpcTests, "TestListsShowOnly"}},
	},
	{
		name: "watch unreadable keys", breaks: "watches omit keys that the user may not read",
		file: "internal/kv/rpc/api_watch.go", in: "func (w *watch) take(",
		old: "!may.has(c.Key, c.Type)", new: "may.user == nil",
		killers: []killer{{rpcTests, "TestAWatchEndsWith"}},
	},
	{
		name: "authorize only the first operation", breaks: "a batch is executed only if all of its operations are allowed",
		file: "internal/kv/rpc/api_batch.go", in: "func (s *service) newBatch(",
		old: "s.allow(ctx, b.ops...)", new: "s.allow(ctx, b.ops[:1]...)",
		killers: []killer{{rpcTests, "TestNothingOfABatch"}},
	},
	{
		name: "evaluate conditions before permissions", breaks: "a condition reveals nothing about keys that the user may not access",
		file: "internal/kv/rpc/rest.go", in: "func (h *rest) key(",
		old: "h.service.allow(r.Context(), op)", new: "h.service.allow(r.Context())",
		killers: []killer{{rpcTests, "TestNothingOfABatch|TestWhoMayNotCall"}},
	},
	{
		name: "keep watches after a permission change", breaks: "a watch ends when its user's permissions change",
		file: "internal/kv/rpc/auth_rights.go", in: "func (w *watch) same(",
		old: "err != nil || now == w.user", new: "now != nil",
		killers: []killer{{rpcTests, "TestAWatchEndsWith"}},
	},
}
