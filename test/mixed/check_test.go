package mixed

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/history"
)

// op returns a completed operation. Commands are separated by semicolons; several form a MULTI.
func op(client int, sent, answered time.Duration, commands, reply string) *operation {
	o := &operation{client: client, sent: sent, answered: answered, reply: reply, multi: strings.Contains(commands, ";")}
	for command := range strings.SplitSeq(commands, ";") {
		o.calls = append(o.calls, &call{commands: [][]string{strings.Fields(command)}})
	}
	return o
}

func pipeline(operations ...*operation) []*operation {
	for i, o := range operations {
		o.predecessors = operations[:i]
	}
	return operations
}

func with(outcome history.Outcome, o *operation) *operation {
	o.outcome = outcome
	return o
}

func TestCheckClassifiesHistories(t *testing.T) {
	flags := func(a, b string) []*operation {
		return append(
			pipeline(op(0, 1, 2, "SET "+a+" v", "OK"), op(0, 1, 2, "GET "+b, "nil")),
			pipeline(op(1, 1, 2, "SET "+b+" v", "OK"), op(1, 1, 2, "GET "+a, "nil"))...)
	}
	watched := func(between string) []*operation {
		watch, exec := op(0, 1, 2, "WATCH k:0", "OK"), op(0, 5, 6, "SET k:1 v;SET k:2 v", "[OK OK]")
		exec.watch = watch
		return []*operation{watch, op(1, 3, 4, between, "OK"), exec}
	}
	expired := func(millis, finally string) []*operation {
		return []*operation{op(0, 1, 2, "SET k:0 v PX "+millis, "OK"), op(0, 3, 4, "GET k:0", "nil"), op(0, 5, 6, "GET k:0", finally)}
	}
	lateWrite := func(outcome history.Outcome, reply string) []*operation {
		return []*operation{with(outcome, op(0, 1, 2, "SET k:0 v", reply)), op(1, 3, 4, "GET k:0", "nil"), op(1, 5, 6, "GET k:0", "v")}
	}
	const broken = "not strictly serializable"
	for name, c := range map[string]struct {
		history []*operation
		want    string // substring of the error; "" for none
	}{
		"lost update": {[]*operation{op(0, 1, 2, "DECRBY k:3 -1", "1"), op(1, 1, 2, "DECRBY k:3 -2", "2")}, broken},
		"stale read":  {[]*operation{op(0, 1, 2, "SET k:0 v", "OK"), op(1, 3, 4, "GET k:0", "nil")}, "the model answers v"},
		"torn write":  {[]*operation{op(0, 1, 4, "MSET k:0 v k:1 w", "OK"), op(1, 2, 3, "GET k:0;GET k:1", "[v nil]")}, broken},
		"torn MGET":   {[]*operation{op(0, 1, 4, "MSET k:0 v k:1 w", "OK"), op(1, 2, 3, "MGET k:0 k:1", "[v nil]")}, broken},

		"reordered within a partition": {flags("{a}:0", "{a}:1"), "Suspect: client"},
		"reordered across partitions":  {flags("{a}:0", "{b}:1"), "out of order"},

		"commit although a watched key changed": {watched("SET k:0 v"), "a watched key has changed"},
		"commit after another key changed":      {watched("SET k:1 w"), ""},

		"short TTL expires":         {expired("5", "nil"), ""},
		"long TTL expires":          {expired(longTTLMillis, "nil"), broken},
		"expired key returns":       {expired("5", "v"), broken},
		"unknown write is late":     {lateWrite(history.Unknown, ""), ""},
		"rejected write is applied": {lateWrite(history.Refused, "-CLUSTERDOWN no leader"), broken},
		"internal error is shown":   {lateWrite(history.Refused, "-HELD a backup is being made"), "not meant for it"},
	} {
		t.Run(name, func(t *testing.T) {
			set := newKeySet("k", rand.New(rand.NewPCG(1, 1)), false)
			set.record(c.history)
			err := set.Check(Rules{ExpiryIsFinal: true}, new(Summary))
			if c.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.want)
			}
		})
	}
}
