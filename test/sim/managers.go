package sim

import (
	"context"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/node/backups"
	"github.com/ringkv/ringkv/internal/kv/node/role"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
)

// managers are the backup manager and the standby manager of a process, which run on the bridge's goroutines.
type managers struct {
	ctx     context.Context // ends with the process
	cancel  context.CancelFunc
	host    backupHost
	backups *manager.Manager
	standby *standby.Manager
}

// startManagers connects the managers to p's node as package server does, and runs them.
func (p *process) startManagers(o *node.Options) {
	m := &managers{host: backupHost{p.node.Backups(), p}}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.backups = manager.New(manager.Options{
		Host: m.host, OpenBackups: o.OpenBackups, Logger: o.Logger, IsStandby: p.node.IsStandby, KnowsRole: p.node.Role().HasChecked,
		FindPrimary: func(ctx context.Context, r cluster.RestoreRequest) (*cluster.FoundBackup, error) {
			return standby.Find(ctx, o.StandbyAccess(), r)
		},
		Dial: func(_ string, to *cluster.Member) manager.Remote { return backupClient{c: peerClient{p, to}} },
	})
	m.standby = standby.NewManager(standby.Options{
		Host: standbyHost{p.node.Role(), p}, Access: o.StandbyAccess(), Backups: m.backups, Now: time.Now, Logger: o.Logger,
		Dial: func(_ *cluster.Map, to *cluster.Member) standby.Peer { return peerClient{p, to} },
	})
	p.managers = m
	// Timers that expire at the same instant do so in random order, so no two managers start at the same time.
	for _, run := range []func(context.Context){m.backups.Run, m.standby.Run} {
		p.w.after(between(p.w.random("managers"), 0, 10*time.Millisecond), p, func() { p.w.bridge.yield(func() { go run(m.ctx) }) })
	}
}

// stopManagers ends the goroutines of a process that has exited.
func (p *process) stopManagers() {
	if p.managers != nil {
		p.w.after(0, nil, func() { p.w.bridge.yield(p.managers.cancel) })
	}
}

// standbyHost turns the calls of the standby manager into events of its process, except those that only load atomic values.
type standbyHost struct {
	*role.Service
	p *process
}

// Execute implements standby.Host.
func (h standbyHost) Execute(ctx context.Context, partition uint32, c *command.Call) ([]byte, error) {
	return block(ctx, h.p, fmt.Sprintf("execute %d %s", partition, c.Args[:min(2, len(c.Args))]), func(reply func([]byte, error)) {
		completed := h.p.w.site.beginStep(h.p, c)
		c.OnComplete = func(c *command.Call) {
			completed(c.Out.Buf)
			reply(c.Out.Buf, nil)
		}
		noWait, cancel := context.WithCancel(context.Background())
		cancel()
		_, _ = h.Service.Execute(noWait, partition, c)
	})
}

// Fits implements standby.Host.
func (h standbyHost) Fits(bytes int64) bool {
	fits, _ := locally(context.Background(), h.p, "fits", func() (bool, error) { return h.Service.Fits(bytes), nil })
	return fits
}

// MayStage implements standby.Host.
func (h standbyHost) MayStage(bytes int64) bool {
	may, _ := locally(context.Background(), h.p, "may stage", func() (bool, error) { return h.Service.MayStage(bytes), nil })
	return may
}

// NewSpool implements standby.Host. The spool needs no file, whose operations would not be events.
func (standbyHost) NewSpool() *spool.Spool { return spool.In(nil, "").New(math.MaxInt) }

// Definitions implements standby.Host.
func (h standbyHost) Definitions() (map[string]string, error) {
	return locally(context.Background(), h.p, "definitions", h.Service.Definitions)
}

// Learn implements standby.Host.
func (h standbyHost) Learn(ask func() (*standby.Notice, error)) {
	h.Service.Learn(func() (*standby.Notice, error) {
		notice, err := ask()
		// A process that is paused may hold the lock that Learn needs next.
		return locally(context.Background(), h.p, "learn", func() (*standby.Notice, error) { return notice, err })
	})
}

// ReadLog implements standby.Host.
func (h standbyHost) ReadLog(r *standby.LogRequest) (*standby.LogReply, error) {
	return locally(context.Background(), h.p, fmt.Sprint("read log ", *r), func() (*standby.LogReply, error) { return h.Service.ReadLog(r) })
}

// backupHost is like standbyHost, for the backup manager.
type backupHost struct {
	*backups.Snapshots
	p *process
}

// LedPartitions implements manager.Member.
func (h backupHost) LedPartitions(ctx context.Context) ([]uint32, error) {
	return locally(ctx, h.p, "led", func() ([]uint32, error) { return h.Snapshots.LedPartitions(ctx) })
}

// PauseAndSnapshot implements manager.Member.
func (h backupHost) PauseAndSnapshot(ctx context.Context, set string) ([]manager.PartitionSnapshot, error) {
	return block(ctx, h.p, "pause "+set, func(reply func([]manager.PartitionSnapshot, error)) { h.PauseWritesAsync(set, reply) })
}

