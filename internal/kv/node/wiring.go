package node

import (
	"math/rand/v2"
	"runtime"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/backups"
	"github.com/ringkv/ringkv/internal/kv/node/blocking"
	"github.com/ringkv/ringkv/internal/kv/node/cpuload"
	"github.com/ringkv/ringkv/internal/kv/node/discovery"
	"github.com/ringkv/ringkv/internal/kv/node/diskwatch"
	"github.com/ringkv/ringkv/internal/kv/node/indexes"
	"github.com/ringkv/ringkv/internal/kv/node/keystats"
	"github.com/ringkv/ringkv/internal/kv/node/merges"
	"github.com/ringkv/ringkv/internal/kv/node/primary"
	"github.com/ringkv/ringkv/internal/kv/node/pubsub"
	"github.com/ringkv/ringkv/internal/kv/node/role"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/node/stall"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
	"github.com/ringkv/ringkv/internal/kv/node/txn"
	"github.com/ringkv/ringkv/internal/kv/node/usehints"
	"github.com/ringkv/ringkv/internal/kv/node/users"
	"github.com/ringkv/ringkv/internal/kv/node/walltime"
	"github.com/ringkv/ringkv/internal/kv/node/watches"
	"github.com/ringkv/ringkv/internal/kv/node/withdrawal"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
)

