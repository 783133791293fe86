package resp

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/test/redistest"
	"github.com/ringkv/ringkv/test/seeds"
)

func startRedis8(t *testing.T) string {
	return redistest.StartWith(t, redistest.Options{Program: redistest.Release(t, "redis-server", "8.8.0")})
}

func TestCommandTableMatchesRedis8(t *testing.T) {
	t.Parallel()
	compareCommandTable(t, startRedis8(t), func(s *command.Spec) bool { return s.Format == formats.Redis8 && s.Scope != command.Connection })
}

// pair sends commands to ringkv and to another server.
type pair struct {
	t            *testing.T
	ours, theirs *client
}

func newPair(t *testing.T, other string, protocol int) pair {
	_, address := startServer(t, newFakeBackend(), Options{})
	p := pair{t, dial(t, address), dial(t, other)}
	p.both("HELLO", strconv.Itoa(protocol))
	return p
}

func (p pair) ask(c *client, args ...string) string {
	require.NoError(p.t, c.conn.SetDeadline(time.Now().Add(time.Minute)))
	c.send(string(appendCommand(nil, args)))
	reply, err := readReply(c.in, false)
	require.NoError(p.t, err)
	return reply
}

func (p pair) both(args ...string) (ours, theirs string) {
	return p.ask(p.ours, args...), p.ask(p.theirs, args...)
}

// Times, and the XINFO fields that ringkv approximates or omits while a stream does not use their feature.
var (
	idleOfPending = regexp.MustCompile(`(\$2\r\nc\d\r\n):\d+`)
	idleOfClaimed = regexp.MustCompile(`(\nv\r\n):\d+`)
	clockIDs      = regexp.MustCompile(`\$\d+\r\n1\d{12}-\d+`)
	unusedFields  = regexp.MustCompile(`^[*%]\d+|\$\d+\r\nradix-tree-\w+\r\n:\d+\r\n|` +
		`(?s:\$13\r\nidmp-duration\r\n:100\r\n\$12\r\nidmp-maxsize\r\n:100\r\n.*iids-added\r\n:0\r\n\$15\r\niids-duplicates\r\n:0\r\n)`)
)

// compare requires the same reply from both servers. context is printed if they differ.
func (p pair) compare(context any, args ...string) {
	p.t.Helper()
	ours, theirs := p.both(args...)
	normalize := func(reply string) string {
		switch args[0] {
		case "XPENDING":
			return idleOfPending.ReplaceAllString(reply, "$1")
		case "XREADGROUP":
			return idleOfClaimed.ReplaceAllString(reply, "$1")
		case "XINFO":
			reply = unusedFields.ReplaceAllString(reply, "")
		}
		return clockIDs.ReplaceAllString(reply, "")
	}
	if ours != theirs {
		require.Equal(p.t, normalize(theirs), normalize(ours), "%q after %q", args, context)
	}
}

// expand generates a command from a template, in which a|b is a choice, ? makes a word optional, and _ separates words.
func expand(random *rand.Rand, template string) (args []string) {
	for _, word := range strings.Fields(template) {
		word, optional := strings.CutPrefix(word, "?")
		if choices := strings.Split(word, "|"); !optional || random.IntN(3) == 0 {
			args = append(args, strings.Split(choices[random.IntN(len(choices))], "_")...)
		}
	}
	return args
}

const (
	anyCondition = "IFEQ_1|IFEQ_ab|IFNE_1|IFNE_ab|IFDEQ_65cd25028f98f158|IFDNE_65CD25028F98F158|IFDEQ_0000000000000000|IFDNE_1|IFNE"
	anyPolicy    = "KEEPREF|DELREF|ACKED|ACKED"
	anyIDs       = "IDS_1_#|IDS_1_#|IDS_2_#_#|IDS_3_#_#_#|IDS_3_#_#_#|IDS_2_#|IDS_0|IDS_1_x"
	maxInt       = "9223372036854775807"
)

