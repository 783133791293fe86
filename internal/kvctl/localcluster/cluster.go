package localcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/pki"
)

// Cluster is a local cluster stored in a directory. Its methods are safe for concurrent use.
type Cluster struct {
	options Options
	log     *slog.Logger
	lock    io.Closer
	planner planner
	// plannerLog is the file to which the coordinator logs its steps.
	plannerLog io.Closer
	reporter   reporter         // used only by coordinate
	restore    *cluster.Restore // backup to bootstrap from; used only by coordinate
	wakeup     chan struct{}    // capacity 1; requests a coordinator pass

	mu        sync.Mutex
	desired   *desiredState       // never nil; replaced, not mutated; guarded by mu
	persisted bool                // desired is on disk; guarded by mu
	changes   uint64              // incremented when desired changes; guarded by mu
	processes map[string]*process // by member name; guarded by mu
	removing  map[string]bool     // members whose removal cannot be canceled; guarded by mu
	stopping  bool                // no more processes may start; guarded by mu
	pass      pass                // the latest pass; guarded by mu

	identity    *pki.Watched // the coordinator's certificate, or nil
	requiresTLS atomic.Bool  // the record requires TLS between peers
	password    string       // empty unless the cluster is secured
	passwordSet bool         // the nodes have the password; used only by coordinate

	clientsMu sync.Mutex
	clients   map[string]*admin.Client // by peer address; guarded by clientsMu
}

// planner is the part of the coordinator that a Cluster uses.
type planner interface {
	SetSpec(coordinator.Spec)
	Run(ctx context.Context)
	Changed() <-chan struct{}
	Tick(ctx context.Context) (coordinator.Result, error)
}

// pass is the outcome of one coordinator pass.
type pass struct {
	changes uint64              // version of the desired state that it used
	result  *coordinator.Result // nil before the first pass
	err     error
	// lacksPassword means that the nodes of a secured cluster may still accept any client, or none.
	lacksPassword bool
}

const (
	lockFile   = "lock"
	recordFile = "coordinator.json"
)

// Open locks the cluster directory and creates a new cluster in it if there is none. It starts no processes. The caller
// must call Close.
func Open(o Options) (*Cluster, error) {
	if err := checkNotNodeDir(o.Dir); err != nil && len(o.Seeds) == 0 {
		return nil, err
	}
	if len(o.Seeds) == 0 && isRecordOfSingleServer(o.Dir) && !exists(filepath.Join(o.Dir, stateFile)) {
		return nil, fmt.Errorf("%s has the cluster record of a single server: run %s", o.Dir, startCommand(o.Dir))
	}
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	if !exists(filepath.Join(o.Dir, lockFile)) { // validate first, so that a failure leaves no empty directory
		w, err := o.newState()
		if err == nil {
			err = w.checkPorts(o.Port)
		}
		if err != nil {
			return nil, err
		}
	}
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return nil, err
	}
	lock, err := lockDir(o.Dir)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, fmt.Errorf("a cluster is already running in %s: stop it, or choose another --dir", o.Dir)
	} else if err != nil {
		return nil, err
	}
	c := &Cluster{
		options:   o,
		log:       o.Logger,
		reporter:  reporter{log: o.Logger, since: make(map[coordinator.Reason]time.Time)},
		lock:      lock,
		wakeup:    make(chan struct{}, 1),
		processes: make(map[string]*process),
		removing:  make(map[string]bool),
		clients:   make(map[string]*admin.Client),
	}
	if err := c.open(); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return c, nil
}

func (c *Cluster) open() error {
	w, err := loadState(c.options.Dir)
	if err != nil {
		return err
	}
	if c.persisted = w != nil; !c.persisted {
		if w, err = c.options.newState(); err != nil {
			return err
		}
	}
	switch external := len(c.options.Seeds) > 0; {
	case external && !w.External:
		return fmt.Errorf("the cluster in %s starts its own nodes: run it with kvctl local", c.options.Dir)
	case !external && w.External:
		return fmt.Errorf("the nodes of the cluster in %s are started externally: run it with kvctl coordinate", c.options.Dir)
	}
	if err := c.checkRestore(w); err != nil {
		return err
	}
	changed := c.applyStandby(w)
	if w.External && w.followSeeds(c.options.Seeds) {
		changed = true
		c.log.Warn("all nodes have new addresses: using those in --seeds")
	}
	if c.options.HoldFormat && !w.HoldFormat {
		w.HoldFormat, changed = true, true
	}
	c.desired = w
	backupsChanged, err := c.applyBackups(w)
	if err == nil && c.persisted && (changed || backupsChanged) {
		err = w.save(c.options.Dir)
	}
	if err != nil {
		return err
	}
	secure := c.secure
	if w.External {
		secure = c.secureSeeds
	}
	if err := secure(); err != nil {
		return fmt.Errorf("secure the cluster: %w", err)
	}
	if err := c.openPeers(); err != nil {
		return err
	}
	p, log, err := c.newCoordinator()
	if err != nil {
		return err
	}
	c.planner, c.plannerLog = p, log
	return nil
}

