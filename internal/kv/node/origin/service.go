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
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

const (
	// checkInterval is how often a cluster reads the claim and the questions in its location.
	checkInterval = 20 * time.Second
	// pollInterval is how often a takeover looks for the original, and how soon a failed round is repeated.
	pollInterval = 5 * time.Second
	// maxChecking is how long a node that has restarted refuses writes while it cannot read the location. It tries every recheckInterval.
	maxChecking, recheckInterval = 5 * time.Second, time.Second
	// reminderInterval is how often the log repeats that a copy holds back.
	reminderInterval = time.Hour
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
	// ListedLocation is the URL of the backup location in that map, or "".
	ListedLocation string
	// OnReplaced is called when the node finds that a copy has taken over. It must not block, and may be nil.
	OnReplaced func()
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
	state     standing                                    // guarded by mu, like the next four
	isChanged bool                                        // since the last round began
	checked   map[cluster.BackupLocation]int64            // when the claim there was last seen to be covered by the node's
	owners    map[cluster.BackupLocation]backup.Ownership // as last read
	problem   *cluster.BackupProblem                      // see Problem

	// Commands read these without a lock.
	isReplaced, isChecking atomic.Bool

	running atomic.Bool
	next    atomic.Int64 // monotonic time of the next round

	// Tick owns these.
	last             situation
	nextAsk, lastLed int64

	// The running round owns these.
	saved    []byte
	attempt  *attempt // nil unless a takeover is in progress
	buckets  map[cluster.BackupLocation]bucket.Bucket
	tidied   map[cluster.BackupLocation]bool // see backup.RetireLegacyOwner
	logged   string                          // the message of the hold that the log reports
	loggedAt int64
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
		owners: map[cluster.BackupLocation]backup.Ownership{}, tidied: map[cluster.BackupLocation]bool{},
	}
	s.load()
	s.state.markDrill()
	s.isWhereItWas = !s.state.holdsBack()
	s.isReplaced.Store(s.state.isReplaced())
	s.isChecking.Store(c.ListedLocation != "" && !c.Drill)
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
	st.isNew = s.c.ListedAddress == ""
	if st.Site == "" && st.here.isSame(st.Place) {
		st.arrive()
	}
}

// save writes the state to the volume if it has changed. The next round repeats that after a failure.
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
	if change(&s.state) {
		s.isChanged = true
		clear(s.checked)
	}
	isReplaced := s.state.isReplaced()
	wasReplaced := s.isReplaced.Swap(isReplaced)
	s.mu.Unlock()
	if isReplaced && !wasReplaced && s.c.OnReplaced != nil {
		s.c.OnReplaced()
	}
}

// Tick implements service.Service. It starts a round if one is due.
func (s *Service) Tick(now int64) {
	m := s.c.Router.Map()
	if m == nil {
		return
	}
	if now-s.started >= maxChecking.Nanoseconds() {
		s.isChecking.Store(false)
	}
	st, leader := s.view(), s.c.Router.Leader(0)
	needsPeers := !st.isOwner() || s.IsChecking()
	if needsPeers && !st.isDrill() && now >= s.nextAsk {
		s.nextAsk = now + askInterval.Nanoseconds()
		for _, id := range s.c.Peers.Peers() {
			s.c.Peers.Notify(id, peer.OriginClaim, nil)
		}
	}
	if leader != "" {
		s.lastLed = now
	}
	current := s.observe(m.Settings, &st, leader)
	// A cluster that has lost its quorum is not gone, so all of its nodes then watch the location.
	watches := current.isLeader || now-s.lastLed > pollInterval.Nanoseconds()
	if s.running.Load() {
		return
	}
	s.mu.Lock()
	isChanged := s.isChanged
	s.isChanged = false
	s.mu.Unlock()
	isDue := (watches || st.holdsBack() || s.IsChecking()) && (current != s.last || now >= s.next.Load())
	s.last = current
	if isChanged || isDue {
		s.running.Store(true)
		s.c.Runtime.Background(func() { s.round(m.ClusterID, current, watches) })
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

// round does the work that may block. watches is set if this node looks after the locations for its cluster.
func (s *Service) round(clusterID string, at situation, watches bool) {
	defer s.running.Store(false)
	ctx, stop := s.c.Runtime.Context()
	defer stop()
	s.save()
	delay, st := pollInterval, s.view()
	if !st.declared.TakeOver {
		s.endAttempt(ctx)
	}
	switch {
	case st.isDrill():
		s.isChecking.Store(false)
	case st.declared.TakeOver:
		s.takeOver(ctx, clusterID, at)
	case !watches && !st.holdsBack() && !s.IsChecking():
	case s.review(ctx, clusterID, at, watches):
		delay = checkInterval
	case s.IsChecking():
		delay = recheckInterval
	}
	if s.IsReplaced() {
		s.sendClaim(s.c.Peers.Peers()...) // a peer that writes nothing would not notice
	}
	s.next.Store(s.now() + delay.Nanoseconds())
	s.logHold()
}

func (s *Service) logHold() {
	hold, log := s.Status().Hold, s.c.Runtime.Logger
	if hold == nil {
		if s.logged != "" {
			log.Info("this node acts for its cluster, and no longer holds back")
		}
		s.logged = ""
		return
	}
	isChecking := hold.Reason == cluster.BackupCheckingOriginal
	switch {
	case isChecking && s.now()-s.started < pollInterval.Nanoseconds(): // every pod holds back for a moment after it has started
		return
	case hold.Message == s.logged && s.now()-s.loggedAt < reminderInterval.Nanoseconds():
		return
	case isChecking, hold.Reason == cluster.BackupDrill:
		log.Warn("this node holds back", "reason", hold.Reason, "message", hold.Message)
	default:
		log.Error("this node holds back", "reason", hold.Reason, "message", hold.Message)
	}
	s.logged, s.loggedAt = hold.Message, s.now()
}

// IsReplaced reports whether the node knows that a copy has taken over from its cluster, which must then refuse commands.
func (s *Service) IsReplaced() bool { return s.isReplaced.Load() }

// IsChecking reports whether the node has restarted, and must refuse writes until it knows that no copy has taken over.
func (s *Service) IsChecking() bool { return s.isChecking.Load() }

// Problem returns why this node could not store its cluster's claim or an answer in a backup location, or nil.
func (s *Service) Problem() *cluster.BackupProblem {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.problem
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
