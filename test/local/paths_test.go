package local

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/console"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

// typeSamples has the commands that create and read a value of each type, by the name that TYPE returns. KEY stands for the key.
// The add command runs once per element, with # replaced by the element's number.
var typeSamples = map[string]struct {
	create, add  string
	finish, read []string
}{
	"string": {add: "APPEND KEY text-#", read: []string{"GET KEY"}},
	"hash": {
		add: "HSET KEY field-# value-#", finish: []string{"HPEXPIREAT KEY 4000000000000 FIELDS 1 field-1"},
		read: []string{"HGETALL KEY", "HPEXPIRETIME KEY FIELDS 2 field-1 field-2"},
	},
	"list": {add: "LPUSH KEY element-#", read: []string{"LRANGE KEY 0 -1"}},
	"set":  {add: "SADD KEY member-#", read: []string{"SORT_RO KEY ALPHA"}},
	"zset": {add: "ZADD KEY #.5 member-#", read: []string{"ZRANGE KEY 0 -1 WITHSCORES"}},
	"ReJSON-RL": {
		create: `JSON.SET KEY $ {"z":1.50,"list":[]}`,
		add:    `JSON.ARRAPPEND KEY $.list {"number":#,"text":"é\n\"` + strings.Repeat("x", 80) + `"}`,
		finish: []string{"JSON.NUMINCRBY KEY $..number 1"}, read: []string{"JSON.GET KEY"},
	},
	"MBbloom--": {
		create: "BF.RESERVE KEY 0.001 50 EXPANSION 100", add: "BF.ADD KEY item-#",
		read: []string{"DUMP KEY", "BF.INFO KEY", "BF.MEXISTS KEY item-1 item-200 other"},
	},
	"stream": {
		add: "XADD KEY 900000000000#-1 field value-#", // in the future, so that producer IDs do not expire
		finish: []string{
			"XGROUP CREATE KEY group 0", "XREADGROUP GROUP group consumer COUNT 2 STREAMS KEY >", "XNACK KEY group FATAL IDS 1 9000000000002-1",
			"XCFGSET KEY IDMP-MAXSIZE 7", "XIDMPRECORD KEY producer message 9000000000003-1", "XDEL KEY 9000000000003-1",
		},
		read: []string{
			"XRANGE KEY - +", "XINFO STREAM KEY", "XINFO GROUPS KEY", "XPENDING KEY group", "XPENDING KEY group 9000000000002 + 1",
		},
	},
}

const (
	sampleLibrary = "#!lua name=lib\nredis.register_function('f', function() return 1 end)"
	sampleDigest  = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" // of the script "return 1"
)

// indexSamples creates an index of the hashes with an alias, and one of a document in database 3.
var indexSamples = []string{
	"FT.CREATE hashes PREFIX 2 {a} {b} STOPWORDS 1 x SCHEMA field-2 AS two TAG SEPARATOR ; field-200 AS last TEXT NOSTEM INDEXMISSING",
	"FT.ALIASADD alias hashes",
	"SELECT 3", `JSON.SET item $ {"n":7}`, "FT.CREATE documents ON JSON SCHEMA $.n AS n NUMERIC SORTABLE", "SELECT 0",
}

const indexKind = "search indexes"

// metadataSamples has the commands that create, read and remove an entry of each kind in store.MetadataKinds.
var metadataSamples = map[string]struct {
	create       []string
	read, remove string
}{
	"users":              {[]string{"ACL", "SETUSER", "ann", "on", ">secret", "~a*", "+get"}, "ACL GETUSER ann", "ACL DELUSER ann"},
	"function libraries": {[]string{"FUNCTION", "LOAD", sampleLibrary}, "FUNCTION LIST WITHCODE", "FUNCTION FLUSH"},
	"loaded scripts":     {[]string{"SCRIPT", "LOAD", "return 1"}, "SCRIPT EXISTS " + sampleDigest, "SCRIPT FLUSH"},
	indexKind:            {nil, "FT._LIST", "FLUSHALL"}, // see indexSamples
	"settings": {
		[]string{"CONFIG", "SET", "set-max-intset-entries", "7"}, "CONFIG GET set-max-intset-entries", "CONFIG SET set-max-intset-entries 512",
	},
}

