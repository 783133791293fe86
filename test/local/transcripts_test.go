package local

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/respclient"
)

const asRestrictedUser = "MSET a1 v b1 v / ACL SETUSER app reset on >pw ~a* +@all -set / AUTH app pw / "

// transcripts holds pipelines for an empty cluster, and a regular expression for the last reply. a and b are in different partitions.
var transcripts = []struct{ name, pipeline, last string }{
	{"script query in MULTI", "MULTI / SET a 1 / SET b 1 / SCRIPT EXISTS 0 / EXEC", `\[OK OK \[0]]`},
	{"script query in reading MULTI", "MULTI / GET a / FUNCTION LIST LIBRARYNAME x / GET b / EXEC", `\[nil \[] nil]`},
	{"script without keys in MULTI", "MULTI / SET a 1 / SET b 1 / EVAL return(7) 0 / EXEC", `\[OK OK 7]`},
	{"invalid keys in MULTI", "MULTI / SET a 1 / SET b 1 / ZUNION x y / EXEC", `\[OK OK ERR .*]`},
	{"rejected EXEC", "SUBSCRIBE c / EXEC", `EXECABORT .* Can't execute 'exec'.*`},
	{"INFO after writes", "SET a 1 / SET b 1 / INFO keyspace", `(?s).*db0:keys=2,.*`},
	{"ACL LOG after a script", asRestrictedUser + "ACL LOG RESET / EVAL_RO redis.call('set','a',1) 0 / ACL LOG", `.* lua object set .*`},
	{"KEYS in MULTI", asRestrictedUser + "MULTI / KEYS * / DBSIZE / EXEC", `\[\[a1] 2]`},
	{"SCAN in MULTI", "SELECT 1 / " + asRestrictedUser + "MULTI / SCAN 0 / EXEC", `\[\[0 \[a1]]]`},
	{"KEYS in a script", asRestrictedUser + "EVAL return{redis.call('keys','*'),redis.call('dbsize')} 0", `\[\[a1] 2]`},
	{"SCAN in a script", "SELECT 1 / " + asRestrictedUser + "EVAL return(redis.call('scan',0)) 0", `\[0 \[a1]]`},
	{"RANDOMKEY in a script", asRestrictedUser + "DEL a1 / EVAL return(redis.call('randomkey')) 0", `nil`},
	{"BLOCK in a script", "EVAL return(redis.call('xread','block',0,'streams','a','$')) 0", `nil`},
	{"WAITAOF in a script", "EVAL return(redis.call('waitaof',0,0,0)) 0", `\[0 0]`},
	{"tracked script after a failed WATCH", "CLIENT TRACKING ON / WATCH a / SET a 1 / MULTI / EVAL redis.call('get','b') 0 / EXEC", `nil`},
}

func testTranscripts(t *testing.T, addresses []string) {
	for i, transcript := range transcripts {
		t.Run(transcript.name, func(t *testing.T) {
			c, lines := dialRESP(t, addresses[i%len(addresses)]), strings.Split(transcript.pipeline, " / ")
			c.line("FLUSHALL")
			require.NoError(t, c.conn.Write(encodeLines(append(lines, "QUIT"))))
			for range lines[1:] {
				c.read()
			}
			require.Regexp(t, "^"+transcript.last+"$", flatten(c.read()))
			require.Equal(t, "OK", flatten(c.read()))
		})
	}
}

func encodeLines(lines []string) (pipeline []byte) {
	for _, line := range lines {
		pipeline = respclient.AppendCommand(pipeline, strings.Fields(line)...)
	}
	return pipeline
}

func flatten(r *respclient.Reply) string {
	switch {
	case r.Null:
		return "nil"
	case r.Kind != respclient.Array:
		return string(r.Text)
	}
	parts := make([]string, len(r.Elements))
	for i := range parts {
		parts[i] = flatten(&r.Elements[i])
	}
	return "[" + strings.Join(parts, " ") + "]"
}
