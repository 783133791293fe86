package doctor

// checkStandby reports why the replication to a standby is not in its steady state.
func (ch *checker) checkStandby() {
	const advice = "see ringkv's docs/operate/standby.md#troubleshooting"
	switch s := ch.o.Standby(); {
	case s == nil || s.Reason == "":
	case s.Reason.IsTransient():
		ch.note("", "standby replication: %s", s.Message)
	default:
		ch.problem(advice, "standby replication: %s: %s", s.Reason, s.Message)
	}
}
