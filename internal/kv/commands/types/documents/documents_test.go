package documents_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/documents"
)

const (
	null   = "$-1"
	noKey  = "-ERR could not perform this operation on a key that doesn't exist"
	syntax = "-ERR syntax error"
)

func TestSet(t *testing.T) {
	script(t,
		`JSON.SET k $.a 1`, "-ERR new objects must be created at the root",
		`JSON.SET k $ 1 XX`, null,
		`JSON.SET k $ {"a":{"a":1},"l":[1]} NX`, "+OK",
		`JSON.SET k . 1 nx`, null,
		`JSON.SET k $.l 1 NX`, null,
		`JSON.SET k $.b 1 XX`, null,
		`JSON.SET k b 2.50 NX`, "+OK",
		`JSON.SET k $.l[-1] {} XX`, "+OK",
		`JSON.SET k $.l[0]["é\n"] true`, "+OK",
		`JSON.SET k $..a "outer"`, "+OK",
		`JSON.GET k`, `{"a":"outer","l":[{"é\n":true}],"b":2.50}`,
		`JSON.SET k $.x.y 1`, null,
		`JSON.SET k $.a.y 1`, null,
		`JSON.SET k $.l[1] 1`, "-ERR index out of bounds",
		`JSON.SET k $.*.new 1`, "-ERR wrong static path...",
		`JSON.SET k $ {a:1}`, "-ERR invalid JSON at offset 1: expected a name in double quotes",
		`JSON.SET k $[ 1`, "-ERR invalid path at offset 2...",
		`JSON.SET k $ 1 NX XX`, syntax,
		`JSON.SET k $ [1.5] FPHA FP16`, "-ERR FPHA is not supported...",
		`JSON.SET k $.a `+strings.Repeat("[", 128)+strings.Repeat("]", 128), "-ERR recursion limit exceeded...",
	)
}

func TestSetIsAtomicForSeveralKeys(t *testing.T) {
	script(t,
		`JSON.MSET a $ {"n":1} b . [] a $.m 2`, "+OK",
		`SET s v`, "+OK",
		`JSON.MSET a $.n 9 c $ 1 b $ nonsense`, "-ERR invalid JSON...",
		`JSON.MSET a $.n 9 s $ 1`, "-WRONGTYPE...",
		`JSON.MSET a $.n 9 a $.x.y 1`, "-ERR Path '$.x.y' does not exist, and cannot be created: no key was changed",
		`JSON.MSET a $.n 9 b`, "-ERR wrong number of arguments for 'json.mset' command",
		`JSON.MGET a b c s .`, `*4 {"n":1,"m":2} [] $-1 $-1`,
		`JSON.MGET a b c .n`, `*3 1 $-1 $-1`,
		`JSON.MGET a b c $.*`, `*3 [1,2] [] $-1`,
	)
}

func TestTransactionsLogTheTriplesAndNotTheDocuments(t *testing.T) {
	c := catalogtest.NewContext()
	c.Workspace = struct{ command.Workspace }{}
	require.Equal(t, "+OK", run(c, "JSON.MSET a $ {} b $ 2 a $.n 1", 2))
	args := catalogtest.Args
	require.Equal(t, [][][]byte{args("JSON.MSET a $ {}"), args("JSON.MSET b $ 2"), args("JSON.MSET a $.n 1")}, c.Equivalents)
}

func TestMerge(t *testing.T) {
	script(t,
		`JSON.MERGE k $.a 1`, "-ERR new objects must be created at the root",
		`JSON.MERGE k $ {"a":{"b":1,"c":null},"l":[null]}`, "+OK",
		`JSON.GET k`, `{"a":{"b":1},"l":[null]}`,
		`JSON.MERGE k $ {"a":{"b":null,"d":{"e":null}},"l":[2],"z":null}`, "+OK",
		`JSON.MERGE k $.new {"x":null,"y":1}`, "+OK",
		`JSON.GET k`, `{"a":{"d":{}},"l":[2],"new":{"y":1}}`,
		`JSON.MERGE k $.* {"y":2}`, "+OK",
		`JSON.GET k`, `{"a":{"d":{},"y":2},"l":{"y":2},"new":{"y":2}}`,
		`JSON.MERGE k $ {"a":null,"l":null,"new":null}`, "+OK",
		`JSON.GET k`, `{}`,
	)
}

