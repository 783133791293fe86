package health

import "slices"

// Row explains a reason. Its texts are Markdown, with links relative to docs/operate.
type Row struct {
	Reason string
	Also   []string // other reasons with the same explanation
	// Condition is the type of the condition that is present only for this reason, if its table has several.
	Condition string
	Meaning   string
	// Advice says what to do, with the placeholders of Commands. It is empty if the message says that. It never suggests a step that
	// loses data without saying so.
	Advice string
	// Local replaces Advice outside Kubernetes, if that needs other advice.
	Local string
	// Kubectl has the arguments of a kubectl command with which to follow the advice. The manual omits it.
	Kubectl string
	// Permanent is set if only a user can resolve the problem, so that the cluster is Stalled at once.
	Permanent bool
	// Planned is set for a normal stage in the life of a cluster, which is no problem even if it makes the cluster unavailable.
	Planned bool
}

func (r Row) has(reason string) bool { return r.Reason == reason || slices.Contains(r.Also, reason) }

// Table has the reasons of one topic. A reason may mean something else in another table.
type Table []Row

func (t Table) index(reason string) int {
	return slices.IndexFunc(t, func(r Row) bool { return r.has(reason) })
}

// lookup returns the row of a reason, or nil. It prefers the given tables, and then what the reason means in Ready and Degraded.
func lookup(reason string, preferred ...Table) *Row {
	for _, table := range append(preferred, Problems, Normal, Restores, Backups, Notices, Unprotected, Standbys, Situations) {
		i := table.index(reason)
		if i >= 0 {
			return &table[i]
		}
	}
	return nil
}

// IsPermanent returns Row.Permanent for a reason.
func IsPermanent(reason string) bool {
	row := lookup(reason)
	return row != nil && row.Permanent
}

// IsPlanned returns Row.Planned for a reason.
func IsPlanned(reason string) bool {
	row := lookup(reason)
	return row != nil && row.Planned
}
