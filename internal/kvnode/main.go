// Package kvnode implements the kvnode binary, one node of a ringkv cluster. A node keeps its share of the data in
// memory and in a write-ahead log on one volume, and serves Redis clients, its peers and the coordinator. kvctl embeds
// this package too, so that it can run clusters on its own.
package kvnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/node/origin"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/protocol/resp"
	"github.com/ringkv/ringkv/internal/kv/protocol/server"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
	"github.com/ringkv/ringkv/internal/kvnode/hugepages"
	"github.com/ringkv/ringkv/internal/tcp"
	"github.com/ringkv/ringkv/internal/version"
)

// Name is the binary's name. kvctl acts as kvnode when it is started under this name.
const Name = "kvnode"

// Main runs the program with the process's arguments, and exits on failure.
func Main() {
	err := rootCommand().Execute()
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, Name+":", err)
	if errors.As(err, new(usageError)) {
		os.Exit(2)
	}
	os.Exit(1)
}

// usageError is an error in the flags, arguments or environment.
type usageError struct{ error }

func (u usageError) Unwrap() error { return u.error }

func rootCommand() *cobra.Command {
	var f flags
	cmd := &cobra.Command{
		Use:   Name,
		Short: "Run a ringkv node",
		Long: `Run a Redis-compatible key-value store, standalone or as a node of a ringkv cluster.

Without flags, kvnode runs standalone, stores its data in ./` + defaultDir + ` and listens on
127.0.0.1. You can add more nodes later. Clients on other machines need a password, and nodes on
other machines need certificates.

Every flag can also be set with an environment variable RINGKV_<NAME>, with underscores
instead of dashes: RINGKV_RESP_PORT=7777.`,
		Example: `  kvnode                                       then: redis-cli set apple 1
  kvnode --bind 0.0.0.0                        for other machines too, with a generated password
  kvnode --single-node --dir /var/lib/kvnode   with another data directory, and for other machines once it has a password
  kvnode --name n2 --dir n2                    a node for an existing cluster: see kvctl addnode and kvctl pki init`,
		Version: version.OfProgram(),
		Args: func(cmd *cobra.Command, args []string) error {
			if err := cobra.NoArgs(cmd, args); err != nil {
				return usageError{fmt.Errorf("unexpected argument %q: see kvnode --help", args[0])}
			}
			return nil
		},
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := fromEnvironment(cmd.Flags()); err != nil {
				return usageError{err}
			}
			if f.checkFormat > 0 {
				return checkFormat(f.checkFormat)
			}
			if err := f.validate(); err != nil {
				return usageError{err}
			}
			_ = relaxTimers(syscall.Exec) // best effort; it only saves CPU time
			for _, name := range unknownVariables(cmd.Flags(), os.Environ()) {
				logger, _ := f.loggers()
				logger.Warn("ignoring an unknown environment variable; see kvnode --help", "name", name)
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			return run(ctx, &f)
		},
	}
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usageError{explainFlag(err)} })
	f.register(cmd.Flags())
	cmd.Flags().SortFlags = false // the most used flags are registered first
	return cmd
}

// checkFormat implements --check-format. The operator runs it before it changes the image of a cluster, and recognizes
// the words "log formats up to" and "cannot roll from".
func checkFormat(format int) error {
	switch {
	case format > formats.Latest:
		return fmt.Errorf("version %s reads log formats up to %d, not %d", version.OfProgram(), formats.Latest, format)
	case format < formats.Minimum:
		return fmt.Errorf("an upgrade to version %s cannot roll from log format %d: first upgrade to %s and finalize that upgrade, or stop "+
			"all nodes before you start this version", version.OfProgram(), format, formats.MinimumRelease)
	}
	return nil
}

