package main

// trackingMutants break invalidation for client-side caching.
var trackingMutants = []mutant{
	{
		name: "invalidate only before the reply", breaks: "a reply that is already stale is followed by an invalidation",
		file: "internal/kv/protocol/tracking/call.go", in: "func (r *reader) recordRead(",
		old: "case isOld &&", new: "case false && isOld &&",
		killers: []killer{{"./internal/kv/protocol/tracking", "TestStalenessIsBounded"}},
	},
	{
		name: "trust an unresponsive leader", breaks: "cached values are invalidated when they cannot be confirmed as current",
		file: "internal/kv/protocol/tracking/tracker.go", in: "func (t *Tracker) check(",
		old: "> syncTimeout", new: "> 10*syncTimeout",
		killers: []killer{{"./internal/kv/protocol/tracking", "TestStalenessIsBounded"}},
	},
}
