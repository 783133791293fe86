package catalog_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
)

// Redis counts some commands as writes even if they change nothing. WATCH and invalidations follow from the revision.
func TestNoOpWritesIncreaseTheRevision(t *testing.T) {
	const never = formats.Latest + 1
	for _, test := range []struct {
		since int // entries of earlier formats replay as they ran
		args  []string
	}{
		{formats.NoOpWrites, []string{"GETEX", "string", "EX", "45"}},
		{formats.NoOpWrites, []string{"LTRIM", "list", "0", "-1"}},
		{formats.Base, []string{"APPEND", "string", ""}},
		{formats.Base, []string{"EXPIRE", "string", "45"}},
		{never, []string{"GETEX", "string"}},
		{never, []string{"GETEX", "missing", "EX", "45"}},
		{never, []string{"LTRIM", "missing", "0", "-1"}},
	} {
		for _, format := range []int{formats.NoOpWrites - 1, formats.NoOpWrites} {
			c := catalogtest.NewContext()
			c.Format = format
			catalogtest.Run(t, c, "SET", "string", "v", "EX", "45")
			catalogtest.Run(t, c, "RPUSH", "list", "v")
			catalogtest.Run(t, c, "EXPIRE", "list", "45")
			revision, ttl := c.Store.Revision(), catalogtest.Run(t, c, "PTTL", test.args[1])
			catalogtest.Run(t, c, test.args...)
			assert.Equal(t, format >= test.since, c.Store.Revision() > revision, "%q in format %d", test.args, format)
			assert.Equal(t, ttl, catalogtest.Run(t, c, "PTTL", test.args[1]))
		}
	}
}
