package resp

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// infoDiffers lists the commands whose COMMAND INFO differs from Redis 7.0, either because Redis 7.2 changed it or
// because the command behaves differently in ringkv.
var infoDiffers = map[string]string{
	"delifeq":           unknownTo70,
	"delex":             unknownTo70,
	"digest":            unknownTo70,
	"increx":            unknownTo70,
	"xdelex":            unknownTo70,
	"xackdel":           unknownTo70,
	"xnack":             unknownTo70,
	"xcfgset":           unknownTo70,
	"xidmprecord":       unknownTo70,
	"client|capa":       unknownTo70,
	"script|show":       unknownTo70,
	"msetex":            unknownTo70,
	"hexpire":           unknownTo70,
	"hpexpire":          unknownTo70,
	"hexpireat":         unknownTo70,
	"hpexpireat":        unknownTo70,
	"httl":              unknownTo70,
	"hpttl":             unknownTo70,
	"hexpiretime":       unknownTo70,
	"hpexpiretime":      unknownTo70,
	"hpersist":          unknownTo70,
	"hgetdel":           unknownTo70,
	"hgetex":            unknownTo70,
	"hsetex":            unknownTo70,
	"client|setinfo":    unknownTo70,
	"client|no-order":   unknownTo70,
	"client|no-touch":   unknownTo70,
	"cluster|myshardid": unknownTo70,
	"waitaof":           unknownTo70,
	"debug|error":       unknownTo70,
	"debug|log":         unknownTo70,
	"debug|object":      unknownTo70,
	"debug|protocol":    unknownTo70,
	"debug|sleep":       unknownTo70,
	"debug|spill":       unknownTo70,
	"debug|help":        unknownTo70,

	// Redis has these only in Sentinel mode.
	"sentinel":                         unknownTo70,
	"sentinel|get-master-addr-by-name": unknownTo70,
	"sentinel|master":                  unknownTo70,
	"sentinel|masters":                 unknownTo70,
	"sentinel|replicas":                unknownTo70,
	"sentinel|slaves":                  unknownTo70,
	"sentinel|sentinels":               unknownTo70,
	"sentinel|ckquorum":                unknownTo70,
	"sentinel|myid":                    unknownTo70,
	"sentinel|help":                    unknownTo70,

	"msetnx":                  "has no tips, because it cannot be split",
	"scan":                    "has a response policy",
	"randomkey":               "has a response policy",
	"wait":                    "has the blocking category",
	"latency|reset":           "has a different response policy",
	"command|getkeys":         "needs one argument fewer",
	"command|getkeysandflags": "needs one argument fewer",
	"zrank":                   "takes WITHSCORE",
	"zrevrank":                "takes WITHSCORE",
	"blpop":                   inScripts,
	"brpop":                   inScripts,
	"brpoplpush":              inScripts,
	"blmove":                  inScripts,
	"bzpopmin":                inScripts,
	"bzpopmax":                inScripts,

	"ssubscribe":              notKeys,
	"sunsubscribe":            notKeys,
	"spublish":                notKeys,
	"module|list":             "is not an admin command",
	"pubsub|help":             "is in the category of its command",
	"acl|setuser":             "is not queued: it waits for a majority",
	"acl|deluser":             "is not queued: it waits for a majority",
	"client|reply":            "is not queued: it affects later replies",
	"georadius":               "declares its destination key since 7.2",
	"georadiusbymember":       "declares its destination key since 7.2",
	"pfdebug":                 "needs write permission for the key",
	"migrate":                 "is an admin command, not a write",
	"pfcount":                 "writes nothing: the estimate is not cached",
	"monitor":                 "is refused in transactions",
	"move":                    "has no write flag: it is translated into an internal write",
	"cluster|countkeysinslot": "reads the leader's keys",
	"cluster|getkeysinslot":   "reads the leader's keys",
	"cluster|bumpepoch":       "is refused",
	"cluster|reset":           "is refused",
	"xreadgroup":              "searches for its keys from the first argument, because its options can be in any order",
}

const (
	// unknownTo70 marks commands that Redis 7.0 lacks.
	unknownTo70 = "does not exist in Redis 7.0"
	inScripts   = "may be used by scripts"
	notKeys     = "has channels, which only COMMAND INFO treats as keys"
)

// isModuleCommand reports whether Redis has a command only if it has loaded a module.
func isModuleCommand(s *command.Spec) bool { return moduleOf(s).name != "" }

// TestCommandTableMatchesRedis compares the command table with COMMAND INFO from Redis.
func TestCommandTableMatchesRedis(t *testing.T) {
	compareCommandTable(t, startRedis(t), func(s *command.Spec) bool { return infoDiffers[s.FullName] == "" && !isModuleCommand(s) })
}

