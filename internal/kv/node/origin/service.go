package origin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

const (
	// renewInterval is how often the owner record is written.
	renewInterval = 30 * time.Second
	// silenceTimeout is how long an original may be down without being replaced. takeOverTimeout applies instead if an administrator has
	// asked for that, and only guards against an original that is still running.
	silenceTimeout, takeOverTimeout = 3 * renewInterval, renewInterval * 3 / 2
	// pollInterval is how often a node that holds back looks for the original, and how soon a failed renewal is repeated.
	pollInterval = 5 * time.Second
	// askInterval is how often a node without a valid claim asks its peers for theirs.
	askInterval = 250 * time.Millisecond
	// requestTimeout bounds the requests to one location.
	requestTimeout = 10 * time.Second
)

// Router knows the cluster and its leaders.
type Router interface {
	// Map returns the current cluster map, or nil before the node has joined a cluster.
	Map() *cluster.Map
	// Leader returns the leader of a partition, or "" if none is known.
	Leader(partition uint32) cluster.NodeID
}

// Peers sends and receives notices; see peer.Mux.
type Peers interface {
	Peers() []cluster.NodeID
	Notify(to cluster.NodeID, n peer.Notice, body []byte)
	HandleNotice(n peer.Notice, h func(from cluster.NodeID, body []byte))
}

// Role is the cluster's role in standby replication; see role.Service.
type Role interface {
	HasChecked() bool
	IsStandby() bool
	IsInvolved() bool
	Status() *cluster.StandbyStatus
}

// Storage is a JSON document on the volume.
type Storage interface {
	Load() ([]byte, error)
	Save(encoded []byte) error
}

// Config holds what a Service depends on.
type Config struct {
	Runtime *service.Runtime
	Router  Router
	Peers   Peers
	Role    func() Role // not called by New
	Storage Storage
	// Access reaches the backup locations and the primary without restrictions.
	Access standby.Access
	// Place is where the node runs, and Drill is set if it was started for a drill.
	Place Place
	Drill bool
	// ListedAddress is the node's peer address in the cluster map on its volume, or "" if it has not joined a cluster.
	ListedAddress string
	// HasVolume reports whether a directory on this machine has a volume with this node's ID, or may have one.
	HasVolume func(dir string) bool
	// IsAbandoned reports whether a recovery has continued without this node. It may be nil.
	IsAbandoned func() bool
}

// Service decides whether the node acts for its cluster. It is safe for concurrent use.
type Service struct {
	service.Base
	c            Config
	isWhereItWas bool
	started      int64 // monotonic

	mu        sync.Mutex
	state     standing                         // guarded by mu, like the next three
	isChanged bool                             // since the last round began
	checked   map[cluster.BackupLocation]int64 // when the owner record was last seen to be covered by the claim
	logged    cluster.BackupReason             // the hold that the log reports

	running atomic.Bool
	next    atomic.Int64 // monotonic time of the next round

	// Tick owns these.
	last             situation
	nextAsk, lastLed int64

	// The running round owns these.
	saved   []byte
	watch   watch
	buckets map[cluster.BackupLocation]bucket.Bucket
}

// situation holds the facts whose change makes a round due.
type situation struct {
	own, follow cluster.BackupLocation
	address     string // of the primary
	primary     string // ID of the cluster that a takeover would stop
	isLeader    bool   // of partition 0
	knowsRole   bool
}

// New returns the service of a node that is starting.
func New(c Config) *Service {
	s := &Service{
		c: c, state: standing{here: c.Place, hasFlag: c.Drill},
		checked: map[cluster.BackupLocation]int64{}, buckets: map[cluster.BackupLocation]bucket.Bucket{},
	}
	s.load()
	s.state.markDrill()
	s.isWhereItWas = !s.state.holdsBack() && !s.state.hasMoved
	s.save()
	s.started, s.lastLed = s.now(), s.now()
	c.Peers.HandleNotice(peer.OriginClaim, s.receive)
	return s
}

