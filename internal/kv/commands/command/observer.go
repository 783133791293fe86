package command

// Observer is notified when a call is executed.
type Observer interface {
	// Executed reports the revisions of the partition's state during the call. It is called again if a read is retried,
	// and the last call counts. It may not be called for a call that reached its leader by another path. It must not
	// block and may be called from any goroutine.
	Executed(partition uint32, at Revisions)
}

// TxnObserver is an Observer that is also notified for each partition in which a cross-partition transaction commits.
type TxnObserver interface {
	Observer
	// NeedsOwnRevisions reports whether the revisions must not include the writes of other calls, as they do in a group commit.
	NeedsOwnRevisions() bool
}

// Revisions holds the revision of a partition's state before a call, at its first read, and after it. For a read-only
// call all three are equal. For a write that read nothing, or read only after its last change, Seen equals After.
type Revisions struct{ Before, Seen, After uint64 }

// RevisionRecorder is an Observer that stores the revisions of a single-partition call. Its fields may be read only after the
// call is complete.
type RevisionRecorder struct {
	Revisions
	Reads *ReadSet // nil if no read set is wanted
}

// ReadSet implements ReadSetObserver.
func (r *RevisionRecorder) ReadSet() *ReadSet { return r.Reads }

// Executed implements Observer.
func (r *RevisionRecorder) Executed(_ uint32, at Revisions) { r.Revisions = at }

// recordRead tracks the revision and the keys that commands read. It is called for every command, including nested ones.
func (c *Context) recordRead(spec *Spec, args [][]byte) {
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

// ObservedRevisions returns the revisions of the call that was just executed, given the revision before it.
func (c *Context) ObservedRevisions(before uint64) Revisions {
	at := Revisions{Before: before, After: c.Store.Revision()}
	if at.Seen = at.After; c.hasRead {
		at.Seen = c.readAt
	}
	return at
}