// Categories decide what ACL rules allow, so they are also compared for the commands that differ in other ways.
func TestCategoriesMatchRedis(t *testing.T) {
	c := redis.NewClient(&redis.Options{Addr: startRedis(t), Protocol: 2})
	defer c.Close()
	var different []string
	for id := range catalog.Commands.NumSpecs() {
		s := catalog.Commands.ByID(id)
		info, err := c.Do(t.Context(), "COMMAND", "INFO", s.FullName).Slice()
		require.NoError(t, err)
		if theirs, ok := info[0].([]any); ok && !slices.Equal(words(s.Categories()), theirs[6].([]any)) {
			different = append(different, s.FullName)
		}
	}
	intended := []string{"wait", "pubsub|help", "migrate", "module|list", "cluster|countkeysinslot", "cluster|getkeysinslot"}
	require.ElementsMatch(t, intended, different, "see infoDiffers")
}

func compareCommandTable(t *testing.T, address string, selected func(*command.Spec) bool) {
	c := redis.NewClient(&redis.Options{Addr: address, Protocol: 2})
	defer c.Close()
	for id := range catalog.Commands.NumSpecs() {
		s := catalog.Commands.ByID(id)
		if s.Flags&command.Internal != 0 || !selected(s) {
			continue
		}
		info, err := c.Do(context.Background(), "COMMAND", "INFO", s.FullName).Slice()
		require.NoError(t, err)
		require.NotNil(t, info[0], "%s is not a Redis command", s.FullName)
		theirs := info[0].([]any)
		require.Equal(t, []any{
			s.FullName, int64(s.Arity), words(s.Flags.Names()), int64(s.FirstKey), int64(s.LastKey), int64(s.KeyStep),
			words(s.Categories()), words(s.Tips),
		}, theirs[:8], s.FullName)
		require.Len(t, theirs[8], len(s.KeySpecs), s.FullName)
		for i, k := range s.KeySpecs {
			spec := pairs(theirs[8].([]any)[i])
			require.Equal(t, words(k.Flags.Names()), spec["flags"], s.FullName)
			notes, _ := spec["notes"].(string)
			if s.Group != "scripting" { // ringkv's notes omit the keys that a script may access
				require.Equal(t, notes, k.Notes, s.FullName)
			}
			search, find := pairs(spec["begin_search"]), pairs(spec["find_keys"])
			if k.Paired {
				require.Equal(t, []any{"keyword", "range"}, []any{search["type"], find["type"]}, s.FullName)
				require.Equal(t, []any{"keyword", k.After, "startfrom", int64(k.Begin)}, search["spec"], s.FullName)
				require.Equal(t, []any{"lastkey", int64(-1), "keystep", int64(1), "limit", int64(2)}, find["spec"], s.FullName)
				continue
			}
			if k.IsUnpositioned() {
				require.Equal(t, []any{"unknown", "unknown"}, []any{search["type"], find["type"]}, s.FullName)
				continue
			}
			require.Equal(t, []any{"index", []any{"index", int64(k.Begin)}}, []any{search["type"], search["spec"]}, s.FullName)
			found := []any{"range", []any{"lastkey", int64(k.Last), "keystep", int64(k.Step), "limit", int64(0)}}
			if k.ByCount {
				found = []any{"keynum", []any{"keynumidx", int64(0), "firstkey", int64(1), "keystep", int64(k.Step)}}
			}
			require.Equal(t, found, []any{find["type"], find["spec"]}, s.FullName)
		}
	}
}

func words(in []string) []any {
	out := []any{}
	for _, w := range in {
		out = append(out, w)
	}
	return out
}

// pairs converts a RESP2 list of keys and values to a map.
func pairs(list any) map[string]any {
	out := map[string]any{}
	for l := list.([]any); len(l) > 0; l = l[2:] {
		out[l[0].(string)] = l[1]
	}
	return out
}

func TestDumpAndRestoreInteroperateWithRedis(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	ctx := context.Background()
	ours, theirs := redis.NewClient(&redis.Options{Addr: address}), redis.NewClient(&redis.Options{Addr: startRedis(t)})
	defer ours.Close()
	defer theirs.Close()
	for i, value := range []string{
		"", "0", "-1", "127", "128", "-129", "32768", "-32769", "2147483647", "2147483648", "01", "1.5", "text", "\x00\xff\r\n",
		strings.Repeat("x", 63), strings.Repeat("x", 64), strings.Repeat("abc", 5000), strings.Repeat("x", 16383), strings.Repeat("x", 16384),
		strings.Repeat("0123456789", 200_000),
	} {
		key := strconv.Itoa(i)
		for _, way := range [][2]*redis.Client{{ours, theirs}, {theirs, ours}} {
			from, to := way[0], way[1]
			require.NoError(t, from.Set(ctx, key, value, 0).Err())
			payload, err := from.Dump(ctx, key).Result()
			require.NoError(t, err)
			require.NoError(t, to.RestoreReplace(ctx, "restored", 0, payload).Err(), "%.30q", value)
			require.Equal(t, value, to.Get(ctx, "restored").Val())
		}
	}
}