// transientMetadata lists the kinds that only snapshots contain, which package store tests. Backups must contain all others.
var transientMetadata = map[string]bool{
	"evaluated scripts": true, "idempotency records": true, "transaction locks": true, "commit records": true, "standby replication": true,
	"borrowed times": true,
}

// TestEveryPathCarriesEverything sends every value type and every kind of metadata through each way into and out of a cluster.
func TestEveryPathCarriesEverything(t *testing.T) {
	t.Parallel()
	backups, dir := t.TempDir(), t.TempDir()
	c := start(t, "--nodes", "1", "--partitions", "4", "--backup", backups)
	s := newSamples(t, c.redis(c.nodes[0].RESP))
	none := s.metadata(t)
	aof := s.create(t)
	values, metadata := s.values(t), s.metadata(t)

	backUp := func() bool { _, err := c.kvctl("backup", "now", "--name", "all"); return err == nil }
	require.Eventually(t, backUp, waitTimeout, 50*time.Millisecond)
	file := func(name, content string) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
		return filepath.Join(dir, name)
	}
	dump, _, _ := strings.Cut(c.mustKvctl("dump"), "Not included: ")
	require.Contains(t, c.mustKvctl("export", filepath.Join(dir, "dump.rdb")), // uses SYNC
		"2 search indexes. After loading the file, run these commands with redis-cli:\n"+strings.Join(indexSamples[:3], "\n")+"\nFT.CREATE")
	require.Contains(t, c.mustKvctl("export", filepath.Join(dir, "all.rdb")), "2 Bloom filters, so only ringkv can load it")
	require.Contains(t, c.mustKvctl("export", "--skip-bloom", filepath.Join(dir, "redis.rdb")), "Not included: 2 Bloom filters")
	restored := start(t, "--nodes", "1", "--replication-factor", "1", "--partitions", "2", "--restore", backups)

	t.Run("backup and restore", func(t *testing.T) {
		s := &samples{restored.redis(restored.nodes[0].RESP), s.keys}
		require.Equal(t, values, s.values(t))
		require.Equal(t, metadata, s.metadata(t))
	})
	t.Run("DUMP and RESTORE", func(t *testing.T) {
		for key := range s.keys {
			payload, expireAt := s.do(t, "DUMP", key).(string), fmt.Sprint(s.do(t, "PEXPIRETIME", key))
			s.do(t, "DEL", key)
			s.do(t, "RESTORE", key, expireAt, payload, "ABSTTL")
		}
		require.Equal(t, values, s.values(t))
	})
	t.Run("cross-partition copy", func(t *testing.T) {
		for key := range s.keys {
			s.do(t, "COPY", key, "{a}copy") // {a} and {b} are in different partitions
			s.do(t, "DEL", key)
			s.do(t, "RENAME", "{a}copy", "{b}copy")
			s.do(t, "RENAME", "{b}copy", key)
		}
		require.Equal(t, values, s.values(t))
	})
	t.Run("HTTP API", func(t *testing.T) { s.checkHTTP(t, c) })
	t.Run("kvctl get", func(t *testing.T) {
		require.Equal(t, values["JSON.GET {b}ReJSON-RL"], c.mustKvctl("get", "--raw", "{b}ReJSON-RL"))
		require.Equal(t, values["JSON.GET {b}ReJSON-RL"], c.mustKvctl("get", "--raw", "{b}ReJSON-RL", "--at", "all"))
	})
	t.Run("dump of one database", func(t *testing.T) {
		require.Contains(t, c.mustKvctl("restore", "--db", "4", file("3.json", c.mustKvctl("dump", "--db", "3"))), "1 key and 1 search index")
		require.Contains(t, c.mustKvctl("dump", "--db", "4"), `{"db":4,"index":"documents","definition":["ON","JSON",`)
	})
	t.Run("console", func(t *testing.T) {
		filter, detail := httpGet(t, c, console.Path+"data.js"), httpGet(t, c, console.Path+"keyelements.js")
		for _, vt := range valuetype.All() {
			require.Regexp(t, `const types = \[.*"`+vt.JSONName+`"`, filter, "the filter for types")
			if vt.IsCollection() {
				require.Regexp(t, `const columns = \{[^;]*\b`+vt.JSONName+`: \{`, detail, "the table of elements")
			}
		}
	})
	t.Run("splits and moves", func(t *testing.T) {
		restored.mustKvctl("addnode", "n2")
		restored.mustKvctl("removenode", "n1")
		nodes := restored.awaitReady().Nodes
		require.Len(t, nodes, 1)
		s := &samples{restored.redis(nodes[0].RESP), s.keys}
		require.Equal(t, values, s.values(t))
		require.Equal(t, metadata, s.metadata(t))
	})

	for _, k := range store.MetadataKinds {
		if !k.Exported && !transientMetadata[k.Name] {
			metadata[k.Name] = none[k.Name]
		}
	}
	for name, args := range map[string][]string{
		"restore-keys":          {"restore-keys", "--prefix", "", "--at", "all"},
		"dump and restore":      {"restore", file("dump.json", dump)},
		"RDB export and import": {"import", filepath.Join(dir, "dump.rdb")},
		"import from a server":  {"import", "--scan", "redis://" + restored.status().Nodes[0].RESP},
		"AOF import":            {"import", file("appendonly.aof", string(aof))},
	} {
		t.Run(name, func(t *testing.T) {
			s.do(t, "FLUSHALL")
			for _, m := range metadataSamples {
				s.do(t, strings.Fields(m.remove)...)
			}
			require.Equal(t, none, s.metadata(t))
			out, err := c.kvctl(args...)
			require.NoError(t, err, out)
			require.Equal(t, values, s.values(t))
			require.Equal(t, metadata, s.metadata(t))
		})
	}
}

