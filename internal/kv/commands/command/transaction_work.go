package command

import "github.com/ringkv/ringkv/internal/kv/cluster/formats"

// A script, a JSON path or one of costlyCommands can do a second of work, and a partition serves nothing else during a transaction. Those
// commands therefore share one limit. If they exceed it, the whole transaction is undone, because its other commands may rely on them.

const (
	// MaxSteps limits a script's instructions plus the cost of its commands. It allows about 250,000 writes, which take a
	// fraction of a second. A longer script would delay heartbeats and all other clients of its partition. All replicas
	// must use the same value so that they stop the same scripts.
	MaxSteps = 15_000_000
	// stepsPerCommand is what each command adds to the limit of its transaction. Some clients send every pipeline as a transaction, and
	// this is more than a job queue's script takes.
	stepsPerCommand = 5000
	// documentWorkPerStep makes the limit of a JSON command a little less than MaxSteps.
	documentWorkPerStep = 32
)

// ErrTransactionTooLong is the reply to a transaction that exceeds its WorkLimit.
const ErrTransactionTooLong = "ERR the transaction would take too long, and nothing that it wrote is kept: " +
	"put fewer slow commands into one transaction"

// WorkLimit counts the steps of one transaction. The zero value has no limit.
type WorkLimit struct {
	isSet bool
	workAccount
	// In a log entry, the work of reads can differ between replicas, for example with math.random. They have a limit of their own, and only
	// they fail if they exceed it.
	isLogged bool
	reads    workAccount
}

type workAccount struct {
	left    int64
	repeats repeatedWork
}

// errReadTooLong is the reply to such a read.
const errReadTooLong = "ERR the reads of the transaction would take too long: put fewer slow commands into one transaction"

// NewWorkLimit returns the limit for a transaction with that many commands.
func NewWorkLimit(commands int) WorkLimit {
	return WorkLimit{isSet: true, workAccount: workAccount{left: MaxSteps + stepsPerCommand*int64(commands)}}
}

// IsExceeded reports whether the transaction must be undone.
func (l *WorkLimit) IsExceeded() bool { return l.isSet && l.left < 0 }

// BeginScript returns the step limit of the next script.
func (l *WorkLimit) BeginScript() (steps int64) {
	if !l.isSet {
		l.repeats = repeatedWork{}
		return MaxSteps
	}
	return min(MaxSteps, l.left+1)
}

// CountSteps adds work to the running transaction.
func (c *Context) CountSteps(steps int64) {
	// An attempt that has missed a cold value is repeated, and should first find all that it needs.
	if c.WorkLimit.isSet && !c.Store.Tiering.Missed() {
		c.WorkLimit.left -= steps
	}
}

// ExecuteCounted is ExecuteWithin for a transaction that may have a WorkLimit. It reports whether the transaction may continue.
func (c *Context) ExecuteCounted(spec *Spec, args [][]byte, r *Reply) bool {
	l := &c.WorkLimit
	switch {
	case !l.isSet || !spec.countsWork():
		c.ExecuteWithin(spec, args, r)
	case !l.isLogged || spec.IsWrite():
		c.countWork(spec, args, r)
	case l.reads.left < 0:
		r.Error(errReadTooLong)
	default:
		l.workAccount, l.reads = l.reads, l.workAccount
		c.countWork(spec, args, r)
		l.workAccount, l.reads = l.reads, l.workAccount
	}
	return !l.IsExceeded()
}

// countWork executes a command that countsWork. A script counts its own steps.
func (c *Context) countWork(spec *Spec, args [][]byte, r *Reply) {
	c.DocumentWork = nil
	c.CountSteps(c.MeasureWork(spec, args, func() { c.ExecuteWithin(spec, args, r) }))
	if spec.Group == "json" {
		c.CountSteps(c.DocumentWork.Done() / documentWorkPerStep)
	}
}

func (s *Spec) countsWork() bool { return s.Group == "json" || s.Group == "scripting" || s.isCostly }

// sharesWork reports whether a program has enough commands that count toward a WorkLimit to exceed it.
func (s *Spec) sharesWork(args [][]byte) bool {
	var costly, others int
	s.forEachCommand(args, func(s *Spec, _ [][]byte) {
		if s.isCostly {
			costly++
		} else if s.countsWork() {
			others++
		}
	})
	return costly > freePasses || others > 1
}

// runWithinLimit runs the program of a transaction in one partition, under a WorkLimit if it needs one.
func (p Program) runWithinLimit(c *Context, args [][]byte, r *Reply) {
	spec := c.Table.Lookup(args[0])
	if !c.Allows(formats.BoundedWork) || !spec.sharesWork(args) {
		p.Run(c, r)
		return
	}
	c.WorkLimit = NewWorkLimit(p.count)
	c.WorkLimit.isLogged, c.WorkLimit.reads = spec.IsWrite(), c.WorkLimit.workAccount
	defer func() { c.WorkLimit = WorkLimit{} }() // also if a cold value ends the attempt
	before := c.savepoint(spec.IsWrite(), r)
	p.Run(c, r)
	if c.WorkLimit.IsExceeded() {
		before.fail(c, r, ErrTransactionTooLong)
	} else {
		before.release(c)
	}
}