func TestGet(t *testing.T) {
	script(t,
		`JSON.GET k $`, null,
		`JSON.SET k $ {"a":1,"o":{"a":[]}}`, "+OK",
		`JSON.GET k $`, `[{"a":1,"o":{"a":[]}}]`,
		`JSON.GET k noescape .o`, `{"a":[]}`,
		`JSON.GET k $..a`, `[1,[]]`,
		`JSON.GET k ..a`, `1`,
		`JSON.GET k $.x`, `[]`,
		`JSON.GET k .x`, "-ERR Path '.x' does not exist",
		`JSON.GET k a ["o"] a`, `{"a":1,"[\"o\"]":{"a":[]}}`,
		`JSON.GET k a .x`, "-ERR Path '.x' does not exist",
		`JSON.GET k .x $..a`, `{".x":[],"$..a":[1,[]]}`,
		`JSON.GET k INDENT > $.o NEWLINE | SPACE _`, `[|>{|>>"a":_[]|>}|]`,
		`JSON.GET k $ INDENT`, syntax,
		`JSON.GET k FORMAT EXPAND $`, "-ERR FORMAT is not supported...",
		`JSON.SET deep $ `+strings.Repeat("[", 128)+strings.Repeat("]", 128), "+OK",
		`JSON.GET deep INDENT `+strings.Repeat("x", 10_000), "-ERR the reply would have more than 120 MiB...",
	)
}

func TestDeleteAndClear(t *testing.T) {
	script(t,
		`JSON.DEL k $.a`, ":0",
		`JSON.CLEAR k`, noKey,
		`JSON.SET k $ {"a":{"a":1},"l":[0,1.5,"s",[],[1],{"a":2}]}`, "+OK",
		`JSON.DEL k $..a`, ":2",
		`JSON.FORGET k .x`, ":0",
		`JSON.CLEAR k $.l[*]`, ":2",
		`JSON.GET k`, `{"l":[0,0,"s",[],[],{}]}`,
		`JSON.DEL k $.l[?(@==0)]`, ":2",
		`JSON.DEL k $.l[1,-1,1]`, ":2",
		`JSON.GET k`, `{"l":["s",[]]}`,
		`JSON.DEL k $.l extra`, syntax,
		`JSON.DEL k $.l`, ":1",
		`EXISTS k`, ":0",
		`JSON.SET k $ [1]`, "+OK",
		`JSON.CLEAR k`, ":1",
		`JSON.DEL k $[0]`, ":0",
		`JSON.GET k`, `[]`,
		`JSON.DEL k`, ":1",
		`EXISTS k`, ":0",
	)
}

func TestScalars(t *testing.T) {
	script(t,
		`JSON.NUMINCRBY k $ 1`, noKey,
		`JSON.SET k $ [1,2.5,"é",true,1e308]`, "+OK",
		`JSON.NUMINCRBY k $[:4] 1`, `[2,3.5,null,null]`,
		`JSON.NUMMULTBY k [:4] 2`, `7.0`,
		`JSON.NUMMULTBY k $[*] 10`, "-ERR result is not a number...",
		`JSON.NUMINCRBY k [2] 1`, "-ERR Path '[2]' does not exist or not a number",
		`JSON.NUMINCRBY k $[0] "1"`, "-ERR the argument must be a number in JSON, such as -1.5, but it is of type string",
		`JSON.NUMINCRBY k $.x 1`, `[]`,
		`JSON.TOGGLE k $[2:4]`, "*2 $-1 :0",
		`JSON.TOGGLE k [3]`, "true",
		`JSON.TOGGLE k .`, "-ERR Path '.' does not exist or not a bool",
		`JSON.STRAPPEND k $[1:3] "\n"`, "*2 $-1 :3",
		`JSON.STRAPPEND k $[2] text`, "-ERR invalid JSON at offset 0: expected a value; a string needs double quotes",
		`JSON.STRLEN k $[1:3]`, "*2 $-1 :3",
		`JSON.STRLEN k`, "-WRONGTYPE wrong type of path value - expected a string but found array",
		`JSON.GET k`, `[4,7.0,"é\n",true,1e308]`,
		`JSON.SET s $ "a"`, "+OK",
		`JSON.STRAPPEND s "bc"`, ":3",
	)
}

