package resp

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
)

func TestCollectionsMatchRedis(t *testing.T) {
	compareReplies(t, *differentialCommands/10, collectionNames, func(d *differential) func() []string {
		d.captureCollectionDumps(t)
		return d.supportedByBoth(t, collectionGenerator{d.generator}.command)
	})
}

func TestGeneratorCoversAllCollectionCommands(t *testing.T) {
	c := collectionGenerator{&generator{Rand: rand.New(rand.NewPCG(1, 1)), names: collectionNames, dumps: []string{"x"}}}
	made := map[string]bool{}
	for range 20_000 {
		made[strings.ToLower(c.command()[0])] = true
	}
	for _, s := range catalog.Commands.All() {
		// TestBlockingCommandsInMultiMatchRedis covers the blocking commands.
		if slices.Contains([]string{"hash", "list", "set", "sorted-set"}, s.Group) && !s.IsBlockingWrite() {
			require.True(t, made[s.Name], s.Name)
		}
	}
}

// captureCollectionDumps captures a DUMP payload for each type in each of its Redis encodings.
func (d *differential) captureCollectionDumps(t *testing.T) {
	for _, makes := range []struct {
		command string
		each    string // template for each element's arguments; %d is a number
	}{
		{"HSET", "field%d %d"}, {"RPUSH", "%d"}, {"SADD", "%d"}, {"SADD", "member%d"}, {"ZADD", "%d member%d"}, {"ZADD", "0.%d member%d"},
	} {
		if !slices.Contains(commandsOf(t, d.ours), makes.command) {
			continue
		}
		for _, count := range []int{1, 5, 130, 700} {
			args := []string{makes.command, "k"}
			for i := range count {
				args = append(args, strings.Fields(strings.ReplaceAll(makes.each, "%d", strconv.Itoa(i*i)))...)
			}
			d.captureDump(t, args...)
		}
	}
	d.captureDump(t, "RPUSH", "k", strings.Repeat("ab", 10_000), "", "-1", "\xff\xfe\x00\r\n")
	d.captureDump(t, "HSET", "k", strings.Repeat("ab", 100), "v", "", "")
	d.captureDump(t, "ZADD", "k", "inf", "a", "-inf", "b", "1e300", "")
}

// commandsOf returns the uppercase names of a server's commands.
func commandsOf(t *testing.T, c *client) []string {
	c.send("COMMAND LIST\r\n")
	reply, err := readReply(c.in, false)
	require.NoError(t, err)
	return strings.Fields(strings.ToUpper(reply))
}

// supportedByBoth filters out commands that either server lacks. It also drops AUTH, because Redis 7.2 does not reply
// to a wrong password in a pipeline.
func (d *differential) supportedByBoth(t *testing.T, command func() []string) func() []string {
	ours, theirs := commandsOf(t, d.ours), commandsOf(t, d.theirs)
	return func() []string {
		for {
			args := command()
			if name := strings.ToUpper(args[0]); name != "AUTH" && slices.Contains(ours, name) && slices.Contains(theirs, name) {
				return args
			}
		}
	}
}
