package indexes

import (
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	ftcommands "github.com/ringkv/ringkv/internal/kv/commands/types/indexes"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/replication/transport"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/index"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// turnLength is how long a query runs before it lets those run that wait for a CPU.
	turnLength = 2 * time.Millisecond
	// maxPoll is the longest interval at which a query checks whether its index has been built.
	maxPoll = 20 * time.Millisecond
)

// server runs jobs in the partitions that this node leads.
type server struct {
	config  *Config
	local   *localIndexes
	clients remoteClients
	// turns has an element for each query that is running. Without that bound, many queries would starve the replicas and event loops.
	// It is nil in a simulation.
	turns chan struct{}
}

func newServer(c *Config, local *localIndexes) *server {
	s := &server{config: c, local: local}
	if !c.Runtime.IsSimulated() {
		s.turns = make(chan struct{}, runtime.GOMAXPROCS(0))
	}
	return s
}

// handle is the peer.Handler of searchRequest.
func (s *server) handle(from cluster.NodeID, req *transport.ForwardRequest) bool {
	q, ok := decodeRequest(req.Args)
	if !ok || len(q.partitions) == 0 {
		return false
	}
	deadline := s.config.Runtime.Clock.Monotonic() + (time.Duration(req.TimeoutMs) * time.Millisecond).Nanoseconds()
	client, remove := s.clients.add(from, req.ID)
	s.config.Runtime.Background(func() {
		defer remove()
		t := newTask(s.config, budget.Forwarded, deadline, client)
		defer t.end()
		var parts [][]byte
		job, err := s.parse(q)
		if err == nil {
			parts, err = s.servePeer(t, q, job)
		}
		if err != nil && (s.config.Runtime.IsStopping() || client.IsDisconnected()) {
			err = errRetry // the client's node may still be waiting
		}
		s.config.reply(from, req.ID, parts, err)
	})
	return true
}

// servePeer is serve, and waits for memory.
func (s *server) servePeer(t *task, q *request, job *execute.Job) (parts [][]byte, err error) {
	err = t.withMemory(func() (err error) {
		parts, err = s.serve(t, q, job)
		if err == nil {
			err = t.reserve(t.held) // for the outcome
		}
		return err
	})
	return parts, err
}

func (s *server) parse(q *request) (job *execute.Job, err error) {
	var d *schema.Definition
	if r := s.config.Replicas.Get(q.partitions[0].partition); r != nil {
		if x := s.local.find(r.State(), q.definition); x != nil {
			d = x.definition
		}
	}
	if d == nil {
		if d, err = schema.Decode(q.definition); err != nil {
			return nil, err
		}
	}
	if job, err = execute.NewJob(q.kind, d, q.args); err == nil && q.wantsStatistics && !job.NeedsStatistics() {
		err = errors.New("the query has no statistics")
	}
	return job, err
}

// target is a partition that has passed its probe.
type target struct {
	share
	ftcommands.ProbeResult
	probedAt int64 // monotonic
	index    *localIndex
}

// serve returns the part of each of the request's partitions.
func (s *server) serve(t *task, q *request, job *execute.Job) (parts [][]byte, err error) {
	targets, err := s.probe(t, q, job.Definition)
	for i := 0; i < len(targets) && err == nil; i++ {
		var part []byte
		if part, err = s.runWhenBuilt(t, q, job, &targets[i]); err == nil {
			parts, err = append(parts, part), t.hold(int64(cap(part)))
		}
	}
	if err != nil {
		return nil, err
	}
	return parts, nil
}

