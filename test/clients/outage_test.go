package clients

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOutageLastsFromFirstCallToNextSuccess(t *testing.T) {
	const s = time.Second
	var o Outages
	o.record(kindRead, 1, 1*s, 2*s, true)
	o.record(kindRead, 1, 3*s, 9*s, false) // started first and returned last
	o.record(kindRead, 1, 4*s, 5*s, false)
	o.record(kindRead, 2, 4*s, 5*s, true) // another partition
	o.record(kindWrite, 1, 4*s, 5*s, true)
	o.record(kindRead, 1, 10*s, 11*s, true)
	o.record(kindRead, 1, 40*s, 41*s, true) // follows an idle period
	o.RecordFault("kill", 2*s, 3*s)
	o.RecordFault("cut", 30*s, 39*s)
	longest := o.longest()
	require.Equal(t, outage{kindRead, 1, 3 * s, 11 * s}, longest[""][kindRead])
	require.Equal(t, outage{kindWrite, 1, 4 * s, 5 * s}, longest[""][kindWrite])
	require.Equal(t, outage{kindRead, 1, 3 * s, 11 * s}, longest["kill"][kindRead])
	require.Equal(t, outage{kindRead, 1, 40 * s, 41 * s}, longest["cut"][kindRead])
}

func TestOneStuckClientIsNotAnOutage(t *testing.T) {
	const s = time.Second
	var o Outages
	o.record(kindRead, 1, 1*s, 20*s, false)
	for at := 2 * s; at < 22*s; at += 2 * s {
		o.record(kindRead, 1, at, at+s, true)
	}
	require.Equal(t, 2*s, o.longest()[""][kindRead].length())
}

func TestUnfinishedOutageEndsAtLastFailure(t *testing.T) {
	var o Outages
	o.record(kindTxn, 1, time.Second, 2*time.Second, false)
	o.record(kindTxn, 1, 3*time.Second, 9*time.Second, false)
	require.Equal(t, 8*time.Second, o.longest()[""][kindTxn].length())
}

func TestIdlePeriodIsNotAnOutage(t *testing.T) {
	const s = time.Second
	var o Outages
	o.record(kindCAS, 1, 1*s, 2*s, false)
	o.record(kindCAS, 1, 4*s, 5*s, false)
	o.record(kindCAS, 1, 90*s, 91*s, true)
	require.Equal(t, outage{kindCAS, 1, 1 * s, 5 * s}, o.longest()[""][kindCAS])
	o.record(kindCAS, 1, 6*s, 89*s, false) // now a client waits through the gap
	require.Equal(t, outage{kindCAS, 1, 1 * s, 91 * s}, o.longest()[""][kindCAS])
}
