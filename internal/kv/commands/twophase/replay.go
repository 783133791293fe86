package twophase

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// A participant replays the commands that ran against its keys in the coordinator's workspace. Its keys are locked and are as the
// workspace had them, so the commands have the same effects, given the same time and random numbers. Three more commands can appear
// in such a program:
//
//	RINGKV.CLOCK time-and-seed      sets the time and the random seed, until the end of the program; a Plan omits the seed
//	RINGKV.STORE values key events  like RINGKV.PUT, for a value computed from other partitions; see notify.Capture for events
//	RINGKV.REPLAY key count         executes the commands in that many strings, which were staged for the key (see stage.go)
var (
	clockSpec = &command.Spec{
		Name: "ringkv.clock", Arity: 2, Format: formats.Workspaces, Flags: command.Write | command.Internal | command.Nestable,
		Scope: command.OnePartition,
		Run: func(c *command.Context, args [][]byte, r *command.Reply) {
			d := decoder{rest: args[1]}
			now, seed := int64(d.number()), uint64(0)
			replays := d.more()
			if replays {
				seed = d.number()
			}
			if d.failed {
				r.Error(command.ErrMalformedTxn)
				return
			}
			c.RunAt(now)
			if replays {
				c.CountsLookups = false // the coordinator has counted the lookups of the commands that follow
				c.Reseed(seed)
			}
			r.OK()
		},
	}
	storeSpec = &command.Spec{
		Name: "ringkv.store", Arity: 4, Format: formats.Workspaces, Flags: command.Write | command.Internal | command.Nestable,
		Scope: command.Key, KeySpecs: command.KeyAt(2, command.KeyOW|command.KeyUpdate),
		Run: func(c *command.Context, args [][]byte, r *command.Reply) { putSpec.Run(c, args[:3], r) },
	}
	replaySpec = &command.Spec{
		Name: "ringkv.replay", Arity: 3, Format: formats.Workspaces, Flags: command.Write | command.Internal | command.Nestable,
		Scope: command.Key, KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate), Run: runReplay,
	}
)

// FirstReplayed is the number of the first staged string of commands. The numbers of staged values are lower.
const FirstReplayed = 1 << 31

// Replay returns the command that executes the commands that have been staged for a key, encoded by AppendCommand.
func Replay(key []byte, strings int) [][]byte {
	return [][]byte{[]byte(replaySpec.Name), key, appendNumbers(nil, uint64(strings))}
}

// runReplay discards the replies of the commands, because the client gets the workspace's reply.
func runReplay(c *command.Context, args [][]byte, r *command.Reply) {
	d, staged := decoder{rest: args[2]}, []byte(command.LockName(args[1]))
	count, discarded := uint32(d.number()), command.Reply{Proto: 2}
	for n := uint32(0); n < count && !d.failed; n++ {
		commands := batch.DecodeCommands(c.Store.Staging.Text(staged, FirstReplayed+n))
		for _, each := range commands {
			var spec *command.Spec
			if len(each) > 1 {
				spec = c.Table.Executable(each[1:])
			}
			if d.failed = spec == nil || spec.Program != nil || spec.Name == string(args[0]); d.failed {
				break
			}
			discarded.Reset()
			c.Execute(spec, each[1:], &discarded)
		}
		d.failed = d.failed || len(commands) == 0
	}
	if d.failed {
		r.Error(command.ErrMalformedTxn)
		return
	}
	r.OK()
}

// AppendCommand appends a command to the commands of a program.
func AppendCommand(commands []byte, args [][]byte) []byte {
	const proto = 2
	return batch.AppendCommand(commands, append([][]byte{{proto}}, args...))
}

// AppendClock appends the command that sets the time, in Unix milliseconds, and the random seed.
func AppendClock(commands []byte, now int64, seed uint64) []byte {
	return AppendCommand(commands, [][]byte{[]byte(clockSpec.Name), appendNumbers(nil, uint64(now), seed)})
}

// Store returns the command that sets key to its value in exported, or deletes it if it has none there, and emits events.
func Store(key, exported, events []byte) (*command.Spec, [][]byte) {
	return storeSpec, [][]byte{[]byte(storeSpec.Name), exported, key, events}
}
