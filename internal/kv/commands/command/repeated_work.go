package command

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Some commands take much longer than their arguments and their reply suggest. Each has a limit of its own, but a script or a transaction
// could repeat it for minutes. Their work is therefore counted in the steps of a script, each of which takes about 50 ns. The counts decide
// the outcome of log entries, so they are the same on all replicas, and are part of the log format.

// costlyCommands count their work. They call Context.CountWork, have Cost.Visits, store a result or copy a value.
var costlyCommands = append([]string{
	"sinter", "sintercard", "sinterstore", "sunion", "sunionstore", "sdiff", "sdiffstore",
	"zinter", "zintercard", "zinterstore", "zunion", "zunionstore", "zdiff", "zdiffstore", "zrangestore", "sort", "sort_ro",
	"geosearch", "geosearchstore", "georadius", "georadius_ro", "georadiusbymember", "georadiusbymember_ro",
	"lrem", "lpos", "linsert", "lcs", "bitcount", "bitpos", "bitop", "digest", "pfcount", "pfmerge",
	"xautoclaim", "xpending", "keys", "scan", "hscan", "sscan", "zscan",
}, copyingCommands...)

// copyingCommands copy a string whatever they change.
var copyingCommands = []string{"copy", "rename", "renamenx", "move", "persist"}

const (
	// stepsPerStoredElement is the work of adding an element to a new collection.
	stepsPerStoredElement = 16
	// copiedBytesPerStep and scannedBytesPerStep are for long strings.
	copiedBytesPerStep, scannedBytesPerStep = 64, 256
)

// CountWork records steps of the running command, which must be one of costlyCommands.
func (c *Context) CountWork(steps int64) { c.work += steps }

// CountScan is CountWork for reading that many bytes of a string.
func (c *Context) CountScan(bytes int64) { c.work += bytes / scannedBytesPerStep }

// CountsItsWork reports whether MeasureWork knows all that a command does to its keys.
func (c *Context) CountsItsWork(spec *Spec) bool {
	return spec.isCostly && c.Allows(formats.BoundedWork)
}

// MeasureWork calls run, which executes a command of a script or a transaction. It returns the steps by which the command takes them
// closer to their limit.
func (c *Context) MeasureWork(spec *Spec, args [][]byte, run func()) (steps int64) {
	if !c.CountsItsWork(spec) {
		run()
		return 0
	}
	c.work = spec.CostOf(c.Store, args).Visits
	copying, before := c.copyingWork(spec, args), c.Store.Revision()
	run()
	if c.Store.Revision() != before {
		c.work += copying + c.storingWork(spec, args)
	}
	return c.WorkLimit.repeats.add(c.work)
}

// copyingWork returns the steps of a command that copies the value of its first key, if it changes anything.
func (c *Context) copyingWork(spec *Spec, args [][]byte) int64 {
	if !slices.Contains(copyingCommands, spec.Name) {
		return 0
	}
	it, _ := c.Store.Head(args[1])
	switch {
	case it.Kind == store.String:
		return int64(it.Len()) / copiedBytesPerStep
	case spec.Name == "copy" && it.HasTrees():
		return c.Store.LogicalSizeOf(args[1], it) / copiedBytesPerStep
	}
	return 0
}

// storingWork returns the steps for the collection that a command has built at its destination.
func (c *Context) storingWork(spec *Spec, args [][]byte) int64 {
	elements, size, _ := c.StoredResult(spec, args)
	return max(elements*stepsPerStoredElement, size/copiedBytesPerStep)
}

// StoredResult returns the elements and bytes of the collection that a command such as SUNIONSTORE has just stored. ok is false for a
// command that builds no collection at its destination.
func (c *Context) StoredResult(spec *Spec, args [][]byte) (elements, size int64, ok bool) {
	i := slices.IndexFunc(spec.KeySpecs, func(k KeySpec) bool { return k.Flags&KeyOW != 0 })
	if i < 0 || slices.Contains(copyingCommands, spec.Name) {
		return 0, 0, false
	}
	first, last, _ := spec.KeySpecs[i].Find(args)
	if first > last {
		return 0, 0, false
	}
	it, exists := c.Store.Get(args[first])
	if !exists || it.Kind == store.String {
		return 0, 0, !exists
	}
	collection := it.Collection()
	return int64(collection.Trees[0].Count) + int64(collection.Packed.Len()), c.Store.LogicalSizeOf(args[first], it), true
}

// repeatedWork adds up the work of costly commands. freePasses times the largest is free, so that a few commands are accepted in a
// script or a transaction whenever they are outside.
type repeatedWork struct{ total, largest, charged int64 }

// add returns the steps that a command adds to the charge.
func (w *repeatedWork) add(steps int64) int64 {
	w.total += steps
	w.largest = max(w.largest, steps)
	due := max(w.total-freePasses*w.largest-w.charged, 0)
	w.charged += due
	return due
}