// TestTheLogCarriesEverything is like TestEveryPathCarriesEverything for the paths that execute the log. The only backup is empty.
func TestTheLogCarriesEverything(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	c := start(t, "--nodes", "1", "--partitions", "4", "--backup", backups, "--backup-log", "1s")
	backUp := func() bool { _, err := c.kvctl("backup", "now"); return err == nil }
	require.Eventually(t, backUp, waitTimeout, 50*time.Millisecond)
	standby := start(t, "--nodes", "1", "--follow", c.httpAddress())
	standby.mustKvctl("standby", "wait")

	s := newSamples(t, c.redis(c.nodes[0].RESP))
	s.create(t)
	values, metadata := s.values(t), s.metadata(t)
	requireSamples := func(t *testing.T, in *cluster) {
		s := &samples{in.redis(in.nodes[0].RESP), s.keys}
		require.Equal(t, values, s.values(t))
		require.Equal(t, metadata, s.metadata(t))
	}
	elements := map[string]int64{}
	for key, k := range s.keys {
		if k.IsCollection() {
			elements[key] = s.do(t, k.Commands.Length[0], key).(int64)
		}
	}
	standby.mustKvctl("standby", "wait")
	c.stop() // archives the rest of the log

	t.Run("point-in-time recovery", func(t *testing.T) { requireSamples(t, start(t, "--nodes", "1", "--restore", backups)) })
	t.Run("change feed", func(t *testing.T) {
		type change struct {
			Key, Type, Value string
			ValueOmitted     bool
			Elements         []json.RawMessage
		}
		last := map[string]change{}
		for line := range strings.Lines(c.mustKvctl("changes", "--from", backups, "-o", "json")) {
			var ch change
			require.NoError(t, json.Unmarshal([]byte(line), &ch), line)
			last[ch.Key] = ch
		}
		for key, k := range s.keys {
			switch {
			case k.Kind == store.Bloom:
				require.Equal(t, change{Key: key, Type: k.JSONName, ValueOmitted: true}, last[key])
			case k.IsCollection():
				require.Equal(t, k.JSONName, last[key].Type, key)
				require.EqualValues(t, elements[key], len(last[key].Elements), key)
			default:
				require.Equal(t, values[strings.Join(withKey(typeSamples[k.Name].read[0], key), " ")], last[key].Value)
			}
		}
	})
	t.Run("standby", func(t *testing.T) {
		standby.mustKvctl("standby", "failover", "--yes")
		requireSamples(t, standby)
	})
}

