package replica

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// An older node forwards options that it does not know. They take effect only in a batch that this node could not read.
func TestForwardedOptionDoesNotRaiseBatchFormat(t *testing.T) {
	for format, want := range map[int]string{formats.Redis8 - 1: "-ERR syntax error\r\n", formats.Redis8: "+OK\r\n"} {
		hs := newHarness(t)
		hs.format = format
		hs.lead()
		req := hs.submit(strings.Fields("SET k v IFNE other")...)
		hs.sync()
		hs.ack(2)
		hs.requireOutcome(Done, req)
		require.Equal(t, want, string(req.Call.Out.Buf), "format %d", format)
	}
}
