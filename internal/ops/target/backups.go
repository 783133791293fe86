package target

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/rpc"
)

// backupTimeout bounds a request about backups: the place may be slow to answer.
const backupTimeout = 30 * time.Second

// nodeBackups are the backups of a cluster through whichever node answers: any passes
// requests on. It is not safe for concurrent use.
type nodeBackups struct {
	target Target
	nodes  []string // that answered; nil: look which do
	old    bool     // they run a build without backups
}

// NodeBackups returns what the nodes of a cluster know and do about its backups.
func NodeBackups(t Target) cluster.BackupAdmin { return &nodeBackups{target: t} }

// BackupsStatus implements cluster.BackupAdmin.
func (b *nodeBackups) BackupsStatus(ctx context.Context) (s *cluster.BackupsStatus, err error) {
	err = b.ask(ctx, true, func(ctx context.Context, c *rpc.Client) (err error) {
		s, err = c.BackupsStatus(ctx)
		return err
	})
	return s, err
}

// StartBackup implements cluster.BackupAdmin.
func (b *nodeBackups) StartBackup(ctx context.Context, r cluster.StartBackup) (p *cluster.BackupProgress, err error) {
	err = b.ask(ctx, false, func(ctx context.Context, c *rpc.Client) (err error) {
		p, err = c.StartBackup(ctx, r)
		return err
	})
	return p, err
}

// VerifyBackup implements cluster.BackupAdmin.
func (b *nodeBackups) VerifyBackup(ctx context.Context, r cluster.NamedBackup) (p *cluster.BackupProgress, err error) {
	err = b.ask(ctx, false, func(ctx context.Context, c *rpc.Client) (err error) {
		p, err = c.VerifyBackup(ctx, r)
		return err
	})
	return p, err
}

// DeleteBackup implements cluster.BackupAdmin.
func (b *nodeBackups) DeleteBackup(ctx context.Context, r cluster.NamedBackup) error {
	return b.ask(ctx, false, func(ctx context.Context, c *rpc.Client) error { return c.DeleteBackup(ctx, r) })
}

// FindBackup implements cluster.BackupAdmin.
func (b *nodeBackups) FindBackup(ctx context.Context, r cluster.RestoreWish) (f *cluster.FoundBackup, err error) {
	err = b.ask(ctx, true, func(ctx context.Context, c *rpc.Client) (err error) {
		f, err = c.FindBackup(ctx, r)
		return err
	})
	return f, err
}

// ask calls one node after the other until one answers. What changes nothing may be asked
// again where a connection broke off.
func (b *nodeBackups) ask(ctx context.Context, again bool, call func(context.Context, *rpc.Client) error) error {
	if b.nodes == nil {
		o, err := b.target.Observe(ctx)
		if err != nil {
			return err
		}
		b.see(o)
	}
	err := fmt.Errorf("%w: no node responds", ErrUnreachable)
	for _, node := range b.nodes {
		var heard bool
		if heard, err = b.askNode(ctx, node, call); err == nil {
			return nil
		}
		if heard && (!again || !broken(err)) {
			break
		}
	}
	b.nodes = nil // others may be there now
	if b.old && !answered(err) {
		return fmt.Errorf("%w: the nodes may be running a version without backup support: upgrade them (%w)", ErrRefused, err)
	}
	return inWords(err)
}

// kinds are the errors of nodes that say to programs what others say to people.
var kinds = []error{cluster.ErrConflict, cluster.ErrInvalid, cluster.ErrNotFound, cluster.ErrNotLeader, cluster.ErrWrongCluster}

// answered tells whether an error is what a node that knows backups says.
func answered(err error) bool {
	_, problem := errors.AsType[*cluster.BackupProblem](err)
	return problem || slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// inWords leaves out of the text of an error what is only there for programs.
func inWords(err error) error {
	for _, kind := range kinds {
		if text, ok := strings.CutSuffix(err.Error(), ": "+kind.Error()); ok {
			return &worded{text, err}
		}
	}
	return err
}

type worded struct {
	text  string
	cause error
}

func (w *worded) Error() string { return w.text }
func (w *worded) Unwrap() error { return w.cause }

// see notes whom to ask.
func (b *nodeBackups) see(o *Observation) {
	b.old = true
	for i := range o.Nodes {
		if s := o.Nodes[i].Status; s != nil {
			b.nodes = append(b.nodes, o.Nodes[i].Name)
			b.old = b.old && s.BackupFormat == 0
		}
	}
}

// askNode calls one node. heard is false if the request has certainly not reached it.
func (b *nodeBackups) askNode(ctx context.Context, node string, call func(context.Context, *rpc.Client) error) (heard bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	address, err := b.target.Address(ctx, node, Peer)
	if err != nil {
		return false, err
	}
	client := b.target.NewClient(address)
	defer client.Close()
	err = call(ctx, client)
	dial, ok := errors.AsType[*net.OpError](err)
	return !ok || dial.Op != "dial", err
}

// broken tells whether an error is of the connection, and not what a node answered.
func broken(err error) bool {
	_, ok := errors.AsType[*url.Error](err)
	return ok
}

// Backups returns how the backups of an observed cluster are; nil if no node tells.
func Backups(ctx context.Context, t Target, o *Observation) *cluster.BackupsStatus {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	b := &nodeBackups{target: t}
	if b.see(o); b.nodes == nil {
		return nil
	}
	s, err := b.BackupsStatus(ctx)
	if err != nil {
		return nil
	}
	return s
}

// Newest returns the newest backup that can be restored, as far as is known; nil if there is
// none.
func Newest(s *cluster.BackupsStatus) *cluster.Backup {
	for i := range s.Backups {
		if b := &s.Backups[i]; !b.Incomplete && b.Damage == "" {
			return b
		}
	}
	return nil
}

// Restorable says in one line how far back and up to when a cluster can be brought back:
// "restorable until 14:02:51, verified on Sunday".
func Restorable(s *cluster.BackupsStatus, now time.Time) string {
	b := Newest(s)
	if b == nil {
		return "no backups yet"
	}
	text := "restorable up to " + Moment(max(b.Taken, b.RestorableTo), now)
	var verified cluster.Millis
	for _, b := range s.Backups {
		if b.Damage == "" {
			verified = max(verified, b.Verified)
		}
	}
	if verified == 0 {
		return text + ", never verified"
	}
	return text + ", verified " + day(verified, now)
}

// Moment is a point in time for people, in the zone of now, and no longer than it must be:
// "14:02:51", "2026-12-21 14:02".
func Moment(m cluster.Millis, now time.Time) string {
	t := time.UnixMilli(int64(m)).In(now.Location())
	if daysApart(t, now) == 0 {
		return t.Format(time.TimeOnly)
	}
	return t.Format("2006-01-02 15:04")
}

// day is the day of a moment: "today", "on Sunday", "on 2026-12-01".
func day(m cluster.Millis, now time.Time) string {
	t := time.UnixMilli(int64(m)).In(now.Location())
	switch days := daysApart(t, now); {
	case days == 0:
		return "today"
	case days > 0 && days < 7:
		return "on " + t.Weekday().String()
	}
	return "on " + t.Format(time.DateOnly)
}

// daysApart is how many midnights are between two moments.
func daysApart(t, now time.Time) int {
	midnight := func(t time.Time) time.Time { return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC) }
	return int(midnight(now).Sub(midnight(t)) / (24 * time.Hour))
}
