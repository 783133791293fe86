package operations

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestGrowthOfADocumentCoversEveryMatch(t *testing.T) {
	c, key := newContext(), []byte("k")
	spec, args := DocumentArgs(DocumentOp{Key: key, Path: []byte("$"), JSON: []byte("[" + strings.Repeat("0,", 100) + "0]")}, "")
	spec.Run(c, args, new(command.Reply))
	long := []byte(`"` + strings.Repeat("x", 1000) + `"`)
	for _, action := range []DocumentAction{DocumentSet, DocumentMerge} {
		spec, args := DocumentArgs(DocumentOp{Action: action, Key: key, Path: []byte("$[*]"), JSON: long}, "once")
		require.True(t, spec.MayMultiply(args))
		require.InEpsilon(t, 100*len(long), spec.Growth(c.Store, args), 0.1)
	}
}
