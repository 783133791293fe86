package lua_test

import (
	"testing"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// BenchmarkStep measures the time per step of various operations. An operation that is much slower than the rest should
// be charged more steps.
func BenchmarkStep(b *testing.B) {
	const steps = 1_000_000
	for _, work := range []struct{ name, script string }{
		{"nothing", ""},
		{"fields", "t[i % 100] = i * 2 + #t"},
		{"tables", "t[i % 100] = {i, a = i}"},
		{"closures", "t[i % 100] = function() return i end"},
		{"calls", "t[1] = f(i)"},
		{"concatenation", "t[1] = i .. ':' .. i"},
		{"tostring", "t[1] = tostring(i)"},
		{"tonumber", "t[1] = tonumber('12.5')"},
		{"format", "t[1] = string.format('%d:%s:%.2f', i, 'x', i)"},
		{"sub", "t[1] = ('some text'):sub(2, 5)"},
		{"find", "t[1] = ('some:text'):find(':', 1, true)"},
		{"match", "t[1] = ('key:123'):match('(%a+):(%d+)')"},
		{"gsub", "t[1] = ('a b c d'):gsub('%s', '')"},
		{"insert", "table.insert(t, i) if #t > 100 then t = {} end"},
		{"concat", "t[1] = table.concat({'a', 'b', 'c'}, ',')"},
		{"unpack", "t[1] = select('#', unpack({1, 2, 3, 4}))"},
		{"sort", "table.sort({5, 3, 4, 1, 2})"},
		{"pcall", "pcall(f, i)"},
		{"error", "pcall(error, 'x')"},
		{"ipairs", "for _, v in ipairs(KEYS) do t[1] = v end"},
		{"cjson.decode", `t[1] = cjson.decode('{"a":1,"b":[1,2,3]}')`},
		{"cjson.encode", "t[1] = cjson.encode({a = 1, b = {1, 2, 3}})"},
		{"cmsgpack.pack", "t[1] = cmsgpack.pack({a = 1, b = {1, 2, 3}})"},
		{"cmsgpack.unpack", `t[1] = cmsgpack.unpack('\130\161a\1\161b\147\1\2\3')`},
		{"struct.pack", "t[1] = struct.pack('>I2hh', 1, 2, 3)"},
		{"sha1hex", "t[1] = redis.sha1hex('some text')"},
		{"redis.call", "redis.call('get', 'key')"},
		{"redis.pcall of an error", "redis.pcall('fail')"},
	} {
		p, err := lua.Standard.Compile([]byte("local t, f = {}, function(x) return x end for i = 1, 1e9 do " + work.script + " end"))
		if err != nil {
			b.Fatal(work.name, err)
		}
		b.Run(work.name, func(b *testing.B) {
			m := lua.New()
			env := &lua.Env{Keys: [][]byte{[]byte("a"), []byte("b")}, Steps: steps, Call: func(args [][]byte, r *command.Reply) int64 {
				if string(args[0]) == "fail" {
					r.Error("ERR failed")
				} else {
					r.Bulk(args[1])
				}
				return 20
			}}
			for b.Loop() {
				var r command.Reply
				if m.Run(p, env, &r) == nil {
					b.Fatal(string(r.Buf))
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/steps, "ns/step")
		})
	}
}