// probe probes the partitions at once, and has their indexes built if they are missing.
func (s *server) probe(t *task, q *request, d *schema.Definition) ([]target, error) {
	probes := make([]probe, len(q.partitions))
	for i, share := range q.partitions {
		probes[i].Probe = ftcommands.Probe{Partition: share.partition, Database: d.Database, Prefixes: d.Prefixes, Tag: q.tag}
		probes[i].onStandby = q.onStandby
		probes[i].start(s.config)
	}
	targets := make([]target, len(probes))
	for i, share := range q.partitions {
		result, err := probes[i].await(s.config, t.deadline)
		r := s.config.Replicas.Get(share.partition)
		switch {
		case errors.Is(err, errTimeout):
			return nil, fmt.Errorf("%w while partition %d was waiting for a leader or a transaction: try again", err, share.partition)
		case err != nil:
			return nil, err
		case !result.IsCurrent && !q.isConfirmed:
			return nil, errStaleCatalog
		case r == nil:
			return nil, errRetry
		}
		targets[i] = target{share, result, s.config.Runtime.Clock.Monotonic(), s.local.want(share.partition, r.State(), d)}
		if targets[i].index == nil {
			return nil, errRetry
		}
	}
	return targets, nil
}

// runWhenBuilt waits for a partition's index, and returns its part.
func (s *server) runWhenBuilt(t *task, q *request, job *execute.Job, to *target) ([]byte, error) {
	x, rt := to.index, s.config.Runtime
	x.build.waiters.Add(1)
	defer x.build.waiters.Add(-1)
	for wait := time.Millisecond / 4; ; wait = min(2*wait, maxPoll) {
		part, err := s.run(t, q, job, to)
		switch {
		case errors.Is(err, index.ErrClosed), errors.Is(err, store.ErrStalled):
			return nil, errRetry
		case !errors.Is(err, index.ErrNotBuilt):
			return part, err
		case x.source.GivesUp(): // the build may be waiting for the disk
			return nil, errRetry
		}
		if err = x.failure(rt.Name); err == nil {
			err = s.config.sleep(wait)
		}
		if err == nil {
			err = t.check()
		}
		if errors.Is(err, errTimeout) {
			err = fmt.Errorf("%w while the index was being built, which is %.0f%% done on node %s: try again", errTimeout, 100*x.Progress(), rt.Name)
		}
		if err != nil {
			return nil, err
		}
		x.wantedAt.Store(rt.Clock.Monotonic())
	}
}

func (s *server) run(t *task, q *request, job *execute.Job, to *target) (part []byte, err error) {
	turnEnds, worked := s.beginTurn(), time.Duration(0)
	defer s.endTurn()
	reading := index.Reading{
		Now: to.Now + time.Duration(s.config.Runtime.Clock.Monotonic()-to.probedAt).Milliseconds(), Layout: q.layout, Reserve: t.reserve,
		Admit: func(st *store.Store) error {
			// A partition that has become the home since its probe has not confirmed the catalog.
			isAsProbed := st.Stamps.Now().Store == to.Store && st.Access() != store.Advancing &&
				command.IsHomeOf(st, job.Definition.Database) == to.IsHome
			if !isAsProbed || st.Slots.Range() != to.slots || st.LayoutChange().Count != q.layoutChanges {
				return errRetry
			}
			return nil
		},
		Interrupt: func() error {
			if s.config.Runtime.Clock.Monotonic() < turnEnds {
				return nil
			}
			if worked += turnLength; worked >= longQuery {
				s.local.workers.longWork.note(turnEnds)
			}
			s.endTurn()
			turnEnds = s.beginTurn()
			return t.check()
		},
	}
	err = to.index.Read(reading, func(v *index.View) (err error) {
		if q.wantsStatistics {
			part, err = job.Statistics(v)
		} else {
			part, err = job.Run(v, q.statistics, q.loading)
		}
		return err
	})
	return part, err
}

// beginTurn waits for a CPU, and returns when the turn ends.
func (s *server) beginTurn() (ends int64) {
	if s.turns != nil {
		s.turns <- struct{}{}
	}
	return s.config.Runtime.Clock.Monotonic() + turnLength.Nanoseconds()
}

func (s *server) endTurn() {
	if s.turns != nil {
		<-s.turns
	}
}
