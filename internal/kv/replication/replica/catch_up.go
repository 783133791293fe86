package replica

// A replica that has started or has installed a snapshot can have a complete log long before it has applied it. It reports that, so that
// the coordinator does not yet hand it the leadership, or give up another replica for it. Later delays are not reported: they are short,
// and would make a busy cluster look degraded.

const (
	// caughtUpEntries is the largest backlog of a replica that has caught up.
	caughtUpEntries = 256
	// A replica has finished catching up once it has had no larger backlog for catchUpElections election timeouts.
	catchUpElections = 5
)

// beginCatchUp starts or extends the time in which a backlog is reported.
func (r *Replica) beginCatchUp() {
	r.catchUpUntil = r.ticks + catchUpElections*uint64(r.timing.ElectionTicks)
}

// unappliedEntries returns the backlog of a replica that is catching up, or 0.
func (r *Replica) unappliedEntries() uint64 {
	committed := r.hard.newest.Commit
	if !r.leading { // a replica that was forced to lead may lack entries that an earlier leader had committed
		committed = max(committed, r.replay.leaderCommit)
	}
	if r.ticks > r.catchUpUntil || r.unsupported != "" || committed <= r.applied+caughtUpEntries {
		return 0
	}
	return committed - r.applied
}

// tickCatchUp keeps reporting the backlog for as long as it lasts.
func (r *Replica) tickCatchUp() {
	if r.isLoading() || r.unappliedEntries() > 0 {
		r.beginCatchUp()
	}
}
