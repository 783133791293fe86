//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
)

// commandsGroup is the group of single-node commands that do more than a small GET or SET.
const commandsGroup = "commands"

// commandWorkloads are compared with Redis. The large writes come last, because both stores write snapshots after them.
var commandWorkloads = []struct {
	name string
	load redisLoad
}{
	{"LRANGE of 100, 50 connections", redisLoad{"LRANGE list 0 99", 50, 1, manyKeys, valueBytes}},
	{"EVAL of a counter, 50 connections", redisLoad{"EVAL return(redis.call('INCR',KEYS[1])) 1 n:__rand_int__", 50, 1, manyKeys, valueBytes}},
	{msetWork, redisLoad{"MSET" + strings.Repeat(" m:__rand_int__ __rand_int__", 10), 20, 1, manyKeys, valueBytes}},
	{"MGET of 10 keys, 20 connections", redisLoad{"MGET" + strings.Repeat(" m:__rand_int__", 10), 20, 1, manyKeys, valueBytes}},
	{queueWork, redisLoad{"EVALSHA " + string(scripts.Digest([]byte(queueScript))) + " 2 q:id q:wait q:job:", 20, 1, manyKeys, valueBytes}},
	{"SET of 64 KiB, 50 connections", redisLoad{"set", 50, 1, 1000, 64 << 10}},
}

// measureCommands compares one node with one redis-server.
func measureCommands(ctx context.Context, r *run) error {
	c := newSampleSet(commandsGroup)
	for round := range r.rounds {
		err := runRotated(round, func() error {
			s, err := r.startRingkv(ctx, 1, 1, 0)
			if err != nil {
				return err
			}
			defer s.stop()
			return r.runCommandWorkloads(ctx, c, ringkv, s)
		}, func() error {
			s, err := r.startEmptyRedis(ctx, "always")
			if err != nil {
				return err
			}
			defer s.stop()
			return r.runCommandWorkloads(ctx, c, redisAlways, s)
		})
		if err != nil {
			return err
		}
	}
	for _, w := range commandWorkloads {
		c.addRow(r.results, comparison{Work: w.name, Unit: "/s", Peer: redisAlways}, w.name)
	}
	return nil
}

func (r *run) runCommandWorkloads(ctx context.Context, c *sampleSet, system string, s server) error {
	push := []string{"RPUSH", "list"}
	for i := range 600 {
		push = append(push, fmt.Sprintf("%016d", i))
	}
	if err := errors.Join(send(ctx, s, push...), send(ctx, s, "SCRIPT", "LOAD", queueScript)); err != nil {
		return err
	}
	for _, w := range commandWorkloads {
		rate, _, err := w.load.benchmark(ctx, s.addresses()[0], r.time)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", system, w.name, err)
		}
		c.record(system, w.name, "/s", rate)
	}
	return nil
}
