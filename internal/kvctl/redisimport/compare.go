package redisimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/respclient"
)

const (
	// compareSampleSize is the number of keys compared during a cutover.
	compareSampleSize = 10_000
	// clockSkew is how far the clocks of the servers, the cluster and this machine may differ.
	clockSkew = time.Second
	// maxComparedSize is the size above which only a collection's length is compared, since the cluster limits DUMP.
	maxComparedSize = 32 << 20
)

// comparison checks keys of paused servers against the cluster.
type comparison struct {
	rules  *Rules
	writer *Writer
	// horizon is the time before which keys and fields may expire during the comparison.
	horizon int64

	mu     sync.Mutex
	want   map[string]expectation
	differ map[string]bool
	// missing has the keys that the cluster lacks, which may be in differ too.
	missing map[string]bool
}

// expectation is the state of a key at the source.
type expectation struct {
	value    uint64 // fingerprint of the value
	expireAt int64
	exact    bool // false if expireAt was computed from a TTL
	// fleeting is set for a hash whose fields may all expire during the comparison.
	fleeting bool
}

// compare compares a sample of keys, an equal share from each server, and returns their number.
func (f *Follower) compare(ctx context.Context, end time.Time) (compared int, err error) {
	if err := f.flush(); err != nil {
		return 0, err
	}
	c := &comparison{
		rules: &f.Loader.Rules, horizon: end.Add(clockSkew).UnixMilli(), want: map[string]expectation{}, differ: map[string]bool{},
		missing: map[string]bool{},
	}
	if c.writer, err = NewWriter(ctx, f.to.Options, c.handleReply); err != nil {
		return 0, err
	}
	for i, s := range f.servers {
		err := f.readers.once(ctx, s.origin, func(r *reader) error {
			return r.each(ctx, new(progress), func(e *rdb.Entry) error {
				switch v := c.rules.classify(e, time.Now()); {
				case v.isBlocker():
					return fmt.Errorf("key %s was not copied: %s", Describe(e), v.advice(e))
				case v != importable:
					return nil
				case compared >= compareSampleSize*(i+1)/len(f.servers):
					return errDone
				}
				compared++
				return c.check(e, r.exact)
			})
		})
		if err != nil && !errors.Is(err, errDone) {
			return 0, cmp.Or(err, c.writer.Close())
		}
	}
	if err := c.writer.Close(); err != nil {
		return 0, err
	}
	// Any earlier, this would hide differences. Any later, the evictions that it causes would not be counted.
	if err := f.refreshStreams(ctx); err != nil {
		return 0, err
	}
	if f.Evictions != nil {
		if err := f.Evictions.Finish(ctx); err != nil {
			if difference := c.err(); difference != nil {
				err = fmt.Errorf("%w; %w", difference, err)
			}
			return compared, err
		}
		if f.Evictions.Count() > 0 { // they are allowed
			maps.DeleteFunc(c.differ, func(name string, _ bool) bool { return c.missing[name] })
			compared -= len(c.missing)
			clear(c.missing)
		}
	}
	return compared, f.addRepairAdvice(c.err())
}

// addRepairAdvice explains how to remove the differences that a comparison has found.
func (f *Follower) addRepairAdvice(differences error) error {
	if differences == nil {
		return nil
	}
	var checkpoints []string
	for _, s := range f.servers {
		checkpoints = append(checkpoints, s.keys...)
	}
	return fmt.Errorf("%w. If no other keys were changed in the cluster, delete these there and repeat the cutover, which copies them. "+
		"Otherwise copy everything, because only a sample is compared: stop --follow, run DEL %s on the cluster, and start again with --replace",
		differences, strings.Join(checkpoints, " "))
}

// err lists the keys that are missing or different.
func (c *comparison) err() error {
	var missing, differ Sample
	for name := range c.missing {
		missing.add(func() string { return describeStored([]byte(name)) })
	}
	for name := range c.differ {
		if !c.missing[name] {
			differ.add(func() string { return describeStored([]byte(name)) })
		}
	}
	switch {
	case missing.Count > 0 && differ.Count > 0:
		return fmt.Errorf("the cluster has a different value for %s, and is missing %s", &differ, &missing)
	case missing.Count > 0:
		return fmt.Errorf("the cluster is missing %s", &missing)
	case differ.Count > 0:
		return fmt.Errorf("the cluster has a different value for %s", &differ)
	}
	return nil
}

func (c *comparison) check(e *rdb.Entry, exact bool) error {
	name := c.rules.appendName(nil, e)
	want := expectation{expireAt: e.ExpireAt, exact: exact}
	commands := []string{"PEXPIRETIME"}
	if length, size := measure(e); size > maxComparedSize && valuetype.Of(e.Kind).IsCollection() && !e.HasFieldTTLs() {
		reply, err := c.writer.Do(name, makeArgs(valuetype.Of(e.Kind).Commands.Length[0], name))
		if err != nil {
			return fmt.Errorf("compare key %s: %w", Describe(e), err)
		}
		c.recordResult(name, want, parseInt(reply.Text) == length)
	} else {
		want.value, commands = fingerprint(e, c.horizon), append(commands, "DUMP")
		want.fleeting = want.value == 0
	}
	c.mu.Lock()
	c.want[string(name)] = want
	c.mu.Unlock()
	for _, cmd := range commands {
		add := func(dst []byte) []byte { return respclient.AppendCommand(dst, makeArgs(cmd, name)...) }
		if err := c.writer.Write(name, add); err != nil {
			return err
		}
	}
	return nil
}

// measure returns the number of a value's elements and their uncompressed size.
func measure(e *rdb.Entry) (length, size int64) {
	if e.Kind == store.Stream {
		s, _ := rdb.DecodeStream(e.Type, e.Value)
		return int64(s.Length), max(int64(s.Bytes), int64(len(e.Value)))
	}
	rdb.ReadValue(e.Type, e.Value, func(x rdb.Element) { length, size = length+1, size+int64(len(x.Name)+len(x.Value)+8) })
	return length, size
}

// handleReply checks the cluster's reply to PEXPIRETIME or DUMP.
func (c *comparison) handleReply(name []byte, reply *respclient.Reply) {
	c.mu.Lock()
	want := c.want[string(name)]
	c.mu.Unlock()
	switch {
	case reply.Null, reply.Kind == respclient.Integer && parseInt(reply.Text) == noKey:
		if !want.fleeting {
			c.record(c.missing, name, want)
		}
	case reply.Kind == respclient.Integer:
		got := parseInt(reply.Text)
		difference := max(got, 0) - want.expireAt
		c.recordResult(name, want, difference == 0 || !want.exact && max(difference, -difference) <= fetchTimeout.Milliseconds())
	case reply.Kind == respclient.Bulk:
		var got rdb.Entry
		got.SetPayload(reply.Text)
		c.recordResult(name, want, fingerprint(&got, c.horizon) == want.value)
	default:
		c.recordResult(name, want, false)
	}
}

func (c *comparison) recordResult(name []byte, want expectation, equal bool) {
	if !equal {
		c.record(c.differ, name, want)
	}
}

// record adds a key to a set, unless it may have expired.
func (c *comparison) record(set map[string]bool, name []byte, want expectation) {
	if hasExpired := want.expireAt != 0 && want.expireAt < time.Now().Add(clockSkew).UnixMilli(); hasExpired {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	set[string(name)] = true
}
