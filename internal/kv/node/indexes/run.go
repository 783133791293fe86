package indexes

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
)

// Run implements indexapi.Service.
func (s *Service) Run(caller *indexapi.Caller, kind execute.Kind, name string, args [][]byte, use func(*indexapi.Answer)) error {
	growStack(0)
	r := &round{Service: s, caller: caller, kind: kind, name: name, args: args, began: s.config.Runtime.Clock.Monotonic()}
	r.catalog = s.catalogs.lastSeen(caller.Database)
	err := s.config.retry(func() error {
		t := newTask(s.config, budget.Replies, 0, caller.Client)
		defer t.end()
		answer, err := r.attempt(t)
		if errors.Is(err, errStaleCatalog) {
			if r.catalog, _, err = s.catalogs.read(caller); err == nil {
				r.isConfirmed = true
				answer, err = r.attempt(t)
			}
		}
		if err == nil && answer.Request != nil && answer.Request.Cursor != nil {
			err = s.cursors.keepRest(caller, answer)
		}
		if err == nil {
			use(answer)
		}
		return err
	})
	s.metrics.observe(time.Duration(s.config.Runtime.Clock.Monotonic()-r.began), err)
	return err
}

// growStack gives a new goroutine the stack that a query needs. Growing it later, with many frames to move, took a tenth of a short query.
//
//go:noinline
func growStack(i int) byte {
	var frame [10 << 10]byte
	return frame[i]
}

// round is a command on its way through the partitions.
type round struct {
	*Service
	caller *indexapi.Caller
	kind   execute.Kind
	name   string
	args   [][]byte
	began  int64 // monotonic

	catalog     *catalog
	isConfirmed bool // the catalog has been read from its home since the command began
}

// prepare parses and authorizes the command.
func (r *round) prepare() (job *execute.Job, err error) {
	d := r.catalog.Lookup(r.name)
	if d == nil {
		err = indexapi.ErrNoIndex
	} else if err = r.caller.Authorize(d); err == nil {
		job, err = execute.NewJob(r.kind, d, r.args)
	}
	if err != nil && !r.isConfirmed {
		return nil, errStaleCatalog
	}
	return job, err
}

func (r *round) attempt(t *task) (*indexapi.Answer, error) {
	job, err := r.prepare()
	if err != nil {
		return nil, err
	}
	timeout := indexapi.DefaultTimeout
	if job.Request != nil {
		timeout = cmp.Or(job.Request.Timeout, timeout)
	}
	t.deadline, t.held = r.began+timeout.Nanoseconds(), 0
	v, err := r.config.view()
	if err == nil {
		err = t.check()
	}
	if err != nil {
		return nil, err
	}
	q := request{
		kind: r.kind, definition: []byte(job.Definition.Encoded()), tag: r.catalog.stored.Tag(), isConfirmed: r.isConfirmed,
		onStandby: r.caller.OnStandby, layout: v.Keys.Databases, layoutChanges: v.Layout.Count, args: r.args,
		partitions: sharesOf(v, r.caller.Database),
	}
	if q.wantsStatistics = job.NeedsStatistics() && len(q.partitions) > 1; q.wantsStatistics {
		var parts [][]byte
		if parts, err = r.run(t, v, q, job); err == nil {
			q.statistics, err = job.MergeStatistics(parts)
		}
		q.wantsStatistics, q.isConfirmed = false, true // by the home, which was among the partitions
	}
	if err != nil {
		return nil, err
	}
	q.loading = job.FirstLoading(len(q.partitions))
	result, err := r.merge(t, v, q, job)
	for err == nil && result.Unloaded != nil {
		q.loading, q.isConfirmed, t.held = q.loading.Next(result.Unloaded), true, 0
		if err = t.check(); err == nil {
			result, err = r.merge(t, v, q, job)
		}
	}
	return &indexapi.Answer{Job: job, Result: result}, err
}

// merge runs a request in all partitions, and merges their parts.
func (r *round) merge(t *task, v *router.View, q request, job *execute.Job) (*execute.Result, error) {
	parts, err := r.run(t, v, q, job)
	if err == nil {
		err = t.hold(2 * t.held) // for the result, and the reply
	}
	if err != nil {
		return nil, err
	}
	return job.Merge(parts, max(r.config.Budget.Available()/3, t.held, reserveStep))
}

// sharesOf returns the partitions that have the keys of a database.
func sharesOf(v *router.View, database int) (shares []share) {
	partitions := []uint32{homeOf(v, database)}
	if !v.Keys.Databases.IsSinglePartition(database) {
		partitions = v.Keys.AllPartitions()
	}
	for _, p := range partitions {
		shares = append(shares, share{p, v.SlotMap.Ranges[p]})
	}
	return shares
}

// run returns the parts of all partitions of a request. This node asks for a partition without a leader itself, since its probe then
// waits for the election.
func (r *round) run(t *task, v *router.View, q request, job *execute.Job) (parts [][]byte, err error) {
	self := r.config.Runtime.ID
	var nodes []cluster.NodeID
	led := map[cluster.NodeID][]share{}
	for _, s := range q.partitions {
		leader := cmp.Or(v.Leaders.Leader(s.partition), self)
		if led[leader] = append(led[leader], s); leader != self && !slices.Contains(nodes, leader) {
			nodes = append(nodes, leader)
		}
	}
	calls := make([]peerCall, len(nodes))
	for i, node := range nodes {
		q.partitions, calls[i] = led[node], peerCall{deadline: t.deadline, client: t.client, partitions: led[node]}
		r.peers.start(node, q.encode(), &calls[i])
	}
	if q.partitions = led[self]; len(q.partitions) > 0 {
		parts, err = r.server.serve(t, &q, job)
	}
	for i := 0; i < len(calls) && err == nil; i++ {
		var theirs [][]byte
		if theirs, err = r.peers.await(&calls[i]); err == nil {
			parts, err = append(parts, theirs...), t.hold(int64(cap(calls[i].done.Out.Buf)))
		}
		if err == nil && len(theirs) != len(calls[i].partitions) {
			err = errors.New("another node has answered a search for the wrong partitions")
		}
	}
	for i := range calls {
		calls[i].isUnwanted.Store(true)
	}
	return parts, err
}
