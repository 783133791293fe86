package operations

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// Kinds of interest in changes.
const (
	aboutKey    = "key"
	aboutPrefix = "prefix"
	// aboutNames is about all keys of all databases, without what they hold. Builds that do not know it take it for a
	// prefix, and tell that as well.
	aboutNames = "names"
)

// errors of RINGKV.CHANGES.
const (
	errCompacted = "COMPACTED the oldest revision that is kept is "
	errAhead     = "AHEAD the newest revision is "
)

// FromNow as the revision to go on after asks for the newest one.
const FromNow = math.MaxUint64

// ChangesRequest asks for the changes of one partition. Only its leader answers.
type ChangesRequest struct {
	Partition uint32
	// After is the last revision that the caller has, or FromNow.
	After uint64
	// Wait is how long the leader may wait for a first change.
	Wait time.Duration
	// Key, if it is not nil, is the only key of interest; otherwise those that begin
	// with Prefix are.
	Key, Prefix []byte
	// Names: only which keys have changed.
	Names bool
	// Bytes is how many bytes of changes the answer should have at most; a single one
	// may be longer.
	Bytes int
}

// ChangesArgs makes the arguments of a request.
func ChangesArgs(r *ChangesRequest) (*command.Spec, [][]byte) {
	kind, filter := aboutPrefix, r.Prefix
	if r.Key != nil {
		kind, filter = aboutKey, r.Key
	} else if r.Names {
		kind, filter = aboutNames, nil
	}
	return changesSpec, [][]byte{
		[]byte(changesSpec.Name), strconv.AppendUint(nil, uint64(r.Partition)<<command.CursorBits, 10), strconv.AppendUint(nil, r.After, 10),
		strconv.AppendInt(nil, r.Wait.Milliseconds(), 10), []byte(kind), filter, strconv.AppendInt(nil, int64(r.Bytes), 10),
	}
}

// changesWait returns how long a request for changes may wait for the first one.
func changesWait(args [][]byte) time.Duration {
	ms, _ := command.ParseInt(args[3])
	return time.Duration(min(max(ms, 0), maxChangesWait.Milliseconds())) * time.Millisecond
}

const maxChangesWait = time.Minute

// goOn tells whether the reply to a request for changes has none, and up to which
// revision. If so the call becomes the request for what comes after.
func goOn(c *command.Call) (revision uint64, ok bool) {
	if c.Out.IsError() {
		return 0, false
	}
	changes, err := DecodeChanges(c.Out.Buf)
	if err != nil || len(changes.Changes) > 0 {
		return 0, false
	}
	args := append([][]byte(nil), c.Args...) // the caller's own
	args[2] = strconv.AppendUint(nil, changes.Revision, 10)
	c.Args = args
	c.Out.Reset()
	return changes.Revision, true
}

// interest returns what a request for changes is about: one key, or all that begin with a
// prefix.
func interest(c *command.Call) (filters [][]byte, areKeys bool) {
	return c.Args[5:6], string(c.Args[4]) == aboutKey
}

// skipTo lets a request for changes that goOn has prepared go on after a later revision,
// up to which nothing is of interest.
func skipTo(c *command.Call, revision uint64) {
	if after, err := strconv.ParseUint(string(c.Args[2]), 10, 64); err == nil && after < revision {
		c.Args[2] = strconv.AppendUint(nil, revision, 10)
	}
}

// RINGKV.CHANGES cursor revision wait kind filter bytes: the revision up to which it
// tells, then kind, revision, key, value, expireAt and omitted for each change. Splits are of interest to
// everybody, and have the new partition in place of expireAt.
func changes(c *command.Context, args [][]byte, r *command.Reply) {
	place, ok := c.Cursor(args[1], r)
	if !ok {
		return
	}
	if place != 0 { // another one answers for it
		r.Error(command.ClusterDown + " this node does not know the partition yet")
		return
	}
	after, err := strconv.ParseUint(string(args[2]), 10, 64)
	if err != nil {
		r.Error(command.ErrCursor)
		return
	}
	left, ok := command.IntArg(args[6], r)
	if !ok {
		return
	}
	newest := c.Store.Revision()
	if after == FromNow {
		after = newest
	}
	if after > newest {
		r.Error(errAhead + strconv.FormatUint(newest, 10))
		return
	}
	wanted := bytes.HasPrefix
	if string(args[4]) == aboutKey {
		wanted = bytes.Equal
	}
	found, until, lost := 0, newest, uint64(0)
	names, database := string(args[4]) == aboutNames, ring.Database(args[5])
	isElsewhere := func(key []byte) bool { return !names && ring.Database(key) != database }
	changes := command.Reply{Buf: c.Scratch()}
	kept := c.Store.Changes(after, func(ch store.Change) bool {
		switch {
		case ch.Kind == store.ChangeSplit && names:
			lost = ch.Revision + 1 // who asks for names follows all keys, and has to look anew where they are
			return false
		case ch.Kind == store.ChangeSplit:
			ch.ExpireAt = int64(ch.Into)
		case ch.Kind == store.ChangeClear: // it names a database, or none if it is about all
			if len(ch.Key) > 0 && isElsewhere(ch.Key) {
				return true
			}
			ch.Key = nil
		case isElsewhere(ch.Key) || !wanted(ch.Key, args[5]):
			return true
		}
		ch.First = ch.First && names
		if names {
			ch.Value, ch.Omitted = nil, true
		} else if ch.Kind == store.ChangeSet && ch.Type != store.String {
			ch.Value, ch.Omitted = elementsAt(c, &ch)
		}
		size := int64(len(ch.Key) + len(ch.Value) + 64)
		if size > left && found > 0 {
			until = ch.Revision - 1
			return false
		}
		left -= size
		found++
		appendChange(&changes, &ch)
		return true
	})
	c.Keep(changes.Buf)
	if !kept {
		lost = c.Store.Oldest()
	}
	if lost > 0 {
		r.Error(errCompacted + strconv.FormatUint(lost, 10))
		return
	}
	r.Array(1 + changeFields*found)
	var digits [20]byte
	r.Bulk(strconv.AppendUint(digits[:0], until, 10))
	r.Buf = append(r.Buf, changes.Buf...)
}

