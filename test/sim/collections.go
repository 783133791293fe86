package sim

import (
	"math/rand/v2"
	"strconv"
)

// collectionKeys is the number of keys of each type: queue, set and hash.
const collectionKeys = 2

// nextCollection runs a random queue, set or hash operation. Commands such as LPOP have no argument that could identify
// them in the log, so they run in a transaction that also writes a mark.
func (c *clients) nextCollection(client int, random *rand.Rand, p *process, scheduleNext func()) {
	n := strconv.Itoa(random.IntN(collectionKeys))
	var o *operation
	switch kind := random.IntN(3); kind {
	case 0:
		o = c.newQueueOp(client, "{queue"+n+"}", random)
	case 1:
		o = c.newSetOp(client, "{set"+n+"}", random)
	default:
		o = c.newHashOp(client, "fields"+n, "field"+strconv.Itoa(random.IntN(2)), random)
	}
	c.submit(p, []*operation{o}, scheduleNext)
}

func (c *clients) newQueueOp(client int, key string, random *rand.Rand) *operation {
	switch random.IntN(7) {
	case 0:
		return c.newCommandOp(client, false, "LRANGE", key, "0", "-1")
	case 1, 2, 3:
		side := [...]string{"LPOP", "RPOP"}[random.IntN(2)]
		return c.newMarkedOp(client, key, side, key)
	default:
		return c.newCommandOp(client, true, [...]string{"LPUSH", "RPUSH"}[random.IntN(2)], key)
	}
}

func (c *clients) newSetOp(client int, key string, random *rand.Rand) *operation {
	member := "member" + strconv.Itoa(random.IntN(4))
	switch random.IntN(5) {
	case 0:
		return c.newCommandOp(client, false, "SCARD", key)
	case 1:
		return c.newCommandOp(client, false, "SISMEMBER", key, member)
	case 2:
		return c.newMarkedOp(client, key, "SREM", key, member)
	default:
		return c.newMarkedOp(client, key, "SADD", key, member)
	}
}

func (c *clients) newHashOp(client int, key, field string, random *rand.Rand) *operation {
	if random.IntN(3) == 0 {
		return c.newCommandOp(client, false, "HGET", key, field)
	}
	return c.newCommandOp(client, true, "HINCRBY", key, field)
}

// newCommandOp returns an operation that consists of one command. A write gets the operation's ID as its last argument.
func (c *clients) newCommandOp(client int, write bool, words ...string) *operation {
	o := c.newOp(client, words[1], words[0], write)
	if id := o.args[2]; write {
		words = append(words, id)
	}
	o.args = words
	return o
}

// newMarkedOp returns a write that runs one command in a transaction, with a mark that identifies it in the log.
func (c *clients) newMarkedOp(client int, key string, words ...string) *operation {
	o := c.newOp(client, key, words[0], true)
	o.setTransaction(nil, words, []string{"SET", key + "last", mark(o.args[2])})
	return o
}
