package resp

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// docsDiffer lists the commands whose COMMAND DOCS differ from Redis 7.0.
var docsDiffer = map[string]string{
	"set":                     "takes IFEQ",
	"zunion":                  "takes an option of Redis 8",
	"zinter":                  "takes an option of Redis 8",
	"zunionstore":             "takes an option of Redis 8",
	"zinterstore":             "takes an option of Redis 8",
	"xadd":                    "takes an option of Redis 8",
	"setnx":                   "is deprecated in 7.2",
	"setex":                   "is deprecated in 7.2",
	"psetex":                  "is deprecated in 7.2",
	"quit":                    "is deprecated in 7.2",
	"bitop":                   "lists its operations since 7.2",
	"hscan":                   "takes NOVALUES",
	"zscan":                   "takes NOSCORES",
	"client|list":             "has no block around a single argument",
	"client|kill":             "lists the actual filters, including those added in 7.4",
	"client|pause":            "is dated 3.0.0 since 7.2",
	"command|getkeys":         "names its arguments since 7.2",
	"command|getkeysandflags": "names its arguments since 7.2",
	"config|get":              "has no block around a single argument",
	"acl|cat":                 "names its argument category since 7.2",
	"cluster|meet":            "calls the port cluster-bus-port since 7.2",
	"monitor":                 "starts in O(1)",
	"sync":                    "is rejected in O(1)",
	"psync":                   "is rejected in O(1)",
	"replconf":                "is rejected, also for peers",
	"geosearch":               inBlocks,
	"geosearchstore":          inBlocks,
	"georadius":               inBlocks,
	"georadius_ro":            inBlocks,
	"georadiusbymember":       inBlocks,
	"georadiusbymember_ro":    inBlocks,
	"pfmerge":                 "needs no source since 7.2",
	"geopos":                  "needs no member since 7.2",
	"geohash":                 "needs no member since 7.2",
	"migrate":                 "has a key where Redis has a key or an empty string",
	"pfdebug":                 "is documented like any other command",
	"pfselftest":              "is documented like any other command",
	"debug":                   "names its subcommands",
	"psubscribe":              "has no block around a single argument",
	"zrank":                   "takes WITHSCORE since 7.2",
	"zrevrank":                "takes WITHSCORE since 7.2",
	"xtrim":                   "has no block around required arguments",
	"xreadgroup":              inBlocks,
	"xgroup|create":           groupNames,
	"xgroup|setid":            groupNames,
	"xgroup|destroy":          groupNames,
	"xgroup|createconsumer":   groupNames,
	"xgroup|delconsumer":      groupNames,
	"xinfo|consumers":         groupNames,
}

const groupNames = "names its argument group since 7.2"

// inBlocks means that a token such as COUNT belongs to the block that follows it, whereas Redis attaches it to the
// block's first argument.
const inBlocks = "has its tokens before the blocks"

func TestCommandDocsMatchRedis(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	ours, theirs := redis.NewClient(&redis.Options{Addr: address, Protocol: 2}),
		redis.NewClient(&redis.Options{Addr: startRedis(t), Protocol: 2})
	defer ours.Close()
	defer theirs.Close()
	for id := range catalog.Commands.NumSpecs() {
		s := catalog.Commands.ByID(id)
		if s.Flags&command.Internal != 0 || infoDiffers[s.FullName] == unknownTo70 || isModuleCommand(s) {
			continue
		}
		compare := require.Equal
		if docsDiffer[s.FullName] != "" {
			compare = require.NotEqual
		}
		compare(t, normalizedDocs(t, theirs, s.FullName), normalizedDocs(t, ours, s.FullName), s.FullName)
	}
}

// normalizedDocs returns a command's COMMAND DOCS without the history, which only Redis has, and with free text reduced
// to its presence.
func normalizedDocs(t *testing.T, c *redis.Client, name string) map[string]any {
	reply, err := c.Do(context.Background(), "COMMAND", "DOCS", name).Slice()
	require.NoError(t, err)
	require.Len(t, reply, 2, name)
	require.Equal(t, name, reply[0])
	out := pairs(reply[1])
	require.NotEmpty(t, out["summary"], name)
	delete(out, "history")
	for _, words := range []string{"summary", "complexity", "replaced_by"} {
		if out[words] != nil {
			out[words] = true
		}
	}
	out["arguments"] = argumentShapes(out["arguments"])
	if out["subcommands"] != nil {
		out["subcommands"] = true // compared separately
	}
	return out
}

func TestRedisCLIHelpUsesCommandDocs(t *testing.T) {
	cli := requireBinary(t, "redis-cli", "redis-tools")
	_, address := startServer(t, newFakeBackend(), Options{})
	_, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	for name, hint := range map[string]string{
		"set": "key value [NX|XX|IFEQ ifeq-value|IFNE ifne-value|IFDEQ ifdeq-digest|IFDNE ifdne-digest] [GET] " +
			"[EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds|KEEPTTL]",
		"msetex": "numkeys key value [key value ...] [NX|XX] [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT " +
			"unix-time-milliseconds|KEEPTTL]",
		"client list": "[TYPE NORMAL|MASTER|REPLICA|PUBSUB] [ID client-id [client-id ...]]",
		"dbsize":      "",
	} {
		out, err := exec.CommandContext(t.Context(), cli, append([]string{"-p", port, "help"}, strings.Fields(name)...)...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Contains(t, string(out), hint, name)
		require.Contains(t, string(out), strings.ToUpper(name))
	}
}

// argumentShapes describes arguments without the version that added them, which only Redis reports.
func argumentShapes(arguments any) string {
	if arguments == nil {
		return ""
	}
	var out []string
	for _, argument := range arguments.([]any) {
		a := pairs(argument)
		shape := fmt.Sprint(a["type"])
		if token := a["token"]; token != nil {
			shape += fmt.Sprintf(" %q", token)
		}
		if a["arguments"] == nil && a["token"] == nil {
			shape += fmt.Sprintf(" %s", a["name"])
		}
		if key := a["key_spec_index"]; key != nil {
			shape += fmt.Sprintf(" spec %d", key)
		}
		if flags := a["flags"]; flags != nil {
			shape += fmt.Sprint(" ", flags)
		}
		if inner := a["arguments"]; inner != nil {
			shape += " {" + argumentShapes(inner) + "}"
		}
		out = append(out, shape)
	}
	return strings.Join(out, ", ")
}
