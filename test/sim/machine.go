package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/resp"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// machine is a simulated host: a disk, a clock and at most one process.
type machine struct {
	w              *world
	name           string
	zone           string
	fs             *crashfs.FS
	process        *process
	removed        bool    // it has left the cluster permanently
	leaving        bool    // it is being decommissioned
	wipe           bool    // replace the volume before the next start
	clockRate      float64 // speed of the monotonic clock
	clockOffset    int64   // wall clock offset in milliseconds
	diskSlowdown   int64   // disk latency multiplier
	hungUntil      int64   // the log makes no progress before this simulated time
	readsHangUntil int64   // nor do reads of value files before this one
	throttledUntil int64   // see throttle
	oldVersion     bool    // it runs an earlier version
	killAtStop     bool    // when its disk stops, only the process dies
	tiering        machineTiering
	ids            []cluster.NodeID // every node that has run here, oldest first
	traffic        traffic
}

// process is one run of a node, from start to exit. It implements node.Driver.
type process struct {
	m         *machine
	w         *world
	node      *node.Node // nil during startup
	dead      bool
	started   int64 // simulated time
	depth     int   // calls of run that have not returned
	hungReads int   // that tasks wait for

	loops     []*loop
	tasks     []*task
	onKill    map[*func()]bool
	work      func() time.Duration // performs the log's pending I/O
	pending   bool                 // the log has asked for a call to work
	workID    int                  // invalidates previously scheduled calls to work
	transport *simTransport
	redis     *resp.Server // nil until a client connects
	managers  *managers    // nil unless the run has two clusters

	pausedUntil         int64 // the process does not run until after this simulated time
	pauseCountdown      int   // clock reads until the next pause; 0 means never
	pauseFor            time.Duration
	pauseAfterClockRead bool     // pause after reading the clock instead of before
	pauseSuspends       bool     // suspend the machine, which stops the monotonic clock
	sleep               [2]int64 // start and end of the last suspension, in simulated time
	slept               int64    // total duration of earlier suspensions
	pauseInRead         bool     // pause during the next read that this process may serve
	onResume            func()   // called when the pause ends; may be nil
}

var (
	_ node.Driver       = (*process)(nil)
	_ replica.DualClock = (*process)(nil)
)

// processExit is the panic value that unwinds a process when its machine goes down.
type processExit struct{ p *process }

const dataDir = "/data"

// start starts a process on m. A node that cannot open its volume stays down.
func (m *machine) start() {
	if m.process != nil || m.removed {
		return
	}
	if m.wipe {
		m.fs, m.wipe = crashfs.New(), false
	}
	p := &process{m: m, w: m.w, started: m.w.now, pausedUntil: -1}
	m.process = p
	m.fs.StopAfter(1 << 40)
	p.run(func() {
		o := node.Options{
			FS: m.fs, Dir: dataDir, Name: m.name, PeerAddress: m.name, RESPAddress: m.name, MemoryLimit: m.memoryLimit(),
			Shards: 2, Driver: p, OpenRestore: m.w.openBackup, Logger: m.w.logger(m.name), Fatal: p.fatal,
			TransferBlockBytes: m.w.config.blockBytes(),
			MergeFragmentBytes: 2 << 10,
			Log: wal.Options{
				SegmentBytes: m.w.config.Segment, TailBytes: 16 << 10, ReserveBytes: 2 * m.w.config.Segment,
				Clock: p.clockTime, Manual: p.logHasWork,
			},
		}
		if m.w.config.Tiering {
			m.configureTiering(&o)
		}
		if m.w.site != nil {
			o.OpenBackups, o.OpenFollow = p.openBucket, p.openBucket
		}
		n, err := node.Open(o)
		if err != nil {
			if !m.fs.Stopped() {
				m.w.logf("%s cannot start: %v", m.name, err)
				m.w.oracle.checkStartError(m, err)
			}
			panic(processExit{p})
		}
		if p.node = n; m.w.site != nil {
			p.startManagers(&o)
		}
		if len(m.ids) == 0 || m.ids[len(m.ids)-1] != n.ID() {
			m.ids = append(m.ids, n.ID())
		}
		m.w.logf("%s started as %s", m.name, n.ID().Short())
		if !m.fs.Stopped() {
			m.w.oracle.inspectProcess(p)
		}
	})
}