// Close releases the cluster directory. Run must have returned.
func (c *Cluster) Close() error {
	for _, client := range c.clients {
		client.Close()
	}
	return errors.Join(c.plannerLog.Close(), c.lock.Close())
}

// spec converts a desired state to a coordinator spec.
func (c *Cluster) spec(w *desiredState) coordinator.Spec {
	s := coordinator.Spec{
		ReplicationFactor: w.ReplicationFactor,
		Partitions:        w.Partitions,
		Goal:              w.Goal,
		Databases:         w.Databases,
		ChangeDatabases:   w.ChangeDatabases,
		KeyGroups:         w.KeyGroups,
		ChangeKeyGroups:   w.ChangeKeyGroups,
		VirtualNodes:      w.VirtualNodes,
		Settings:          cluster.DefaultSettings(),
		Restore:           c.restore,
		HoldFormat:        w.HoldFormat,
		ConfirmedRecovery: w.ConfirmedRecovery,
	}
	s.Settings.RequirePeerTLS = c.options.Peers != nil && !c.options.Peers.Optional
	if n := c.options.CompactionOperations; n != 0 {
		s.Settings.CompactionOperations = n
	}
	if s.Settings.MaxLossSeconds = w.MaxLossSeconds; w.Follow != nil {
		s.Settings.Follow = w.Follow.Follow
	}
	if w.Backups != nil {
		s.Settings.Backups = w.Backups.Backups
	}
	for _, slot := range w.Members {
		s.MemberSlots = append(s.MemberSlots, coordinator.MemberSlot{
			Name:        slot.Name,
			PeerAddress: slot.peerAddress(c.options.Port),
			Zone:        slot.Zone,
			Wanted:      !slot.Leaving,
		})
	}
	return s
}

// Run starts all nodes and coordinates them until ctx is done, then stops them and waits for them to exit. It may be
// called only once.
func (c *Cluster) Run(ctx context.Context) error {
	stopControl, err := c.serveControl()
	if err != nil {
		return err
	}
	defer stopControl()
	defer c.stopAll()
	if err := c.startAll(); err != nil {
		return err
	}
	// Stop the heartbeats before returning.
	ctx, cancel := context.WithCancel(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer cancel()
	background.Go(func() { c.planner.Run(ctx) })
	if err := c.findBackup(ctx); err != nil {
		return err
	}
	c.coordinate(ctx)
	return nil
}

func (c *Cluster) startAll() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.desired.External {
		return nil
	}
	if err := c.desired.checkPorts(c.options.Port); err != nil {
		return err
	}
	for _, s := range c.desired.Members {
		if err := c.startNode(s); err != nil {
			return err
		}
	}
	return nil
}

// startNode starts a member's process. The caller must hold mu.
func (c *Cluster) startNode(s member) error {
	if c.stopping {
		return errors.New("the cluster is stopping")
	}
	dir, first := filepath.Join(c.options.Dir, s.Name), s.firstPort(c.options.Port)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	spec := processSpec{
		name:         s.Name,
		binary:       c.options.Binary,
		args:         slices.Concat(nodeFlags(dir, first, s), c.nodeSecurity(), c.options.NodeFlags),
		env:          slices.Concat(c.desired.backupEnvironment(), c.options.NodeEnvironment),
		logFile:      filepath.Join(dir, "node.log"),
		restartDelay: c.options.RestartDelay,
		stopGrace:    stopGrace,
		logger:       c.log,
	}
	if c.options.NoRestart {
		spec.restartDelay = -1
	}
	p, err := startProcess(spec)
	if err != nil {
		return err
	}
	c.processes[s.Name] = p
	return nil
}

func (c *Cluster) stopAll() {
	c.mu.Lock()
	c.stopping = true
	processes := slices.Collect(maps.Values(c.processes))
	c.mu.Unlock()
	var all sync.WaitGroup
	for _, p := range processes {
		all.Go(p.Stop)
	}
	all.Wait()
}