var redis8Templates = map[string][]string{
	"strings": {
		"SET a|b|c 1|ab|-7|2.5|abcdefghijk|" + maxInt, "SET a|b 1|ab ?NX|XX ?KEEPTTL " + anyCondition, "SET a 1 IFEQ 1 IFNE 1",
		"SET a|b 1|ab " + anyCondition + " NX|XX|IFEQ_ab", "SET a|b 1|ab IFEQ_1|IFNE_1 NX|XX GET",
		"SET a|b 1|ab IFEQ_1|IFNE_1|IFDNE_65cd25028f98f158 GET", "DELEX a|b|l ?" + anyCondition + "|NO_1", "DELEX a|b " + anyCondition,
		"DIGEST a|b|l", "RPUSH l x", "GET a|b|c", "EXPIRETIME a|b",
		"INCREX a|b|l ?BYINT_5|BYINT_-9|BYINT_0|BYINT_x|BYINT_" + maxInt + "|BYINT_-" + maxInt + " ?LBOUND_0|LBOUND_-20|LBOUND_.5 " +
			"?UBOUND_10|UBOUND_-5 ?SATURATE ?EXAT_5000000000|PXAT_6000000000000|PXAT_1|PERSIST|EX_0 ?ENX",
		"INCREX a|b BYFLOAT 0.1|-2.5|1e3|inf|x ?LBOUND_0|LBOUND_-inf|LBOUND_1.5 ?UBOUND_9.25|UBOUND_inf|UBOUND_-1 ?SATURATE ?PERSIST",
		"BITOP DIFF|DIFF1|ANDOR|ONE c a|b|c|none ?a|b|l ?b|c ?a|none",
		"ZADD y|z 1|2.5|inf m|n|o", "SADD s m|n|p", "ZRANGE u 0 -1 WITHSCORES",
		"ZUNION|ZINTER 2 y|z|s y|z|s|none ?WEIGHTS_2_3|WEIGHTS_inf_-inf|WEIGHTS_0_.5 AGGREGATE COUNT ?AGGREGATE_MAX WITHSCORES",
		"ZUNIONSTORE|ZINTERSTORE u 3 y z s|y ?WEIGHTS_1_2_4 AGGREGATE COUNT",
	},
	// # is a recent ID, and @ the next one.
	"streams": {
		"XADD s @ f v", "XADD s @ f v", "XADD s @ f v", "XADD s " + anyPolicy + " ?MAXLEN_8|MINID_# @ f v", "XGROUP CREATE s g|h 0|$",
		"XREADGROUP GROUP g|h c1|c2 COUNT 1|2 ?NOACK STREAMS s >|>|>|0", "XACK s g|h # #", "XDEL s #",
		"XREADGROUP GROUP g|h c1|c2 ?COUNT_1|COUNT_3 CLAIM 0|1000000|1000000|-1 ?NOACK STREAMS s >|>|0",
		"XDELEX s|s|none ?" + anyPolicy + " " + anyIDs, "XACKDEL s g|h|none ?" + anyPolicy + " " + anyIDs + " ?ACKED",
		"XNACK s g|h SILENT|FAIL|FATAL " + anyIDs + " ?RETRYCOUNT_4|RETRYCOUNT_-1 ?FORCE", "XTRIM s MAXLEN_5|MINID_# " + anyPolicy,
		"XCLAIM s g|h c1|c2 0|1000000 # # ?JUSTID", "XAUTOCLAIM s g|h c1 1000000 0 ?COUNT_2 ?JUSTID", "XGROUP DELCONSUMER s g|h c1|c2|c3",
		"XPENDING s g|h", "XPENDING s g|h ?IDLE_1000000 - + 100 ?c1", "XRANGE s - +", "XINFO STREAM s",
	},
	"producers": {
		"XADD s IDMP p|q 1|2|3|4|5 ?MAXLEN_5 * f v", "XADD s IDMPAUTO p|q * f_v|f_w|f_v_g_w|g_w_f_v|f_v_f_v",
		"XADD s IDMP_p_1|IDMPAUTO_p|IDMP_p_|IDMPAUTO_ ?IDMPAUTO_q ?NOMKSTREAM *|*|5-* f v", "XINFO STREAM s", "XINFO STREAM s",
		"XCFGSET s IDMP-MAXSIZE 3|3|3|3|3|3|3|3|100|0|x ?IDMP-DURATION_500|IDMP-DURATION_86401|IDMP-MAXSIZE_3",
	},
}

