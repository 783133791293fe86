//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/respclient"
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

// stringEdits change a part of a string. Their time on a long string is compared with that on a short one.
var stringEdits = []string{"SETBIT KEY INDEX 1", "SETRANGE KEY INDEX x", "BITFIELD KEY INCRBY u8 INDEX 1", "APPEND KEY x"}

const (
	longString, shortString = 16 << 20, 1 << 10
	onShortString           = "the same on 1 KiB"
	editPipeline            = 200
)

func editTitle(edit string) string { return strings.Fields(edit)[0] + " on 16 MiB, time per command" }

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
		}, func() error { return r.runStringEdits(ctx, c) })
		if err != nil {
			return err
		}
	}
	for _, w := range commandWorkloads {
		c.addRow(r.results, comparison{Work: w.name, Unit: "/s", Peer: redisAlways}, w.name)
	}
	for _, edit := range stringEdits {
		c.addRow(r.results, comparison{Work: editTitle(edit), Unit: microseconds, Peer: onShortString}, editTitle(edit))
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

// runStringEdits measures stringEdits on a new node. Pipelines for the two strings alternate, so that both see the same machine.
func (r *run) runStringEdits(ctx context.Context, c *sampleSet) error {
	s, err := r.startRingkv(ctx, 1, 1, 0)
	if err != nil {
		return err
	}
	defer s.stop()
	conn, err := respclient.Dial(ctx, s.addresses()[0])
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Do(ctx, "SETRANGE", "long", strconv.Itoa(longString-1), "x"); err != nil {
		return err
	}
	for _, edit := range stringEdits {
		var long, short time.Duration
		commands := 0.0
		for ; long+short < r.time/2; commands += editPipeline {
			_, err1 := conn.Do(ctx, "SET", "short", strings.Repeat("x", shortString)) // undoes APPEND
			onLong, err2 := timeEdits(conn, edit, "long", longString)
			onShort, err3 := timeEdits(conn, edit, "short", shortString)
			if err := errors.Join(err1, err2, err3); err != nil {
				return fmt.Errorf("%s: %w", edit, err)
			}
			long, short = long+onLong, short+onShort
		}
		c.record(ringkv, editTitle(edit), microseconds, float64(long.Microseconds())/commands)
		c.record(onShortString, editTitle(edit), microseconds, float64(short.Microseconds())/commands)
	}
	return nil
}

// timeEdits returns the time of a pipeline of edits at random offsets below size.
func timeEdits(conn *respclient.Conn, edit, key string, size int) (time.Duration, error) {
	var pipeline []byte
	for range editPipeline {
		pipeline = appendLine(pipeline, edit, key, rand.IntN(size), size)
	}
	start := time.Now()
	err := exchange(conn, pipeline, editPipeline)
	return time.Since(start), err
}