// samples are the keys and metadata of the test in one cluster.
type samples struct {
	client *redis.Client
	keys   map[string]sampleKey
}

type sampleKey struct {
	*valuetype.Type
	elements int
}

// newSamples names a packed value and one that is stored in trees for each type, in the first and last partition.
func newSamples(t *testing.T, client *redis.Client) *samples {
	s := &samples{client, map[string]sampleKey{}}
	for _, vt := range valuetype.All() {
		require.NotNil(t, vt, "a store.Kind has no descriptor")
		require.Contains(t, typeSamples, vt.Name, "add a sample of the type")
		s.keys["{a}"+vt.Name], s.keys["{b}"+vt.Name] = sampleKey{vt, 4}, sampleKey{vt, 200}
	}
	for _, k := range store.MetadataKinds {
		if !transientMetadata[k.Name] {
			require.Contains(t, metadataSamples, k.Name, "add a sample of the metadata")
		}
	}
	return s
}

func commandArgs(words []string) (args []any) {
	for _, w := range words {
		args = append(args, w)
	}
	return args
}

func withKey(command, key string) []string {
	return strings.Fields(strings.ReplaceAll(command, "KEY", key))
}

func (s *samples) do(t *testing.T, words ...string) any {
	t.Helper()
	reply, err := s.client.Do(t.Context(), commandArgs(words)...).Result()
	require.NoError(t, err, "%.100q", words)
	return reply
}

// create writes the samples, and returns the append-only file that has the keys and the exported metadata.
func (s *samples) create(t *testing.T) (aof []byte) {
	pipeline := s.client.Pipeline()
	write := func(words []string) {
		pipeline.Do(t.Context(), commandArgs(words)...)
		aof = respclient.AppendCommand(aof, words...)
	}
	for key, k := range s.keys {
		sample := typeSamples[k.Name]
		if sample.create != "" {
			write(withKey(sample.create, key))
		}
		for i := range k.elements {
			write(withKey(strings.ReplaceAll(sample.add, "#", strconv.Itoa(i+1)), key))
		}
		for _, command := range append(sample.finish, "PEXPIREAT KEY 5000000000000") {
			write(withKey(command, key))
		}
	}
	for _, k := range store.MetadataKinds {
		if m, ok := metadataSamples[k.Name]; k.Name == indexKind {
			for _, command := range indexSamples {
				write(strings.Fields(command))
			}
		} else if k.Exported {
			write(m.create)
		} else if ok {
			s.do(t, m.create...)
		}
	}
	_, err := pipeline.Exec(t.Context())
	require.NoError(t, err)
	require.Equal(t, "{a}hash {b}hash, {a}hash, item", s.search(t))
	for key, k := range s.keys {
		if k.Kind == store.Bloom { // the importer does not replay a server's BF commands
			aof = respclient.AppendCommand(aof, "RESTORE", key, "5000000000000", s.do(t, "DUMP", key).(string), "ABSTTL", "REPLACE")
		}
	}
	return aof
}

