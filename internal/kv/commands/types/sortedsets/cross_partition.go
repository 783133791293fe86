package sortedsets

import (
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// mPopPhases implements ZMPOP for keys in different partitions. It reads only the members that it may pop.
func mPopPhases(args [][]byte) *command.Phases {
	var errReply command.Reply
	keys, from, count, ok := PopManyArgs(args[1:], &errReply)
	if !ok {
		return command.Rejected(errReply.Buf)
	}
	read, pop := "ZRANGE", "ZPOPMIN"
	if from == Highest {
		read, pop = "ZREVRANGE", "ZPOPMAX"
	}
	peek := func(key []byte) [][]byte {
		return [][]byte{[]byte(read), key, []byte("0"), []byte(strconv.Itoa(count - 1)), []byte("WITHSCORES")}
	}
	return command.PopFromFirst(keys, peek, pop, func(elements [][]byte, r *command.Reply) int {
		perMember := 1
		if r.Proto < 3 {
			perMember = 2 // members and scores alternate, but ZMPOP always returns pairs
		}
		r.Array(len(elements) / perMember)
		for member := range slices.Chunk(elements, perMember) {
			if perMember == 2 {
				r.Array(2)
			}
			for _, e := range member {
				r.Raw(e)
			}
		}
		return len(elements) / perMember
	})
}
