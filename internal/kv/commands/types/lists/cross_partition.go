package lists

import (
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// endCommands maps each end of a list to its pop command, push command and LINDEX index.
var endCommands = map[End]struct{ pop, push, index string }{
	Left:  {"LPOP", "LPUSH", "0"},
	Right: {"RPOP", "RPUSH", "-1"},
}

// movePhases implements Move for lists in different partitions.
func movePhases(source, destination []byte, from, to End) *command.Phases {
	args := func(word string, others ...[]byte) [][]byte { return append([][]byte{[]byte(word)}, others...) }
	return &command.Phases{
		Reads: [][][]byte{args("LINDEX", source, []byte(endCommands[from].index)), args("LLEN", destination)},
		Writes: func(replies [][]byte, r *command.Reply) [][][]byte {
			element, found := command.Text(replies[0])
			length, _, ok := command.ReplyHeader(replies[1], ':')
			switch {
			case !found: // the source is empty or not a list
				r.Buf = append(r.Buf, replies[0]...)
				return nil
			case !ok:
				r.Buf = append(r.Buf, replies[1]...)
				return nil
			case !r.HasRoom(int(length), 1):
				return nil
			}
			r.Bulk(element)
			return [][][]byte{args(endCommands[from].pop, source), args(endCommands[to].push, destination, element)}
		},
	}
}

func lMovePhases(args [][]byte) *command.Phases {
	var r command.Reply
	from, ok := EndArg(args[3], &r)
	to, toOK := Left, false
	if ok {
		to, toOK = EndArg(args[4], &r)
	}
	if !toOK {
		return command.Rejected(r.Buf)
	}
	return movePhases(args[1], args[2], from, to)
}

func rPopLPushPhases(args [][]byte) *command.Phases { return movePhases(args[1], args[2], Right, Left) }

// lMPopPhases implements LMPOP for lists in different partitions. It reads only the elements that it may pop.
func lMPopPhases(args [][]byte) *command.Phases {
	var errReply command.Reply
	keys, from, count, ok := PopManyArgs(args[1:], &errReply)
	if !ok {
		return command.Rejected(errReply.Buf)
	}
	first, last := 0, count-1
	if from == Right {
		first, last = -count, -1
	}
	peek := func(key []byte) [][]byte {
		return [][]byte{[]byte("LRANGE"), key, []byte(strconv.Itoa(first)), []byte(strconv.Itoa(last))}
	}
	return command.PopFromFirst(keys, peek, endCommands[from].pop, func(elements [][]byte, r *command.Reply) int {
		if from == Right {
			slices.Reverse(elements)
		}
		r.Array(len(elements))
		for _, e := range elements {
			r.Raw(e)
		}
		return len(elements)
	})
}
