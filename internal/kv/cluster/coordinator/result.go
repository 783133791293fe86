package coordinator

import "time"

// Result describes the observations and actions of one pass, for status reporting.
type Result struct {
	At          time.Time
	ClusterID   string // empty before the first map
	Initialized bool
	Epoch       uint64
	Revision    uint64
	// ReplicationFactor is the factor in effect, which differs from the spec's if that was rejected.
	ReplicationFactor int
	Partitions        int
	Format            int // the log format in the map; 0 before the first map

	Converged bool
	Health    Health
	Members   []MemberStatus
	Blocked   []Blocked
	Removable []Removal
	Kept      []Removal
	// Replacements is the same as Decision.Replacements.
	Replacements []Removal
	Notes        []string
	Events       []Event
	Progress     Progress
	// Merges is the same as Decision.Merges.
	Merges string
	// Done lists the steps executed in this pass, with their errors.
	Done []StepResult
	// RequeueAfter is the suggested delay until the next pass. Zero means that none is needed until Coordinator.Changed
	// is signaled.
	RequeueAfter time.Duration
}

// StepResult is the outcome of a step.
type StepResult struct {
	Step Step
	Err  error // nil when the node accepted it
}

// Progress is the progress of the current rebalance.
type Progress struct {
	Active     bool // moves remain
	MovesTotal int
	MovesDone  int
	BytesTotal uint64 // size of keys and values
	BytesDone  uint64
	Percent    int // of the moves, including the copied part of those in progress; 100 when nothing is left
	// ETA is the estimated time remaining, or 0 if unknown.
	ETA     time.Duration
	ByCause map[Cause]int // moves left
	Running int           // moves in progress
	// Cleanups counts old replicas that are still to be deleted.
	Cleanups int
	// Splits counts partitions that are still to be split, and Splitting describes them.
	Splits    int
	Splitting string
	// Merges counts the partitions that are being merged, or whose replicas are being deleted after a merge.
	Merges int
	// Layout describes the outstanding change of the database layout, if any.
	Layout string
}

// progress compares the remaining work with the saved rebalance totals. It also returns the totals to save, or nil if
// the rebalance is complete. A rebalance is never considered complete while partitions are unavailable. left is the
// number of moves that remained after the last pass, or negative if unknown.
func progress(saved *Rebalance, r Remaining, left int, unavailable bool, now time.Time) (Progress, *Rebalance) {
	p := Progress{Percent: 100, ByCause: r.ByCause, Running: r.Active, Cleanups: r.Cleanups, Splits: r.Splits, Splitting: r.Splitting}
	p.Merges = r.Merges
	p.Layout = r.Layout
	if r.Moves == 0 && (!unavailable || saved == nil) {
		return p, nil
	}
	totals := Rebalance{Started: now}
	if saved != nil {
		totals = *saved
	}
	total := totals.MovesTotal
	if saved != nil && left >= 0 && r.Moves > left {
		total += r.Moves - left // a spec change added work; completed moves still count
	}
	if total = max(total, r.Moves); total > totals.MovesTotal {
		totals.MovesTotal, totals.BytesTotal = total, max(totals.BytesTotal, r.Bytes)
	}
	bytesTotal := max(totals.BytesTotal, r.Bytes) // data can grow during the rebalance
	p.Active = true
	p.MovesTotal, p.MovesDone = totals.MovesTotal, totals.MovesTotal-r.Moves
	p.BytesTotal, p.BytesDone = bytesTotal, bytesTotal-r.Bytes+r.Copied
	done := float64(p.MovesDone)
	if r.Bytes > 0 { // a single move can take minutes
		done += float64(r.Moves) * float64(r.Copied) / float64(r.Bytes)
	}
	p.Percent = min(99, int(100*done)/p.MovesTotal)
	if elapsed := now.Sub(totals.Started); p.MovesDone > 0 && elapsed > 0 {
		p.ETA = (elapsed * time.Duration(r.Moves) / time.Duration(p.MovesDone)).Round(time.Second)
	}
	return p, &totals
}