func TestArrays(t *testing.T) {
	script(t,
		`JSON.ARRAPPEND k $ 1`, noKey,
		`JSON.SET k $ {"a":[],"b":[1],"c":0}`, "+OK",
		`JSON.ARRAPPEND k $.* 2 [3]`, "*3 :2 :3 $-1",
		`JSON.ARRINSERT k .* -2 "x"`, ":4",
		`JSON.ARRINSERT k $.* 4 0`, "-ERR index out of bounds",
		`JSON.ARRINSERT k $.a 3 4 5`, "*1 :5",
		`JSON.ARRINSERT k $.a x 0`, "-ERR value is not an integer or out of range",
		`JSON.GET k`, `{"a":["x",2,[3],4,5],"b":[1,"x",2,[3]],"c":0}`,
		`JSON.ARRLEN k $.*`, "*3 :5 :4 $-1",
		`JSON.ARRINDEX k $.* [3]`, "*3 :2 :3 $-1",
		`JSON.ARRINDEX k a 2.0`, ":-1",
		`JSON.ARRINDEX k a 5 -2`, ":4",
		`JSON.ARRINDEX k a 5 99 0`, ":4",
		`JSON.ARRINDEX k a 5 0 -1`, ":-1",
		`JSON.ARRINDEX k x 5`, "-ERR Path 'x' does not exist",
		`JSON.ARRPOP k $.*`, "*3 5 [3] $-1",
		`JSON.ARRPOP k a -9223372036854775808`, `"x"`,
		`JSON.ARRTRIM k $.* 1 -2`, "*3 :1 :1 $-1",
		`JSON.GET k`, `{"a":[[3]],"b":["x"],"c":0}`,
		`JSON.ARRTRIM k a 0 99`, ":1",
		`JSON.ARRTRIM k a 1 99`, ":0",
		`JSON.ARRTRIM k a 0 0`, ":0",
		`JSON.ARRPOP k a`, null,
		`JSON.ARRPOP k`, "-ERR Path '.' does not exist or not an array",
	)
}

func TestInspection(t *testing.T) {
	script(t,
		`JSON.OBJLEN k`, null,
		`JSON.OBJKEYS k $`, noKey,
		`JSON.TYPE k $`, null,
		`JSON.RESP k`, null,
		`JSON.DEBUG MEMORY k`, ":0",
		`JSON.DEBUG MEMORY k $`, "*0",
		`JSON.SET k $ {"a\"":[1,2.5,null],"b":{"c":true,"d":"x"}}`, "+OK",
		`JSON.OBJLEN k $.*`, "*2 $-1 :2",
		`JSON.OBJKEYS k`, `*2 a" b`,
		`JSON.OBJKEYS k x`, null,
		`JSON.ARRLEN k x`, "-ERR Path 'x' does not exist",
		`JSON.TYPE k`, "object",
		`JSON.TYPE k x`, null,
		`JSON.TYPE k $.*.*`, "*5 integer number null boolean string",
		`JSON.RESP k`, `*5 +{ a" *4 +[ :1 2.5 $-1 b *5 +{ c +true d x`,
		`JSON.DEBUG MEMORY k $.b.*`, "*2 :4 :3",
	)
}

func TestRepliesInRESP3(t *testing.T) {
	scriptIn(t, 3,
		`JSON.TYPE k`, "*1 _",
		`JSON.SET k $ [1,2.5,null]`, "+OK",
		`JSON.GET k`, `[1,2.5,null]`,
		`JSON.TYPE k`, "*1 array",
		`JSON.TYPE k $[:2]`, "*1 *2 integer number",
		`JSON.NUMINCRBY k $[*] 1`, "*3 :2 ,3.5 _",
		`JSON.NUMMULTBY k [0] 2`, "*1 :4",
		`JSON.RESP k`, "*4 +[ :4 ,3.5 _",
	)
}

func TestDocumentsAreKeys(t *testing.T) {
	for _, text := range []string{inventory(2), inventory(2000)} {
		script(t,
			`JSON.SET k $ `+text, "+OK",
			`TYPE k`, "+ReJSON-RL",
			`GET k`, "-WRONGTYPE...",
			`EXPIRE k 100`, ":1",
			`COPY k copy`, ":1",
			`JSON.NUMINCRBY k last 1`, "3",
			`JSON.SET k $ `+text, "+OK",
			`TTL k`, ":100",
			`JSON.DEL k $.items[1:]`, ":...",
			`RENAME copy k`, "+OK",
			`JSON.GET k`, text,
			`SET k v`, "+OK",
			`JSON.GET k`, "-WRONGTYPE...",
			`JSON.SET k $ 1`, "-WRONGTYPE...",
		)
	}
}

func TestCommandsThatChangeNothingAreNotWrites(t *testing.T) {
	c := catalogtest.NewContext()
	run(c, `JSON.SET k $ {"l":[1],"e":[],"z":0}`, 2)
	before := c.Store.Revision()
	for _, line := range []string{
		`JSON.SET k $ 1 NX`, `JSON.DEL k $.x`, `JSON.CLEAR k $["e","z"]`, `JSON.ARRTRIM k $.* 0 -1`, `JSON.ARRPOP k $.e`,
		`JSON.TOGGLE k $.*`, `JSON.MERGE k $ {"x":null}`,
	} {
		require.NotContains(t, run(c, line, 2), "ERR")
		require.Equal(t, before, c.Store.Revision(), line)
	}
}