// load reads the volume's history, and compares it with the current place.
func (s *Service) load() {
	st := &s.state
	content, err := s.c.Storage.Load()
	if err == nil {
		err = json.Unmarshal(content, &st.stored)
	}
	if s.saved = content; err != nil || s.c.ListedAddress == "" {
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			s.c.Runtime.Logger.Warn("cannot read where this volume was last used", "error", err)
		}
		if st.stored = (stored{Place: st.here}); s.c.ListedAddress != "" && s.c.ListedAddress != st.here.Address {
			st.Place = Place{Address: s.c.ListedAddress}
		}
	}
	isMove := st.here.isNextTo(st.Place)
	if st.Site == "" && (st.here.isSame(st.Place) || isMove && !s.c.HasVolume(st.Place.Dir)) {
		st.hasMoved, st.mayBeCopy = isMove, !st.here.isSame(st.Place) || s.c.ListedAddress == ""
		st.arrive()
	}
}

// save writes the state to the volume if it has changed. A failure costs at most a check after the next start.
func (s *Service) save() {
	content, err := json.Marshal(s.view().stored)
	if err == nil && string(content) == string(s.saved) {
		return
	}
	if err == nil {
		err = s.c.Storage.Save(content)
	}
	if err != nil {
		s.c.Runtime.Logger.Warn("cannot record where this volume is used", "error", err)
		return
	}
	s.saved = content
}

func (s *Service) now() int64 { return s.c.Runtime.Clock.Monotonic() }

func (s *Service) view() standing {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

// update changes the state, unless change returns false.
func (s *Service) update(change func(*standing) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if change(&s.state) {
		s.isChanged = true
		clear(s.checked)
	}
}

// receive handles peer.OriginClaim, which has a claimNotice in JSON, or is empty to ask for one.
func (s *Service) receive(from cluster.NodeID, body []byte) {
	var n claimNotice
	switch {
	case len(body) == 0:
		s.sendClaim(from)
	case json.Unmarshal(body, &n) != nil:
	case n.ReplacedIn != "":
		s.update(func(st *standing) bool { return st.markReplaced(n.claim, n.ReplacedIn) })
	case n.Number > 0:
		s.update(func(st *standing) bool { return st.adopt(n.claim) })
	}
}

func (s *Service) sendClaim(to ...cluster.NodeID) {
	st := s.view()
	body, err := json.Marshal(claimNotice{st.Claim, st.ReplacedIn})
	if err != nil || !st.isOwner() && !st.isReplaced() {
		return
	}
	for _, id := range to {
		s.c.Peers.Notify(id, peer.OriginClaim, body)
	}
}

// Tick implements service.Service. It starts a round if one is due.
func (s *Service) Tick(now int64) {
	m := s.c.Router.Map()
	if m == nil {
		return
	}
	st, leader := s.view(), s.c.Router.Leader(0)
	if !st.isOwner() && !st.isDrill() && now >= s.nextAsk {
		s.nextAsk = now + askInterval.Nanoseconds()
		for _, id := range s.c.Peers.Peers() {
			s.c.Peers.Notify(id, peer.OriginClaim, nil)
		}
	}
	if leader != "" {
		s.lastLed = now
	}
	current := s.observe(m.Settings, &st, leader)
	// A cluster that has lost its quorum is not gone, so all of its nodes then renew the record.
	renews := current.isLeader || st.isOwner() && now-s.lastLed > pollInterval.Nanoseconds()
	if s.running.Load() {
		return
	}
	s.mu.Lock()
	isChanged := s.isChanged
	s.isChanged = false
	s.mu.Unlock()
	isDue := (renews || st.holdsBack()) && (current != s.last || now >= s.next.Load())
	if s.last = current; isChanged || isDue {
		s.running.Store(true)
		s.c.Runtime.Background(func() { s.round(m.ClusterID, current, renews) })
	}
}

// observe returns the current situation, and notes the cluster's role in st and on the volume.
func (s *Service) observe(settings cluster.Settings, st *standing, leader cluster.NodeID) situation {
	role, follow := s.c.Role(), settings.Follow
	at := situation{own: settings.Backups.Location, isLeader: leader == s.c.Runtime.ID}
	at.knowsRole = !st.holdsBack() && !follow.IsSet() || role.HasChecked()
	if isPrimary := !role.IsStandby(); follow.IsSet() && at.knowsRole && isPrimary != st.WasPrimary && (!isPrimary || !st.holdsBack()) {
		st.WasPrimary = isPrimary
		s.update(func(current *standing) bool {
			current.WasPrimary = isPrimary
			return true
		})
	}
	if role.IsStandby() || st.holdsBack() && !st.WasPrimary {
		at.follow, at.address = follow.Location, follow.Address
	}
	s.observePromotion(st, &at)
	return at
}

func (s *Service) round(clusterID string, at situation, renews bool) {
	defer s.running.Store(false)
	ctx, stop := s.c.Runtime.Context()
	defer stop()
	s.save()
	delay, st := pollInterval, s.view()
	if !st.holdsBack() || st.isDrill() {
		s.watch = watch{}
	}
	switch {
	case st.isDrill():
	case st.holdsBack():
		s.sendClaim(s.c.Peers.Peers()...) // a peer that writes nothing would not notice a replacement
		s.lookForOriginal(ctx, clusterID, at)
	case renews && s.renew(ctx, clusterID, at):
		delay = renewInterval
	}
	s.next.Store(s.now() + delay.Nanoseconds())
	s.logHold()
}

func (s *Service) logHold() {
	hold := s.Status().Hold
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case hold == nil && s.logged != "":
		s.logged = ""
		s.c.Runtime.Logger.Info("this node acts for its cluster, and no longer holds back")
	case hold == nil, hold.Reason == cluster.BackupCheckingOriginal && s.now()-s.started < pollInterval.Nanoseconds():
		// Every pod holds back for a moment after it has started.
	case hold.Reason != s.logged:
		s.logged = hold.Reason
		s.c.Runtime.Logger.Warn("this node holds back", "reason", hold.Reason, "message", hold.Message)
	}
}

