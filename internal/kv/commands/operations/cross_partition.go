package operations

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// writePhases returns the phases of an atomic cross-partition write: a dry run in every partition, followed by the write
// if all of them succeed.
func writePhases(args [][]byte) *command.Phases {
	in := func(mode byte) [][][]byte {
		as := slices.Clone(args)
		as[1] = []byte{mode}
		return [][][]byte{as}
	}
	return &command.Phases{
		Reads: in(modeDryRun),
		Writes: func(replies [][]byte, r *command.Reply) [][][]byte {
			results, err := DecodeResults(replies[0])
			ready, before := 0, 0
			for _, result := range results {
				switch result.Status {
				case OpReady:
					ready++
				case OpDone:
					before++
				}
			}
			switch {
			case err == nil && ready == len(results):
				return in(modeEach)
			case ready > 0 && before > 0:
				r.Error(command.UnknownResult + " this write was already executed, but part of its stored response has expired")
			default: // an error, a failed operation, or the stored reply of an earlier attempt
				r.Buf = append(r.Buf, replies[0]...)
			}
			return nil
		},
	}
}

func isAtomic(args [][]byte) bool { return len(args[1]) == 1 && args[1][0] == modeAtomic }

// dryRun replies for each operation whether it would succeed. It does not modify the store.
func dryRun(c *command.Context, ops []Op, r *command.Reply) {
	failed, result := firstFailure(c, ops)
	r.Array(len(ops))
	for i := range ops {
		answer := OpResult{Status: OpReady}
		switch {
		case i == failed:
			answer = result
		case failed >= 0:
			answer = OpResult{Status: OpSkipped}
		}
		answer.append(r)
	}
}
