package backup

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/ringkv/ringkv/internal/kv/bucket"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
)

// The archived log lies in objects that are called after the time when they were written and who
// wrote them, in a folder for each hour:
//
//	CLUSTERID/log/2026-12-23T14/03-22.123-NODE.log
//
// An object has a part for each partition that the node led, little endian:
//
//	+----------+--------+--------+--------+-------+---------+---------+
//	| RKVTRAIL | format | length | crc32c | index | entries | entries | ...
//	+----------+--------+--------+--------+-------+---------+---------+
//
// format, length and crc32c are 4 bytes; the last two are of the index, a logIndex as JSON. The
// entries of each part are packed with zstd:
//
//	+-------+--------+-------+
//	| index | length | batch | ...     index and length are unsigned varints
//	+-------+--------+-------+
//
// Entries without commands are left out, so indexes may jump within a part.
const (
	logMagic  = "RKVTRAIL"
	logFormat = 1
	logHeader = 20
	// largestIndex is far more than one of 16384 partitions needs.
	largestIndex = 16 << 20

	hourLayout   = "2006-01-02T15"
	minuteLayout = "2006-01-02T15/04"
	momentLayout = "2006-01-02T15/04-05.000"
	logSuffix    = ".log"
)

// logIndex says what is in an object. Its field tags are a format.
type logIndex struct {
	Version string    `json:"version"` // of the build that wrote it
	Parts   []LogPart `json:"parts"`
}

// LogPart is a stretch of a partition's log.
type LogPart struct {
	Partition uint32 `json:"partition"`
	// First and Last are the entries that it covers. There are none if First is above Last.
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	// Term is that of the entry Last. Entries of a lower term give way to those of a higher one: a
	// log that is not synced at once can lose its end, and go on with others.
	Term uint64 `json:"term"`
	// Through is a moment: whatever was acknowledged before it is in the log up to Last.
	Through cluster.Millis `json:"through"`
	Size    int64          `json:"size"` // of the entries, packed
	// Made are the partitions that its entries have split from this one.
	Made []Made `json:"made,omitempty"`
}

// Made is a partition that has come to be by a split. Its log begins behind the first entry.
type Made struct {
	Partition uint32         `json:"partition"`
	At        cluster.Millis `json:"at"`
}

// beforeLog is the index of the entry with which a partition begins, and which is in no log.
const beforeLog = 1

func logFolder(clusterID string) string { return clusterID + "/log/" }

// Shipment is a log object in the making. Begin, Add and End follow each other for each partition.
type Shipment struct {
	parts  []LogPart
	packed bytes.Buffer
	packer *zstd.Encoder
	begun  int // where the part begins in packed
	newest cluster.Millis
	size   int
}

// NewShipment returns an empty one.
func NewShipment() (*Shipment, error) {
	packer, err := newPacker(nil)
	return &Shipment{packer: packer}, err
}

// Begin starts the part of a partition with the entry first.
func (s *Shipment) Begin(partition uint32, first uint64) {
	s.parts = append(s.parts, LogPart{Partition: partition, First: first})
	s.begun, s.newest = s.packed.Len(), 0
	s.packer.Reset(&s.packed)
}

// Add adds a committed entry that has commands.
func (s *Shipment) Add(index uint64, batch []byte) error {
	b, err := command.DecodeBatch(batch)
	if err != nil {
		return fmt.Errorf("entry %d: %w", index, err)
	}
	s.newest = cluster.Millis(b.Now)
	if into, ok := b.Into(); ok {
		p := &s.parts[len(s.parts)-1]
		p.Made = append(p.Made, Made{into, s.newest})
	}
	head := binary.AppendUvarint(binary.AppendUvarint(nil, index), uint64(len(batch)))
	s.size += len(head) + len(batch)
	if _, err := s.packer.Write(head); err != nil {
		return err
	}
	_, err = s.packer.Write(batch)
	return err
}

// End ends a part with the entry last, which has a term. through is the leader's word (see LogPart), or 0 if there are
// more entries that are not in the shipment.
func (s *Shipment) End(last, term uint64, through cluster.Millis) error {
	p := &s.parts[len(s.parts)-1]
	p.Last, p.Term, p.Through = last, term, through
	if s.newest == 0 { // no entries: then nothing is written, not even an empty frame
		return nil
	}
	if through == 0 {
		p.Through = s.newest - 1 // times do not go back within a partition, but may stand still
	}
	err := s.packer.Close()
	p.Size = int64(s.packed.Len() - s.begun)
	return err
}

// Size returns how many bytes of entries there are in it, unpacked.
func (s *Shipment) Size() int { return s.size }

// Parts returns what it has.
func (s *Shipment) Parts() []LogPart { return s.parts }

// Put writes the object, which node has made now.
func (s *Shipment) Put(ctx context.Context, b bucket.Bucket, clusterID, node, version string, now time.Time) error {
	return putLog(ctx, b, logName(clusterID, node, now), logIndex{Version: version, Parts: s.parts}, &s.packed)
}

func logName(clusterID, node string, now time.Time) string {
	return logFolder(clusterID) + now.UTC().Format(momentLayout) + "-" + node + logSuffix
}

func putLog(ctx context.Context, b bucket.Bucket, name string, index logIndex, entries io.Reader) error {
	content, err := json.Marshal(index)
	if err != nil {
		return err
	}
	head := append(make([]byte, 0, logHeader+len(content)), logMagic...)
	head = binary.LittleEndian.AppendUint32(head, logFormat)
	head = binary.LittleEndian.AppendUint32(head, uint32(len(content)))
	head = binary.LittleEndian.AppendUint32(head, crc32.Checksum(content, castagnoli))
	return b.Put(ctx, name, io.MultiReader(bytes.NewReader(append(head, content...)), entries))
}

// openLog returns what is in a log object, and its entries. It must be closed.
func openLog(ctx context.Context, b bucket.Bucket, name string) (*logIndex, io.ReadCloser, error) {
	r, err := b.Get(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	index, err := readIndex(r)
	if err != nil {
		_ = r.Close()
		return nil, nil, fmt.Errorf("%s: %w", name, err)
	}
	return index, r, nil
}

var errBadLog = errors.New("the object is corrupt or is not an archived log")

func readIndex(r io.Reader) (*logIndex, error) {
	head := make([]byte, logHeader)
	if _, err := io.ReadFull(r, head); err != nil {
		return nil, notWritten(err)
	}
	format, length := binary.LittleEndian.Uint32(head[8:]), binary.LittleEndian.Uint32(head[12:])
	switch {
	case string(head[:8]) != logMagic || length > largestIndex:
		return nil, errBadLog
	case format > logFormat:
		return nil, &cluster.BackupProblem{Reason: cluster.BackupTooNew, Message: fmt.Sprintf(
			"the archived log has format %d, but this version supports up to %d: use the version that wrote it, or a newer one",
			format, logFormat)}
	}
	content := make([]byte, length)
	if _, err := io.ReadFull(r, content); err != nil {
		return nil, notWritten(err)
	}
	index := &logIndex{}
	if crc32.Checksum(content, castagnoli) != binary.LittleEndian.Uint32(head[16:]) || json.Unmarshal(content, index) != nil {
		return nil, errBadLog
	}
	return index, nil
}

// notWritten tells an object that is too short from one that cannot be read now.
func notWritten(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errBadLog
	}
	return err
}

// hourOf returns the folder's name of the hour that a moment is in.
func hourOf(t cluster.Millis) string { return time.UnixMilli(int64(t)).UTC().Format(hourLayout) }

// mergedSuffix ends the names of objects that were put together from others.
const mergedSuffix = "-merged" + logSuffix