// run serves until ctx ends, then stops gracefully. Leadership is transferred first, so that clients see only a leader
// change.
func run(ctx context.Context, f *flags) error {
	logger, nodeLogger := f.loggers()
	secure, err := f.peers.open(logger)
	if err != nil {
		return err
	}
	listeners, err := f.listen(logger)
	if err != nil {
		return err
	}
	defer listeners.close()
	memory := &memoryWatcher{flags: f, root: os.DirFS("/")}
	limits, err := memory.refresh()
	if err != nil {
		return err
	}
	limit, heap := limits.data, limits.usualHeap()
	var running atomic.Pointer[node.Node]
	go tuneGC(ctx, &running, &memory.limits)
	go memory.follow(ctx, &running, limits, logger)
	isReclaiming := func() bool {
		n := running.Load()
		return n != nil && n.IsReclaiming()
	}
	go fitProcessors(ctx, logger, func() bool {
		n := running.Load()
		return n != nil && (n.IsReclaiming() || n.Indexes().NeedsOwnCPU())
	})
	go hugepages.Keep(ctx, isReclaiming)
	fatal := make(chan error, 1)
	serve := func(what string, err error) {
		if err != nil && !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
			fatal <- fmt.Errorf("serve %s: %w", what, err)
		}
	}

	health := &monitoringPort{}
	metrics := f.server(health)
	go func() { serve("metrics", metrics.Serve(listeners.metrics)) }()
	options := node.Options{
		CPUTime: cpuTime,
		FS:      vfs.OS{IsCPUBusy: func() bool { return needsSingleCPUForPeers(running.Load()) }}, Dir: f.dir, Name: f.name, Zone: f.zone,
		PeerAddress: f.advertised(listeners.peer), RESPAddress: f.advertised(listeners.resp),
		ClusterAddress: f.announced(listeners.cluster), HTTPAddress: f.advertised(listeners.http),
		ClusterTLSAddress: f.advertised(listeners.clusterTLS), OutsideAddress: f.announcedOutside(listeners.outside),
		RESPTLSAddress: f.advertised(listeners.respTLS), SentinelAddress: f.advertised(listeners.sentinel),
		MetricsAddress: f.advertised(listeners.metrics),
		MemoryLimit:    limit, HistoryBytes: f.watchHistory, CallTimeout: f.commandTimeout, Logger: nodeLogger, Version: version.OfProgram(),
		EvictionPolicy: f.evictionPolicy.String(), EvictionDatabases: f.evictionDatabases.String(), HeapLimit: heap,
		Tiering: f.tiering, TieringLimit: f.tieringLimit,
		Fatal: func(err error) {
			// The log can no longer be trusted and nothing more may be acknowledged, so exit immediately.
			logger.Error("write-ahead log failed, exiting", "error", err)
			os.Exit(1)
		},
		Log:            wal.Options{SegmentBytes: f.logSegmentBytes},
		RequirePeerTLS: f.peers.require && secure != nil, HasLocalPeerPort: tcp.IsLoopback(f.peerBind()),
		ServesLoopback: f.plainBind == "127.0.0.1" || listeners.resp.Addr().(*net.TCPAddr).IP.IsUnspecified(),
		RequireLogin:   f.requireLogin, ProtectedMode: f.protected, ExtraPassword: passwordReader(f.extraPasswordFile),
		OpenBackups: locationOpener(f.backupCredentials), OpenRestore: locationOpener(f.restoreCredentials),
		OpenFollow: locationOpener(cmp.Or(f.followCredentials, f.backupCredentials)), FollowLogin: f.followLogin,
		Locate: origin.Locate, Drill: f.drill,
	}
	secure.configure(&options)
	n, err := openNode(ctx, options, f.volumeLockTimeout(), logger)
	if errors.Is(err, errStoppedEarly) {
		logger.Info(err.Error())
		return nil
	}
	if err != nil {
		return err
	}
	err = f.initCluster(ctx, n, logger)
	if err == nil {
		err = f.setInitialPassword(ctx, n, logger)
	}
	if err == nil {
		err = listeners.open()
	}
	if ctx.Err() != nil {
		return n.Close()
	}
	if err != nil {
		return errors.Join(err, n.Close())
	}
	running.Store(n)
	logger.Info("node started", "node", n.ID(), "name", f.name, "version", version.OfProgram(), "dir", f.dir,
		"resp", listeners.resp.Addr(), "cluster", listeners.cluster.Addr(), "http", listeners.http.Addr(),
		"peer", listeners.peer.Addr(), "memoryLimit", limit)
	f.logExposure(n, listeners, logger)
	if f.logFormat == "text" {
		f.printBanner(os.Stdout, n, listeners)
	}

	audit := access.NewAudit(logger)
	audit.LogLogins = f.auditLogins
	servers := server.New(n, server.Options{
		Node: &options, Audit: audit, Logger: logger, SentinelMasters: f.sentinel.masters,
		RESP: resp.Options{
			MaxConnections: f.maxConnections, MaxBulkBytes: f.maxValueBytes, IdleTimeout: f.idleTimeout, EnableDebug: f.enableDebug,
		},
	})
	mux, redis, api, backups := servers.Peer, servers.RESP, servers.API, servers.Backups
	peerPort, peers, err := secure.serve(n, listeners.peer, mux, logger)
	if err != nil {
		return errors.Join(err, n.Close())
	}
	calls := httpapi.NewMetrics()
	traced, endTraces := f.traced(api.Handler, logger)
	measured := calls.Measure(traced)
	console := f.newConsole(n, &options, redis, calls, backups, listeners.resp.Addr().(*net.TCPAddr).Port, audit, measured, mux)
	protected := httpapi.GuardProtectedMode(console.Handler(measured), f.protected, n)
	api.Handler = httpapi.GuardBrowsers(httpapi.WithWritable(protected, n.Writable), f.advertiseHost)
	go console.Run(ctx)
	peer := f.server(peers)
	if f.peers.keepsPeersLocal() {
		admitOnlyOwner(peer, n)
	}
	health.serve(f.monitoringHandler(n, audit, metricsHandler(n, redis, calls, backups, listeners.certificate, secure)))
	stopBackups := servers.RunBackups(ctx)
	go func() { serve("peers", peer.Serve(peerPort)) }()
	go func() { serve("HTTP clients", api.Serve(listeners.http)) }()
	if l := listeners.https; l != nil {
		go func() { serve("HTTP clients with TLS", api.Serve(l)) }()
	}
	go func() { serve("redis clients", redis.Serve(listeners.resp)) }()
	go func() {
		serve("redis cluster clients", redis.ServeCluster(listeners.cluster, command.ListenerInternal))
	}()
	if l := listeners.outside; l != nil {
		go func() { serve("external redis cluster clients", redis.ServeCluster(l, command.ListenerExternal)) }()
	}
	if l := listeners.respTLS; l != nil {
		go func() { serve("redis clients with TLS", redis.Serve(l)) }()
	}
	if l := listeners.sentinel; l != nil {
		go func() { serve("sentinel clients", servers.Sentinel.Serve(l)) }()
	}
	if l := listeners.clusterTLS; l != nil {
		go func() { serve("redis cluster clients with TLS", redis.ServeCluster(l, command.ListenerInternalTLS)) }()
	}

	select {
	case err = <-fatal:
	case <-ctx.Done():
		stopGracefully(n, redis, api, logger, f.drainTimeout, f.acceptGracePeriod())
	}
	stopBackups()
	closeCtx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if servers.Sentinel != nil {
		_ = servers.Sentinel.Shutdown(closeCtx) // its clients lose nothing if they are cut off
	}
	return errors.Join(err, n.Close(), shutdown(closeCtx, api), endTraces(closeCtx), shutdown(closeCtx, metrics), shutdown(closeCtx, peer))
}

