package kube

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/ringkv/ringkv/internal/respclient"
)

// apiServer starts a fake API server and kubelet that forward ports to backend. It knows a single pod and does not
// support WebSockets.
func apiServer(t *testing.T, backend string) (config *rest.Config, paths chan string) {
	paths = make(chan string, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") == "websocket" {
			http.Error(w, "no WebSockets here", http.StatusBadRequest)
			return
		}
		if !strings.Contains(r.URL.Path, "/demo-0/") {
			http.Error(w, `pods "demo-9" not found`, http.StatusNotFound)
			return
		}
		paths <- r.URL.Path
		if _, err := httpstream.Handshake(r, w, []string{portforward.PortForwardProtocolV1Name}); err != nil {
			return
		}
		conn := spdy.NewResponseUpgrader().UpgradeResponse(w, r, func(stream httpstream.Stream, replied <-chan struct{}) error {
			go forwardStream(stream, replied, backend)
			return nil
		})
		if conn != nil {
			<-conn.CloseChan()
		}
	}))
	t.Cleanup(server.Close)
	return &rest.Config{Host: server.URL}, paths
}

// forwardStream proxies a data stream to backend. It closes error streams unused.
func forwardStream(stream httpstream.Stream, replied <-chan struct{}, backend string) {
	<-replied
	if stream.Headers().Get(corev1.StreamType) != corev1.StreamTypeData || stream.Headers().Get(corev1.PortHeader) != "6379" {
		stream.Close()
		return
	}
	conn, err := net.Dial("tcp", backend)
	if err != nil {
		_ = stream.Reset() // break the client's connection
		return
	}
	go func() {
		_, _ = io.Copy(conn, stream) // until either side closes
		conn.Close()
	}()
	_, _ = io.Copy(stream, conn)
	stream.Close()
}

// startPongServer starts a server that replies +PONG to every request, and returns its address.
func startPongServer(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				buffer := make([]byte, 1024)
				for {
					if _, err := conn.Read(buffer); err != nil {
						return
					}
					if _, err := io.WriteString(conn, "+PONG\r\n"); err != nil {
						return
					}
				}
			}()
		}
	}()
	return listener.Addr().String()
}

func TestPodForwarder(t *testing.T) {
	config, paths := apiServer(t, startPongServer(t))
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	address, ended, stop, err := PodForwarder(config)(ctx, "shop", "demo-0", 6379)
	require.NoError(t, err)
	require.Equal(t, "/api/v1/namespaces/shop/pods/demo-0/portforward", <-paths)
	for range 2 { // two connections over one forward
		conn, err := respclient.Dial(ctx, address)
		require.NoError(t, err)
		for range 3 {
			reply, err := conn.Do(ctx, "PING")
			require.NoError(t, err)
			require.Equal(t, "PONG", string(reply.Text))
		}
		require.NoError(t, conn.Close())
	}
	stop()
	select {
	case <-ended:
	case <-ctx.Done():
		t.Fatal("the port forward did not stop")
	}
	_, err = respclient.Dial(ctx, address)
	require.Error(t, err, "the port is closed")
}

func TestPodForwarderMissingPod(t *testing.T) {
	config, _ := apiServer(t, "127.0.0.1:1")
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	_, _, _, err := PodForwarder(config)(ctx, "shop", "demo-9", 6379)
	require.ErrorContains(t, err, "demo-9")
}
