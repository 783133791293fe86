package sim

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

// With Config.Tiering, the nodes have small and unequal memory limits, and a client writes several times as much. Now and then a node
// also spills all its values, however short and hot, so the commands of every workload miss. All checks stay the same.

// TieringResult is what a run with tiering has exercised.
type TieringResult struct {
	// ColdReads counts the values that commands have read from files, in the processes that run at the end.
	ColdReads int
	// FileCrashes counts the crashes while value files or snapshots were changing, and Damaged the value files that were damaged.
	FileCrashes, Damaged int
	DeletedFiles         int
}

// The faults that only a run with tiering has.
const (
	fileCrash        = "crash while files change"
	valueFileDamage  = "damaged value file"
	tieringSwitching = "switch tiering"
)

// addTieringFaults replaces some faults of a schedule with those for tiering.
func addTieringFaults(c *Config, faults []Fault) {
	random := rand.New(rand.NewPCG(c.Seed, 0x71e4))
	kinds := []string{fileCrash, fileCrash, fileCrash, valueFileDamage, valueFileDamage, tieringSwitching}
	if c.Standby == nil { // its managers read on goroutines of their own, which the simulation cannot suspend
		kinds = append(kinds, hungReads, hungReads, hungReads)
	}
	for i := range faults {
		if random.IntN(3) == 0 {
			faults[i].Kind = kinds[random.IntN(len(kinds))]
		}
	}
}

// machineTiering is a machine's state for tiering.
type machineTiering struct {
	switched bool // tiering is off if it was on at first, and the other way round
	// damaged is set while a damaged value file may not have been noticed.
	damaged bool
	// wasFull is set once the volume has been full. A replica that could not receive a snapshot then asks to be rebuilt.
	wasFull bool
	trap    *Fault // a fileCrash that waits for its operation
}

// configureTiering sets the options for tiering. Every fourth machine begins without it, so that replicas differ in what is cold.
func (m *machine) configureTiering(o *node.Options) {
	c := &m.w.config
	i := slices.Index(m.w.machines, m)
	partitions := max(c.Partitions, coordinator.PartitionsFor(c.Machines, c.Replicas))
	if c.Splits {
		partitions = c.mostPartitions()
	}
	o.FS, o.HistoryBytes, o.MinSpillBytes = trappedFS{m.fs, m}, 32<<10, 1
	if o.Tiering = (i+int(m.w.seed%4))%4 != 0 != m.tiering.switched; o.Tiering {
		o.MemoryLimit = uint64(512+128*(i%3)+96*partitions) << 10
		o.MergeFragmentBytes = 16 << 10
	} else {
		o.MergeFragmentBytes = 512 << 10 // without cold values, a merge must not take longer than the simulation's short logs last
	}
}

// The ballast has this many strings, of half ballastBytes on average.
const ballastKeys, ballastBytes = 400, 12 << 10

// nextBallast sends a command for the data that fills the nodes: strings, and collections with many leaves. The replicas' hashes check
// the outcome.
func (w *world) nextBallast(n int, stopped *bool) {
	if *stopped {
		return
	}
	random, pause := w.random("ballast"), 60*time.Millisecond
	if n < ballastKeys {
		pause /= 5
	} else if w.now > int64(w.config.Duration) {
		pause *= 5
	}
	w.after(between(random, 0, pause), nil, func() { w.nextBallast(n+1, stopped) })
	p := w.machines[random.IntN(len(w.machines))].process
	if p == nil || p.node == nil {
		return
	}
	key, other := "ballast"+strconv.Itoa(n%ballastKeys), "ballast"+strconv.Itoa(random.IntN(ballastKeys))
	field, value := strconv.Itoa(random.IntN(500)), strings.Repeat(key, 1+random.IntN(40))
	pipeline := [][]string{{"DEL", key}, {"SETRANGE", key, strconv.Itoa(random.IntN(ballastBytes)), key}, [][]string{
		{"APPEND", other, key}, {"GETRANGE", other, "-9", "-1"}, {"RENAME", other, key}, {"COPY", other, key, "REPLACE"},
		{"HSET", "ballast hash", field, value}, {"HGET", "ballast hash", field}, {"HDEL", "ballast hash", field},
		{"RPUSH", "ballast list", value}, {"LINDEX", "ballast list", field}, {"LSET", "ballast list", field, value},
		{"SADD", "ballast set", value}, {"SADD", "ballast set", value + field}, {"SPOP", "ballast set"},
		{"ZINCRBY", "ballast sorted set", field, value}, {"XADD", "ballast stream", "MAXLEN", "100", "*", field, value},
	}[random.IntN(15)]}
	var calls []*command.Call
	for _, words := range pipeline {
		args := bytesOf(words)
		calls = append(calls, command.NewCall(catalog.Commands.Lookup(args[0]), args, 2))
	}
	w.after(0, p, func() { p.submit(calls...) })
	if random.IntN(5) == 0 {
		p.Background(func() {
			if p.hungReads == 0 { // the cleaner may be among them
				_ = p.node.Tiering().SpillAll() // tiering may be off, or the disk full
			}
		})
	}
}

