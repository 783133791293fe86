package standby

import "context"

// Identify returns the ID of the cluster at an address, and that of its standby if that has reported recently. Both are "" if the cluster
// does not respond. A copy of a standby learns from this whether a takeover would replace a running cluster.
func Identify(ctx context.Context, access Access, address string) (clusterID, standbyID string) {
	l := newLink(address, access)
	defer l.close()
	reply, err := call[vacancy](ctx, l, callVacancy, nil)
	if err != nil {
		return "", ""
	}
	return reply.Cluster, reply.Standby
}

// checkHold returns an error if the cluster holds back, and must therefore neither make nor serve a call.
func (a *Access) checkHold(call string) error {
	if a.Hold == nil || call == callVacancy {
		return nil
	}
	if hold := a.Hold(); hold != nil {
		return refusalError{hold}
	}
	return nil
}
