package cluster

// Size determines the capacity of a cluster whose nodes have given resources.
type Size struct{ Nodes, ReplicationFactor int }

// CapacityWarning returns advice if a change of this cluster's size may leave the standby smaller than the primary, and otherwise "".
// Neither cluster knows the other's size. s may be nil.
func (s *StandbyStatus) CapacityWarning(before, after Size) string {
	const why = ", unless you already have. A standby with less capacity than its primary stops following when it is full, and with " +
		"maxLoss the primary then refuses writes (see ringkv's docs/operate/scale.md#with-a-standby)"
	switch growth := after.Nodes*before.ReplicationFactor - before.Nodes*after.ReplicationFactor; {
	case s == nil:
	case growth > 0 && s.Role == Primary && (s.HasLag() || s.PeerRole == Standby):
		return "enlarge the standby first" + why
	case growth < 0 && s.Role == Standby:
		return "shrink the primary first" + why
	}
	return ""
}