// hashOf returns the hash of a store on m. ok is false if an injected fault keeps it from reading a cold value.
func (m *machine) hashOf(st *store.Store) (hash uint64, ok bool) {
	var err error
	func() {
		defer store.CatchFailure(&err)
		hash = st.Hash()
	}()
	if err != nil && !m.fs.Stopped() && !m.tiering.damaged {
		m.w.fail("%s has lost a cold value: %v", m.name, err)
	}
	return hash, err == nil
}

// trappedFS injects a fileCrash when a value file is created or deleted, or a snapshot is created. Random times would rarely hit that.
type trappedFS struct {
	*crashfs.FS
	m *machine
}

const valuesDir = dataDir + "/values"

// Create implements vfs.FS.
func (fs trappedFS) Create(name string) (vfs.File, error) {
	fs.spring(0, strings.HasPrefix(name, valuesDir))
	fs.spring(1, strings.HasPrefix(name, dataDir+"/snapshots"))
	return fs.open(fs.FS.Create, name)
}

// Open implements vfs.FS.
func (fs trappedFS) Open(name string) (vfs.File, error) { return fs.open(fs.FS.Open, name) }

func (fs trappedFS) open(open func(string) (vfs.File, error), name string) (vfs.File, error) {
	f, err := open(name)
	if err != nil || !strings.HasPrefix(name, valuesDir) {
		return f, err
	}
	return valueFile{f, fs.m.process}, nil
}

// Remove implements vfs.FS.
func (fs trappedFS) Remove(name string) error {
	if strings.HasPrefix(name, valuesDir) {
		fs.m.w.tiering.DeletedFiles++
		fs.spring(2, true)
	}
	return fs.FS.Remove(name)
}

func (fs trappedFS) spring(kind int, matches bool) {
	m := fs.m
	if f := m.tiering.trap; f != nil && matches && f.Peer%3 == kind && m.w.now < int64(m.w.config.Duration) {
		m.tiering.trap, m.killAtStop = nil, f.N/8%2 == 0
		m.w.tiering.FileCrashes++
		m.w.crashAfterOperations(m, f.N%8, f.For)
	}
}

// damageValueFile flips a bit of a value file, truncates it or deletes it. The node has some time to notice that by itself.
func (w *world) damageValueFile(f Fault, m *machine) {
	names, _ := m.fs.List(valuesDir) // the directory may not exist
	if len(names) == 0 {
		return
	}
	name := valuesDir + "/" + names[f.N/3%len(names)]
	content, err := m.fs.ReadFile(name)
	if err != nil || len(content) == 0 {
		return
	}
	switch at := int64(f.N / 3 % len(content)); f.N % 3 {
	case 0:
		err = m.fs.Flip(name, at, uint(f.N))
	case 1:
		err = m.fs.Truncate(name, at)
	default:
		if m.process != nil {
			m.process.kill() // it has the file open
		}
		err = m.fs.Remove(name)
		w.restart(m, 100*time.Millisecond)
	}
	w.logf("%s: %s is damaged in way %d: %v", m.name, name, f.N%3, err)
	w.tiering.Damaged++
	m.tiering.damaged = true
	w.after(2*f.For, nil, func() {
		if m.process != nil {
			m.process.kill() // the log may need a value that the current state does not
		}
		w.restart(m, 0)
		w.revealDamage(m)
	})
}

// revealDamage reads all values on m until none is lost. Only then may the next fault destroy data.
func (w *world) revealDamage(m *machine) {
	w.after(time.Second, nil, func() {
		n := m.running()
		intact := n != nil
		if intact {
			for _, r := range n.Replicas() {
				r.State().View(func(st *store.Store) {
					_, ok := m.hashOf(st)
					intact = intact && ok && st.Tiering.Failure() == nil
				})
			}
		}
		if m.tiering.damaged = !intact && !m.removed; m.tiering.damaged {
			w.revealDamage(m)
		}
	})
}

func (w *world) switchTiering(f Fault, m *machine) {
	if m.process != nil {
		m.process.kill()
	}
	m.tiering.switched = !m.tiering.switched
	w.restart(m, f.For)
}

// tieringResult completes the counts at the end of a run.
func (w *world) tieringResult() TieringResult {
	for _, m := range w.machines {
		if n := m.running(); n != nil && n.Tiering() != nil {
			w.tiering.ColdReads += int(n.Tiering().Status().Reads)
		}
	}
	return w.tiering
}
