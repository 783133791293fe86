package compat

import (
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/redisdiff"
)

var (
	comparedCommands = flag.String("commands", "", "regular expression for the commands that are compared in every context")
	variedCalls      = flag.Int("calls", long.Pick(1, 4), "calls with random arguments for each command and context")
)

func TestEveryCommandMatchesRedisInEveryContext(t *testing.T) {
	seed, selected := seedIfLong(t), regexp.MustCompile(*comparedCommands)
	specs := slices.DeleteFunc(redisdiff.Commands(), func(s *command.Spec) bool {
		return !selected.MatchString(s.FullName) || s.FullName == "sync" || s.FullName == "monitor" // these start a stream
	})
	eachLayout(t, func(t *testing.T, address string) {
		redis, values := startReference(t), serverValues(t)
		for i, context := range callContexts {
			for _, protocol := range protocolsFor(t, i) {
				t.Run(fmt.Sprintf("%s/RESP%d", context.name, protocol), func(t *testing.T) {
					ours, theirs := newContextServer(t, address, &context, protocol), newContextServer(t, redis, &context, protocol)
					for _, spec := range specs {
						if slices.Contains(context.except, spec.FullName) {
							continue
						}
						stream := crc32.ChecksumIEEE([]byte(t.Name() + spec.FullName)) // the same calls, whatever else is selected
						g := redisdiff.Generator{Random: rand.New(rand.NewPCG(seed, uint64(stream))), Values: values}
						for _, call := range distinctCalls(&g, spec) {
							for _, difference := range compareCall(ours, theirs, call) {
								t.Errorf("%.60q: %s", call.Words, difference)
							}
						}
					}
				})
			}
		}
	})
}

// protocolsFor returns the protocols for the nth context in the layout of a test. A short run of all commands gives each layout one of
// them, so each context still meets both protocols and both layouts.
func protocolsFor(layout *testing.T, n int) []int {
	if long.Enabled() || *comparedCommands != "" {
		return []int{2, 3}
	}
	if strings.HasSuffix(layout.Name(), "partitions=1") {
		n++
	}
	return []int{2 + n%2}
}

// A call that both servers reject compares little. A new command may need an entry in the table of values of package redisdiff.
func TestGeneratedCallsAreValid(t *testing.T) {
	redis, g := newContextServer(t, startReference(t), &callContexts[0], 2), redisdiff.Generator{Values: serverValues(t)}
	for _, spec := range redisdiff.Commands() {
		if call := g.Plain(spec); spec.HasKeys() && redisdiff.IsComparable(call.Words) && spec.FullName != "object|freq" {
			reply := redis.run(call, &outcome{}).replies[0]
			assert.False(t, reply.IsError(), "%q: %s", call.Words, reply)
		}
	}
}

// serverValues returns the arguments that a server has to make. That server is also the target of MIGRATE.
func serverValues(t *testing.T) map[string]string {
	target := redis88.start(t)
	c := dialRaw(target.address, replyTimeout)
	defer c.abort()
	c.do("RPUSH", "list", "a", "b")
	c.do("FUNCTION", "LOAD", library)
	values := map[string]string{
		"host": "127.0.0.1", "port": target.port, "serialized-value": c.do("DUMP", "list").Text(),
		"script": readingScript, "sha1": c.do("SCRIPT", "LOAD", readingScript).Text(),
		"function-code": library, "library-name": "library", "scripting serialized-value": c.do("FUNCTION", "DUMP").Text(),
	}
	require.NoError(t, c.err)
	return values
}

// rareCalls need a combination of arguments that the generator seldom picks.
var rareCalls = lines(
	"HSETEX missing:0 EX 0 FIELDS 1 f v",
	"HSETEX hash:0 PXAT 1 FIELDS 1 new v",
	"XTRIM stream:1 MAXLEN ~ 2 DELREF",
	"XADD stream:1 ACKED MAXLEN ~ 2 9-0 f v",
	"XREADGROUP GROUP g c1 CLAIM 0 STREAMS stream:0 stream:1 0 >",
	"XREAD BLOCK 1 STREAMS stream:0 stream:1 stream:0 $ 0 +",
	"GEOSEARCHSTORE geo:0 geo:2 FROMLONLAT 0 3 BYRADIUS 500 KM DESC STOREDIST",
	"SWAPDB 0 x",
)