// fatal is called by the node when its log can no longer be written.
func (p *process) fatal(err error) {
	p.w.logf("%s: the log has failed: %v", p.m.name, err)
	panic(processExit{p})
}

// run runs fn as this process, and crashes the process if its machine went down in the meantime.
func (p *process) run(fn func()) {
	if p.dead {
		return
	}
	p.depth++
	defer func() {
		p.depth--
		if v := recover(); v != nil {
			e, ok := v.(processExit)
			switch {
			case ok && e.p == p:
				p.exit()
			case ok:
				panic(v)
			default:
				p.w.fail("%s panicked: %v\n%s", p.m.name, v, debug.Stack())
				p.kill()
			}
		} else if !p.dead && p.m.fs.Stopped() {
			p.exit()
		}
	}()
	fn()
}

// exit ends a process whose disk has stopped or failed.
func (p *process) exit() {
	if p.m.killAtStop && p.m.fs.Stopped() {
		p.kill()
	}
	p.crash(0.5)
}

// crash ends the process and discards unsynced writes. keep is the probability that an unsynced sector survives anyway.
func (p *process) crash(keep float64) {
	if p.dead {
		return
	}
	p.finish(p.m.fs.Crash(keep, p.w.random("crash").Uint64()))
	p.w.logf("%s crashed", p.m.name)
}

// kill ends only the process. The machine stays up and keeps unsynced writes.
func (p *process) kill() {
	if !p.dead {
		p.finish(p.m.fs.Kill())
		p.w.logf("%s was killed", p.m.name)
	}
}

func (p *process) finish(fs *crashfs.FS) {
	p.dead = true
	p.m.fs.StopAfter(0)
	p.m.fs, p.m.process = fs, nil
	for _, t := range p.tasks {
		t.abandon()
	}
	for fn := range p.onKill {
		var ended sync.WaitGroup
		ended.Go(*fn)
		ended.Wait()
	}
	p.w.network.disconnect(p)
	p.stopManagers()
}

// Monotonic implements replica.Clock. Clock reads are the points at which a process can be paused in the middle of an
// event.
func (p *process) Monotonic() int64 {
	now, _ := p.Both()
	return now
}

// Both implements replica.DualClock.
func (p *process) Both() (monotonic, wall int64) {
	monotonic, wall = p.monotonic(), p.wall()
	if p.pauseCountdown > 0 && !p.w.bridge.isYielding() {
		if p.pauseCountdown--; p.pauseCountdown == 0 {
			p.pause()
			if !p.pauseAfterClockRead {
				monotonic, wall = p.monotonic(), p.wall()
			}
		}
	}
	return monotonic, wall
}

func (p *process) monotonic() int64 {
	slept := p.slept + min(p.w.now, p.sleep[1]) - p.sleep[0]
	return int64(float64(p.w.now-p.started-slept)*p.m.clockRate) + 1
}

func (p *process) wall() int64 { return epoch*1e6 + p.w.now + p.m.clockOffset*1e6 }

// pause stops the process in the middle of an event, like SIGSTOP, while the rest of the simulation continues. Only one process at
// a time can be stopped in that way.
func (p *process) pause() {
	w := p.w
	until := w.now + int64(p.pauseFor)
	p.pausedUntil = until
	if p.pauseSuspends {
		p.pauseSuspends = false
		p.slept += p.sleep[1] - p.sleep[0]
		p.sleep = [2]int64{w.now, until}
	}
	resumed := p.onResume
	p.onResume = nil
	if w.inPause || !canUnwind() {
		return // it pauses after its event
	}
	task := w.task
	w.logf("%s is stopped for %v", p.m.name, p.pauseFor)
	w.inPause = true
	w.pauses++
	w.runUntil(until)
	w.task, w.inPause = task, false
	if resumed != nil {
		resumed()
	}
	if p.dead {
		panic(processExit{p})
	}
}

