//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/scaling"
)

const (
	// The nodes advertise delayedHost, where relays delay what they pass on by half of peerRoundTrip.
	delayedHost   = "127.0.0.2"
	peerRoundTrip = time.Millisecond
	// relayWork shows what the relays add to peerRoundTrip on this machine.
	relayWork = "PING through a relay"
)

// measureLatency sends one request at a time, to each node in turn, while the nodes are peerRoundTrip apart.
func (s *scalingRun) measureLatency(ctx context.Context, nodes int) error {
	port, err := localcluster.FreePort(nodes)
	if err != nil {
		return err
	}
	delayed := []string{localcluster.AddressesOf(port, 0).RESP}
	for i := range nodes {
		delayed = append(delayed, localcluster.AddressesOf(port, i).Peer)
	}
	for i, address := range delayed {
		_, port, _ := net.SplitHostPort(address)
		delayed[i] = net.JoinHostPort(delayedHost, port)
		relay, err := startDelay(delayed[i], address, peerRoundTrip/2)
		if err != nil {
			return err
		}
		defer relay.Close()
	}
	c, err := s.startSingleThreaded(ctx, "scaling-latency",
		localcluster.Options{Nodes: nodes, Port: port, KeyGroups: scaling.KeyGroups(nodes), NodeFlags: []string{"--advertise-host", delayedHost}})
	if err != nil {
		return err
	}
	defer c.stop()
	if err := storeKeys(ctx, c.addresses()[0]); err != nil {
		return err
	}
	for range s.rounds {
		if err := s.recordLatency(ctx, nodes, relayWork, pingClient, delayed[:1]); err != nil {
			return err
		}
		for _, w := range scaling.Workloads {
			if err := s.recordLatency(ctx, nodes, w.Name, plainClient(w), c.addresses()); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *scalingRun) recordLatency(ctx context.Context, nodes int, work string, dial dialClient, addresses []string) error {
	clients, err := dialAll(ctx, dial, addresses, 1)
	defer closeAll(clients)
	var millis []float64
	for start := time.Now(); err == nil && time.Since(start) < s.time/4; {
		for _, c := range clients {
			sent := time.Now()
			broken := c.roundTrip(func(result error) { err = errors.Join(err, result) })
			millis, err = append(millis, time.Since(sent).Seconds()*1000), errors.Join(err, broken)
		}
	}
	if err != nil {
		return fmt.Errorf("%s: %w", work, err)
	}
	s.samples.record(sizeName(nodes), work+p50Suffix, "ms", median(millis))
	return nil
}

// pinger is a scalingClient that sends PING.
type pinger struct{ conn *respclient.Conn }

func pingClient(ctx context.Context, address string, _ scaling.Client) (scalingClient, error) {
	conn, err := respclient.Dial(ctx, address)
	return pinger{conn}, err
}

func (p pinger) roundTrip(result func(error)) error {
	var reply respclient.Reply
	return sendAndRead(p.conn, []byte("PING\r\n"), 1, &reply, func() { result(reply.Err()) })
}

func (p pinger) close() { p.conn.Close() }
