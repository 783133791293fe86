package main

const indexesTests = "./internal/kv/node/indexes"

// searchKillers selects the simulation that compares searches with a naive evaluation.
var searchKillers = []killer{{simTests, "TestSearchesSeeEveryWrite"}}

// searchMutants break searches across partitions.
var searchMutants = []mutant{
	{
		name: "search without waiting for transactions", breaks: "a search sees an acknowledged transaction in every partition",
		file: "internal/kv/node/indexes/catalogs.go", in: "func (p *probe) await(",
		old: "len(p.Transactions) == 0", new: "true",
		killers: searchKillers,
	},
	{
		name: "search other slots than were asked for", breaks: "a search sees every key once during a split or merge",
		file: "internal/kv/node/indexes/server.go", in: "func (s *server) run(",
		old: " || st.Slots.Range() != to.slots", new: "",
		killers: searchKillers,
	},
	{
		name: "search another store than was probed", breaks: "a search does not read a follower that lags",
		file: "internal/kv/node/indexes/server.go", in: "func (s *server) run(",
		old: "st.Stamps.Now().Store == to.Store && ", new: "",
		killers: searchKillers,
	},
	{
		name: "search with a stale catalog", breaks: "a search sees every acknowledged change of its index",
		file: "internal/kv/node/indexes/server.go", in: "func (s *server) probe(",
		old: "!result.IsCurrent && !q.isConfirmed", new: "false",
		killers: searchKillers,
	},
	{
		name: "do not index the keys of a merge", breaks: "a search sees the keys of an absorbed partition",
		file: "internal/kv/search/index/index.go", in: "func (x *Index) Apply(",
		old: "x.scan = scan{hasBegun: true, slots: e.Slots}", new: "",
		killers: searchKillers,
	},
	{
		name: "search expired keys", breaks: "a search never returns an expired key or field",
		file: "internal/kv/commands/types/indexes/internal.go", in: "func runProbe(",
		old: "w.Uint64(uint64(c.Now))", new: "w.Uint64(0)",
		killers: searchKillers,
	},
	{
		name: "overwrite a concurrent change of the catalog", breaks: "changes of the indexes of a database are atomic",
		file: "internal/kv/commands/types/indexes/internal.go", in: "func runChange(",
		old: " || !bytes.Equal(command.IndexCatalogOf(c.Store, database).Tag(), args[3])", new: "",
		killers: []killer{{indexesTests, "TestConcurrentChangesOfACatalogAreAtomic"}},
	},
}
