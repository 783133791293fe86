package compat

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
)

// omittedInfoFields maps the Redis 7.0 INFO fields that ringkv omits to the reason.
var omittedInfoFields = map[string]string{
	"atomicvar_api": "is about C",
	"gcc_version":   "is about C; see go_version",
}

// Dashboards and exporters read INFO fields by name, and some fail if one is missing.
func TestInfoHasRedisFields(t *testing.T) {
	if nodes == nil {
		t.Skip("slow: starts real processes")
	}
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	// fields returns the set of field names, each prefixed with its section.
	fields := func(address string) map[string]bool {
		var c *respclient.Conn
		require.Eventually(t, func() bool { // Redis may still be starting
			var err error
			c, err = respclient.Dial(ctx, address)
			return err == nil
		}, waitTimeout, 10*time.Millisecond)
		defer c.Close()
		_, err := c.Do(ctx, "SET", "info{1}", "v", "EX", "100")
		require.NoError(t, err)
		reply, err := c.Do(ctx, "INFO", "everything")
		require.NoError(t, err)
		found, section := map[string]bool{}, ""
		for line := range strings.SplitSeq(string(reply.Text), "\r\n") {
			name, _, isField := strings.Cut(line, ":")
			switch {
			case strings.HasPrefix(line, "# "):
				section = line[2:]
				found[section] = true
			case isField:
				found[section+" "+name] = true
			}
		}
		return found
	}
	ours := fields(plain.addresses()[0])
	for name := range fields(startRedis(t)) {
		_, field, _ := strings.Cut(name, " ")
		require.Equal(t, omittedInfoFields[field] == "", ours[name], name)
	}
}
