package standby

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// The clusters send each other two messages, either to the HTTP port or as objects in the recipient's backup location:
//
//	CLUSTERID/standby/reports/        the Reports to that cluster; see reports.go
//	CLUSTERID/standby/timeline.json   the Timeline that has replaced that cluster as the primary
//
// CLUSTERID/standby/successor-N.json names the standby that has claimed timeline N from that cluster; see succession.go.
// CLUSTERID/standby/timeline-N.json is a lasting copy of timeline N, which has replaced that cluster; see history.go.
// CLUSTERID/standby/checks/ has objects without a meaning; see bucket_check.go.
//
// Everything that a primary has to tell its standby is in the points in its log. The JSON tags are part of the stored format.
const (
	legacyReportObject = "/standby/report.json"
	timelineObject     = backup.TimelineObject
	// maxMessageBytes is far more than a timeline of 16,384 partitions needs.
	maxMessageBytes = 8 << 20
)

// Report tells a primary about its standby or its predecessor.
type Report struct {
	// From is empty if the standby is still being created.
	From     string              `json:"from,omitempty"`
	To       string              `json:"to"`
	Sent     cluster.Millis      `json:"sent"`
	Role     cluster.ClusterRole `json:"role"`
	Timeline uint64              `json:"timeline,omitempty"`
	// Format is the sender's log format.
	Format int `json:"format,omitempty"`
	// Point is the ID of the standby's consistent point, and PointTime its time.
	Point     string         `json:"point,omitempty"`
	PointTime cluster.Millis `json:"pointTime,omitempty"`
	// Seed is the name of the snapshot from which the standby was created, or has last taken a copy.
	Seed    string  `json:"seed,omitempty"`
	Request Request `json:"request,omitzero"`
	// Problem says why the standby does not follow.
	Problem string `json:"problem,omitempty"`
	// Copying is set while the standby takes a new copy. It reads no log meanwhile, but needs it afterwards.
	Copying bool `json:"copying,omitempty"`
}

// Request asks the primary for an Answer. It is repeated in every report until that arrives.
type Request struct {
	ID   string      `json:"id"`
	Kind requestKind `json:"kind"`
	// After is the ID of a recent point, which shows that a request for a switchover is not an old one.
	After string `json:"after,omitempty"`
	// Probe makes the primary refuse a request for a point unless it could follow the standby after a switchover.
	Probe bool `json:"probe,omitempty"`
}

type requestKind string

const (
	requestPoint      requestKind = "point"
	requestVerify     requestKind = "verify"
	requestSwitchover requestKind = "switchover"
	requestBackup     requestKind = "backup" // has no answer
)

// LogRequest asks a primary, or one of its nodes, for log entries.
type LogRequest struct {
	From     string `json:"from,omitempty"`
	To       string `json:"to,omitempty"`
	Timeline uint64 `json:"timeline,omitempty"`
	// After has the last entry that the standby has read of each partition that it needs.
	After map[uint32]Position `json:"after,omitempty"`
	// Confirmed has the indexes up to which the standby no longer needs the entries.
	Confirmed map[uint32]uint64 `json:"confirmed,omitempty"`
	// Seen, if set, delays the reply for a moment unless the primary has logged a point other than this one.
	Seen string `json:"seen,omitempty"`
}

// LogReply is the reply to a LogRequest.
type LogReply struct {
	Objects [][]byte `json:"objects,omitempty"` // in the format of the archived log
	More    bool     `json:"more,omitempty"`    // they do not reach the end of the log
	// Sizes replaces Objects in transit; see serveLogReply.
	Sizes []int `json:"sizes,omitempty"`
	// Missing lists the partitions whose next entries are not available, and Diverged those in which the requested entry has been
	// replaced.
	Missing  []uint32 `json:"missing,omitempty"`
	Diverged []uint32 `json:"diverged,omitempty"`
	// Latest is the ID of the last point that the primary had logged.
	Latest string `json:"latest,omitempty"`
	// Rival is set, instead of all other fields, if the primary has accepted another standby. It is the ID of that one.
	Rival string `json:"rival,omitempty"`
}

// seedRequest asks a primary for the snapshot from which a standby starts, or for one of its partitions.
type seedRequest struct {
	Name      string `json:"name,omitempty"` // empty for a new snapshot
	Partition uint32 `json:"partition,omitempty"`
}

// Notice is what the active manager tells the other nodes.
type Notice struct {
	// Status is nil if the cluster has never had a standby.
	Status *cluster.StandbyStatus `json:"status,omitempty"`
	// Checked is set once the manager has looked for a successor or has given up, and once the partitions are fenced if it found one.
	Checked bool `json:"checked,omitempty"`
	// Lease is how much longer cluster.Settings.MaxLossSeconds allows writes.
	Lease time.Duration `json:"lease,omitempty"`
	// FormatLimit is as in cluster.NodeStatus.
	FormatLimit int `json:"formatLimit,omitempty"`
	// KeepLog is set if a standby may be about to read the log directly.
	KeepLog bool `json:"keepLog,omitempty"`
	// Copying is Report.Copying of a standby that keeps reporting.
	Copying bool `json:"copying,omitempty"`
}

func getObject(ctx context.Context, b bucket.Bucket, name string) ([]byte, error) {
	r, err := b.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(io.LimitReader(r, maxMessageBytes))
}

// getMessage returns nil if there is no such object.
func getMessage[T any](ctx context.Context, b bucket.Bucket, name string) (*T, error) {
	content, err := getObject(ctx, b, name)
	if errors.Is(err, bucket.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	message := new(T)
	if err := json.Unmarshal(content, message); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return message, nil
}
