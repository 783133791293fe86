package operations

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The filter kinds of RINGKV.CHANGES.
const (
	filterKey    = "key"
	filterPrefix = "prefix"
	// filterNames selects all keys of all databases, without their values. Older versions treat it as a prefix filter
	// and include the values.
	filterNames = "names"
)

// The errors of RINGKV.CHANGES.
const (
	errCompacted = "COMPACTED the oldest revision that is kept is "
	// errNoHistory is the reply for a partition that does not exist yet, or that merged before the oldest change.
	errNoHistory = command.ClusterDown + " this node does not know the partition yet"
	errAhead     = "AHEAD the newest revision is "
)

// FromNow is a value of ChangesRequest.After that selects the latest revision.
const FromNow = math.MaxUint64

// ChangesRequest requests the changes of one partition. Only the leader serves it.
type ChangesRequest struct {
	Partition uint32
	// After is the last revision that the caller has seen, or FromNow.
	After uint64
	// Wait is how long the leader may wait for a first change.
	Wait time.Duration
	// Key, if non-nil, selects a single key. Otherwise the keys that start with Prefix are selected.
	Key, Prefix []byte
	// Names requests only the names of the changed keys.
	Names bool
	// Bytes limits the size of the reply. A single change may exceed it.
	Bytes int
}

// ChangesArgs returns the RINGKV.CHANGES command for r.
func ChangesArgs(r *ChangesRequest) (*command.Spec, [][]byte) {
	kind, filter := filterPrefix, r.Prefix
	if r.Key != nil {
		kind, filter = filterKey, r.Key
	} else if r.Names {
		kind, filter = filterNames, nil
	}
	return changesSpec, [][]byte{
		[]byte(changesSpec.Name), strconv.AppendUint(nil, uint64(r.Partition)<<command.CursorBits, 10), strconv.AppendUint(nil, r.After, 10),
		strconv.AppendInt(nil, r.Wait.Milliseconds(), 10), []byte(kind), filter, strconv.AppendInt(nil, int64(r.Bytes), 10),
	}
}

// startsWatch implements command.LayoutHooks.NeedsLayout. The revisions at which a watch starts must all belong to one layout.
func startsWatch(args [][]byte) bool {
	after, _ := strconv.ParseUint(string(args[2]), 10, 64)
	return after == FromNow && string(args[4]) != filterNames
}

// changesWait returns how long a request for changes may wait for the first one.
func changesWait(args [][]byte) time.Duration {
	ms, _ := command.ParseInt(args[3])
	return time.Duration(min(max(ms, 0), maxChangesWait.Milliseconds())) * time.Millisecond
}

const maxChangesWait = time.Minute

// continueChanges implements LongPoll.Continue. It reports whether the reply contains no changes, and up to which revision. If so,
// it rewrites the call to ask for later changes.
func continueChanges(c *command.Call) (revision uint64, ok bool) {
	if c.Out.IsError() {
		return 0, false
	}
	changes, err := DecodeChanges(c.Out.Buf)
	if err != nil || len(changes.Changes) > 0 {
		return 0, false
	}
	args := append([][]byte(nil), c.Args...) // do not modify the caller's slice
	args[2] = strconv.AppendUint(nil, changes.Revision, 10)
	c.Args = args
	c.Out.Reset()
	return changes.Revision, true
}

// changesFilter implements LongPoll.Interest. It returns the request's key or prefix.
func changesFilter(c *command.Call) (filters [][]byte, areKeys bool) {
	return c.Args[5:6], string(c.Args[4]) == filterKey
}

// skipTo implements LongPoll.SkipTo. It advances a request prepared by continueChanges to revision.
func skipTo(c *command.Call, revision uint64) {
	if after, err := strconv.ParseUint(string(c.Args[2]), 10, 64); err == nil && after < revision {
		c.Args[2] = strconv.AppendUint(nil, revision, 10)
	}
}

// ReplyProgress sets the reply of a watch's poll that has waited: there are no changes up to the revision that it has skipped to.
func ReplyProgress(c *command.Call) {
	c.Out.Reset()
	c.Out.Array(1)
	c.Out.Bulk(c.Args[2])
}

// IsWatch reports whether a call is the poll of a watch.
func IsWatch(c *command.Call) bool { return c.Spec == changesSpec && string(c.Args[4]) != filterNames }

