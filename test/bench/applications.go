//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/respclient"
)

// applications is the group of scripts, streams, pub/sub and transactions.
const applications = "applications"

// applicationWorkload is a workload of the applications group.
type applicationWorkload struct {
	name             string
	command          typedCommand
	needsSubscribers bool // the load needs pub/sub subscribers
	unpipelined      bool // each command needs several log entries
}

var applicationWorkloads = []applicationWorkload{
	{name: "EVAL of a counter", command: typedCommand{"EVAL", "return redis.call('INCR', KEYS[1])", "1", elementWord}},
	{name: "XADD", command: typedCommand{"XADD", collectionWord, "*", "field", newWord}},
	{name: "MSET of two keys", command: typedCommand{"MSET", elementWord, newWord, partnerWord, newWord}, unpipelined: true},
	{name: "PUBLISH to 100 subscribers", command: typedCommand{"PUBLISH", channel, newWord}, needsSubscribers: true},
}

func (w *applicationWorkload) title(pipeline int, copies string) string {
	return fmt.Sprintf("%s, pipeline %d%s", w.name, pipeline, copies)
}

// measureApplications compares one node, and three nodes with three replicas, with one redis-server.
func measureApplications(ctx context.Context, r *run) error {
	c := newSampleSet(applications)
	if err := r.forEachDeployment(ctx, func(system string, s server, copies string) error {
		return r.runApplicationWorkloads(ctx, c, system, s, copies)
	}); err != nil {
		return err
	}
	addDeploymentRows(r, c, applicationWorkloads)
	return nil
}

// runApplicationWorkloads measures all applicationWorkloads and stops the server.
func (r *run) runApplicationWorkloads(ctx context.Context, c *sampleSet, system string, s server, copies string) error {
	defer s.stop()
	for _, pipeline := range typePipelines {
		for _, w := range applicationWorkloads {
			if w.unpipelined && pipeline > 1 {
				continue
			}
			o := loadOptions(s.addresses(), 50)
			o.Prefix, o.Pipeline, o.Duration, o.Warmup = fmt.Sprintf("%.4s", w.command[0]), pipeline, r.time/2, r.time/8
			measure := r.runLoad
			if w.needsSubscribers {
				measure = r.runLoadWithSubscribers
			}
			result, err := measure(ctx, s, o, false, w.command...)
			if err := checkLoad(result, err); err != nil {
				return fmt.Errorf("%s, %s: %w", system, w.title(pipeline, copies), err)
			}
			c.record(system, w.title(pipeline, copies), "/s", result.PerSecond)
		}
	}
	return nil
}

// The pub/sub channel and its number of subscribers.
const (
	channel     = "news"
	subscribers = 100
)

// runLoadWithSubscribers is like runLoad, but with subscribers attached. A lost message is an error.
func (r *run) runLoadWithSubscribers(ctx context.Context, s server, o bench.Options, fill bool, command ...string) (*bench.Result, error) {
	received := make([]atomic.Uint64, subscribers)
	for i := range received {
		conn, err := respclient.Dial(ctx, s.addresses()[i%len(s.addresses())])
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		if _, err := conn.Do(ctx, "SUBSCRIBE", channel); err != nil {
			return nil, err
		}
		if err := conn.SetDeadline(time.Time{}); err != nil {
			return nil, err
		}
		go func() {
			for message := new(respclient.Reply); conn.Read(message) == nil; {
				received[i].Add(1)
			}
		}()
	}
	result, err := r.runLoad(ctx, s, o, fill, command...)
	if err != nil {
		return nil, err
	}
	return result, await(ctx, func(context.Context) error {
		for i := range received {
			if n := received[i].Load(); n < result.Operations || n != received[0].Load() {
				return errors.New("messages are missing")
			}
		}
		return nil
	})
}
