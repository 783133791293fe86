package standby

import "context"

// LiveStandby asks the primary at an address for the ID of its standby, which is "" if that has not reported recently. A copy of a
// standby learns from this whether its original is running.
func LiveStandby(ctx context.Context, access Access, address string) (string, error) {
	l := newLink(address, access)
	defer l.close()
	reply, err := call[vacancy](ctx, l, callVacancy, nil)
	if err != nil {
		return "", err
	}
	return reply.Standby, nil
}

// IsRunning reports whether the cluster with an ID responds at an address.
func IsRunning(ctx context.Context, access Access, address, clusterID string) bool {
	l := newLink(address, access)
	defer l.close()
	reply, err := call[vacancy](ctx, l, callVacancy, nil)
	return err == nil && reply.Cluster == clusterID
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
