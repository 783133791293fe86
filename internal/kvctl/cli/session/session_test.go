package session

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
	"github.com/ringkv/ringkv/internal/respclient"
)

func TestCommandsOfAShellLeaveOneConnectionOpen(t *testing.T) {
	var open atomic.Int64
	node := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	node.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		open.Add(map[http.ConnState]int64{http.StateNew: 1, http.StateClosed: -1}[state])
	}
	node.Start()
	defer node.Close()
	seen := targettest.Observe(1, 1, 1)
	seen.Nodes[0].Addresses = map[target.Port]string{target.HTTP: node.Listener.Addr().String()}
	s := &Session{Target: &targettest.Target{Observation: seen}}
	s.Resolved = new(respclient.Login)
	for range 20 {
		_, _, err := s.API(0).Get(t.Context(), "k")
		require.NoError(t, err)
	}
	require.Eventually(t, func() bool { return open.Load() == 1 }, 30*time.Second, time.Millisecond)
}