// tickTimeout bounds one pass.
const tickTimeout = 10 * time.Second

// pollDelay returns the time until the next check for something that is awaited since start. It grows, so that a short wait ends
// promptly and a long one costs little.
func pollDelay(start time.Time) time.Duration { return max(time.Since(start)/10, 10*time.Millisecond) }

// coordinate runs coordinator passes until ctx is done.
func (c *Cluster) coordinate(ctx context.Context) {
	started := time.Now()
	for {
		var again <-chan time.Time // nil if only a change should trigger a pass
		if after := c.tick(ctx); after > 0 {
			again = time.After(min(after, pollDelay(started)))
		}
		select {
		case <-ctx.Done():
			return
		case <-c.planner.Changed():
		case <-c.wakeup:
		case <-again:
		}
	}
}

// tick runs one pass and returns the delay until the next one, or 0 to wait for a change.
func (c *Cluster) tick(ctx context.Context) time.Duration {
	c.mu.Lock()
	w, changes := c.desired, c.changes
	c.mu.Unlock()
	c.planner.SetSpec(c.spec(w))

	passCtx, cancel := context.WithTimeout(ctx, tickTimeout)
	defer cancel()
	result, err := c.planner.Tick(passCtx)
	if ctx.Err() != nil {
		return 0 // shutting down
	}
	if err == nil && result.Converged && c.options.HoldFormat { // the record of a single server is adopted without being saved
		err = c.persistState()
	}
	if err != nil {
		c.log.Error("coordinator pass failed", "error", err)
	}
	lacksPassword := !c.setPassword(passCtx, &result)
	c.mu.Lock()
	c.pass = pass{changes: changes, result: &result, err: err, lacksPassword: lacksPassword}
	c.mu.Unlock()
	if c.reporter.report(&result) {
		c.logSilentNodes(passCtx)
	}
	if result.Converged && !c.reporter.knowsHold {
		c.reporter.reportHold(c.Status(passCtx).hold)
	}
	if err != nil {
		return time.Second
	}
	for _, r := range result.Removable {
		if err := c.remove(r, changes); err != nil {
			c.log.Error("cannot remove a drained node", "node", r.MemberSlot, "error", err)
		}
	}
	if lacksPassword {
		return 100 * time.Millisecond
	}
	return result.RequeueAfter
}

// logSilentNodes logs why external nodes do not respond. Their own logs are elsewhere, and may not show it.
func (c *Cluster) logSilentNodes(ctx context.Context) {
	if len(c.options.Seeds) == 0 {
		return
	}
	for _, n := range c.Status(ctx).Nodes {
		if !n.Up {
			c.log.Warn("a node does not respond", "node", n.Name, "error", n.Problem)
		}
	}
}

// remove removes a node that the coordinator has proved to be drained. It stops the process, deletes the directory and
// only then drops the member, so that the removal is repeated after a crash. For an external node it only drops the
// member.
func (c *Cluster) remove(r coordinator.Removal, changes uint64) error {
	c.mu.Lock()
	if changes != c.changes {
		c.mu.Unlock()
		return nil // the proof is for an older desired state; the next pass renews it
	}
	c.removing[r.MemberSlot] = true
	p, external := c.processes[r.MemberSlot], c.desired.External
	c.mu.Unlock()
	if p != nil {
		p.Stop()
	}
	if !external {
		if err := os.RemoveAll(filepath.Join(c.options.Dir, r.MemberSlot)); err != nil {
			return err
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	next := c.desired.clone()
	next.remove(r.MemberSlot)
	if err := c.commit(next); err != nil {
		return err
	}
	delete(c.processes, r.MemberSlot)
	delete(c.removing, r.MemberSlot)
	c.log.Info("node removed", "node", r.MemberSlot)
	return nil
}

// commit persists next and makes it the desired state. The caller must hold mu.
func (c *Cluster) commit(next *desiredState) error {
	if err := next.save(c.options.Dir); err != nil {
		return err
	}
	c.desired, c.persisted = next, true
	c.changes++
	c.wake()
	return nil
}

// persistState writes the desired state of a new cluster to disk. It runs just before the coordinator's first record
// creates the cluster, so that a start that fails earlier does not constrain the next one.
func (c *Cluster) persistState() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.persisted {
		return nil
	}
	err := c.desired.save(c.options.Dir)
	c.persisted = err == nil
	return err
}

func (c *Cluster) wake() {
	select {
	case c.wakeup <- struct{}{}:
	default: // a wakeup is already pending
	}
}
