package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// The archived log is stored in one directory per hour. Objects are named after their creation time and the node that
// wrote them:
//
//	CLUSTERID/log/2026-12-23T14/03-22.123-NODE.log
//
// An object has one part for each partition that the node led. Integers are little-endian:
//
//	+----------+--------+--------+--------+-------+---------+---------+
//	| RKVTRAIL | format | length | crc32c | index | entries | entries | ...
//	+----------+--------+--------+--------+-------+---------+---------+
//
// format, length and crc32c are 4 bytes each. length and crc32c describe the index, which is a JSON-encoded LogIndex.
// The entries of each part are compressed with zstd:
//
//	+-------+--------+-------+
//	| index | length | batch | ...     index and length are unsigned varints
//	+-------+--------+-------+
//
// Entries without commands are omitted, so indexes within a part need not be consecutive.
const (
	logMagic  = "RKVTRAIL"
	logFormat = 1
	logHeader = 20
	// maxIndexSize is far larger than the index for 16384 partitions.
	maxIndexSize = 16 << 20

	HourLayout      = "2006-01-02T15"
	minuteLayout    = "2006-01-02T15/04"
	TimestampLayout = "2006-01-02T15/04-05.000"
	logSuffix       = ".log"
)

// LogIndex lists the contents of a log object. Its JSON tags are part of the stored format.
type LogIndex struct {
	LogOrigin
	Parts []LogPart `json:"parts"`
	size  int64     // of the stored header and index; set by readIndex
}

// LogOrigin describes the writer of a log object. Releases before 0.4.0 recorded only the version.
type LogOrigin struct {
	Version  string           `json:"version"` // of the binary
	Identity cluster.Identity `json:"identity,omitzero"`
	// After names the latest object of each node that the writer knew to be uploaded. A merged object names none.
	After []string `json:"after,omitempty"`
	// Rollback is the latest that the writer knew of; see history.go.
	Rollback cluster.Millis `json:"rollback,omitempty"`
}

// LogPart describes a contiguous range of a partition's log.
type LogPart struct {
	Partition uint32 `json:"partition"`
	// First and Last are inclusive entry indexes. The part is empty if First > Last.
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	// Term is the term of entry Last. Entries of a higher term supersede entries of a lower one, because a log that is
	// not synced on every write can lose its tail and continue with different entries.
	Term uint64 `json:"term"`
	// Newest is the timestamp of the latest batch up to entry Last, or 0 if that is unknown.
	Newest cluster.Millis `json:"newest,omitempty"`
	// Through is a time such that every write acknowledged before it has an index of at most Last.
	Through cluster.Millis `json:"through"`
	Size    int64          `json:"size"` // compressed size of the entries
	// Children lists the partitions that these entries split off.
	Children []SplitChild `json:"made,omitempty"`
	// Frozen is set if the partition was frozen for a merge by entry Last. Its keys never change afterwards.
	Frozen bool `json:"frozen,omitempty"`
}

func (p *LogPart) lastEntry() EntryID { return EntryID{p.Last, p.Term, p.Newest} }

// SplitChild is a partition created by a split. Its log starts after InitialIndex.
type SplitChild struct {
	Partition uint32         `json:"partition"`
	At        cluster.Millis `json:"at"`
}

// InitialIndex is the index of a new partition's initial state. No log contains an entry for it.
const InitialIndex = 1

// LogDir returns the prefix of a cluster's log objects.
func LogDir(clusterID string) string { return clusterID + "/log/" }

// LogBuilder builds a log object. For each partition, call Begin, then Add for each entry, then End.
type LogBuilder struct {
	parts      []LogPart
	compressed bytes.Buffer
	encoder    *zstd.Encoder
	partStart  int // offset of the current part in compressed
	newest     cluster.Millis
	size       int
}

// NewLogBuilder returns an empty LogBuilder.
func NewLogBuilder() (*LogBuilder, error) {
	encoder, err := newEncoder(nil, compressionWindow)
	return &LogBuilder{encoder: encoder}, err
}

// Begin starts a partition's part at index first.
func (lb *LogBuilder) Begin(partition uint32, first uint64) {
	lb.parts = append(lb.parts, LogPart{Partition: partition, First: first})
	lb.partStart, lb.newest = lb.compressed.Len(), 0
	lb.encoder.Reset(&lb.compressed)
}

// Add adds a committed entry that has commands.
func (lb *LogBuilder) Add(index uint64, payload []byte) error {
	b, err := batch.Decode(payload)
	if err != nil {
		return fmt.Errorf("entry %d: %w", index, err)
	}
	lb.newest = cluster.Millis(b.Now)
	if into, ok := command.SplitChild(b); ok {
		p := &lb.parts[len(lb.parts)-1]
		p.Children = append(p.Children, SplitChild{into, lb.newest})
	}
	m := command.MergeOf(b)
	if m != nil && m.Step == command.MergeFreeze {
		lb.MarkFrozen()
	}
	head := binary.AppendUvarint(binary.AppendUvarint(nil, index), uint64(len(payload)))
	lb.size += len(head) + len(payload)
	if _, err := lb.encoder.Write(head); err != nil {
		return err
	}
	_, err = lb.encoder.Write(payload)
	return err
}

// MarkFrozen sets LogPart.Frozen in the current part.
func (lb *LogBuilder) MarkFrozen() { lb.parts[len(lb.parts)-1].Frozen = true }

