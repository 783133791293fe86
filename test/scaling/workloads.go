// Package scaling defines the workloads by which clusters of different sizes are compared. The benchmark runs them on real processes, and
// the simulation counts what they cost.
package scaling

import (
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/respclient"
)

const (
	// ConnectionsPerNode keeps the offered load proportional to the size of the cluster.
	ConnectionsPerNode = 20
	// StoredKeys is the number of keys that reads choose from; see Key. Writes choose from manyKeys or popularKeys.
	StoredKeys = 100_000

	manyKeys       = 1_000_000
	popularKeys    = 1000
	pipelineLength = 16
	keysPerCommand = 10
)

// Value is the value of every key.
var Value = strings.Repeat("v", 64)

// Key returns the name of the ith key.
func Key(i int) string { return "key:" + strconv.Itoa(i) }

// Client is the state of one connection.
type Client struct {
	Node   int // the index of the node that it is connected to
	Random *rand.Rand
}

// Workload is a closed loop: a client sends its next commands when it has all replies.
type Workload struct {
	Name     string
	Pipeline int // commands per round trip
	command  func(Client) []string
}

// AppendNext appends the commands of a client's next round trip.
func (w Workload) AppendNext(dst []byte, c Client) []byte {
	for range w.Pipeline {
		dst = respclient.AppendCommand(dst, w.command(c)...)
	}
	return dst
}

// Workloads lists all workloads for the standard port.
var Workloads = []Workload{
	{"SET", 1, write("SET", 1, manyKeys)},
	{"GET", 1, read("GET", 1, StoredKeys)},
	{"Pipelined SET", pipelineLength, write("SET", 1, manyKeys)},
	{"Pipelined SET of popular keys", pipelineLength, write("SET", 1, popularKeys)},
	{"Pipelined GET", pipelineLength, read("GET", 1, StoredKeys)},
	{"MGET", 1, read("MGET", keysPerCommand, StoredKeys)},
	{"MSET", 1, write("MSET", keysPerCommand, manyKeys)},
	{"MSET of popular keys", 1, write("MSET", keysPerCommand, popularKeys)},
	{"MSET of two keys", 1, write("MSET", 2, manyKeys)},
	{"Job queues", 1, enqueue},
	{"Mixed load", 1, mixed},
}

// AnyKey returns one of the keys that the SET workload writes.
func (c Client) AnyKey() string { return Key(c.Random.IntN(manyKeys)) }

func read(name string, count, among int) func(Client) []string {
	return func(c Client) []string {
		words := append(make([]string, 0, 1+count), name)
		for range count {
			words = append(words, Key(c.Random.IntN(among)))
		}
		return words
	}
}

func write(name string, count, among int) func(Client) []string {
	return func(c Client) []string {
		words := append(make([]string, 0, 1+2*count), name)
		for range count {
			words = append(words, Key(c.Random.IntN(among)), Value)
		}
		return words
	}
}

// queueScript adds a job. Like BullMQ's scripts, it computes the name of the job's key.
const queueScript = `local id = redis.call('INCR', KEYS[1]) redis.call('LPUSH', KEYS[2], id) ` +
	`redis.call('HSET', ARGV[1] .. id, 'a', 'b') return id`

// KeyGroups returns the rules that kvctl plan proposes for the workloads on a cluster of the given size.
func KeyGroups(nodes int) []string {
	if nodes <= 3 {
		return nil
	}
	return []string{"queue:*:"}
}

// enqueue gives the clients of each node a queue of their own.
func enqueue(c Client) []string {
	prefix := "queue:" + strconv.Itoa(c.Node) + ":"
	return []string{"EVAL", queueScript, "2", prefix + "id", prefix + "wait", prefix + "job:"}
}

// mixed sends 50% GET, 20% SET, 20% MGET and 10% MSET. Half of the commands use the popular keys, so readers and writers meet.
func mixed(c Client) []string {
	among := [...]int{popularKeys, StoredKeys}[c.Random.IntN(2)]
	switch n := c.Random.IntN(10); {
	case n < 5:
		return read("GET", 1, among)(c)
	case n < 7:
		return write("SET", 1, among)(c)
	case n < 9:
		return read("MGET", keysPerCommand, among)(c)
	}
	return write("MSET", keysPerCommand, among)(c)
}
