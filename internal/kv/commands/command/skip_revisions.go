package command

import (
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

var skipSpec = &Spec{
	Name: "ringkv.skip", Arity: 2, Format: formats.Recovery, Flags: Write | Internal, Scope: OnePartition,
	Run: func(c *Context, args [][]byte, r *Reply) {
		revision, err := strconv.ParseUint(string(args[1]), 10, 64)
		if err != nil {
			r.Error(ErrNotInteger)
			return
		}
		if revision > c.Store.Revision() {
			c.Store.StartAtRevision(revision)
		}
		r.OK()
	},
}

// RecoveryCommands lists the internal commands that follow a loss of quorum.
var RecoveryCommands = []*Spec{skipSpec}

// SkipRevisions returns the command that raises a partition's revision, so that the versions of lost writes are not used again.
func SkipRevisions(to uint64) [][]byte {
	return [][]byte{[]byte(skipSpec.Name), strconv.AppendUint(nil, to, 10)}
}
