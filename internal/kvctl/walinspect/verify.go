package walinspect

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
	"github.com/ringkv/ringkv/internal/units"
)

// Report is the result of verifying a log.
type Report struct {
	OK        bool   `json:"ok"`
	NodeID    string `json:"nodeID"`
	Segments  int    `json:"segments"`
	Records   int    `json:"records"`
	Entries   int    `json:"entries"`
	Commands  int    `json:"commands"`
	Replicas  int    `json:"replicas"` // recoverable replicas
	Snapshots int    `json:"snapshots"`
	// Clean is true if the log was closed cleanly.
	Clean   bool                   `json:"clean"`
	Torn    *Region                `json:"torn,omitempty"` // an incomplete write at the end
	Damage  []Region               `json:"damage,omitempty"`
	Refused []QuarantinedPartition `json:"refused,omitempty"`
	// Undecodable lists the entries that have a valid checksum but cannot be decoded.
	Undecodable []string `json:"undecodable,omitempty"`
	// Unaccounted is the number of lost records whose partition is unknown; see wal.Recovery.
	Unaccounted int64  `json:"unaccounted,omitempty"`
	NodeState   string `json:"nodeState,omitempty"` // why the node's own state may be stale
}

// Region is a byte range in the log.
type Region struct {
	Segment uint64 `json:"segment"`
	Offset  int64  `json:"offset"`
	Bytes   int64  `json:"bytes,omitempty"` // 0 if unknown
	Reason  string `json:"reason,omitempty"`
}

func regionOf(d *wal.Damage) Region { return Region{d.Segment, d.Offset, d.Bytes, d.Reason} }

// describe formats a region that is damaged or, if torn is set, an incomplete write at the end of the log.
func (r Region) describe(torn bool) string {
	text := fmt.Sprintf("segment %d offset %d", r.Segment, r.Offset)
	if r.Bytes > 0 {
		text += fmt.Sprintf(", %d bytes", r.Bytes)
	}
	if torn {
		return text + ": the end of the log, " + r.Reason
	}
	return text + ": damaged, " + r.Reason
}

// QuarantinedPartition is a partition that the node would not load because it may have lost data.
type QuarantinedPartition struct {
	Partition uint32 `json:"partition"`
	Segment   uint64 `json:"segment"`
	Offset    int64  `json:"offset"`
	Reason    string `json:"reason"`
}

// Verify runs the same recovery as a starting node, without modifying the log, and counts the log's contents.
func (l *Log) Verify() (*Report, error) {
	recovery, err := wal.Verify(wal.Options{FS: vfs.OS{}, Dir: l.dir, SnapshotDir: filepath.Join(filepath.Dir(l.dir), "snapshots")})
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, fmt.Errorf("%s is in use: stop the node first", l.dir)
	}
	if err != nil {
		return nil, err
	}
	v := &Report{
		NodeID: recovery.NodeID, Clean: recovery.Clean, Unaccounted: recovery.Unaccounted, Replicas: len(recovery.Replicas),
	}
	if c := recovery.TornTail; c != nil {
		v.Torn = &Region{c.Segment, c.Offset, c.Bytes, "an incomplete write or its remains"}
	}
	for _, d := range recovery.Damage {
		v.Damage = append(v.Damage, regionOf(&d))
	}
	if err := v.count(l); err != nil {
		return nil, err
	}
	for _, r := range recovery.Replicas {
		if r.Snapshot != nil && r.Snapshot.File != "" { // an empty initial snapshot has no file
			v.Snapshots++
		}
	}
	for _, p := range slices.Sorted(maps.Keys(recovery.Quarantined)) {
		r := recovery.Quarantined[p]
		v.Refused = append(v.Refused, QuarantinedPartition{p, r.Segment, r.Offset, r.Reason})
	}
	if recovery.MetaStale != nil {
		v.NodeState = fmt.Sprintf("segment %d offset %d: %s", recovery.MetaStale.Segment, recovery.MetaStale.Offset, recovery.MetaStale.Reason)
	}
	v.OK = len(v.Damage)+len(v.Refused)+len(v.Undecodable) == 0 && v.Unaccounted == 0 && v.NodeState == ""
	return v, nil
}

// count scans all records and fills in the totals.
func (v *Report) count(l *Log) error {
	segments := map[uint64]bool{}
	for item, err := range wal.Dump(vfs.OS{}, l.dir) {
		switch {
		case err != nil:
			return err
		case item.Damage != nil:
			continue // already classified by recovery
		}
		r := &item.Record
		l.reached(r.Segment)
		v.Records++
		segments[r.Segment] = true
		if r.Type == wal.TypeEntry {
			v.Entries++
		}
		lines, err := commandLines(r)
		if err != nil {
			v.Undecodable = append(v.Undecodable, fmt.Sprintf("%s: %v", recordPosition(r), err))
		}
		v.Commands += len(lines)
	}
	v.Segments = len(segments)
	return nil
}

// Print writes the report as text.
func (v *Report) Print(w io.Writer) {
	fmt.Fprintf(w, "node %s: %s, %s, %s with %s, %s, %s\n", v.NodeID, units.Plural(v.Segments, "segment"), units.Plural(v.Records, "record"),
		units.Plural(v.Entries, "entry"), units.Plural(v.Commands, "command"), units.Plural(v.Replicas, "replica"),
		units.Plural(v.Snapshots, "snapshot"))
	if v.Torn != nil {
		fmt.Fprintf(w, "segment %d offset %d, %d bytes: the end of the log, %s\n", v.Torn.Segment, v.Torn.Offset, v.Torn.Bytes, v.Torn.Reason)
	}
	for _, d := range v.Damage {
		fmt.Fprintln(w, d.describe(false))
	}
	for _, text := range v.Undecodable {
		fmt.Fprintln(w, text)
	}
	for _, r := range v.Refused {
		fmt.Fprintf(w, "partition %d cannot be loaded: segment %d offset %d: %s\n", r.Partition, r.Segment, r.Offset, r.Reason)
	}
	if v.NodeState != "" {
		fmt.Fprintln(w, "the node's own state may be stale:", v.NodeState)
	}
	if v.Unaccounted > 0 {
		fmt.Fprintf(w, "%s lost, from unknown partitions\n", units.Plural(v.Unaccounted, "record"))
	}
	switch {
	case v.OK:
		fmt.Fprintln(w, "no damage")
	case len(v.Refused) > 0 || v.Unaccounted > 0 || v.NodeState != "":
		fmt.Fprintln(w, "DAMAGED: when the node starts, it rebuilds the affected partitions from other replicas")
	default:
		fmt.Fprintln(w, "DAMAGED, but nothing that is still needed is lost")
	}
}