// Hold returns why the node holds back, or nil.
func (s *Service) Hold() *cluster.BackupProblem {
	if s.c.IsAbandoned != nil && s.c.IsAbandoned() { // its log belongs to a history that has ended
		return &cluster.BackupProblem{Reason: cluster.BackupCopy, Message: cluster.AbandonedVolume}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.hold()
}

// IsWhereItWas reports whether the node has started in the same place as the last time, so that the addresses in its map do not lead to
// an original.
func (s *Service) IsWhereItWas() bool { return s.isWhereItWas }

// Status returns the node's status. It omits a hold that has no effect.
func (s *Service) Status() *cluster.OriginStatus {
	st, m := s.view(), s.c.Router.Map()
	status := &cluster.OriginStatus{Declared: st.declared}
	if st.isDrill() || st.isReplaced() || m != nil && (m.Settings.Backups.Location.URL != "" || s.c.Role().IsInvolved()) {
		status.Hold = st.hold()
	}
	return status
}

var _ cluster.OriginAdmin = (*Service)(nil)

// Declare implements cluster.OriginAdmin. The declaration replaces the last one.
func (s *Service) Declare(_ context.Context, d cluster.Declaration) (*cluster.OriginStatus, error) {
	if m := s.c.Router.Map(); m == nil || m.ClusterID != d.ClusterID {
		return nil, fmt.Errorf("this node is not part of cluster %.32q: %w", d.ClusterID, cluster.ErrWrongCluster)
	}
	if d.TakeOver && (d.Drill || s.c.Drill) {
		return nil, fmt.Errorf("a drill cannot take over: first start the cluster without --drill, or remove spec.drill: %w", cluster.ErrInvalid)
	}
	s.update(func(st *standing) bool {
		st.declare(d)
		return true
	})
	return s.Status(), nil
}

func withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, requestTimeout)
}