// canUnwind reports whether a processExit would reach the simulator. It would not from a goroutine that the node has started, such
// as the one that executes a cross-partition script.
func canUnwind() bool {
	return !bytes.Contains(debug.Stack(), []byte("\ncreated by github.com/ringkv/ringkv/internal/"))
}

// WallMillis implements replica.Clock.
func (p *process) WallMillis() int64 { return p.wall() / 1e6 }

// epoch is the start of the simulation in Unix milliseconds.
const epoch = 1_700_000_000_000

func (p *process) clockTime() time.Time {
	return time.UnixMilli(epoch).Add(time.Duration(p.monotonic()))
}

// toSimDuration converts a duration on the process's clock to simulated time.
func (p *process) toSimDuration(d time.Duration) time.Duration {
	return time.Duration(float64(d) / p.m.clockRate)
}

// AfterFunc implements node.Driver.
func (p *process) AfterFunc(d time.Duration, fn func()) {
	p.w.after(p.toSimDuration(d)+time.Microsecond, p, fn)
}

// loop is one of a node's event loops.
type loop struct {
	p      *process
	round  func()
	queued bool
}

// Loop implements node.Driver.
func (p *process) Loop(period time.Duration, round func()) func() {
	l := &loop{p: p, round: round}
	p.loops = append(p.loops, l)
	random := p.w.random("schedule " + p.m.name)
	var tick func()
	tick = func() {
		l.runOnce()
		p.w.after(p.toSimDuration(period)+between(random, time.Microsecond, 2*time.Millisecond), p, tick)
	}
	p.w.after(between(random, 0, p.toSimDuration(period)), p, tick)
	return func() {
		if !l.queued {
			l.queued = true
			p.w.after(between(random, time.Microsecond, 50*time.Microsecond), p, func() {
				if l.queued {
					l.runOnce()
				}
			})
		}
	}
}

func (l *loop) runOnce() {
	l.queued = false
	l.p.recordNodeTime()
	l.round()
	l.p.recordNodeTime()
}

// unlimitedDisk is the size of a volume that never fills up.
const unlimitedDisk = 1 << 40

// Await implements node.Driver. It runs pending work immediately until done is closed, and grows the volume if the node
// is waiting for disk space.
func (p *process) Await(done <-chan struct{}) {
	caller := p.w.task
	p.w.task = nil // the loops are not part of it
	defer func() { p.w.task = caller }()
	for i := range 1000 {
		select {
		case <-done:
			return
		default:
		}
		for _, l := range p.loops {
			if l.queued {
				l.runOnce()
			}
		}
		if i >= 100 && p.node != nil && p.node.Log().Full() {
			p.m.fs.SetSize(unlimitedDisk)
			p.pending = true
		}
		if p.pending {
			p.workNow()
		}
	}
	panic(fmt.Sprintf("%s is deadlocked", p.m.name))
}

// logHasWork is called by the log. It schedules work after a simulated disk latency.
func (p *process) logHasWork(work func() time.Duration) {
	p.work = work
	if p.pending {
		return
	}
	p.pending = true
	random := p.w.random("disk " + p.m.name)
	d := between(random, 100*time.Microsecond, 3*time.Millisecond)
	if random.IntN(50) == 0 {
		d *= 10
	}
	p.workIn(d * time.Duration(max(1, p.m.diskSlowdown)))
}

func (p *process) workIn(d time.Duration) {
	p.workID++
	id := p.workID
	p.w.after(d, p, func() {
		switch {
		case p.workID != id:
		case p.w.now < p.m.hungUntil:
			p.workIn(hangPoll)
		default:
			p.workNow()
		}
	})
}

