package sim

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// crossPartitionKeys is the number of keys that cross-partition transactions use. Every writing transaction also sets
// lastKey, so the log of the last partition orders the transactions.
const crossPartitionKeys = 4

func crossPartitionKey(i int) string { return "wide" + strconv.Itoa(i) }

// lastKey returns a key in the last of the initial partitions.
func (w *world) lastKey() string {
	for i := 0; ; i++ {
		key := "widelast" + strconv.Itoa(i)
		if int(ring.Partition(ring.Slot([]byte(key)), w.config.Partitions)) == w.config.Partitions-1 {
			return key
		}
	}
}

// spansPartitions reports whether keys belong to more than one partition, and always will.
func (w *world) spansPartitions(keys ...string) bool {
	seen := map[uint32]bool{}
	for _, key := range keys {
		seen[ring.Partition(ring.Slot([]byte(key)), w.config.leastPartitions())] = true
	}
	return len(seen) > 1
}

// batchScript runs the length-prefixed commands in ARGV and returns their replies.
const batchScript = `local replies, i = {}, 1
	while i <= #ARGV do
		local last = i + tonumber(ARGV[i])
		replies[#replies + 1] = redis.call(unpack(ARGV, i + 1, last))
		i = last + 1
	end
	return replies`

// wrapInScript makes o run its commands in a script. The script declares no keys, so the server discovers them during
// execution.
func (o *operation) wrapInScript() {
	run := "ringkv.runread"
	if o.write {
		run = "ringkv.run"
	}
	words := []string{run, "eval", "", "", "", batchScript, "0"}
	for _, line := range o.commands {
		words = append(append(words, strconv.Itoa(len(line))), line...)
	}
	o.raw = bytesOf(words)
	o.spec = catalog.Commands.Lookup(o.raw[0])
	o.args[0] += " by script"
}

// nextCrossPartition runs a random operation on the cross-partition keys: a transfer (by transaction, script or
// compare-and-set), a copy, a read of all keys, or a single-key read or write. All of them are checked as one history.
func (c *clients) nextCrossPartition(client int, random *rand.Rand, p *process, scheduleNext func()) {
	from, last := random.IntN(crossPartitionKeys), c.w.lastKey()
	to := (from + 1 + random.IntN(crossPartitionKeys-1)) % crossPartitionKeys
	var o *operation
	move := func(id string) [][]string {
		return [][]string{{"INCRBY", crossPartitionKey(from), id}, {"DECRBY", crossPartitionKey(to), id}}
	}
	switch scripted := random.IntN(2) == 0; random.IntN(9) {
	case 0, 1:
		o = c.newOp(client, last, "MOVE", true)
		id := o.args[2]
		o.setTransaction(nil, append(move(id), []string{"SET", last, mark(id)})...)
		if scripted && !c.w.config.Layouts && c.w.spansPartitions(crossPartitionKey(from), crossPartitionKey(to), last) {
			// a single-partition script is logged differently
			o.wrapInScript()
		}
	case 8:
		c.compareAndSet(client, p, last, move, scheduleNext)
		return
	case 2:
		o = c.newOp(client, last, "COPY", true)
		o.setTransaction(nil, []string{"COPY", crossPartitionKey(from), crossPartitionKey(to), "REPLACE"}, []string{"SET", last, mark(o.args[2])})
	case 3:
		o = c.newOp(client, last, "GET", false)
		o.args = []string{"GET", crossPartitionKey(from)}
	case 4, 5:
		o = c.newOp(client, last, "INCRBY", true)
		o.routingKey, o.args = crossPartitionKey(from), []string{"INCRBY", crossPartitionKey(from), o.args[2]}
	default:
		o = c.newOp(client, last, "VIEW", false)
		lines := [][]string{{"GET", last}}
		for i := range crossPartitionKeys {
			lines = append(lines, []string{"GET", crossPartitionKey(i)})
		}
		o.setTransaction(nil, lines...)
		if scripted {
			o.wrapInScript()
		}
	}
	c.submit(p, []*operation{o}, scheduleNext)
}

// txnTracker follows cross-partition transactions through the logs to determine which steps take effect.
type txnTracker struct {
	locked map[string]bool   // by partition, ID and key
	ended  map[string]bool   // committed or aborted, by ID
	staged map[string][]byte // the commands that RINGKV.REPLAY would execute, by partition and ID
}

var markPattern = regexp.MustCompile(`#(\d+)#`)

// execute processes a logged command. If it takes effect, it returns the marks of the transactions that it commits.
func (t *txnTracker) execute(partition uint32, args [][]byte) (marks []string, effect bool) {
	if len(args) < 2 {
		return nil, false
	}
	id := string(args[1])
	participant := strconv.Itoa(int(partition)) + " " + id
	// After a merge, a repeated FINISH for the child can reach a parent that had locked other keys.
	setLocked := func(locked bool) (firstWasLocked bool) {
		for i, key := range args[4:] {
			name := participant + command.LockName(key)
			firstWasLocked = firstWasLocked || i == 0 && t.locked[name]
			t.locked[name] = locked
		}
		return firstWasLocked
	}
	switch string(args[0]) {
	case "ringkv.lock", "ringkv.lockmore":
		setLocked(true)
		t.staged[participant] = append(t.staged[participant], stagedCommands(args)...)
		return nil, false
	case "ringkv.epoch.lock", "ringkv.epoch.lockmore":
		setLocked(true) // no command uses the keys that it does not get
	case "ringkv.settle":
		t.ended[id] = true
	case "ringkv.decide", "ringkv.decidemore", "ringkv.trydecide", "ringkv.trydecidemore", "ringkv.commit", "ringkv.commitmore":
		effect, t.ended[id] = !t.ended[id], true
	case "ringkv.epoch.commit":
		effect, t.ended[id] = !t.ended[id] && !t.hasSettledSubmission(args), true
	case "ringkv.finish", "ringkv.epoch.finish":
		effect = setLocked(false)
	}
	if !effect {
		return nil, false
	}
	commands := args[min(3, len(args)-1)]
	if bytes.Contains(commands, []byte("ringkv.replay")) {
		commands = t.staged[participant]
	}
	delete(t.staged, participant)
	for _, m := range markPattern.FindAllSubmatch(commands, -1) {
		marks = append(marks, string(m[1]))
	}
	return marks, true
}

// hasSettledSubmission reports whether a node has given up a submission that the commit of an epoch has a receipt for.
func (t *txnTracker) hasSettledSubmission(commit [][]byte) bool {
	program, _ := catalog.Commands.Lookup(commit[0]).Program(commit)
	receipts, _ := program.Next(nil)
	for pair := range slices.Chunk(receipts[2:], 2) {
		if t.ended[string(pair[0])] {
			return true
		}
	}
	return false
}

// stagedCommands returns the block of commands that a LOCK stages, if any.
func stagedCommands(lock [][]byte) []byte {
	program, _ := catalog.Commands.Lookup(lock[0]).Program(lock)
	step, _ := program.Next(nil) // step[0] is the reply's protocol version
	if len(step) != 5 || string(step[1]) != "ringkv.stage" {
		return nil
	}
	if value, _ := binary.Uvarint(step[2]); value < twophase.FirstReplayed {
		return nil
	}
	return step[4]
}
