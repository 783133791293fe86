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
	"github.com/ringkv/ringkv/internal/kv/resp"
)

// farewell is for how long clients are still accepted when the leaders have left. Kubernetes sends new ones to a pod for a moment
// after it began to end. Without anybody there they would get no answer, not even a refusal, until their time is over.
func (f *flags) farewell() time.Duration {
	if _, inside := os.LookupEnv("KUBERNETES_SERVICE_HOST"); inside && !onlyHere(f.bind) {
		return 3 * time.Second
	}
	return 0
}

// patience is for how long a node waits for the one before it, which may still have the volume: Kubernetes starts a pod that was
// deleted by force while the old one says farewell.
func (f *flags) patience() time.Duration {
	if f.farewell() == 0 {
		return 0
	}
	return 30 * time.Second
}

// onlyHere tells whether nobody on other machines can reach an address.
func onlyHere(host string) bool {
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

// stopGracefully hands all leaderships over and lets clients finish.
func stopGracefully(n *node.Node, redis *resp.Server, api *http.Server, logger *slog.Logger, timeout, farewell time.Duration) {
	// If all nodes are stopping, as when a namespace is deleted, this is the last moment at which every partition has a quorum.
	archived := archive(n, logger)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	logger.Info("stopping: transferring leadership")
	if err := n.Drain(ctx); err != nil {
		logger.Warn("stopping before leadership of all partitions was transferred", "error", err)
	}
	select {
	case <-time.After(farewell):
	case <-ctx.Done():
	}
	if err := errors.Join(redis.Shutdown(ctx), api.Shutdown(ctx)); err != nil {
		logger.Warn("client connections were closed forcibly", "error", err)
	}
	// No other node will archive the partitions that could not be handed over.
	if led, _ := n.Led(context.Background()); archived && len(led) > 0 {
		archive(n, logger)
	}
	logger.Info("stopped")
}
