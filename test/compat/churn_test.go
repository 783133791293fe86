package compat

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// allowedErrors matches the errors that a client may report while nodes die: connection failures, timeouts, and replies
// saying that the command was not executed or has an unknown outcome. Redirect loops and protocol errors are not
// allowed.
var allowedErrors = regexp.MustCompile(`(?i)connect|closed|reset|refused|EOF|broken pipe|time[d ]*out|CLUSTERDOWN|UNKNOWNRESULT|max ` +
	`retries per request`)

// worker writes a new key with every operation while nodes die.
type worker struct {
	kind
	client
	prefix       string
	acknowledged []int
	attempts     int
	errorCounts  map[string]int
	unexpected   []string
}

func (w *worker) key(i int) string { return fmt.Sprintf("%s%d", w.prefix, i) }

func (w *worker) step() error {
	i := w.attempts
	w.attempts++
	err := w.set(w.key(i), fmt.Sprint(i))
	if err == nil {
		w.acknowledged = append(w.acknowledged, i)
		return nil
	}
	text := err.Error()
	w.errorCounts[text[:min(len(text), 60)]]++
	if !allowedErrors.MatchString(text) && (w.knownErrors == nil || !w.knownErrors.MatchString(text)) {
		w.unexpected = append(w.unexpected, text)
	}
	return err
}

func (w *worker) run(ctx context.Context) {
	for ctx.Err() == nil {
		if w.step() != nil {
			select {
			case <-ctx.Done():
			case <-time.After(10 * time.Millisecond): // back off
			}
		}
	}
}

// verify reads back every acknowledged write using the same client, which must have reconnected.
func (w *worker) verify(t *testing.T) {
	t.Logf("%d of %d writes acknowledged; errors: %v", len(w.acknowledged), w.attempts, w.errorCounts)
	require.Empty(t, w.unexpected, "errors not caused by a node shutdown")
	before := len(w.acknowledged)
	require.Eventually(t, func() bool { return w.step() == nil }, waitTimeout, 10*time.Millisecond, "the client did not reconnect")
	require.Greater(t, before, 20)
	for _, i := range w.acknowledged {
		value, err := w.get(w.key(i))
		require.NoError(t, err)
		require.Equal(t, fmt.Sprint(i), value, "key %s was acknowledged", w.key(i))
	}
}

// restartAllNodes signals each node in turn, and waits for it to recover before continuing. This forces a failover of
// every partition.
func restartAllNodes(t *testing.T, signal syscall.Signal) {
	for i := range nodes.Status(t.Context()).Nodes {
		restart(t, i, signal)
	}
}

// awaitLeaders waits until leadership is balanced again, and so has stopped moving. Until then, KEYS and DBSIZE on the cluster ports of
// all nodes can cover a partition twice or not at all.
func awaitLeaders(t *testing.T) {
	require.Eventually(t, func() bool {
		s, total := nodes.Status(t.Context()), 0
		var counts []int
		for _, n := range s.Nodes {
			counts, total = append(counts, n.Leaders), total+n.Leaders
		}
		return total == s.Partitions && slices.Max(counts)-slices.Min(counts) <= 1
	}, waitTimeout, 100*time.Millisecond)
}

// restart signals a node and waits until it has restarted and the cluster is ready.
func restart(t *testing.T, i int, signal syscall.Signal) {
	before := nodes.Status(t.Context()).Nodes[i]
	require.NoError(t, syscall.Kill(before.PID, signal))
	require.Eventually(t, func() bool {
		s := nodes.Status(t.Context())
		return s.Nodes[i].Restarts > before.Restarts && s.Ready()
	}, waitTimeout, 20*time.Millisecond, "%s after %s", before.Name, signal)
}

func TestClientsLoseNoWritesDuringNodeRestarts(t *testing.T) {
	if nodes == nil {
		t.Skip("slow: starts real processes")
	}
	var workers []*worker
	for _, k := range clientKinds {
		t.Run("open "+k.String(), func(t *testing.T) {
			prefix := newPrefix()
			workers = append(workers, &worker{kind: k, client: k.open(t, k.port.addresses(), prefix), prefix: prefix, errorCounts: map[string]int{}})
		})
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan struct{})
	for _, w := range workers {
		go func() {
			w.run(ctx)
			ended <- struct{}{}
		}()
	}
	restartAllNodes(t, syscall.SIGKILL)
	restartAllNodes(t, syscall.SIGTERM)
	stop()
	for range workers {
		<-ended
	}
	for _, w := range workers {
		t.Run(w.kind.String(), func(t *testing.T) {
			w.verify(t)
			w.close()
		})
	}
}