// wire creates the node's services. The log and the transport must be open. stored is the map on the volume, or nil.
func (n *Node) wire(random *rand.Rand, stored *cluster.Map) {
	n.mux = peer.NewMux(n.transport, random.Uint64())
	n.peers = &peerSet{rt: n.rt, transport: n.transport, mux: n.mux, departed: map[cluster.NodeID]departedPeer{}}
	n.mux.HandleNotice(peer.CapacityReport, n.admission.receive)
	n.stalls = stall.NewTracker(n.rt, n.mux, n.notifyMembers)
	n.disks = diskwatch.New(n.rt, n.mux, n.log, &n.diskReads, &n.cpuWait)
	n.keyStats, n.cpuLoad = keystats.New(), cpuload.New(n.opts.Shards, runtime.GOMAXPROCS(0), n.opts.CPUTime)
	n.router = router.New(router.Config{
		Runtime: n.rt, Mux: n.mux, Replicas: n.replicas, Budget: n.budget, Stalls: n.stalls, KeyStats: n.keyStats,
		Self: n.opts.endpoint(n.id), Announce: n.transport.SendLeaderships, IsStandby: n.IsStandby,
		Setting: n.Setting, IsChecking: func() bool { return n.role.IsChecking() },
		MayBeStandby: func() bool { return n.role.MayBeStandby() },
		RefuseEarly: func(partition uint32, c *command.Call) bool {
			return n.role.Refuses(partition, c) || n.log.Full() && n.admission.refuseEarly(partition, c)
		},
	})
	n.time.Attach(walltime.Config{Runtime: n.rt, Mux: n.mux, Router: n.router, Replicas: n.replicas})
	n.announcer = &announcer{
		self: n.id, transport: n.transport, router: n.router, replicas: n.replicas, random: random, led: map[uint32]*tenure{},
	}
	n.compactor = &compactor{rt: n.rt, log: n.log, replicas: n.replicas, volume: &n.volume, ledger: n.admission.ledger}
	n.availability = &availability{router: n.router, replicas: n.replicas}
	n.pubsub = pubsub.New(n.rt, n.mux)
	n.users = users.New(users.Config{
		Runtime: n.rt, Mux: n.mux, Router: n.router, Replicas: n.replicas, Storage: jsonFile{n.fs, n.dir, usersFile},
		RequireLogin: n.opts.RequireLogin, HasChangedPrimary: func() bool { return n.role.HasChangedPrimary() },
		ExtraPassword: n.opts.ExtraPassword,
	})
	n.origin = n.newOrigin(stored)
	backupConfig := backups.Config{
		Runtime: n.rt, Router: n.router, Replicas: n.replicas, Memory: n.admission.ledger, NewPacer: n.newPacer,
		Tiered: n.opts.Tiering, IsSuperseded: func() bool { return n.role.IsSuperseded() },
		HasStandby: func() bool { return n.role.IsInvolved() }, Open: n.origin.Guard(n.opts.OpenBackups), Budget: n.budget,
	}
	n.snapshots = backups.NewSnapshots(backupConfig)
	n.archiver = backups.NewArchiver(backupConfig, n.mux, n.log, n.opts.Version, n.origin.Hold)
	n.restorer = backups.NewRestorer(backups.RestoreConfig{
		Eviction: n.eviction.defaults, EvictionThreshold: n.admission.ledger.EvictionThreshold,
		Runtime: n.rt, Memory: n.admission.ledger, FS: n.fs, Dir: n.dir, Log: n.log, Open: n.opts.OpenRestore, Join: n.joinRestored,
		NewStore: n.tiering.NewSpillingStore, Tiered: n.opts.Tiering, Standby: n.opts.StandbyAccess(),
	})
	n.role = role.New(role.Config{
		Runtime: n.rt, Router: n.router, Replicas: n.replicas, Log: n.log, Ledger: n.admission.ledger, Stalls: n.stalls, SlotMap: n.SlotMap,
		StartArchiveRound: n.archiver.StartRound, FlushArchive: n.archiver.Flush, Restarted: n.membership.Load().Joined,
		Spools: n.volume.spools, Origin: n.origin,
	})
	n.primary = primary.New(n.rt, n.mux, n.router, topology.Server{
		ID: n.id, Plain: topology.ParseAddress(n.opts.RESPAddress), TLS: topology.ParseAddress(n.opts.RESPTLSAddress),
		Sentinel: topology.ParseAddress(n.opts.SentinelAddress),
	})
	n.discovery = discovery.New(n.mux, n.clock.Monotonic)
	n.txns = txn.New(n.txnConfig())
	n.mux.Handle(txn.SubmitRequest, n.txns.HandleSubmission)
	n.layoutChanger, n.layoutRepair = txn.NewLayoutChanger(n.txns), txn.NewLayoutRepairer(n.txns)
	n.blocking = blocking.New(blocking.Config{
		Runtime: n.rt, Mux: n.mux, Router: n.router, Transactions: n.txns, Replicas: n.replicas, Budget: n.budget,
	})
	histories := watches.New(watches.Config{
		Runtime: n.rt, Mux: n.mux, Replicas: n.replicas, Ledger: n.admission.ledger, HistoryBytes: n.opts.HistoryBytes,
		NotifyAll: n.notifyMembers, AnswerPolls: n.blocking.ReportProgress,
	})
	n.indexes = indexes.New(indexes.Config{
		Runtime: n.rt, Mux: n.mux, Router: n.router, Replicas: n.replicas, Budget: n.budget, Memory: n.admission.ledger, NewPacer: n.newPacer,
		Status: n.Status,
	})
	withdrawals := withdrawal.New(n.rt, n.mux, n.router, n.txns)
	n.router.Attach(router.Services{
		Blocking: n.blocking, Transactions: n.txns, PubSub: n.pubsub, Users: n.users, Restorer: n.restorer, Watches: histories,
		OnAbandoned: withdrawals.OnAbandoned,
	})

	// Events are delivered in this order.
	n.services = []service.Service{
		n.time,
		n.disks,
		service.Periodic(func(int64) { n.admission.ledger.SetDiskStalled(n.disks.IsStalled()) }),
		service.Periodic(n.availability.sample),
		n.keyStats,
		n.cpuLoad,
		n.role,
		service.Periodic(n.learnLayout),
		n.router,
		withdrawals,
		n.pubsub,
		n.txns,
		service.Periodic(func(int64) { n.eviction.RefreshMemoryLimit() }),
		merges.New(merges.Config{
			Runtime: n.rt, Router: n.router, Replicas: n.replicas, Stalls: n.stalls, NextID: n.mux.NextID,
			FragmentBytes: n.opts.MergeFragmentBytes, StandbyConfirmed: n.role.Confirmed,
		}),
		service.Periodic(n.manageSpace),
		n.origin,
		n.snapshots,
		n.archiver,
		n.peers,
		n.blocking,
		histories,
		n.users,
		n.restorer,
		n.announcer,
		n.primary,
		n.discovery,
		n.indexes,
		usehints.New(n.rt, n.mux, n.replicas, func() bool { return n.admission.ledger.Usage().Evictable > 0 }),
	}
	if n.tiering != nil {
		n.mux.HandleNotice(peer.HotKeys, n.tiering.ReceiveHint)
		n.services = append(n.services, n.tiering)
	}
}

func (n *Node) txnConfig() txn.Config {
	return txn.Config{
		Runtime: n.rt, Router: n.router, Peers: n.mux, Publisher: n.pubsub, Replicas: n.replicas, Stalls: n.stalls,
		Budget: n.budget, Ledger: n.admission.ledger, Refusal: n.admission.message, ViewStore: n.ViewStore,
		Announce: n.admission.announce, BlockBytes: n.opts.TransferBlockBytes, MayBeStandby: func() bool { return n.role.MayBeStandby() },
	}
}

// endpoint returns the addresses that the node advertises to its own clients.
func (o *Options) endpoint(id cluster.NodeID) topology.Endpoint {
	e, ok := topology.NewEndpoint(id, o.PeerAddress, o.ClusterAddress, o.ClusterTLSAddress, o.OutsideAddress)
	if !ok {
		e.At[command.ListenerInternal] = topology.Address{Host: "127.0.0.1"}
	}
	e.Zone = o.Zone
	return e
}