// elementsAt returns the elements that a change left behind, as DecodeElements reads them. They are omitted if
// there are many, or if the key has changed again: the store keeps none for this.
func elementsAt(c *command.Context, ch *store.Change) (value []byte, omitted bool) {
	it := c.Item(ch.Key)
	if it.Version != ch.Revision {
		return nil, true
	}
	result, isWhole := scanned(c, ch.Key, it, PageBytes)
	return result.Value, !isWhole
}

const (
	changeFields = 6
	// typeShift is where the kind of a change has the type of the value.
	typeShift = 4
	// firstChange is added to the kind for the First of some changes, when only names are asked for: builds
	// that do not ask for them do not know it.
	firstChange = 1 << 3
)

func appendChange(r *command.Reply, ch *store.Change) {
	var digits [20]byte
	kind := uint64(ch.Kind) | uint64(ch.Type)<<typeShift
	if ch.First {
		kind |= firstChange
	}
	r.Bulk(strconv.AppendUint(digits[:0], kind, 10))
	r.Bulk(strconv.AppendUint(digits[:0], ch.Revision, 10))
	r.Bulk(ch.Key)
	r.Bulk(ch.Value)
	r.Bulk(strconv.AppendInt(digits[:0], ch.ExpireAt, 10))
	omitted := "0"
	if ch.Omitted {
		omitted = "1"
	}
	r.BulkString(omitted)
}

// Changes is what a partition tells.
type Changes struct {
	// Revision is up to where all changes of interest are here.
	Revision uint64
	Changes  []store.Change // they alias the reply
}

// DecodeChanges reads the reply to a request for changes, which is no error.
func DecodeChanges(reply []byte) (*Changes, error) {
	elements, err := decodeStrings(reply)
	if err != nil {
		return nil, err
	}
	if len(elements)%changeFields != 1 {
		return nil, errBadResult
	}
	number := func(b []byte) uint64 {
		n, nerr := strconv.ParseUint(string(b), 10, 64)
		err = errors.Join(err, nerr)
		return n
	}
	out := &Changes{Revision: number(elements[0])}
	for e := elements[1:]; len(e) > 0; e = e[changeFields:] {
		kind := number(e[0])
		c := store.Change{
			Kind: store.ChangeKind(kind & (firstChange - 1)), First: kind&firstChange != 0, Type: store.Kind(kind >> typeShift), Revision: number(e[1]), Key: e[2], Value: e[3],
			ExpireAt: int64(number(e[4])), Omitted: string(e[5]) == "1",
		}
		if c.Kind == store.ChangeSplit {
			c.Into, c.ExpireAt = uint32(c.ExpireAt), 0
		}
		out.Changes = append(out.Changes, c)
	}
	if err != nil {
		return nil, fmt.Errorf("changes: %w", errors.Join(errBadResult, err))
	}
	return out, nil
}

// Compacted tells whether an error reply says that changes are not kept any more, and
// which is the oldest that is.
func Compacted(reply []byte) (oldest uint64, ok bool) { return errorNumber(reply, errCompacted) }

// Ahead tells whether an error reply says that the revision that was asked for does not
// exist yet, and which is the newest.
func Ahead(reply []byte) (newest uint64, ok bool) { return errorNumber(reply, errAhead) }

func errorNumber(reply []byte, message string) (uint64, bool) {
	digits, ok := strings.CutPrefix(strings.TrimRight(string(reply), "\r\n"), "-"+message)
	n, err := strconv.ParseUint(digits, 10, 64)
	return n, ok && err == nil
}
