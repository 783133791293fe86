package compat

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// action is what a client of a conversation does in one step.
type action string

const (
	// sends is for commands on shared keys and channels. A client that is blocked or does not read skips it, because the commands
	// would run at some later time, and race with those of other clients.
	sends action = "sends"
	// queues is for commands on the client's own keys, which it may send at any time.
	queues       action = "queues"
	stopsReading action = "stops reading"
	resumes      action = "resumes reading"
	halfCloses   action = "half-closes after"
	closes       action = "closes"
	aborts       action = "resets its socket"
	isKilled     action = "is killed"
	isUnblocked  action = "is unblocked"
)

// step is one line of a conversation.
type step struct {
	client int
	action action
	// commands are pipelined. In a word, "own" stands for a prefix of the connection's keys, and <n> for a value of n bytes.
	commands []string
	times    int // how often the commands are repeated
}

func (s step) String() string {
	text := fmt.Sprintf("client %d %s %s", s.client, s.action, strings.Join(s.commands, " / "))
	if s.times > 1 {
		text += fmt.Sprintf(" (%d times)", s.times)
	}
	return text
}

// requests returns the step's commands for a connection whose keys have the given prefix.
func (s step) requests(prefix string) [][]string {
	commands := lines(s.commands...)
	for _, words := range commands {
		for i, word := range words {
			if rest, ok := strings.CutPrefix(word, "own"); ok {
				words[i] = prefix + rest
			} else if size := numberAfter(word, "<"); size > 0 {
				words[i] = strings.Repeat("v", size)
			}
		}
	}
	return slices.Repeat(commands, s.times)
}

// The templates of commands. A word with | is a choice, _ separates words within it, and # is a new number.
var (
	sharedCommands = []string{
		"RPUSH l1|l2|l3 #", "LPUSH l1|l2|l3 # #", "LPOP|LLEN|DEL l1|l2|l3", "LMOVE l1|l2 l2|l3 LEFT RIGHT", "RENAME l1|l2 l3|l2",
		"ZADD z1|z2 # #", "ZCARD|DEL z1|z2", "XADD x1|x2 # f v", "XGROUP CREATE x1|x2 g $ MKSTREAM", "XLEN|XLEN|DEL x1|x2",
		"SET k1|k2 #", "GET k1|k2", "MGET k1 k2", "MSET k1 # k2 #", "INCR|DEL k1|k2", "PUBLISH|SPUBLISH c1|c2 #", "PING",
		"EVAL return(redis.call('rpush',ARGV[1],ARGV[2])) 0 l1|l2 #", "EVAL return(redis.call('get',ARGV[1])) 0 k1|k2",
		"EVAL redis.call('publish','c1',ARGV[1]) 0 #", "EVAL return(1) 0",
	}
	largeCommands    = []string{"SET k1|k2 <20000>", "RPUSH l1|l2 <20000>", "PUBLISH c1|c2 <70000>|<3000000>"}
	blockingCommands = []string{
		"BLPOP|BRPOP l1|l2|l3 0", "BLPOP l1_l2|l3_l1 0", "BLMOVE l1|l2 own:list LEFT RIGHT 0", "BLMPOP 0 1 l1|l2 LEFT COUNT 2",
		"BZPOPMIN z1|z2|z1_z2 0", "XREAD BLOCK 0 STREAMS x1_$|x1_x2_$_$", "XREADGROUP GROUP g c BLOCK 0 STREAMS x1_>|x2_>|x1_x2_>_>",
	}
	stateCommands = []string{
		"SUBSCRIBE|SSUBSCRIBE c1|c2|c1_c2", "PSUBSCRIBE c*", "UNSUBSCRIBE|SUNSUBSCRIBE c1|c2", "PUNSUBSCRIBE", "RESET", "RESET", "HELLO 3|3|2",
		"CLIENT TRACKING ON|ON|ON_BCAST_PREFIX_k|ON_NOLOOP|OFF", "WATCH k1|l1|k2", "QUIT",
	}
	ownCommands = []string{
		"INCR own:count", "RPUSH own:list #", "LPOP own:list", "SET own:value #|<100>|<200000>|<6000000>", "GET own:value", "PING",
	}
)

