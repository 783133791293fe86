package sim

import (
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// oracle inspects the internal state of all nodes and fails the run when an invariant is violated.
type oracle struct {
	w               *world
	leaders         map[termKey]uint64            // the leader of each term
	replicaNodes    map[replicaKey]cluster.NodeID // the node of each replica ID, which must never change
	removed         map[nodePartitionKey]uint64   // the highest replica ID whose removal a node confirmed
	logs            map[uint32]map[uint64]entry   // the entry applied at each index
	last            map[uint32]uint64             // the highest applied index
	configIndexes   map[uint32]uint64             // index of the newest configuration seen
	states          map[stateKey]uint64           // state hash by revision
	times           map[uint32]int64              // timestamp of the newest applied batch, in Unix milliseconds
	handovers       map[uint32][]*handover        // by the partition that gets the keys
	seen            map[*replica.Replica]*replicaCursor
	txns            txnTracker
	powerLoss       powerLoss
	sawAllEntries   bool // no applied entry was missed
	allowQuarantine bool // a replica may legitimately be quarantined
	damaged         bool // a fault has destroyed synced data
	checks          int
}

type termKey struct {
	partition uint32
	term      uint64
}

type replicaKey struct {
	partition uint32
	id        uint64
}

type nodePartitionKey struct {
	node      cluster.NodeID
	partition uint32
}

type stateKey struct {
	partition uint32
	revision  uint64
	users     uint64 // revision of the users; used only in oracle.states
	documents uint64 // hash of the metadata; used only in oracle.states
}

type entry struct {
	term uint64
	sum  uint32
	seen int64        // simulated time
	ops  []*operation // the client operations in the entry
}

func (e entry) same(as entry) bool { return e.term == as.term && e.sum == as.sum }

// replicaCursor records how far the oracle has checked a replica.
type replicaCursor struct{ applied, revision uint64 }

func newOracle(w *world) *oracle {
	return &oracle{
		w: w, sawAllEntries: true, leaders: map[termKey]uint64{}, replicaNodes: map[replicaKey]cluster.NodeID{},
		removed: map[nodePartitionKey]uint64{},
		logs:    map[uint32]map[uint64]entry{}, last: map[uint32]uint64{}, configIndexes: map[uint32]uint64{}, states: map[stateKey]uint64{},
		times: map[uint32]int64{}, seen: map[*replica.Replica]*replicaCursor{}, handovers: map[uint32][]*handover{},
		txns: txnTracker{locked: map[string]bool{}, ended: map[string]bool{}, staged: map[string][]byte{}},
	}
}

const inspectInterval = 10 * time.Millisecond

func (o *oracle) watch() {
	o.inspect()
	o.w.after(inspectInterval, nil, o.watch)
}

// recordLeader records the sender of a leader-only message and checks that the term has no other leader.
func (o *oracle) recordLeader(p *process, partition uint32, term, from uint64) {
	k := termKey{partition, term}
	if was := o.leaders[k]; was != 0 && was != from {
		o.w.fail("partition %d has two leaders in term %d: replicas %d and %d", partition, term, was, from)
	}
	o.leaders[k] = from
	o.checkPlacement(p, partition, from)
}

// checkPlacement verifies that a replica ID has not moved to another node or reappeared after its removal.
func (o *oracle) checkPlacement(p *process, partition uint32, id uint64) {
	if p.node == nil {
		return
	}
	k := replicaKey{partition, id}
	if home := o.replicaNodes[k]; home != "" && home != p.node.ID() {
		o.w.fail("replica %d of partition %d was used twice: on %s and on %s", id, partition, home.Short(), p.node.ID().Short())
	}
	o.replicaNodes[k] = p.node.ID()
	if gone := o.removed[nodePartitionKey{p.node.ID(), partition}]; id <= gone {
		o.w.fail("replica %d of partition %d reappeared on %s, which had removed %d", id, partition, p.m.name, gone)
	}
}

// checkStartError fails the run unless an injected fault explains why the node did not start.
func (o *oracle) checkStartError(m *machine, err error) {
	switch {
	case errors.Is(err, syscall.EIO) || errors.Is(err, syscall.ENOSPC):
		o.w.restart(m, time.Second) // the disk may have recovered by then
		return
	case !o.allowQuarantine:
		o.w.fail("%s cannot start: %v", m.name, err)
		return
	}
	m.w.logf("%s gets an empty volume", m.name)
	m.wipe = true
}

func (o *oracle) inspect() {
	for _, m := range o.w.machines {
		if m.running() != nil {
			o.inspectProcess(m.process)
		}
	}
	o.checkMatchIndexes()
	o.w.users.updateConnectivity()
}

// checkMatchIndexes verifies that each follower has the entry that its leader counts as acknowledged. A follower that
// acknowledges one entry but stores another would create a false majority.
func (o *oracle) checkMatchIndexes() {
	if o.damaged {
		return
	}
	type replicaInfo struct {
		status cluster.ReplicaStatus
		log    *wal.Group
	}
	replicas := map[replicaKey]replicaInfo{}
	var leaders []replicaInfo
	for _, m := range o.w.machines {
		if m.running() == nil {
			continue
		}
		for _, r := range m.process.node.Replicas() {
			c := replicaInfo{r.Status(), m.process.node.Log().Group(r.Partition())}
			replicas[replicaKey{r.Partition(), r.ID()}] = c
			if len(c.status.Progress) > 0 {
				leaders = append(leaders, c)
			}
		}
	}
	for _, l := range leaders {
		for _, p := range l.status.Progress {
			c, here := replicas[replicaKey{l.status.Partition, p.ID}]
			if !here || c.status.State == cluster.ReplicaQuarantined || c.status.Term != l.status.Term {
				continue
			}
			wanted, err := l.log.Term(p.Match)
			if err != nil {
				continue
			}
			if has, err := c.log.Term(p.Match); err == nil && has != wanted {
				o.w.fail("replica %d of partition %d has acknowledged entry %d of term %d, but has one of term %d",
					p.ID, l.status.Partition, p.Match, wanted, has)
			}
		}
	}
}

// inspectProcess checks a node's replicas against everything observed so far.
func (o *oracle) inspectProcess(p *process) {
	for _, r := range p.node.Replicas() {
		s := r.Status()
		if s.State == cluster.ReplicaQuarantined {
			lackedSpace := p.m.tiering.wasFull && strings.Contains(s.Reason, "no space for a snapshot beside its old values")
			if !o.allowQuarantine && !lackedSpace {
				o.w.fail("%s quarantined replica %d of partition %d: %s", p.m.name, r.ID(), r.Partition(), s.Reason)
			}
			continue
		}
		// A replica that never became a member does not own its ID yet: the coordinator may give the ID to another node
		// if its plan changes.
		if s.State != cluster.ReplicaEmpty {
			o.checkPlacement(p, r.Partition(), r.ID())
		}
		if n := r.Dropped(); n > 0 && !o.damaged {
			o.w.fail("%s dropped %d invalid messages for partition %d", p.m.name, n, r.Partition())
		}
		if st := r.State(); o.w.site != nil && st.Access() == store.Following && st.HasLocks() {
			o.w.fail("%s shows partition %d of a standby in the middle of a transaction", p.m.name, r.Partition())
		}
		o.observeConfig(&s)
		v := o.seen[r]
		if v == nil {
			v = &replicaCursor{}
			o.seen[r] = v
		}
		if o.w.config.Resends {
			r.State().View(o.w.resends.recordLocks)
		}
		o.checkEntries(p, r, v, s.AppliedIndex)
		o.checkState(p, r, v)
	}
}

// observeConfig triggers world.membersChanged when a new configuration first appears.
func (o *oracle) observeConfig(s *cluster.ReplicaStatus) {
	was := o.configIndexes[s.Partition]
	o.configIndexes[s.Partition] = max(was, s.Config.Index)
	if fn := o.w.membersChanged; fn != nil && was > 0 && s.Config.Index > was {
		o.w.after(0, nil, fn)
	}
}

func (o *oracle) checkEntries(p *process, r *replica.Replica, v *replicaCursor, applied uint64) {
	g := p.node.Log().Group(r.Partition())
	first := max(v.applied+1, g.FirstIndex())
	if applied <= v.applied || g.Replica() != r.ID() {
		return
	}
	log := o.logs[r.Partition()]
	if log == nil {
		log = map[uint64]entry{}
		o.logs[r.Partition()] = log
	}
	if first <= min(applied, g.LastIndex()) {
		es, err := g.Entries(first, min(applied, g.LastIndex())+1, 1<<30)
		if errors.Is(err, crashfs.ErrStopped) {
			return // the machine went down before the entries could be read
		}
		if err != nil {
			o.w.fail("%s: entries %d to %d of partition %d cannot be read: %v", p.m.name, first, applied, r.Partition(), err)
			return
		}
		for _, e := range es {
			now := entry{term: e.Term, sum: crc32.ChecksumIEEE(e.Data), seen: o.w.now}
			if o.powerLoss.lostEntry(r.Partition(), e.Index, now) {
				continue
			}
			was, known := log[e.Index]
			if o.powerLoss.revealsTruncation(r.Partition(), e.Index, now, known, was) {
				o.truncate(r.Partition(), e.Index)
				known = false
			}
			if known && !was.same(now) {
				o.w.fail("%s applied a different entry %d of partition %d (term %d) than the other replicas (term %d)",
					p.m.name, e.Index, r.Partition(), now.term, was.term)
			}
			if !known {
				now.ops = o.recordOps(r.Partition(), e)
				log[e.Index] = now
			}
		}
	}
	for i := o.last[r.Partition()] + 1; i <= applied; i++ {
		if _, known := log[i]; !known && i > 1 {
			o.sawAllEntries = false // applied and compacted between two inspections
		}
	}
	o.last[r.Partition()] = max(o.last[r.Partition()], applied)
	v.applied = applied
	o.checks++
}

// recordOps records the log position of the client operations in e and returns them.
func (o *oracle) recordOps(partition uint32, e wal.Entry) (ops []*operation) {
	if raftpb.EntryType(e.Kind) != raftpb.EntryNormal || len(e.Data) == 0 {
		return nil
	}
	b, err := batch.Decode(e.Data)
	if err != nil {
		o.w.fail("entry %d of partition %d: %v", e.Index, partition, err)
		return nil
	}
	if e.Data[0] > formats.Minimum && slices.ContainsFunc(o.w.machines, func(m *machine) bool { return m.oldVersion && !m.removed }) {
		o.w.fail("entry %d of partition %d has format %d, which not all nodes can read", e.Index, partition, e.Data[0])
	}
	if b.Now > o.w.maxWallMillis() {
		o.w.fail("entry %d of partition %d has timestamp %d, but no clock is later than %d", e.Index, partition, b.Now, o.w.maxWallMillis())
	}
	if b.Now < o.times[partition] && e.Index > o.last[partition] {
		o.w.fail("entry %d of partition %d has timestamp %d, but an earlier one has %d", e.Index, partition, b.Now, o.times[partition])
	}
	o.times[partition] = max(o.times[partition], b.Now)
	o.recordReshape(partition, e.Index, b)
	o.w.layouts.recordSplit(partition, b)
	for n := uint64(0); ; n++ {
		args, ok := b.Next(nil)
		if !ok {
			return ops
		}
		o.w.blocking.queues.execute(args)
		tokens, committed := o.txns.execute(partition, args)
		if committed {
			o.w.layouts.recordCommit(partition, args)
		}
		if o.w.config.Resends {
			o.w.resends.recordCommand(args, committed, b.Now)
		}
		if len(tokens) == 0 {
			tokens = []string{token(args)}
		}
		for _, name := range tokens {
			if op := o.w.clients.byToken[name]; op != nil {
				ops = append(ops, op)
				if op.timesLogged++; op.timesLogged == 1 {
					op.partition = partition
					op.index = e.Index<<20 + n
					op.entryTime = b.Now
					op.layoutChanges = o.w.layouts.applied[partition]
					o.w.layouts.writtenAt[op.key] = max(o.w.layouts.writtenAt[op.key], b.Now)
				}
			}
		}
	}
}

// coldHashInterval is the number of revisions between two hashes of a store with tiering, which is far larger than the others.
const coldHashInterval = 16

func (o *oracle) checkState(p *process, r *replica.Replica, v *replicaCursor) {
	if o.powerLoss.at > 0 {
		return // a replica that kept entries the others lost is not detected immediately
	}
	if p.m.tiering.damaged {
		return // the node has to find the damage without the oracle
	}
	r.State().View(func(st *store.Store) {
		if st.Revision() == v.revision || o.w.config.Tiering && st.Revision()%coldHashInterval != 0 {
			return
		}
		v.revision = st.Revision()
		users, _ := st.Users()
		k := stateKey{r.Partition(), v.revision, users, st.MetadataHash()}
		hash, ok := p.m.hashOf(st)
		if !ok {
			return
		}
		if was, known := o.states[k]; known && was != hash {
			o.w.fail("%s has diverged from the other replicas of partition %d at revision %d", p.m.name, r.Partition(), v.revision)
		}
		o.states[k] = hash
	})
}

// divergence describes a difference between the replicas of a partition, or returns "" if they are equal.
func (o *oracle) divergence() string {
	type content struct{ revision, hash uint64 }
	contents := map[uint32]content{}
	for _, m := range o.w.machines {
		if m.running() == nil {
			continue
		}
		for _, r := range m.process.node.Replicas() {
			if r.Status().State != cluster.ReplicaRunning {
				continue
			}
			var now content
			r.State().View(func(st *store.Store) {
				now.revision = st.Revision()
				now.hash, _ = m.hashOf(st)
			})
			if was, known := contents[r.Partition()]; known && was != now {
				return fmt.Sprintf("replicas of partition %d have revisions %d and %d, and states %x and %x",
					r.Partition(), was.revision, now.revision, was.hash, now.hash)
			}
			contents[r.Partition()] = now
		}
	}
	return ""
}

// runningReplicas returns the number of running replicas of each partition.
func (o *oracle) runningReplicas() map[uint32]int {
	copies := map[uint32]int{}
	for _, m := range o.w.machines {
		if m.running() == nil {
			continue
		}
		for _, r := range m.process.node.Replicas() {
			if r.Status().State == cluster.ReplicaRunning {
				copies[r.Partition()]++
			}
		}
	}
	return copies
}

// maxLag is the number of entries that a replica may lag under load and still count as caught up.
const maxLag = 20

// unhealthyReason returns why the cluster is not stable and fully replicated, or "" if it is.
func (o *oracle) unhealthyReason() string {
	leaders := map[uint32]*cluster.ReplicaStatus{}
	applied := map[replicaKey]uint64{}
	for _, m := range o.w.machines {
		if m.removed {
			continue
		}
		if m.running() == nil {
			return m.name + " is down"
		}
		if m.tiering.damaged {
			return m.name + " may have a damaged value file"
		}
		for _, r := range m.process.node.Replicas() {
			s := r.Status()
			if s.State != cluster.ReplicaRunning {
				return fmt.Sprintf("replica %d of partition %d on %s is %s", s.ID, s.Partition, m.name, s.State)
			}
			if o.w.slotMap().IsMerged(s.Partition) {
				return fmt.Sprintf("replica %d of the merged partition %d on %s has not been deleted", s.ID, s.Partition, m.name)
			}
			if s.UnverifiedTail {
				return fmt.Sprintf("replica %d of partition %d on %s has an unverified log tail", s.ID, s.Partition, m.name)
			}
			applied[replicaKey{s.Partition, s.ID}] = s.AppliedIndex
			if s.Role == cluster.RoleLeader && len(s.Progress) > 0 && (leaders[s.Partition] == nil || leaders[s.Partition].Term < s.Term) {
				leaders[s.Partition] = &s
			}
		}
	}
	for _, p := range o.w.slotMap().InOrder() {
		l := leaders[p]
		switch {
		case l == nil:
			return fmt.Sprintf("partition %d has no leader", p)
		case len(l.Config.Voters) != o.w.replicas || l.Config.Joint() || len(l.Config.Learners) > 0:
			return fmt.Sprintf("partition %d has the configuration %+v", p, l.Config)
		}
		for _, v := range l.Config.Voters {
			if applied[replicaKey{p, v.ID}]+maxLag < l.AppliedIndex {
				return fmt.Sprintf("replica %d of partition %d is behind", v.ID, p)
			}
		}
	}
	return ""
}