// runChanges implements RINGKV.CHANGES cursor revision wait kind filter bytes. The reply is the last revision it covers,
// followed by the kind, revision, key, value, expireAt and omitted flag of each change. Splits, merges and handovers
// match every filter and carry the other partition in place of expireAt. A partition also serves the last changes of the
// children that it has absorbed.
func runChanges(c *command.Context, args [][]byte, r *command.Reply) {
	pos, ok := c.Cursor(args[1], r)
	if !ok {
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
	var source changeSource = &c.Store.Feed
	newest := c.Store.Revision()
	if pos != 0 { // this partition is standing in for the requested one
		child := findAbsorbed(c, args[1])
		if child == nil {
			r.Error(errNoHistory)
			return
		}
		source, newest = handedOver{child, c.Partition}, child.Final+1
	}
	layout := c.LayoutChange
	followsLayout := after != FromNow && string(args[4]) != filterNames && ring.Database(args[5]) == 0
	hasMoved := followsLayout && layout.Count > 0 && isForEarlierLayout(args, after, layout)
	if after == FromNow {
		after = newest
	}
	if after > newest && followsLayout && command.IsPartitionLocked(c.Store) {
		r.Error(command.ClusterDown + " the partition has not applied the change of layout yet")
		return
	}
	if after > newest {
		r.Error(errAhead + strconv.FormatUint(newest, 10))
		return
	}
	wanted := hasPrefix
	if string(args[4]) == filterKey {
		wanted = bytes.Equal
	}
	found, until, lost := 0, newest, uint64(0)
	names, database := string(args[4]) == filterNames, ring.Database(args[5])
	isElsewhere := func(key []byte) bool { return !names && ring.Database(key) != database }
	changes := command.Reply{Buf: c.Scratch()}
	// A key may have changed in a child since after. The caller can see those changes only by following the split.
	var detour *store.Absorbed
	if pos == 0 && string(args[4]) == filterKey {
		detour = changedInChild(c.Store, args[5], after)
	}
	kept := source.Changes(after, func(ch store.Change) bool {
		switch {
		case ch.LayoutCount() > 0 && followsLayout:
			if ch.LayoutCount() != layout.Count || !hasMoved && ch.Revision < layout.Revision {
				lost = layout.Revision // the caller is more than one change behind
			} else if hasMoved {
				until = ch.Revision - 1
			}
			return lost == 0 && !hasMoved
		case ch.Kind.MovesKeys() && names:
			lost = ch.Revision + 1 // the caller tracks all keys and must rediscover the partitions
			return false
		case ch.Kind.MovesKeys():
			if detour != nil && ch.Kind == store.ChangeSplit && ch.Into == detour.Partition {
				detour = nil
			}
			ch.ExpireAt = int64(ch.Into)
		case ch.Kind == store.ChangeClear: // the key identifies a database; empty means all databases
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
			ch.Value, ch.Omitted = ElementsAt(c, &ch)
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
	c.KeepScratch(changes.Buf)
	if !kept {
		lost = source.OldestChange()
	} else if detour != nil {
		lost = detour.Resume + 1
	}
	if lost > 0 {
		r.Error(errCompacted + strconv.FormatUint(lost, 10))
		return
	}
	if hasMoved && found == 0 { // the caller has all changes in the old layout
		r.LayoutError(layout)
		return
	}
	r.Array(1 + changeFields*found)
	var digits [20]byte
	r.Bulk(strconv.AppendUint(digits[:0], until, 10))
	r.Raw(changes.Buf)
}

// isForEarlierLayout reports whether a watch has yet to follow the latest change of layout. A regrouping may not affect its filter.
func isForEarlierLayout(args [][]byte, after uint64, change ring.LayoutChange) bool {
	layout := change.Layout
	if string(args[4]) == filterPrefix {
		layout = layout.WithoutKeyGroups()
	}
	return layout.IsForeign(args[5]) || change.HasKeyGroups() && after < change.Revision
}

// ElementsAt returns a collection's elements after a change, encoded for DecodeElements. They are omitted if there are
// too many, or if the key has changed again, because the store keeps no old versions of collections. For a document, it returns the text.
// A Bloom filter is always omitted, because its bits do not show which item was added.
func ElementsAt(c *command.Context, ch *store.Change) (value []byte, omitted bool) {
	it := c.Item(ch.Key)
	if it.Version != ch.Revision {
		return nil, true
	}
	result, complete := scanResult(c, ch.Key, it, PageBytes)
	return result.Value, !complete
}

// AllElementsAt is like ElementsAt for a collection of any size, unless it has more than limit elements. It is for a store that serves
// no clients and has no cold values.
func AllElementsAt(c *command.Context, ch *store.Change, limit int) (value []byte, omitted bool) {
	it := c.Item(ch.Key)
	if it.Version != ch.Revision || it.Kind == store.Bloom {
		return nil, true
	}
	if it.Kind == store.Document {
		return bytes.Clone(valuetype.Of(it.Kind).Value(c, ch.Key, it)), false
	}
	elements := valuetype.Of(it.Kind).Open(c, ch.Key, it)
	if elements.Len() > limit {
		return nil, true
	}
	return new(ElementsQuery).fill(newPage(it.Kind, math.MaxInt, math.MaxInt), elements, nil), false
}

const (
	changeFields = 6
	// typeShift is the bit offset of the value's type within the encoded kind of a change.
	typeShift = 4
	// firstChange is the bit of the encoded kind that represents Change.First. It is set only in replies to names-only
	// requests, because versions that do not send those do not understand it.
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

// Changes is a decoded RINGKV.CHANGES reply.
type Changes struct {
	// Revision is the revision up to which all matching changes are included.
	Revision uint64
	Changes  []store.Change // aliases the reply
}

// DecodeChanges decodes a successful RINGKV.CHANGES reply.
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
			Kind: store.ChangeKind(kind & (firstChange - 1)), First: kind&firstChange != 0, Type: store.Kind(kind >> typeShift),
			Revision: number(e[1]), Key: e[2], Value: e[3],
			ExpireAt: int64(number(e[4])), Omitted: string(e[5]) == "1",
		}
		if c.Kind.MovesKeys() {
			c.Into, c.ExpireAt = uint32(c.ExpireAt), 0
		}
		out.Changes = append(out.Changes, c)
	}
	if err != nil {
		return nil, fmt.Errorf("changes: %w", errors.Join(errBadResult, err))
	}
	return out, nil
}

// Compacted reports whether reply is the error for changes that are no longer retained. If so, it returns the oldest
// retained revision.
func Compacted(reply []byte) (oldest uint64, ok bool) { return errorNumber(reply, errCompacted) }

// Ahead reports whether reply is the error for a revision that does not exist yet. If so, it returns the latest
// revision.
func Ahead(reply []byte) (newest uint64, ok bool) { return errorNumber(reply, errAhead) }

func errorNumber(reply []byte, message string) (uint64, bool) {
	digits, ok := strings.CutPrefix(strings.TrimRight(string(reply), "\r\n"), "-"+message)
	n, err := strconv.ParseUint(digits, 10, 64)
	return n, ok && err == nil
}
