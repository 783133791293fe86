package documents

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestGrowthOfADocumentCoversEveryMatch(t *testing.T) {
	c, key := &command.Context{Store: store.New(1), Partitions: 1}, []byte("k")
	spec, args := WriteArgs(Op{Key: key, Path: []byte("$"), JSON: []byte("[" + strings.Repeat("0,", 100) + "0]")}, "")
	spec.Run(c, args, new(command.Reply))
	long := []byte(`"` + strings.Repeat("x", 1000) + `"`)
	for _, action := range []Action{Set, Merge} {
		spec, args := WriteArgs(Op{Action: action, Key: key, Path: []byte("$[*]"), JSON: long}, "once")
		require.True(t, spec.MayMultiply(args))
		require.InEpsilon(t, 100*len(long), spec.Growth(c.Store, args), 0.1)
	}
}

func TestDocumentOptionsKeepTheirLogFormat(t *testing.T) {
	for want, o := range map[string]Options{
		"01000007000000000000000000000000000000": {HasVersion: true, IfVersion: 7},
		"00010000000000000000000900000000000000": {IfAbsent: true, TTL: 9},
	} {
		_, args := WriteArgs(Op{Key: []byte("k"), Path: []byte("$"), JSON: []byte("1"), Options: o}, "")
		require.Equal(t, "[ringkv.document.set k $ 1] "+want, fmt.Sprintf("%s %x", args[:4], args[4]))
	}
}
