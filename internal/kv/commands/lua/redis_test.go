package lua_test

import (
	"bufio"
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// testdata/redis.jsonl holds random expressions and Redis 7.2's replies to them. Its first line is a prelude for every
// expression. Each character encodes one byte.
func TestExpressionsMatchRedis(t *testing.T) {
	eachDialect(t, func(t *testing.T, d lua.Dialect) {
		file, err := os.Open("testdata/redis.jsonl")
		require.NoError(t, err)
		defer file.Close()
		m, before := lua.New(), ""
		for lines := bufio.NewScanner(file); lines.Scan(); {
			var expression [2]string
			require.NoError(t, json.Unmarshal(lines.Bytes(), &expression))
			if before == "" {
				before = expression[0]
				continue
			}
			got := eval(t, m, d, before+expression[0]+")", lua.Env{})
			require.Contains(t, got, toBytes(expression[1]), expression[0])
		}
	})
}

func toBytes(text string) string {
	var b []byte
	for _, r := range text {
		b = append(b, byte(r))
	}
	return string(b)
}
