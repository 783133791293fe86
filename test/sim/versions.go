package sim

import (
	"math/rand/v2"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/test/history"
)

// versionKeys is the number of keys that are updated conditionally on their version.
const versionKeys = 3

// version identifies one value of a key.
type version struct {
	key    string
	number uint64
}

// nextVersion reads a key and its version, and then sets or deletes it on condition that the version is unchanged or
// the key is still absent. No value is written twice, so comparing versions is equivalent to comparing values and the
// history is that of a compare-and-set register.
func (c *clients) nextVersion(client int, random *rand.Rand, p *process, scheduleNext func()) {
	read := c.newOp(client, "version"+strconv.Itoa(random.IntN(versionKeys)), "GET", false)
	read.args = read.args[:2]
	read.spec, read.raw = catalog.Commands.Lookup([]byte("ringkv.read")), bytesOf([]string{"ringkv.read", read.key})
	var seen operations.OpResult
	read.decode = func(reply string) string {
		seen = c.decodeResult(read, reply)
		if seen.Found {
			c.checkVersion(read, version{read.key, seen.Version}, string(seen.Value))
		}
		return history.Bulk(string(seen.Value))
	}
	c.submit(p, []*operation{read}, func() {
		if read.outcome != answered || random.IntN(4) == 0 {
			scheduleNext()
			return
		}
		q := c.w.machines[random.IntN(len(c.w.machines))].process
		if q == nil || q.node == nil {
			scheduleNext()
			return
		}
		name, met, op := "PUTIF", "+OK\r\n", operations.Op{
			Kind: operations.OpPut, IfVersion: seen.Version, HasVersion: seen.Found, IfAbsent: !seen.Found,
		}
		if seen.Found && random.IntN(3) == 0 {
			name, met, op.Kind = "DELETEIF", ":1\r\n", operations.OpDelete
		}
		o := c.newOp(client, read.key, name, true)
		o.guardKey, o.guard = o.key, string(seen.Value)
		o.commands = [][]string{{"SET", o.key, o.args[2]}}
		if op.Kind == operations.OpDelete {
			o.commands = [][]string{{"DEL", o.key}}
		}
		op.Key, op.Value = []byte(o.key), []byte(o.args[2])
		o.spec, o.raw = operations.WriteArgs([]operations.Op{op}, random.IntN(2) == 0, nil)
		o.decode = func(reply string) string {
			switch result := c.decodeResult(o, reply); result.Status {
			case operations.OpDone:
				if op.Kind == operations.OpPut {
					c.checkVersion(o, version{o.key, result.Version}, o.args[2])
				}
				return met
			case operations.OpConditionNotMet:
				if result.Found == seen.Found && result.Version == seen.Version {
					c.w.fail("a condition on the current version %d failed: %v", seen.Version, o)
				}
				return history.NotMet
			default:
				return reply
			}
		}
		c.submit(q, []*operation{o}, scheduleNext)
	})
}

// decodeResult decodes the reply to a single operation.
func (c *clients) decodeResult(o *operation, reply string) operations.OpResult {
	results, err := operations.DecodeResults([]byte(reply))
	if err != nil || len(results) != 1 {
		c.w.fail("the reply %q cannot be read: %v", reply, o)
		return operations.OpResult{}
	}
	return results[0]
}

// checkVersion verifies that a version always refers to the same value.
func (c *clients) checkVersion(o *operation, v version, value string) {
	if was, known := c.versions[v]; known && was != value {
		c.w.fail("version %d of %s is %q and was %q: %v", v.number, v.key, value, was, o)
	}
	c.versions[v] = value
}