func TestGrowthCoversEveryMatch(t *testing.T) {
	long := `"` + strings.Repeat("x", 1000) + `"`
	for _, line := range []string{
		"JSON.SET k $..name " + long, "JSON.MSET other $ 1 k $..name " + long, `JSON.MERGE k $.items[*] {"new":` + long + "}",
		"JSON.STRAPPEND k $..name " + long, "JSON.ARRAPPEND k $..tags 1 " + long, "JSON.ARRINSERT k $..tags 0 " + long,
		"JSON.NUMMULTBY k $..count 0.123456789012345678", "JSON.SET k $.last " + long,
	} {
		c, call := catalogtest.NewContext(), callOf(catalogtest.Args(line), 2)
		run(c, "JSON.SET k $ "+inventory(500), 2)
		estimate, before := call.Growth(c.Store)+int64(batch.CommandSize(call.Args)), len(run(c, "JSON.GET k", 2))
		call.Run(c)
		grown := int64(len(run(c, "JSON.GET k", 2)) - before)
		require.GreaterOrEqual(t, estimate, grown, "%.40s", line)
		require.Less(t, estimate, 2*grown, "%.40s", line)
	}
}

func TestOnlyPathsWithSeveralMatchesMultiply(t *testing.T) {
	for path, want := range map[string]bool{
		"$": false, ".a[0]": false, "$.a:b": false, `$["*"]`: false, "$[*": false,
		"$.*": true, "..a": true, "$[0,1]": true, "$[1:]": true, "$[?@.a]": true,
	} {
		for _, format := range []string{"JSON.SET k %s 1", "JSON.TOGGLE k %s", "JSON.MSET j $ 1 k %s 1"} {
			call := callOf(catalogtest.Args(fmt.Sprintf(format, path)), 2)
			require.Equal(t, want, call.Spec.MayMultiply(call.Args), "%s", call.Args)
		}
	}
}

// A path that is too costly to check counts as plural, which meters its transaction. An old entry must apply as it did when it first ran.
func TestAnInvalidPathMetersNoTransactionInOldLogEntries(t *testing.T) {
	path := `$[?(@=~"` + strings.Repeat(`\\pL`, 100) + `")]]`
	for format, isDeferred := range map[int]bool{formats.BoundedWork - 1: false, formats.BoundedWork: true} {
		var tx command.Transaction
		for _, line := range []string{"JSON.SET k " + path + " 1", "SETRANGE s 200000 x"} {
			call := callOf(bytes.Fields([]byte(line)), 2)
			tx.Add(call.Spec, call.Args, 2)
		}
		_, args := tx.Command(nil)
		c := catalogtest.NewContext()
		c.Format = format
		c.LimitGrowth(command.GrowthLimit{Bytes: 100_000})
		require.NoError(t, catalog.Commands.Apply(c, args, new(command.Reply)))
		require.Equal(t, isDeferred, c.IsDeferred(), "format %d", format)
	}
}

func TestOnlyShortReadsRunInline(t *testing.T) {
	c := catalogtest.NewContext()
	run(c, "JSON.MSET small $ "+inventory(100)+" large $ "+inventory(2000), 2)
	for line, isLong := range map[string]bool{
		"JSON.GET small $.items[*].id": false, "JSON.ARRLEN small items": false, "JSON.MGET small small $.last": false,
		"JSON.GET large": true, "JSON.ARRLEN large items": true, "JSON.MGET small large $.last": true, "JSON.TYPE small $..id": true,
		"JSON.GET small $.items[?@.id>5]": true,
	} {
		call := callOf(catalogtest.Args(line), 2)
		call.Inline = true
		new(command.ContextPool).Read(call, c.Store, c.Now, 0, 1, c.Databases)
		require.Equal(t, isLong, call.NeedsOffload, line)
	}
}

func TestSyntaxNamesTheKeys(t *testing.T) {
	for _, spec := range documents.Commands {
		if spec.HasKeys() {
			first := spec.Arguments()[0]
			require.True(t, first.Type == command.KeyArgument || first.Arguments[0].Type == command.KeyArgument, spec.Name)
		}
	}
}

func TestGrowthCoversMatchesThatTheSameCommandCreates(t *testing.T) {
	call := callOf(catalogtest.Args("JSON.MSET k $ ["+strings.Repeat("0,", 999)+`0] k $[*] "`+strings.Repeat("x", 998)+`"`), 2)
	require.InDelta(t, 1_000_000, call.Growth(catalogtest.NewContext().Store), 2000)
}
