package bloomfilters

import (
	"cmp"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/bloom"
)

// defaultShape determines how log entries apply, so it is not configurable.
var defaultShape = bloom.Shape{Capacity: 100, Expansion: 2, Precision: bloom.PrecisionFor(0.01)}

// request holds the arguments of a write. The functions that parse them return an error reply, or "".
type request struct {
	shape    bloom.Shape // for a filter that does not exist
	noCreate bool
	items    [][]byte
}

// BF.ADD key item, and BF.MADD key item [item ...]
func parseAdd(args [][]byte) (q request, problem string) {
	return request{shape: defaultShape, items: args[2:]}, ""
}

// BF.RESERVE key error_rate capacity [EXPANSION expansion] [NONSCALING]
func parseReserve(args [][]byte) (q request, problem string) {
	q.shape = defaultShape
	problem = cmp.Or(q.setRate(args[2]), q.setCapacity(args[3]))
	expands, nonScaling := false, false
	for rest := args[4:]; len(rest) > 0 && problem == ""; rest = rest[1:] {
		switch {
		case command.Is(rest[0], "NONSCALING"):
			nonScaling, q.shape.Expansion = true, 0
		case command.Is(rest[0], "EXPANSION") && len(rest) > 1:
			problem, rest = q.setExpansion(rest[1]), rest[1:]
			expands = q.shape.Expansion > 0
		default:
			problem = command.ErrSyntax
		}
	}
	if expands && nonScaling {
		problem = cmp.Or(problem, errBothScaling)
	}
	return q, problem
}

// BF.INSERT key [CAPACITY capacity] [ERROR error_rate] [EXPANSION expansion] [NOCREATE] [NONSCALING] ITEMS item [item ...]
//
// Clients send any combination of the options, so NOCREATE and NONSCALING override the others.
func parseInsert(args [][]byte) (q request, problem string) {
	q.shape = defaultShape
	nonScaling := false
	for rest := args[2:]; len(rest) > 1 && problem == ""; rest = rest[1:] {
		switch option := rest[0]; {
		case command.Is(option, "ITEMS"):
			if q.items = rest[1:]; nonScaling {
				q.shape.Expansion = 0
			}
			return q, ""
		case command.Is(option, "NOCREATE"):
			q.noCreate = true
		case command.Is(option, "NONSCALING"):
			nonScaling = true
		case command.Is(option, "CAPACITY"):
			problem, rest = q.setCapacity(rest[1]), rest[1:]
		case command.Is(option, "ERROR"):
			problem, rest = q.setRate(rest[1]), rest[1:]
		case command.Is(option, "EXPANSION"):
			problem, rest = q.setExpansion(rest[1]), rest[1:]
		default:
			problem = command.ErrSyntax
		}
	}
	return q, cmp.Or(problem, errNoItems)
}

func (q *request) setRate(arg []byte) (problem string) {
	rate, _, ok := command.ParseFloat(arg)
	if !ok || rate < bloom.MinRate || rate >= 1 {
		return errRate
	}
	q.shape.Precision = bloom.PrecisionFor(rate)
	return ""
}

func (q *request) setCapacity(arg []byte) (problem string) {
	n, ok := command.ParseInt(arg)
	if !ok || n < 1 {
		return errCapacity
	}
	q.shape.Capacity = n
	return ""
}

func (q *request) setExpansion(arg []byte) (problem string) {
	n, ok := command.ParseInt(arg)
	if !ok || n < 0 || n > bloom.MaxExpansion {
		return errExpansion
	}
	q.shape.Expansion = n
	return ""
}