// locationOpener returns a function that opens backup locations using the credentials in a directory.
func locationOpener(credentials string) func(cluster.BackupLocation) (bucket.Bucket, error) {
	return func(p cluster.BackupLocation) (bucket.Bucket, error) { return backup.OpenLocation(p, credentials) }
}

// server returns an HTTP server for the peer or metrics port.
func (f *flags) server(h http.Handler) *http.Server {
	return &http.Server{Handler: httpapi.GuardBrowsers(h, f.advertiseHost), ReadHeaderTimeout: 5 * time.Second}
}

func shutdown(ctx context.Context, s *http.Server) error {
	if err := s.Shutdown(ctx); err != nil {
		return s.Close()
	}
	return nil
}

// needsSingleCPUForPeers reports whether blocking on the disk would stall other nodes, because this node's only CPU
// could not read their messages meanwhile. A node without peers loses nothing by blocking, as its clients wait for the
// disk anyway.
func needsSingleCPUForPeers(n *node.Node) bool {
	return n != nil && n.HasPeers() && runtime.GOMAXPROCS(0) == 1
}

// passwordReader returns a function that reads a password from a file, or nil if name is empty. A missing file has no password.
func passwordReader(name string) func() string {
	if name == "" {
		return nil
	}
	return func() string {
		content, _ := os.ReadFile(name)
		return strings.TrimRight(string(content), "\r\n")
	}
}
