package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
)

// backupTimeout bounds a backup request. The backup location may be slow to respond.
const backupTimeout = 30 * time.Second

// nodeBackups sends backup requests to any node that responds, since every node forwards them. It is not safe for
// concurrent use.
type nodeBackups struct {
	target  Target
	nodes   []string      // responding nodes; nil means observe first
	timeout time.Duration // replaces backupTimeout
}

// NodeBackups returns a BackupAdmin that sends its requests to the nodes of t.
func NodeBackups(t Target) cluster.BackupAdmin { return &nodeBackups{target: t} }

// BackupsStatus implements cluster.BackupAdmin.
func (b *nodeBackups) BackupsStatus(ctx context.Context) (s *cluster.BackupsStatus, err error) {
	err = b.callAny(ctx, true, func(ctx context.Context, c *admin.Client) (err error) {
		s, err = c.BackupsStatus(ctx)
		return err
	})
	return s, err
}

// StartBackup implements cluster.BackupAdmin.
func (b *nodeBackups) StartBackup(ctx context.Context, r cluster.StartBackup) (p *cluster.BackupProgress, err error) {
	err = b.callAny(ctx, false, func(ctx context.Context, c *admin.Client) (err error) {
		p, err = c.StartBackup(ctx, r)
		return err
	})
	return p, err
}

// VerifyBackup implements cluster.BackupAdmin.
func (b *nodeBackups) VerifyBackup(ctx context.Context, r cluster.NamedBackup) (p *cluster.BackupProgress, err error) {
	err = b.callAny(ctx, false, func(ctx context.Context, c *admin.Client) (err error) {
		p, err = c.VerifyBackup(ctx, r)
		return err
	})
	return p, err
}

// DeleteBackup implements cluster.BackupAdmin.
func (b *nodeBackups) DeleteBackup(ctx context.Context, r cluster.NamedBackup) error {
	return b.callAny(ctx, false, func(ctx context.Context, c *admin.Client) error { return c.DeleteBackup(ctx, r) })
}

// FindBackup implements cluster.BackupAdmin.
func (b *nodeBackups) FindBackup(ctx context.Context, r cluster.RestoreRequest) (f *cluster.FoundBackup, err error) {
	err = b.callAny(ctx, true, func(ctx context.Context, c *admin.Client) (err error) {
		f, err = c.FindBackup(ctx, r)
		return err
	})
	return f, err
}

// callAny tries the nodes in turn until one responds. A request that may have reached a node is retried only if it is
// idempotent and failed with a transport error.
func (b *nodeBackups) callAny(ctx context.Context, idempotent bool, call func(context.Context, *admin.Client) error) error {
	if b.nodes == nil {
		o, err := b.target.Observe(ctx)
		if err != nil {
			return err
		}
		b.selectNodes(o)
	}
	err := fmt.Errorf("%w: no node responds", ErrUnreachable)
	for _, node := range b.nodes {
		var maybeSent bool
		if maybeSent, err = b.callNode(ctx, node, call); err == nil {
			return nil
		}
		if maybeSent && (!idempotent || !isTransportError(err)) {
			break
		}
	}
	b.nodes = nil // observe again next time
	return trimSentinel(err)
}

// sentinelErrors are the machine-readable error kinds that nodes return.
var sentinelErrors = []error{cluster.ErrConflict, cluster.ErrInvalid, cluster.ErrNotFound, cluster.ErrNotLeader, cluster.ErrWrongCluster}

// isBackupAPIError reports whether err is a node's response.
func isBackupAPIError(err error) bool {
	_, problem := errors.AsType[*cluster.BackupProblem](err)
	return problem || slices.ContainsFunc(sentinelErrors, func(kind error) bool { return errors.Is(err, kind) })
}

// trimSentinel removes the trailing sentinel from an error's message. The result still wraps err.
func trimSentinel(err error) error {
	for _, kind := range sentinelErrors {
		if text, ok := strings.CutSuffix(err.Error(), ": "+kind.Error()); ok {
			return &messageError{text, err}
		}
	}
	return err
}

type messageError struct {
	text  string
	cause error
}