func distinctCalls(g *redisdiff.Generator, spec *command.Spec) []redisdiff.Call {
	calls := []redisdiff.Call{g.Plain(spec)}
	for _, words := range rareCalls {
		if strings.EqualFold(words[0], spec.FullName) {
			keys := slices.DeleteFunc(slices.Clone(words), func(word string) bool { return !strings.Contains(word, ":") })
			calls = append(calls, redisdiff.Call{Spec: spec, Words: words, Keys: keys})
		}
	}
	for range *variedCalls {
		call := g.Varied(spec)
		if g.Random.IntN(4) == 0 && spec.Scope != command.Connection {
			call = g.Malformed(spec)
		}
		if !slices.ContainsFunc(calls, func(c redisdiff.Call) bool { return slices.Equal(c.Words, call.Words) }) {
			calls = append(calls, call)
		}
	}
	return calls
}

// compareCall runs a call on both servers, and describes the differences that are not intended.
func compareCall(ringkv, redis *contextServer, call redisdiff.Call) (differences []string) {
	if !redisdiff.IsComparable(call.Words) {
		ours := ringkv.run(call, &outcome{})
		if requests := ringkv.form.requests(call, ringkv.protocol); ours.err != nil || len(ours.replies)+ringkv.form.unanswered != len(requests) {
			return []string{fmt.Sprintf("%d requests got the replies %.200q: %v", len(requests), ours.replies, ours.err)}
		}
		return nil
	}
	theirs := redis.run(call, &outcome{})
	ours := ringkv.run(call, &theirs)
	if ours.err != nil {
		return []string{fmt.Sprintf("after the replies %.200q: %v", ours.replies, ours.err)}
	}
	ourReply, ourOthers := ringkv.form.split(ours.replies)
	theirReply, theirOthers := redis.form.split(theirs.replies)
	ok, excused := ringkv.explain(call, &ours, &theirs)
	if !ok {
		return []string{fmt.Sprintf("reply: ours %.1000q, Redis %.1000q", ourReply, theirReply)}
	}
	check := func(aspect redisdiff.Aspect, name string, ours, theirs any) {
		if our, their := fmt.Sprint(ours), fmt.Sprint(theirs); our != their && excused&aspect == 0 {
			differences = append(differences, fmt.Sprintf("%s: ours %.1000q, Redis %.1000q", name, our, their))
		}
	}
	check(redisdiff.Replies, "other replies", ourOthers, theirOthers)
	check(redisdiff.Replies, "closed", ours.closed, theirs.closed)
	check(redisdiff.Delay, "delayed", ours.delayed, theirs.delayed)
	check(redisdiff.Watches, "WATCH aborts", ours.aborts, theirs.aborts)
	check(redisdiff.Data, "data", without(ours.data, theirs.data), without(theirs.data, ours.data))
	check(redisdiff.Events, "events", without(ours.events, theirs.events), without(theirs.events, ours.events))
	check(redisdiff.ACLLog, "ACL LOG", strings.Join(ours.aclLog, "; "), strings.Join(theirs.aclLog, "; "))
	check(redisdiff.Invalidations, "invalidated", covered(theirs.invalidated, ours.invalidated), theirs.invalidated)
	theirs.tracked = slices.DeleteFunc(theirs.tracked, isAllKeys)
	check(redisdiff.Invalidations, "tracked", covered(theirs.tracked, ours.tracked), theirs.tracked)
	return differences
}

// without returns the entries of m that other does not have.
func without[V any](m, other map[string]V) map[string]V {
	m = maps.Clone(m)
	maps.DeleteFunc(m, func(key string, value V) bool { return assert.ObjectsAreEqual(value, other[key]) })
	return m
}

// covered returns the keys that were invalidated. Additional invalidations do no harm.
func covered(keys, invalidated []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		return !slices.Contains(invalidated, key) && !slices.Contains(invalidated, allKeys)
	})
}