// search returns the keys that the indexes find, or their errors.
func (s *samples) search(t *testing.T) string {
	pipeline := s.client.Pipeline()
	find := func(index, query string) *redis.FTSearchCmd {
		return pipeline.FTSearchWithArgs(t.Context(), index, query, &redis.FTSearchOptions{NoContent: true, DialectVersion: 2})
	}
	searches := []*redis.FTSearchCmd{find("hashes", `@two:{value\-2}`), find("alias", "ismissing(@last)")}
	pipeline.Do(t.Context(), "SELECT", 3)
	searches = append(searches, find("documents", "@n:[7 7]"))
	pipeline.Do(t.Context(), "SELECT", 0)
	_, _ = pipeline.Exec(t.Context()) // each search has its own error
	var results []string
	for _, search := range searches {
		var found []string
		for _, document := range search.Val().Docs {
			found = append(found, document.ID)
		}
		if slices.Sort(found); search.Err() != nil {
			found = []string{search.Err().Error()}
		}
		results = append(results, strings.Join(found, " "))
	}
	return strings.Join(results, ", ")
}

// read returns the reply to a command, or its error, as text.
func (s *samples) read(t *testing.T, words []string) string {
	return fmt.Sprint(s.client.Do(t.Context(), commandArgs(words)...).Result())
}

// values returns the replies that describe the keys, by command.
func (s *samples) values(t *testing.T) map[string]string {
	replies := map[string]string{}
	for key, k := range s.keys {
		require.Equal(t, k.Name, s.do(t, "TYPE", key), "the type of %s", key)
		for _, command := range append(typeSamples[k.Name].read, "PEXPIRETIME KEY") {
			words := withKey(command, key)
			replies[strings.Join(words, " ")] = fmt.Sprint(s.do(t, words...))
		}
	}
	return replies
}

// metadata returns the reply that describes each kind of metadata.
func (s *samples) metadata(t *testing.T) map[string]string {
	replies := map[string]string{}
	for name, m := range metadataSamples {
		replies[name] = s.read(t, strings.Fields(m.read))
	}
	replies[indexKind] += s.search(t)
	return replies
}

// checkHTTP lists and reads each key over HTTP, and writes the collections back.
func (s *samples) checkHTTP(t *testing.T, c *cluster) {
	before := s.values(t)
	for key, k := range s.keys {
		require.Equal(t, "TYPE_"+strings.ToUpper(k.JSONName), kvv1.Type(k.Kind).String(), "the protobuf enum")
		require.Contains(t, httpGet(t, c, "/v1/keys?type="+k.JSONName), `"key":"`+key+`"`)
		if k.Kind == store.Bloom {
			encoded, _ := rdb.ReadModuleString([]byte(s.do(t, "DUMP", key).(string)), k.Kind)
			require.Equal(t, string(encoded), httpGet(t, c, "/v1/keys/"+key))
			continue
		}
		if !k.IsCollection() {
			require.Equal(t, s.do(t, withKey(typeSamples[k.Name].read[0], key)...), httpGet(t, c, "/v1/keys/"+key))
			continue
		}
		body := httpGet(t, c, "/v1/elements/"+key+"?limit=1000")
		var page struct {
			Type     string
			Elements []any
		}
		require.NoError(t, json.Unmarshal([]byte(body), &page))
		require.Equal(t, k.JSONName, page.Type)
		require.EqualValues(t, s.do(t, k.Commands.Length[0], key), len(page.Elements), key)
		if k.Writable {
			s.do(t, "DEL", key)
			httpDo(t, c, http.MethodPut, "/v1/elements/"+key, body)
			s.do(t, "PEXPIREAT", key, "5000000000000")
		}
	}
	require.Equal(t, before, s.values(t))
}

func httpGet(t *testing.T, c *cluster, path string) string {
	return httpDo(t, c, http.MethodGet, path, "")
}

func httpDo(t *testing.T, c *cluster, method, path, body string) string {
	url := "http://" + localcluster.AddressesOf(c.port, 0).HTTP + path
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	require.NoError(t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.Less(t, response.StatusCode, 300, "%s %s: %s", method, path, text)
	return string(text)
}