// ResumeWrites implements manager.Member.
func (h backupHost) ResumeWrites(ctx context.Context, set string) (time.Duration, error) {
	return block(ctx, h.p, "resume "+set, func(reply func(time.Duration, error)) { h.ResumeWritesAsync(set, reply) })
}

// UploadSnapshots implements manager.Member.
func (h backupHost) UploadSnapshots(ctx context.Context, u backup.UploadRequest) error {
	return errorOf(locally(ctx, h.p, "upload "+u.SetName, func() (any, error) { return nil, h.Snapshots.UploadSnapshots(ctx, u) }))
}

// UploadStatus implements manager.Member.
func (h backupHost) UploadStatus(ctx context.Context, set string) (*manager.UploadProgress, error) {
	return locally(ctx, h.p, "progress "+set, func() (*manager.UploadProgress, error) { return h.Snapshots.UploadStatus(ctx, set) })
}

// OpenSnapshot implements manager.Member.
func (h backupHost) OpenSnapshot(ctx context.Context, set string, partition uint32) (io.ReadCloser, error) {
	return locally(ctx, h.p, fmt.Sprint("open ", set, partition), func() (io.ReadCloser, error) {
		return buffer(h.Snapshots.OpenSnapshot(ctx, set, partition))
	})
}

// ReleaseSnapshots implements manager.Member.
func (h backupHost) ReleaseSnapshots(ctx context.Context, set string) error {
	return errorOf(locally(ctx, h.p, "release "+set, func() (any, error) { return nil, h.Snapshots.ReleaseSnapshots(ctx, set) }))
}

func errorOf(_ any, err error) error { return err }

// backupClient implements manager.Remote.
type backupClient struct {
	cluster.BackupAdmin // nil; the managers call only the methods below
	c                   peerClient
}

// BackupsStatus implements cluster.BackupAdmin.
func (b backupClient) BackupsStatus(ctx context.Context) (*cluster.BackupsStatus, error) {
	return callPeer(ctx, b.c, "backups", func(ctx context.Context, m *managers) (*cluster.BackupsStatus, error) {
		return manager.LocalAdmin{Manager: m.backups}.BackupsStatus(ctx)
	})
}

// StartBackup implements cluster.BackupAdmin.
func (b backupClient) StartBackup(ctx context.Context, r cluster.StartBackup) (*cluster.BackupProgress, error) {
	return callPeer(ctx, b.c, "start "+r.Name, func(ctx context.Context, m *managers) (*cluster.BackupProgress, error) {
		return manager.LocalAdmin{Manager: m.backups}.StartBackup(ctx, r)
	})
}

// LedPartitions implements manager.Member.
func (b backupClient) LedPartitions(ctx context.Context) ([]uint32, error) {
	return callPeer(ctx, b.c, "led", func(ctx context.Context, m *managers) ([]uint32, error) { return m.host.LedPartitions(ctx) })
}

// PauseAndSnapshot implements manager.Member.
func (b backupClient) PauseAndSnapshot(ctx context.Context, set string) ([]manager.PartitionSnapshot, error) {
	return callPeer(ctx, b.c, "pause "+set, func(ctx context.Context, m *managers) ([]manager.PartitionSnapshot, error) {
		return m.host.PauseAndSnapshot(ctx, set)
	})
}

// ResumeWrites implements manager.Member.
func (b backupClient) ResumeWrites(ctx context.Context, set string) (time.Duration, error) {
	return callPeer(ctx, b.c, "resume "+set, func(ctx context.Context, m *managers) (time.Duration, error) {
		return m.host.ResumeWrites(ctx, set)
	})
}

// UploadSnapshots implements manager.Member.
func (b backupClient) UploadSnapshots(ctx context.Context, u backup.UploadRequest) error {
	return errorOf(callPeer(ctx, b.c, "upload "+u.SetName, func(ctx context.Context, m *managers) (any, error) {
		return nil, m.host.UploadSnapshots(ctx, u)
	}))
}

// UploadStatus implements manager.Member.
func (b backupClient) UploadStatus(ctx context.Context, set string) (*manager.UploadProgress, error) {
	return callPeer(ctx, b.c, "progress "+set, func(ctx context.Context, m *managers) (*manager.UploadProgress, error) {
		return m.host.UploadStatus(ctx, set)
	})
}

// OpenSnapshot implements manager.Member.
func (b backupClient) OpenSnapshot(ctx context.Context, set string, partition uint32) (io.ReadCloser, error) {
	return callPeer(ctx, b.c, fmt.Sprint("open ", set, partition), func(ctx context.Context, m *managers) (io.ReadCloser, error) {
		return m.host.OpenSnapshot(ctx, set, partition)
	})
}

// ReleaseSnapshots implements manager.Member.
func (b backupClient) ReleaseSnapshots(ctx context.Context, set string) error {
	return errorOf(callPeer(ctx, b.c, "release "+set, func(ctx context.Context, m *managers) (any, error) {
		return nil, m.host.ReleaseSnapshots(ctx, set)
	}))
}

// Close implements manager.Remote.
func (backupClient) Close() {}
