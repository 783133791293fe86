package benchcmd

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/load"
)

func TestLoadReportDescribesFailures(t *testing.T) {
	stats := load.Stats{Keys: 10}
	stats.Total.Writes = load.OperationStats{
		Succeeded: 50, Unknown: 2, Pause: load.Pause{Millis: 1234, At: time.Unix(0, 0).UTC(), Failures: "after 1s: h:1: EOF"},
	}
	lost := load.Violation{Fault: load.FaultOlder, Key: "k1", Address: "h:1", Expected: []uint64{4, 5}, Found: "(none)"}
	v := &load.Verification{Acknowledged: 10, Read: 10, Keys: 10, Lost: 1, Samples: []load.Violation{lost}}
	text := describeAccount(load.NewReport(stats, v))
	require.Contains(t, text, "lost          1\n")
	require.Contains(t, text, "longest pause 1.23s, from 00:00:00.000\n  failures: after 1s: h:1: EOF\n")
	require.Contains(t, text, "k1 at h:1: expected write 4 or write 5, found (none) (older)")
	require.Contains(t, text, "VERIFICATION FAILED")

	v.Lost, v.Samples = 0, nil
	require.Contains(t, describeAccount(load.NewReport(stats, v)), "no acknowledged write was lost")
	v.Read, v.LastError = 9, "h:1: CLUSTERDOWN"
	text = describeAccount(load.NewReport(stats, v))
	require.Contains(t, text, "some keys could not be read: h:1: CLUSTERDOWN")
	require.Contains(t, text, "VERIFICATION FAILED")
}
