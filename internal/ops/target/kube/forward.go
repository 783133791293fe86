package kube

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// Forwarder forwards a local port to a pod's port. It returns the local address, a channel that is closed when
// forwarding ends, and a function that stops it.
type Forwarder func(ctx context.Context, namespace, pod string, port int) (address string, ended <-chan struct{}, stop func(), err error)

// PodForwarder returns a Forwarder that tunnels through the API server, like kubectl port-forward.
func PodForwarder(config *rest.Config) Forwarder {
	return func(ctx context.Context, namespace, pod string, port int) (string, <-chan struct{}, func(), error) {
		dialer, err := podDialer(config, namespace, pod)
		if err != nil {
			return "", nil, nil, err
		}
		stop, ready, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
		// Local port 0 picks a free port.
		forwarder, err := portforward.NewOnAddressesForStreaming(dialer, []string{"127.0.0.1"}, []string{fmt.Sprintf("0:%d", port)}, stop, ready,
			io.Discard, io.Discard)
		if err != nil {
			return "", nil, nil, err
		}
		failed := make(chan error, 1)
		go func() {
			defer close(ended)
			failed <- forwarder.ForwardPorts()
		}()
		select {
		case <-ctx.Done():
			close(stop)
			return "", nil, nil, ctx.Err()
		case err := <-failed:
			return "", nil, nil, fmt.Errorf("forward port %d of pod %s: %w", port, pod, err)
		case <-ready:
		}
		ports, err := forwarder.GetPorts()
		if err != nil {
			close(stop)
			return "", nil, nil, err
		}
		return net.JoinHostPort("127.0.0.1", strconv.Itoa(int(ports[0].Local))), ended, func() { close(stop) }, nil
	}
}

// podDialer returns a dialer that tunnels SPDY over a WebSocket, and falls back to plain SPDY for API servers that do
// not support that.
func podDialer(config *rest.Config, namespace, pod string) (httpstream.Dialer, error) {
	clients, err := kubernetes.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	url := clients.CoreV1().RESTClient().Post().Resource("pods").Namespace(namespace).Name(pod).SubResource("portforward").URL()
	transport, upgrader, err := spdy.RoundTripperFor(config)
	if err != nil {
		return nil, err
	}
	old := spdy.NewDialerForStreaming(upgrader, &http.Client{Transport: transport}, http.MethodPost, url)
	websocket, err := portforward.NewSPDYOverWebsocketDialerForStreaming(url, config)
	if err != nil {
		return nil, err
	}
	return portforward.NewFallbackDialerForStreaming(websocket, old, func(err error) bool {
		return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
	}), nil
}

// podPort identifies a port of a pod.
type podPort struct {
	pod  string
	port int
}

// forward is an open port forward.
type forward struct {
	address string
	ended   <-chan struct{}
	stop    func()
}

// portNumbers holds the port numbers that the operator configures.
var portNumbers = map[target.Port]int{
	target.RESP:        objects.PortRESP,
	target.ClusterRESP: objects.PortCluster,
	target.HTTP:        objects.PortHTTP,
	target.Peer:        objects.PortPeer,
	target.Metrics:     objects.PortMetrics,
}

// Address implements target.Target. The port forward stays open until Close. If the pod goes away, the next call opens
// a new one.
func (cl *Cluster) Address(ctx context.Context, node string, port target.Port) (string, error) {
	number, ok := portNumbers[port]
	if !ok {
		return "", fmt.Errorf("the pods of a KVCluster have no %s port", port)
	}
	key := podPort{node, number}
	if f := cl.activeForward(key); f != nil {
		return f.address, nil
	}
	address, ended, stop, err := cl.forward(ctx, cl.key.Namespace, node, number)
	if err != nil {
		return "", err
	}
	cl.mu.Lock()
	defer cl.mu.Unlock()
	if have := cl.forwards[key]; have != nil { // lost a race with another caller
		stop()
		return have.address, nil
	}
	cl.forwards[key] = &forward{address, ended, stop}
	return address, nil
}

// activeForward returns the open forward for key, or nil. It discards a forward that has ended.
func (cl *Cluster) activeForward(key podPort) *forward {
	cl.mu.Lock()
	defer cl.mu.Unlock()
	f := cl.forwards[key]
	if f == nil {
		return nil
	}
	select {
	case <-f.ended:
		delete(cl.forwards, key)
		return nil
	default:
		return f
	}
}
