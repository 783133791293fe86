package sim

import (
	"math/rand/v2"
	"regexp"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// crossPartitionKeys is the number of keys that cross-partition transactions use. Every writing transaction also sets
// lastKey, so the last partition is always the primary and its log orders the transactions.
const wideKeys = 4

func wideKey(i int) string { return "wide" + strconv.Itoa(i) }

// lastKey returns a key in the last of the initial partitions.
func (w *world) lastKey() string {
	for i := 0; ; i++ {
		key := "widelast" + strconv.Itoa(i)
		if int(ring.Partition(ring.Slot([]byte(key)), w.config.Partitions)) == w.config.Partitions-1 {
			return key
		}
	}
}

// spansPartitions reports whether keys belong to more than one partition.
func (w *world) areApart(keys ...string) bool {
	seen := map[uint32]bool{}
	for _, key := range keys {
		seen[w.partitionOf(key)] = true
	}
	return len(seen) > 1
}

// batchScript runs the length-prefixed commands in ARGV and returns their replies.
const executor = `local replies, i = {}, 1
	while i <= #ARGV do
		local last = i + tonumber(ARGV[i])
		replies[#replies + 1] = redis.call(unpack(ARGV, i + 1, last))
		i = last + 1
	end
	return replies`

// wrapInScript makes o run its commands in a script. The script declares no keys, so the server discovers them during
// execution.
func (o *operation) byScript() {
	run := "ringkv.runread"
	if o.write {
		run = "ringkv.run"
	}
	words := []string{run, "eval", "", "", "", executor, "0"}
	for _, line := range o.commands {
		words = append(append(words, strconv.Itoa(len(line))), line...)
	}
	o.raw = bytesOf(words)
	o.spec = catalog.Commands.Lookup(o.raw[0])
	o.args[0] += " by script"
}

// nextCrossPartition runs a random operation on the cross-partition keys: a transfer (by transaction, script or
// compare-and-set), a copy, a read of all keys, or a single-key read or write. All of them are checked as one history.
func (c *clients) nextWide(client int, random *rand.Rand, p *process, again func()) {
	from, last := random.IntN(wideKeys), c.w.lastKey()
	to := (from + 1 + random.IntN(wideKeys-1)) % wideKeys
	var o *operation
	move := func(id string) [][]string {
		return [][]string{{"INCRBY", wideKey(from), id}, {"DECRBY", wideKey(to), id}}
	}
	switch scripted := random.IntN(2) == 0; random.IntN(9) {
	case 0, 1:
		o = c.add(client, last, "MOVE", true)
		id := o.args[2]
		o.execute(nil, append(move(id), []string{"SET", last, mark(id)})...)
		if scripted && c.w.areApart(wideKey(from), wideKey(to), last) { // a single-partition script is logged differently
			o.byScript()
		}
	case 8:
		c.compareAndSet(client, p, last, move, again)
		return
	case 2:
		o = c.add(client, last, "COPY", true)
		o.execute(nil, []string{"COPY", wideKey(from), wideKey(to), "REPLACE"}, []string{"SET", last, mark(o.args[2])})
	case 3:
		o = c.add(client, last, "GET", false)
		o.args = []string{"GET", wideKey(from)}
	case 4, 5:
		o = c.add(client, last, "INCRBY", true)
		o.place, o.args = wideKey(from), []string{"INCRBY", wideKey(from), o.args[2]}
	default:
		o = c.add(client, last, "VIEW", false)
		lines := [][]string{{"GET", last}}
		for i := range wideKeys {
			lines = append(lines, []string{"GET", wideKey(i)})
		}
		o.execute(nil, lines...)
		if scripted {
			o.byScript()
		}
	}
	c.submit(p, []*operation{o}, again)
}

// txnTracker follows cross-partition transactions through the logs to determine which steps take effect.
type turns struct {
	locked map[string]bool // by partition and ID
	ended  map[string]bool // committed or aborted, by ID
}

var marked = regexp.MustCompile(`#(\d+)#`)

// execute processes a logged command. It returns the transaction's mark if the command takes effect, or "".
func (t *turns) execute(partition uint32, args [][]byte) string {
	if len(args) < 2 {
		return ""
	}
	id := string(args[1])
	here := strconv.Itoa(int(partition)) + " " + id
	effect := false
	switch string(args[0]) {
	case "ringkv.lock", "ringkv.lockmore":
		t.locked[here] = true
	case "ringkv.settle":
		t.ended[id] = true
	case "ringkv.decide", "ringkv.decidemore", "ringkv.commit", "ringkv.commitmore":
		effect, t.ended[id] = !t.ended[id], true
	case "ringkv.finish":
		effect, t.locked[here] = t.locked[here], false
	}
	if m := marked.FindSubmatch(args[min(3, len(args)-1)]); effect && m != nil {
		return string(m[1])
	}
	return ""
}
