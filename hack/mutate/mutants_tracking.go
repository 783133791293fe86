package main

// trackingMutants break invalidation for client-side caching.
var trackingMutants = []mutant{
	{
		name: "invalidate only before the reply", breaks: "a reply that is already stale is followed by an invalidation",
		file: "internal/kv/tracking/call.go", in: "func (r *reader) read(",
		old: "case isOld &&", new: "case false && isOld &&",
		killers: []killer{{"./internal/kv/tracking", "TestNobodyKeepsAnOldValue"}},
	},
	{
		name: "trust an unresponsive leader", breaks: "cached values are invalidated when they cannot be confirmed as current",
		file: "internal/kv/tracking/tracker.go", in: "func (t *Tracker) lookOnce(",
		old: "> patience", new: "> 10*patience",
		killers: []killer{{"./internal/kv/tracking", "TestNobodyKeepsAnOldValue"}},
	},
}