func TestRepliesMatchRedis8(t *testing.T) {
	t.Parallel()
	n := seeds.Pick(t)
	for name, templates := range redis8Templates {
		for protocol := 2; protocol <= 3; protocol++ {
			t.Run(fmt.Sprint(name, "/RESP", protocol), func(t *testing.T) {
				t.Parallel()
				p, random := newPair(t, startRedis8(t), protocol), rand.New(rand.NewPCG(n, uint64(protocol)))
				for range *differentialCommands / 100_000 {
					p.compareRound(random, templates)
				}
			})
		}
	}
}

// compareRound compares random commands on empty servers.
func (p pair) compareRound(random *rand.Rand, templates []string) {
	p.both("FLUSHALL")
	last, history := 0, []string{}
	for range 200 {
		args := expand(random, templates[random.IntN(len(templates))])
		for i, arg := range args {
			switch arg {
			case "@":
				last++
				args[i] = strconv.Itoa(last)
			case "#":
				args[i] = strconv.Itoa(max(1, last+1-random.IntN(9)))
			}
		}
		p.compare(history, args...)
		if args[0] == "XGROUP" && args[1] == "CREATE" {
			// Index the group at once. Earlier deliveries within one millisecond would be claimed by ID, unlike in Redis.
			p.compare(history, "XREADGROUP", "GROUP", args[3], "c1", "COUNT", "1", "CLAIM", "0", "STREAMS", "s", ">")
		}
		history = append(history, strings.Join(args, " "))
	}
}

// Each server restores the other's payload of a stream with released entries and producer IDs, and then behaves like the other.
func TestStreamPayloadsOfRedis8(t *testing.T) {
	t.Parallel()
	p := newPair(t, startRedis8(t), 2)
	p.ask(p.theirs, "CONFIG", "SET", "sanitize-dump-payload", "yes")
	run := func(lines ...string) {
		for _, line := range lines {
			p.compare(nil, strings.Fields(line)...)
		}
	}
	run("XADD s 9000000000000-1 f v", "XCFGSET s IDMP-MAXSIZE 70")
	for i := range 80 {
		run(fmt.Sprintf("XADD s IDMP p%d %d * f v", i/75, i))
	}
	run("XGROUP CREATE s g 0", "XREADGROUP GROUP g c1 COUNT 5 STREAMS s >", "XNACK s g FATAL IDS 2 9000000000000-4 9000000000000-2")
	ours, theirs := p.both("DUMP", "s")
	for c, reply := range map[*client]string{p.ours: theirs, p.theirs: ours} {
		require.Equal(t, "+OK\r\n", p.ask(c, "RESTORE", "s", "0", string(command.BulkText([]byte(reply))), "REPLACE"))
	}
	run("XPENDING s g - + 10", "XREADGROUP GROUP g c2 COUNT 3 CLAIM 1000000 STREAMS s >", "XADD s IDMP p0 74 * f v", "XADD s IDMP p0 1 * f v",
		"XADD s IDMP p0 5 * f v", "XADD s IDMP p1 77 * f v", "XINFO STREAM s")
}

func TestRepliesMatchValkey9(t *testing.T) {
	t.Parallel()
	p := newPair(t, redistest.StartWith(t, redistest.Options{Program: redistest.Release(t, "valkey-server", "9.1.0")}), 2)
	p.compareRound(rand.New(rand.NewPCG(seeds.Pick(t), 0)), slices.Concat(
		slices.Repeat([]string{"HSETEX h|i NX|XX ?NX|XX ?FNX|FXX FIELDS 1 f|g|NX v"}, 3),
		[]string{"DEL h|i", "HLEN h|i", "CLIENT CAPA ?redirect ?other", "CLUSTER KEYSLOT a|{b}c"},
	))
}

func TestModuleCommandsNameWhatIsMissing(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	p := pair{t: t}
	for name, feature := range map[string]string{
		"CMS.INCRBY": "Count-min", "ft.sugadd": "suggestions", "CF.ADD": "Cuckoo", "TS.ADD": "time series", "VADD": "vector",
		"arget": "the array",
	} {
		require.Regexp(t, "^-ERR unknown command '"+name+"': ringkv does not support "+feature+".*commands.md#not-supported\r\n$",
			p.ask(dial(t, address), name, "key"))
	}
}
