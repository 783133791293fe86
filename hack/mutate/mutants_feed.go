package main

var indexTest = killer{"./internal/kv/replication/state", "TestIndexKeptFromTheFeedEqualsAScan"}

// feedMutants break the feed of committed changes.
var feedMutants = []mutant{
	{
		name: "publish changes that were rolled back", breaks: "derived state follows only committed changes",
		file: "internal/kv/storage/store/feed.go", in: "func (f *Feed) truncate(",
		old: "q.events[n-1].number > number", new: "false",
		killers: []killer{indexTest},
	},
	{
		name: "publish no event for a merge", breaks: "derived state covers the keys of a merged partition",
		file: "internal/kv/storage/store/merge.go", in: "func (s *Store) Absorb(",
		old: "s.announce(Change{Kind: ChangeMerge, Into: status.Child}, status.Slots())", new: "",
		killers: []killer{indexTest},
	},
	{
		name: "publish no event for a restored snapshot", breaks: "derived state is rebuilt after a restore",
		file: "internal/kv/storage/store/restore.go", in: "func (s *Store) Restore(",
		old: "s.restartFeed()", new: "",
		killers: []killer{indexTest},
	},
	{
		name: "hide a gap in the history", breaks: "a watch that has fallen behind the history is told so",
		file: "internal/kv/storage/store/history.go", in: "func (h *history) each(",
		old: "oldest(newest) {\n\t\treturn false", new: "oldest(newest) {\n\t\treturn true",
		killers: []killer{{storeTests, "TestReplayingChangesReproducesState"}},
	},
}
