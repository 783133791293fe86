//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/scaling"
)

// scalingClient is one client of the scaling group.
type scalingClient interface {
	// roundTrip sends the next commands, and calls result with the error in each reply, or nil. It fails if the connection does.
	roundTrip(result func(error)) error
	close()
}

type dialClient func(ctx context.Context, address string, c scaling.Client) (scalingClient, error)

var errMissingKey = errors.New("a key that was stored is missing")

// sendAndRead sends commands, and calls take for each reply.
func sendAndRead(conn *respclient.Conn, commands []byte, replies int, reply *respclient.Reply, take func()) error {
	if err := errors.Join(conn.SetDeadline(time.Now().Add(startTimeout)), conn.Write(commands)); err != nil {
		return err
	}
	for range replies {
		if err := conn.Read(reply); err != nil {
			return err
		}
		take()
	}
	return nil
}

// workloadClient runs a workload on one connection to the standard port.
type workloadClient struct {
	scaling.Client
	workload scaling.Workload
	conn     *respclient.Conn
	out      []byte
	reply    respclient.Reply
}

func plainClient(w scaling.Workload) dialClient {
	return func(ctx context.Context, address string, c scaling.Client) (scalingClient, error) {
		conn, err := respclient.Dial(ctx, address)
		return &workloadClient{Client: c, workload: w, conn: conn}, err
	}
}

func (c *workloadClient) roundTrip(result func(error)) error {
	c.out = c.workload.AppendNext(c.out[:0], c.Client)
	return sendAndRead(c.conn, c.out, c.workload.Pipeline, &c.reply, func() {
		isMissing := c.reply.Null
		for i := range c.reply.Elements {
			isMissing = isMissing || c.reply.Elements[i].Null
		}
		if isMissing {
			result(errMissingKey)
		} else {
			result(c.reply.Err())
		}
	})
}

func (c *workloadClient) close() { c.conn.Close() }

// clusterClient sends each SET to the leader of its slot.
type clusterClient struct {
	scaling.Client
	routes    *respcluster.Routes
	conns     map[string]*respclient.Conn
	confirmed bool // see confirmedCommand
	out       []byte
	reply     respclient.Reply
}

func routingClient(confirmed bool) dialClient {
	bySeed := map[string]*respcluster.Routes{}
	return func(ctx context.Context, address string, c scaling.Client) (_ scalingClient, err error) {
		if bySeed[address] == nil {
			bySeed[address], err = respcluster.NewRoutes(ctx, respcluster.Options{Addresses: []string{address}, Timeout: startTimeout})
			if err != nil {
				return nil, err
			}
		}
		client := &clusterClient{Client: c, routes: bySeed[address], conns: map[string]*respclient.Conn{}, confirmed: confirmed}
		for slot := range ring.Slots {
			if server := client.routes.Of(slot); client.conns[server] == nil {
				conn, err := respclient.Dial(ctx, server)
				if err != nil {
					client.close()
					return nil, err
				}
				client.conns[server] = conn
			}
		}
		return client, nil
	}
}

func (c *clusterClient) roundTrip(result func(error)) error {
	key, replies := c.AnyKey(), 1
	if c.out = respclient.AppendCommand(c.out[:0], "SET", key, scaling.Value); c.confirmed {
		c.out, replies = append(c.out, confirmation...), 2
	}
	var failure error
	err := sendAndRead(c.conns[c.routes.Of(int(ring.Slot([]byte(key))))], c.out, replies, &c.reply, func() {
		if failure = errors.Join(failure, c.reply.Err()); c.reply.Kind == respclient.Array {
			failure = errors.Join(failure, checkWaitAOF(&c.reply, 1))
		}
	})
	if err == nil {
		result(failure)
	}
	return err
}

func (c *clusterClient) close() {
	for _, conn := range c.conns {
		conn.Close()
	}
}

// storeKeys writes the keys that the workloads read.
func storeKeys(ctx context.Context, address string) error {
	conn, err := respclient.Dial(ctx, address)
	if err != nil {
		return err
	}
	defer conn.Close()
	const batch = 5000
	for first := 0; first < scaling.StoredKeys; first += batch {
		words := []string{"MSET"}
		for i := range batch {
			words = append(words, scaling.Key(first+i), scaling.Value)
		}
		if _, err := conn.Do(ctx, words...); err != nil {
			return fmt.Errorf("store the keys: %w", err)
		}
	}
	return nil
}
