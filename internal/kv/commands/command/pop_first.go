package command

import "strconv"

// PopFromFirst returns the phases of a command that pops elements from its first non-empty key, such as LMPOP.
//
// peek returns the read for the elements that would be popped from a key. reply adds those elements to the client's
// reply and returns their number. pop is the name of the command that removes them, given the key and that number.
func PopFromFirst(keys [][]byte, peek func(key []byte) [][]byte, pop string, reply func(elements [][]byte, r *Reply) int) *Phases {
	steps := &Phases{Writes: func(replies [][]byte, r *Reply) [][][]byte {
		for i, peeked := range replies {
			elements, ok := Elements(peeked)
			if !ok { // an error, such as WRONGTYPE
				r.Raw(peeked)
				return nil
			}
			if len(elements) > 0 {
				r.Array(2)
				r.Key(keys[i])
				return [][][]byte{{[]byte(pop), keys[i], []byte(strconv.Itoa(reply(elements, r)))}}
			}
		}
		r.NullArray()
		return nil
	}}
	for _, key := range keys {
		steps.Reads = append(steps.Reads, peek(key))
	}
	return steps
}