// conversationGenerator makes random steps.
type conversationGenerator struct {
	*rand.Rand
	numbers int
}

func newConversation(random *rand.Rand, length int) (steps []step) {
	g, clients := conversationGenerator{Rand: random}, 3+random.IntN(2)
	for range length {
		s := g.step()
		s.client, s.times = g.IntN(clients), max(1, s.times)
		steps = append(steps, s)
	}
	return steps
}

func (g *conversationGenerator) step() step {
	switch n := g.IntN(100); {
	case n < 30:
		return step{action: sends, commands: g.pipeline(1 + g.IntN(4))}
	case n < 40:
		return step{action: sends, commands: slices.Concat([]string{"MULTI"}, g.some(sharedCommands, 1+g.IntN(4)), []string{"EXEC"})}
	case n < 43:
		return step{action: sends, commands: g.some(largeCommands, 1)}
	case n < 57:
		return step{action: sends, commands: slices.Concat(g.some(blockingCommands, 1), g.some(ownCommands, g.IntN(3)))}
	case n < 67:
		return step{action: sends, commands: slices.Concat(g.some(sharedCommands, g.IntN(2)), g.some(stateCommands, 1+g.IntN(2)))}
	case n < 71:
		return step{action: sends, commands: []string{"HELLO 3", "CLIENT TRACKING ON", "MGET k1 k2"}}
	case n < 79:
		return step{action: queues, commands: g.some(ownCommands, 1+g.IntN(4))}
	case n < 80: // more than the socket buffers hold, in both directions
		return step{action: queues, commands: []string{"SET own:value <10000>", "GET own:value"}, times: 1500}
	case n < 84:
		return step{action: halfCloses, commands: slices.Concat(g.pipeline(g.IntN(3)), g.some(blockingCommands, g.IntN(2)))}
	}
	actions := []action{stopsReading, resumes, resumes, closes, aborts, isKilled, isUnblocked}
	return step{action: actions[g.IntN(len(actions))]}
}

// some returns n commands that are made from the templates.
func (g *conversationGenerator) some(templates []string, n int) (commands []string) {
	for range n {
		words := strings.Fields(templates[g.IntN(len(templates))])
		for i, word := range words {
			choices := strings.Split(word, "|")
			g.numbers++
			words[i] = strings.NewReplacer("_", " ", "#", strconv.Itoa(g.numbers)).Replace(choices[g.IntN(len(choices))])
		}
		commands = append(commands, strings.Join(words, " "))
	}
	return commands
}

// pipeline returns up to n shared commands. Only one adds to a stream: a read blocked on several partitions also gets later entries.
func (g *conversationGenerator) pipeline(n int) []string {
	adds := 0
	return slices.DeleteFunc(g.some(sharedCommands, n), func(command string) bool {
		adds += strings.Count(command, "XADD")
		return adds > 1
	})
}

// shrink removes steps, and then commands, for as long as the conversation still fails.
func shrink(steps []step, fails func([]step) bool) []step {
	steps = shorten(steps, fails)
	for i := range steps {
		steps[i].commands = shorten(steps[i].commands, func(commands []string) bool {
			changed := slices.Clone(steps)
			changed[i].commands = commands
			return slices.Contains(commands, "MULTI") == slices.Contains(commands, "EXEC") && fails(changed)
		})
	}
	return shorten(steps, fails)
}

func shorten[T any](list []T, fails func([]T) bool) []T {
	for size := (len(list) + 1) / 2; size > 0; size /= 2 {
		for at := 0; at < len(list); {
			if shorter := slices.Concat(list[:at], list[min(len(list), at+size):]); fails(shorter) {
				list = shorter
			} else {
				at += size
			}
		}
	}
	return list
}
