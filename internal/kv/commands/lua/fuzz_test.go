package lua_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// Decoding arbitrary bytes must terminate with a deterministic reply, and a decoded value must survive a round trip.
func FuzzScriptsReadAnyBytes(f *testing.F) {
	for _, seed := range []string{
		"", "\x93\x01\xa1a\xcb\x3f\xf0\x00\x00\x00\x00\x00\x00", "\xdd\xff\xff\xff\xff", "\xdb\xff\xff\xff\xff", "\x81\xc0\x01",
		"\x81\xcb\xff\xf8\x00\x00\x00\x00\x00\x00\x01", `{"a":[1,2.5e3,"\u00e9\ud83d\ude00",null,true]}`, `["\ud83d"]`, "[nan]", "\x00\x00",
		">i4bs", "!3d", "c0", "bc0", "i32", "%b", "[%", "(()", "%f[", "((((a*)*)*)*)*b", "[a-", "%1", "-.-.-", "0x", "1e", ".",
	} {
		f.Add([]byte(seed))
	}
	const script = `
		local s, results = ARGV[1], {}
		local function try(f, ...)
			local ok, a, b = pcall(f, ...)
			results[#results + 1] = tostring(ok) .. tostring(a) .. tostring(b)
			return ok, a
		end
		local ok, v = try(cmsgpack.unpack, s)
		if ok then
			local packed = cmsgpack.pack(v)
			assert(cmsgpack.pack(cmsgpack.unpack(packed)) == packed)
		end
		ok, v = try(cjson.decode, s)
		if ok then
			cjson.encode_invalid_numbers(true)
			cjson.encode_sparse_array(true)
			local text = cjson.encode(v)
			assert(cjson.encode(cjson.decode(text)) == text)
		end
		try(struct.unpack, s, 'some data that is read')
		try(struct.unpack, 'bi3>Hsd', s)
		try(struct.pack, s, 1, 2, 3)
		try(string.find, 'some text (1) of [2]', s)
		try(string.gsub, 'some text (1) of [2]', s, s)
		try(string.format, s, 1, 2, 3)
		try(loadstring, s)
		try(tonumber, s)
		return results`
	m := lua.New()
	f.Fuzz(func(t *testing.T, data []byte) {
		env := lua.Env{Args: [][]byte{data}, Steps: 1_000_000, Bytes: 16 << 20}
		got := eval(t, m, lua.Standard, script, env)
		require.NotContains(t, got, "assertion failed")
		require.NotContains(t, got, "runtime error")
		require.Equal(t, got, eval(t, m, lua.Standard, script, env))
	})
}
