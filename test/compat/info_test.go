package compat

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/redistest"
)

// omittedInfoFields maps the Redis 7.0 INFO fields that ringkv omits to the reason.
var omittedInfoFields = map[string]string{
	"atomicvar_api": "is specific to C",
	"gcc_version":   "is specific to C; see go_version",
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
		c, err := respclient.Dial(ctx, address)
		require.NoError(t, err)
		defer c.Close()
		_, err = c.Do(ctx, "PING") // INFO lists the commands that have run, and redistest has sent this one
		require.NoError(t, err)
		_, err = c.Do(ctx, "SET", "info{1}", "v", "EX", "100")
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
	for name := range fields(redistest.Start(t)) {
		_, field, _ := strings.Cut(name, " ")
		require.Equal(t, omittedInfoFields[field] == "", ours[name], name)
	}
}
