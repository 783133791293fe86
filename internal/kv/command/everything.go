package command

import (
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// A transaction over several partitions can lock everything in them. Its key is ring.Everything there, and the lock has the
// same name in all partitions.
var everythingLock = string(ring.Everything(0, 0))

func lockName(key []byte) string {
	if ring.IsEverything(key) {
		return everythingLock
	}
	return string(key)
}

// lockOn returns the document of the lock on a key, or on everything; nil: there is none.
func lockOn(st *store.Store, key []byte) []byte {
	if document := st.Document(store.Transactions, lockName(key)); document != nil {
		return document
	}
	return st.Document(store.Transactions, everythingLock)
}

// LocksEverything tells whether a command locks everything in its partition.
func LocksEverything(s *Spec, args [][]byte) bool {
	return s.Step == StepLock && slices.ContainsFunc(args[4:], ring.IsEverything)
}

// concerned returns the partitions that a command is about as a whole, whatever keys it names; nil: there is none.
func (r *Router) concerned(spec *Spec, args [][]byte) (partitions []uint32) {
	switch {
	case spec.Scope == OnePartition:
		at, _ := cursorPartition(args[1], r.Partitions) // one that makes no sense is refused by any
		return []uint32{r.standing(at)}
	case spec.Scope != Partitions:
		return nil
	case spec.Apart != nil:
		partitions, _ = r.partitionsOf(args[1:3], new(Reply))
		return partitions
	}
	return r.all()
}

// addEverything has the plan of a transaction lock all that its commands concern which are about whole partitions. If the
// commands run where their keys are brought together, those keys are all there is: see NamesAsked.
func (p *Plan) addEverything(commands []*Call, inPlace bool) (locks bool, problem string) {
	for _, c := range commands {
		partitions := p.router.concerned(c.Spec, c.Args)
		if _, listed := c.Spec.NamesAsked(c.Args); !inPlace && !listed && len(partitions) > 0 {
			asked, _ := Asked(c.Spec, c.Args)
			if asked.FullName == "swapdb" {
				return false, "ERR SWAPDB must be the only command in its transaction"
			}
			return false, "ERR '" + strings.ReplaceAll(asked.FullName, "|", " ") + "' affects all keys, and another command combines " +
				"values from several partitions: " +
				"use separate transactions, or a single-partition database (SELECT 1)"
		}
		if inPlace {
			for _, partition := range partitions {
				p.place(partition).addKey(p.router.everything(partition))
				locks = true
			}
		}
	}
	if len(p.Places) == 0 { // it has to begin somewhere
		p.place(p.router.Partition(p.router.Slot(nil))).addKey(nil)
	}
	return locks, ""
}

// reachesOut tells whether a command has to run where its keys are brought together. KEYS does because it takes long: names
// are listed before anything is locked.
func (c *Call) reachesOut() bool {
	return c.Spec.Name == "keys" || c.Spec.ReachesOut != nil && c.Spec.ReachesOut(c.Spec, c.Args)
}

// all returns the partitions that there are.
func (r *Router) all() (partitions []uint32) {
	for p := range r.Partitions {
		if r.exists(p) {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// partitionsOf returns those where databases lie that arguments name, or false after adding the error reply.
func (r *Router) partitionsOf(databases [][]byte, out *Reply) (partitions []uint32, ok bool) {
	for _, arg := range databases {
		database, ok := DatabaseArg(arg, "", out)
		switch {
		case !ok:
			return nil, false
		case !r.Databases.IsWhole(database):
			partitions = append(partitions, r.all()...)
		default:
			partitions = append(partitions, r.Partition(r.Slot(ring.Anchor(database))))
		}
	}
	slices.Sort(partitions)
	return slices.Compact(partitions), true
}

// routeDatabases is Route for a call that is about two databases as a whole, which it names first. It adds everything in the
// partitions where they lie to the keys, if there are several.
func (r *Router) routeDatabases(dst []Part, c *Call) []Part {
	partitions, ok := r.partitionsOf(c.Args[1:3], &c.Out)
	switch {
	case !ok:
		c.Finish()
		return dst
	case len(partitions) == 1:
		return append(dst, Part{Partition: partitions[0], Call: c})
	case !r.Spreads:
		c.Fail("ERR SWAPDB is unavailable until every node runs a version that supports it")
		return dst
	}
	c.Args = r.withEverything(c.Args, partitions)
	return append(dst, Part{Partition: Several, Call: c})
}

// withEverything returns the arguments of a call that is about two databases with everything in their partitions.
func (r *Router) withEverything(args [][]byte, partitions []uint32) [][]byte {
	args = slices.Clip(args[:3])
	for _, p := range partitions {
		args = append(args, r.everything(p))
	}
	return args
}
