package scripts

import (
	"bytes"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The cost of a command in script steps, apart from its arguments and its reply.
const (
	readSteps       = 20
	writeSteps      = 40
	elementsPerStep = 8
	// searchStepsPerStep converts command.Context.SearchSteps.
	searchStepsPerStep = 32
)

// reach says which elements of its keys a command visits.
type reach uint8

const (
	everyElement    reach = iota
	namedElements         // only those in its arguments and its reply
	removedElements       // only those that it removes
	scannedElements       // as many as its COUNT option says
)

// reaches lists the commands that are not flagged as fast, and yet do not visit every element.
var reaches = func() map[string]reach {
	m := map[string]reach{}
	for r, names := range map[reach][]string{
		namedElements: {
			"set", "setex", "psetex", "mset", "msetnx", "msetex", "getrange", "substr", "setrange", "setbit", "bitfield",
			"lindex", "lset", "lrange", "lmove", "rpoplpush", "lmpop", "blpop", "brpop", "blmove", "brpoplpush", "blmpop",
			"hrandfield", "srandmember", "zrandmember", "zmpop", "bzmpop", "geoadd", "geopos", "geodist", "geohash",
			"zrange", "zrevrange", "zrangebyscore", "zrevrangebyscore", "zrangebylex", "zrevrangebylex",
			"xrange", "xrevrange", "xread", "xreadgroup",
			"bf.add", "bf.madd", "bf.insert", "bf.exists", "bf.mexists",
		},
		removedElements: {"ltrim", "zremrangebyrank", "zremrangebyscore", "zremrangebylex", "xtrim"},
		scannedElements: {"hscan", "sscan", "zscan"},
	} {
		for _, name := range names {
			m[name] = r
		}
	}
	return m
}()

// estimate is what is known about a command's cost before it runs.
type estimate struct {
	reach reach
	steps int64 // for all elements of its keys
}

func (x *execution) estimate(spec *command.Spec, args [][]byte) (e estimate) {
	if spec.Flags&command.Fast != 0 {
		return estimate{reach: namedElements}
	}
	if x.c.Allows(formats.ProportionalSteps) {
		e.reach = reaches[spec.Name]
	}
	if e.reach == everyElement && spec.HasKeys() && x.c.CountsItsWork(spec) {
		e.reach = namedElements
	}
	if e.reach != namedElements {
		e.steps = x.stepsForAllElements(spec, args)
	}
	return e
}

// actualCost returns the cost of a command that has run.
func (x *execution) actualCost(e estimate, spec *command.Spec, args [][]byte) int64 {
	switch e.reach {
	case removedElements:
		e.steps = max(0, e.steps-x.stepsForAllElements(spec, args))
	case scannedElements:
		e.steps = min(e.steps, scanCount(args)/elementsPerStep)
	case everyElement, namedElements:
	}
	e.steps += x.c.SearchSteps / searchStepsPerStep
	if spec.IsWrite() {
		return writeSteps + e.steps
	}
	return readSteps + e.steps
}

// refusalCost returns the cost of a command that has not run. If a write to a document adds too much, the estimate has evaluated its
// paths, and their work is not known.
func (x *execution) refusalCost(spec *command.Spec) int64 {
	if spec != nil && spec.Group == "json" && spec.Length != nil && (x.grown > maxGrowth || x.outOfMemory) {
		return command.MaxSteps / 4
	}
	return 0
}

func (x *execution) stepsForAllElements(spec *command.Spec, args [][]byte) (steps int64) {
	for k := range spec.KeySpecs {
		first, last, step := spec.KeySpecs[k].Find(args)
		for i := first; i <= last; i += step {
			if it, _ := x.c.Store.Head(args[i]); it.IsCold() {
				steps += int64(x.c.Store.ValueLen(args[i])) / elementsPerStep
			} else {
				steps += elementCount(it) / elementsPerStep
			}
		}
	}
	if !spec.HasKeys() {
		steps += int64(x.c.Store.Len()) / elementsPerStep
	}
	return steps
}

// elementCount returns the number of elements in a large collection, and the length in bytes of any other value.
func elementCount(it store.Item) int64 {
	if it.Exists() && it.Kind != store.String {
		if c := it.Collection(); c.IsLarge() {
			return int64(c.Trees[0].Count)
		}
	}
	return int64(len(it.Value))
}

// scanCount returns the largest COUNT among the options of HSCAN, SSCAN or ZSCAN, or their default.
func scanCount(args [][]byte) int64 {
	count := int64(10)
	for i := 3; i+1 < len(args); i++ {
		if bytes.EqualFold(args[i], []byte("count")) {
			n, _ := strconv.ParseInt(string(args[i+1]), 10, 64) // the command has rejected anything else
			count = max(count, n)
		}
	}
	return count
}

// errWorkingMemory is the error for a command whose working memory is too large for the node that logged the script.
const errWorkingMemory = "OOM the command needs more memory while it runs than this node has for a script: let it work on less data"

// checkCost returns the error for a command that a leader would refuse outside a script, or "". A leader cannot see a script's commands,
// so the script's limit on memory, which is half of a small budget, stands for the room that the replicas have.
func (x *execution) checkCost(spec *command.Spec, args [][]byte) string {
	if !x.c.Allows(formats.BoundedWork) || x.c.Workspace != nil {
		return ""
	}
	isTight := x.limits.memoryBytes() < lua.DefaultBytes
	if !isTight && (!spec.IsWrite() || spec.Group == "json") { // these check their work themselves
		return ""
	}
	cost := spec.CostOf(x.c.Store, args)
	if !isTight || cost.Refusal != "" {
		return cost.Refusal
	}
	if spec.IsWrite() {
		cost.Memory += spec.StringBytes(x.c.Store, args)
	}
	if cost.Memory+cost.Lasting+x.lasting > max(2*x.limits.memoryBytes()-minWorkingBytes, minWorkingBytes) {
		return errWorkingMemory
	}
	x.lasting += cost.Lasting
	return ""
}

// minWorkingBytes is the working memory that every node has.
const minWorkingBytes = 16 << 20