func (e *messageError) Error() string { return e.text }
func (e *messageError) Unwrap() error { return e.cause }

// selectNodes records which of the observed nodes to send requests to.
func (b *nodeBackups) selectNodes(o *Observation) {
	for i := range o.Nodes {
		if o.Nodes[i].Status != nil {
			b.nodes = append(b.nodes, o.Nodes[i].Name)
		}
	}
}

// callNode calls one node. maybeSent is false if the request certainly did not reach it.
func (b *nodeBackups) callNode(
	ctx context.Context, node string, call func(context.Context, *admin.Client) error,
) (maybeSent bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(b.timeout, backupTimeout))
	defer cancel()
	err = CallNode(ctx, b.target, node, func(c *admin.Client) error {
		err := call(ctx, c)
		dial, ok := errors.AsType[*net.OpError](err)
		maybeSent = !ok || dial.Op != "dial"
		return err
	})
	return maybeSent, err
}

// isTransportError reports whether err is a connection failure rather than a node's response.
func isTransportError(err error) bool {
	_, ok := errors.AsType[*url.Error](err)
	return ok
}

// Backups returns the backup status of an observed cluster, or nil if no node provides it.
func Backups(ctx context.Context, t Target, o *Observation) *cluster.BackupsStatus {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	b := &nodeBackups{target: t}
	if b.selectNodes(o); b.nodes == nil {
		return nil
	}
	s, err := b.BackupsStatus(ctx)
	if err != nil {
		return nil
	}
	return s
}

// NewestBackup returns the newest backup that is complete and not known to be damaged, or nil.
func NewestBackup(s *cluster.BackupsStatus) *cluster.Backup {
	for i := range s.Backups {
		if b := &s.Backups[i]; !b.Incomplete && b.Damage == "" {
			return b
		}
	}
	return nil
}

var errNotListed = errors.New("the backup location has not been read yet")

// CheckListed returns an error if the cluster does not know which backups its location has, as after a restart during an outage.
func CheckListed(s *cluster.BackupsStatus) error {
	switch {
	case s.ListedAt != 0 || len(s.Backups) > 0 || s.Settings.Location.URL == "":
		return nil
	case s.Problem != nil:
		return fmt.Errorf("%w: %w", errNotListed, s.Problem)
	}
	return errNotListed
}

// DescribeRestorable summarizes the latest restore point and the last verification in one line: "restorable up to
// 14:02:51, verified on Sunday".
func DescribeRestorable(s *cluster.BackupsStatus, now time.Time) string {
	if CheckListed(s) != nil {
		return errNotListed.Error()
	}
	b := NewestBackup(s)
	if b == nil {
		return "no backups yet"
	}
	text := "restorable up to " + FormatTime(max(b.Taken, b.RestorableTo), now)
	var verified cluster.Millis
	for _, b := range s.Backups {
		if b.Damage == "" && b.LogDamage == "" {
			verified = max(verified, b.Verified)
		}
	}
	if verified == 0 {
		return text + ", never verified"
	}
	return text + ", verified " + formatDay(verified, now)
}

// FormatTime formats m in the time zone of now, omitting the date if it is today: "14:02:51" or "2026-12-21 14:02".
func FormatTime(m cluster.Millis, now time.Time) string {
	t := time.UnixMilli(int64(m)).In(now.Location())
	if daysApart(t, now) == 0 {
		return t.Format(time.TimeOnly)
	}
	return t.Format("2006-01-02 15:04")
}

// formatDay formats the day of m relative to now: "today", "on Sunday" or "on 2026-12-01".
func formatDay(m cluster.Millis, now time.Time) string {
	t := time.UnixMilli(int64(m)).In(now.Location())
	switch days := daysApart(t, now); {
	case days == 0:
		return "today"
	case days > 0 && days < 7:
		return "on " + t.Weekday().String()
	}
	return "on " + t.Format(time.DateOnly)
}

// daysApart returns the number of calendar days from t to now.
func daysApart(t, now time.Time) int {
	midnight := func(t time.Time) time.Time { return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC) }
	return int(midnight(now).Sub(midnight(t)) / (24 * time.Hour))
}
