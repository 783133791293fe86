package kvnode

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/resp"
	"github.com/ringkv/ringkv/internal/tasks"
)

// acceptGracePeriod returns how long to keep accepting clients after leadership has been transferred. Kubernetes
// briefly keeps routing new connections to a terminating pod. If the pod were gone, they would hang until they time out
// instead of being refused.
func (f *flags) acceptGracePeriod() time.Duration {
	if _, inside := os.LookupEnv("KUBERNETES_SERVICE_HOST"); inside && !isLoopback(f.bind) {
		return 3 * time.Second
	}
	return 0
}

// volumeLockTimeout returns how long to wait for the previous process to release the volume. Kubernetes starts the
// replacement for a force-deleted pod while the old one is still shutting down.
func (f *flags) volumeLockTimeout() time.Duration {
	if f.acceptGracePeriod() == 0 {
		return 0
	}
	return 30 * time.Second
}

// isLoopback reports whether host is reachable only from this machine.
func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// archiveTimeout limits each attempt to archive the log at shutdown.
const archiveTimeout = 10 * time.Second

// archive uploads the writes that are not in the log archive yet, and reports whether that succeeded.
func archive(n *node.Node, logger *slog.Logger) bool {
	ctx, cancel := context.WithTimeout(context.Background(), archiveTimeout)
	defer cancel()
	err := n.ArchiveNow(ctx)
	if err != nil {
		logger.Warn("the most recent writes were not archived; they remain on the volume", "error", err)
	}
	return err == nil
}

// stopGracefully transfers leadership of all partitions and lets clients finish.
func stopGracefully(n *node.Node, redis *resp.Server, api *http.Server, logger *slog.Logger, timeout, acceptGrace time.Duration) {
	// If all nodes are stopping, as when a namespace is deleted, this is the last moment at which every partition has a quorum.
	archived := archive(n, logger)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	logger.Info("stopping: transferring leadership")
	if err := n.Drain(ctx); err != nil {
		logger.Warn("stopping before leadership of all partitions was transferred", "error", err)
	}
	_ = tasks.Sleep(ctx, acceptGrace) // the shutdown reports an expired context
	if err := errors.Join(redis.Shutdown(ctx), api.Shutdown(ctx)); err != nil {
		logger.Warn("client connections were closed forcibly", "error", err)
	}
	// No other node will archive the partitions that could not be handed over.
	if led, _ := n.Backups().LedPartitions(context.Background()); archived && len(led) > 0 {
		archive(n, logger)
	}
	logger.Info("stopped")
}
