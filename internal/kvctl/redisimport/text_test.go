package redisimport

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"
)

func TestTextFilesAreImported(t *testing.T) {
	for _, text := range []string{
		"DEL a\nSET a \"it's é\"\nset b 1 EX 100\nINCR b\nSET c 1\nMULTI\nDEL c\nEXEC\nSELECT 1\nSET a other\n",
		"DEL it's\nPUT a old\nPUT a it's é\nPUT b 2\nPUT c \nDEL c\n",
	} {
		utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		require.NoError(t, err)
		for _, variant := range []string{
			text, strings.TrimSuffix(text, "\n"), strings.ReplaceAll(text, "\n", "\r\n"), strings.ReplaceAll(text, "\n", "\r"),
			"\xef\xbb\xbf" + text, utf16, "# seed data\n\n" + strings.ReplaceAll(text, "\n", "\n  \n"),
		} {
			s, blockers := importContent(t, []byte(variant), Rules{})
			require.Empty(t, blockers, "%q", variant)
			require.Equal(t, "*3 $7 it's é $1 2 $-1", do(s.c, "MGET a b c"), "%q", variant)
		}
	}
	s, _ := importContent(t, []byte("PUT a \xff\"x\" \n"), Rules{})
	require.Equal(t, "$5\r\n\xff\"x\" \r\n", string(execute(s.c, makeArgs("GET", "a"))), "a data.log has no quoting")
}

func TestTextErrorsReportLineNumber(t *testing.T) {
	for text, want := range map[string]string{
		"SET a 1\n\nSET b hello world\n":  "line 3: SET (syntax error)",
		"SET a 1\nSTE b 2\n":              "line 2: STE (unknown command)",
		"SET a 1\nRPUSH a 2\n":            "line 2: RPUSH (WRONGTYPE",
		"SET a it's\n":                    "line 1: unbalanced quotes",
		"SET a 1\nCONFIG SET maxmemory 1": "line 2: CONFIG (this command does not act on keys)",
		"SET a 1\nSELECT one\n":           "line 2: SELECT (invalid database number)",
		"MULTI\nSET a 1\n":                "MULTI without EXEC",
		"PUT a 1\nPUT b\n":                "line 2: expected PUT KEY VALUE or DEL KEY",
		"SET a 1\nTS.ADD j 1 1\n":         "--skip-types module",
		"name,age\nAnn,3\n":               "not a Redis or Valkey file",
		"# only a comment\n":              "not a Redis or Valkey file",
	} {
		_, problem := importContent(t, []byte(text), Rules{})
		require.Contains(t, problem, want, "%q", text)
	}
}

func TestScriptsInAFileRunAsInRedis(t *testing.T) {
	s, blockers := importContent(t, []byte(`EVAL "local ttl = 60; ttl = ARGV[1] and 1; redis.call('set', 'a', tostring(ttl))" 0
FUNCTION LOAD "#!lua name=l\nredis.register_function('f', function() local goto = 1 return goto end)"`), Rules{})
	require.Empty(t, blockers)
	require.Equal(t, "$3 nil", do(s.c, "GET a"))
	require.Contains(t, do(s.c, "FUNCTION LIST WITHCODE"), "goto")
}
