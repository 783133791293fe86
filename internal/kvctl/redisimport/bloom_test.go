package redisimport

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyBloomFiltersWithRingkvsHashAreImported(t *testing.T) {
	lines := []string{"SET k v", "BF.RESERVE f 0.01 10", "BF.ADD f a"}
	for source, content := range map[string][]byte{
		"AOF": encodeAOF(lines...),
		"RDB": withRecords(snapshotOf(t, lines[0]), "\x07\x01f\x81\x30\x16\xe5\xa2\x89\xbe\xf8\x04\x02\x01\x00"),
	} {
		_, problem := importContent(t, content, Rules{})
		require.Regexp(t, `unsupported type module( MBbloom--)? in 1 key: "f"`, problem, source)
		s, problem := importContent(t, content, Rules{SkipTypes: map[string]bool{"module": true}})
		require.Empty(t, problem, source)
		require.Equal(t, ":1", s.do("DBSIZE"), source)
	}
	for source, content := range map[string][]byte{"commands": []byte(strings.Join(lines, "\n")), "export": snapshotOf(t, lines...)} {
		s, problem := importContent(t, content, Rules{})
		require.Empty(t, problem, source)
		require.Equal(t, "*2 :1 :0", s.do("BF.MEXISTS f a b"), source)
		s, _ = importContent(t, content, Rules{SkipTypes: map[string]bool{"bloom": true}})
		require.Equal(t, ":1", s.do("DBSIZE"), source)
	}
}
