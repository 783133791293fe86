package command

// Witness hears when a call is executed.
type Witness interface {
	// Executed says which revisions the state of a partition had. A read that was tried again is heard of
	// again, and then the last time counts. A call that came to its leader in another way may not be heard of.
	// It must not block, and comes on any goroutine.
	Executed(partition uint32, at Revisions)
}

// Revisions are those of a partition's state before a call, when it first read something, and after it. For a
// read all are the same. A write that read nothing, or did so when all was written, has seen what it left.
type Revisions struct{ Before, Seen, After uint64 }

// Record is a Witness that keeps what it hears about a call for one partition. The call must be complete
// before somebody looks.
type Record struct {
	Revisions
	Reads *ReadSet // nil: not wanted
}

// ReadSet implements ReadSetWitness.
func (r *Record) ReadSet() *ReadSet { return r.Reads }

// Executed implements Witness.
func (r *Record) Executed(_ uint32, at Revisions) { r.Revisions = at }

// noteRead hears of each command that is executed, also inside of others.
func (c *Context) noteRead(spec *Spec, args [][]byte) {
	if spec.Flags&ReadOnly == 0 {
		return
	}
	if !c.hasRead {
		c.hasRead, c.readAt = true, c.Store.Revision()
	}
	if c.reads != nil && c.InScript {
		for _, k := range spec.KeyArgs(args) {
			c.reads.add(args[k.Index])
		}
	}
}

// Witnessed returns the revisions of a call that has just been executed, and of which the first is known.
func (c *Context) Witnessed(before uint64) Revisions {
	at := Revisions{Before: before, After: c.Store.Revision()}
	if at.Seen = at.After; c.hasRead {
		at.Seen = c.readAt
	}
	return at
}