func (p *process) workNow() {
	p.pending = false
	p.workID++
	if d := p.work(); d > 0 && !p.pending {
		p.workIn(p.toSimDuration(d) + time.Microsecond)
	}
}

// task is a coroutine that lets a process run blocking code.
type task struct {
	p       *process
	next    func() (struct{}, bool)
	stop    func()
	yield   func(struct{}) bool
	running bool // between next and yield
}

// Background implements node.Driver.
func (p *process) Background(fn func()) {
	d := between(p.w.random("schedule "+p.m.name), 10*time.Microsecond, 5*time.Millisecond)
	p.w.after(d*time.Duration(max(1, p.m.diskSlowdown)), p, func() { p.startTask(fn) })
}

// Start implements node.Driver.
func (p *process) Start(fn func()) { p.startTask(fn) }

// Block implements node.Driver. The process pauses after its event.
func (p *process) Block(d time.Duration) {
	p.pausedUntil = max(p.pausedUntil, p.w.now) + int64(p.toSimDuration(d))
}

// OnKill serves service.Runtime.OnKill.
func (p *process) OnKill(fn func()) (cancel func()) {
	if p.onKill == nil {
		p.onKill = map[*func()]bool{}
	}
	p.onKill[&fn] = true
	return func() { delete(p.onKill, &fn) }
}

// Sleep implements node.Driver. It must be called from a task.
func (p *process) Sleep(d time.Duration) {
	t := p.w.task
	p.AfterFunc(d, t.resume)
	t.park()
}

func (p *process) startTask(fn func()) {
	t := &task{p: p}
	t.next, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		t.yield = yield
		fn()
	})
	p.tasks = append(p.tasks, t)
	t.resume()
}

// resume runs the task until it parks or returns.
func (t *task) resume() {
	was := t.p.w.task
	t.p.w.task, t.running = t, true
	defer func() { t.p.w.task, t.running = was, false }()
	if _, more := t.next(); !more {
		t.p.tasks = slices.DeleteFunc(t.p.tasks, func(o *task) bool { return o == t })
	}
}

// park suspends the running task until resume is called.
func (t *task) park() {
	if !t.yield(struct{}{}) {
		panic(processExit{t.p})
	}
}

// abandon unwinds a task whose process has exited. The task that caused the exit unwinds by itself.
func (t *task) abandon() {
	if t.running {
		return
	}
	defer func() {
		if v := recover(); v != nil {
			if e, ok := v.(processExit); !ok || e.p != t.p {
				panic(v)
			}
		}
	}()
	t.stop()
}

// Transport implements node.Driver.
func (p *process) Transport(c transport.Config) node.Transport { return p.w.network.join(p, c) }

// running returns the machine's node, or nil if it is down, starting or paused.
func (m *machine) running() *node.Node {
	if p := m.process; p != nil && !p.dead && p.node != nil && p.pausedUntil < m.w.now {
		return p.node
	}
	return nil
}

// logger returns a logger that writes to the simulation's log.
func (w *world) logger(name string) *slog.Logger {
	if w.log == nil {
		return slog.New(slog.DiscardHandler)
	}
	return slog.New(logHandler{w: w, name: name})
}

type logHandler struct {
	w     *world
	name  string
	attrs string
}

// Enabled implements slog.Handler.
func (logHandler) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }

// Handle implements slog.Handler.
func (l logHandler) Handle(_ context.Context, r slog.Record) error {
	s := l.name + ": " + r.Message + l.attrs
	r.Attrs(func(a slog.Attr) bool { s += " " + a.String(); return true })
	l.w.logf("%s", s)
	return nil
}

// WithAttrs implements slog.Handler.
func (l logHandler) WithAttrs(as []slog.Attr) slog.Handler {
	for _, a := range as {
		if a.Key != "node" {
			l.attrs += " " + a.String()
		}
	}
	return l
}

// WithGroup implements slog.Handler.
func (l logHandler) WithGroup(string) slog.Handler { return l }

var errDown = errors.New("connection refused")