// End finishes the current part at the given index and term. through is the leader's value for LogPart.Through, or 0 if
// the log has further entries that were not added.
func (lb *LogBuilder) End(last, term uint64, through cluster.Millis) error {
	p := &lb.parts[len(lb.parts)-1]
	p.Last, p.Term, p.Through, p.Newest = last, term, through, lb.newest
	if lb.newest == 0 { // without entries, not even an empty zstd frame is written
		return nil
	}
	if through == 0 {
		p.Through = lb.newest - 1 // a partition's timestamps never decrease, but may repeat
	}
	err := lb.encoder.Close()
	p.Size = int64(lb.compressed.Len() - lb.partStart)
	return err
}

// KeepThrough raises Through and Newest of the part just ended to those of previous, if it continues that part. A former leader cannot
// prove a later time. Without this, the loss of an object that has only a time and no entries would shorten the log and leave no gap.
func (lb *LogBuilder) KeepThrough(previous LogPart) {
	if p := &lb.parts[len(lb.parts)-1]; p.First == previous.Last+1 && p.Term >= previous.Term {
		p.Through, p.Newest = max(p.Through, previous.Through), cmp.Or(p.Newest, previous.Newest)
	}
}

// Size returns the uncompressed size of the entries in bytes.
func (lb *LogBuilder) Size() int { return lb.size }

// Parts returns the parts added so far.
func (lb *LogBuilder) Parts() []LogPart { return lb.parts }

// Put uploads the object under a name derived from node and now, and returns that name.
func (lb *LogBuilder) Put(ctx context.Context, b bucket.Bucket, clusterID, node string, origin LogOrigin, now time.Time) (string, error) {
	name, oldest := LogName(clusterID, node, now), cluster.MillisOf(now)-MaxSkewMillis // older objects are from nodes that have stopped
	origin.After = slices.DeleteFunc(slices.Clone(origin.After), func(other string) bool { return timeInName(other) < oldest })
	return name, PutLog(ctx, b, name, LogIndex{LogOrigin: origin, Parts: lb.parts}, &lb.compressed)
}

// LogName returns the name of the log object that a node archives at the time now.
func LogName(clusterID, node string, now time.Time) string {
	return LogDir(clusterID) + now.UTC().Format(TimestampLayout) + "-" + node + logSuffix
}

// PutLog stores a log object. entries yields the compressed parts, in the order of the index.
func PutLog(ctx context.Context, b bucket.Bucket, name string, index LogIndex, entries io.Reader) error {
	head, err := encodeIndex(index)
	if err != nil {
		return err
	}
	return b.Put(ctx, name, io.MultiReader(bytes.NewReader(head), entries))
}

// encodeIndex returns the part of a log object that precedes the entries.
func encodeIndex(index LogIndex) ([]byte, error) {
	content, err := json.Marshal(index)
	if err != nil {
		return nil, err
	}
	head := append(make([]byte, 0, logHeader+len(content)), logMagic...)
	head = binary.LittleEndian.AppendUint32(head, logFormat)
	head = binary.LittleEndian.AppendUint32(head, uint32(len(content)))
	head = binary.LittleEndian.AppendUint32(head, crc32.Checksum(content, castagnoli))
	return append(head, content...), nil
}

// OpenLog returns a log object's index and a reader for its entries, which the caller must close.
func OpenLog(ctx context.Context, b bucket.Bucket, name string) (*LogIndex, io.ReadCloser, error) {
	r, err := b.Get(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	index, err := readIndex(r)
	if err == nil && isOfLaterHistory(b, index.LogOrigin) {
		err = ErrBadLog
	}
	if err != nil {
		_ = r.Close()
		return nil, nil, fmt.Errorf("%s: %w", name, err)
	}
	index.dropFutureClaims(name)
	return index, r, nil
}

// ErrBadLog is wrapped by the errors about an unreadable log object.
var ErrBadLog = errors.New("the object is corrupt or is not an archived log")

func readIndex(r io.Reader) (*LogIndex, error) {
	head := make([]byte, logHeader)
	if _, err := io.ReadFull(r, head); err != nil {
		return nil, truncatedAsBadLog(err)
	}
	format, length := binary.LittleEndian.Uint32(head[8:]), binary.LittleEndian.Uint32(head[12:])
	switch {
	case string(head[:8]) != logMagic || length > maxIndexSize || format > math.MaxUint8: // the checksum does not cover the format
		return nil, ErrBadLog
	case format > logFormat:
		return nil, &cluster.BackupProblem{Reason: cluster.BackupTooNew, Message: fmt.Sprintf(
			"the archived log has format %d, but this version supports up to %d: use the version that wrote it, or a newer one",
			format, logFormat)}
	}
	content := make([]byte, length)
	if _, err := io.ReadFull(r, content); err != nil {
		return nil, truncatedAsBadLog(err)
	}
	index := &LogIndex{size: logHeader + int64(length)}
	if crc32.Checksum(content, castagnoli) != binary.LittleEndian.Uint32(head[16:]) || json.Unmarshal(content, index) != nil {
		return nil, ErrBadLog
	}
	return index, nil
}

// truncatedAsBadLog maps a premature EOF to ErrBadLog, to distinguish a truncated object from a transient read error.
func truncatedAsBadLog(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return ErrBadLog
	}
	return err
}

// hourOf returns the name of the hour directory for t.
func hourOf(t cluster.Millis) string { return time.UnixMilli(int64(t)).UTC().Format(HourLayout) }

// MergedSuffix is the name suffix of objects produced by merging.
const MergedSuffix = "-merged" + logSuffix

// frozenThrough is the time up to which the log of a frozen partition is complete, since its keys never change again.
const frozenThrough = math.MaxInt64 / 2
