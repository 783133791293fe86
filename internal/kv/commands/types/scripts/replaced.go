package scripts

import "github.com/ringkv/ringkv/internal/kv/commands/command"

// minReplacedValue is the length from which replacedValues tracks a value.
const minReplacedValue = 1 << 10

// replacedValues counts the strings that a script has set and then overwritten or deleted. They take no memory, unlike the values
// from before the script, which are kept for a rollback. The count affects the outcome of log entries.
type replacedValues struct {
	bytes int64
	set   map[string]int64 // by key: the length of the value that the script has set
}

// execute executes a write and counts what it replaces.
func (v *replacedValues) execute(c *command.Context, spec *command.Spec, args [][]byte, r *command.Reply) {
	var keys [][]byte
	var value []byte
	switch spec.FullName {
	case "set", "getset":
		keys, value = args[1:2], args[2]
	case "setex", "psetex":
		keys, value = args[1:2], args[3]
	case "del", "unlink", "getdel":
		keys = args[1:]
	}
	if v.set == nil && len(value) < minReplacedValue {
		c.Execute(spec, args, r)
		return
	}
	if v.set == nil {
		v.set = map[string]int64{}
	}
	for _, key := range keys {
		if old, tracked := v.set[string(key)]; tracked || len(value) >= minReplacedValue {
			v.set[string(key)] = min(old, command.ValueLength(c.Store, key)) + int64(len(value)) // the old one may have been renamed
		}
	}
	c.Execute(spec, args, r)
	for _, key := range keys {
		if counted, tracked := v.set[string(key)]; tracked {
			left := min(counted, command.ValueLength(c.Store, key))
			v.bytes, v.set[string(key)] = v.bytes+counted-left, left
		}
	}
}
