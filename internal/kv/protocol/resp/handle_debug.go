package resp

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/hyperloglog"
)

const errDebug = `ERR DEBUG command not allowed. If the enable-debug-command option is set to "local", ` +
	`you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.`

// maxDebugSleep bounds DEBUG SLEEP, so that the connection can eventually be closed.
const maxDebugSleep = time.Hour

// PFSELFTEST
func pfSelfTest(_ *conn, _ [][]byte, r *command.Reply) {
	if err := hyperloglog.SelfTest(); err != nil {
		r.Error("TESTFAILED " + err.Error())
		return
	}
	r.OK()
}

// DEBUG SLEEP seconds. It pauses only the calling connection.
func debugSleep(c *conn, args [][]byte, r *command.Reply) {
	seconds, err := strconv.ParseFloat(string(args[2]), 64)
	if err != nil || math.IsNaN(seconds) || seconds < 0 || seconds > maxDebugSleep.Seconds() {
		r.Error("ERR value is not a valid float")
		return
	}
	c.replyDelay = time.Duration(seconds * float64(time.Second))
	r.OK()
}

// Spiller is a Backend that can move values to its volume.
type Spiller interface {
	// SpillAll moves every value that can be cold, and waits until that is done.
	SpillAll() error
}

// DEBUG SPILL
func debugSpill(c *conn, _ [][]byte, r *command.Reply) {
	backend, ok := c.server.options.Backend.(Spiller)
	if !ok {
		r.Error("ERR this server has no volume")
		return
	}
	spill := func(r *command.Reply) {
		if err := backend.SpillAll(); err != nil {
			r.Error("ERR " + err.Error())
		} else {
			r.OK()
		}
	}
	if !c.replyAsync(r, spill) {
		spill(r)
	}
}

// DEBUG ERROR message
func debugError(_ *conn, args [][]byte, r *command.Reply) { r.Error(string(args[2])) }

// DEBUG LOG message
func debugLog(c *conn, args [][]byte, r *command.Reply) {
	c.server.options.Logger.Warn("DEBUG LOG", "client", c.id, "address", c.remote, "message", string(args[2]))
	r.OK()
}

// debugReplies holds a sample reply of each type, in RESP2 and RESP3, for testing clients.
var debugReplies = map[string][2]string{
	"string":  {"$11\r\nHello World\r\n", "$11\r\nHello World\r\n"},
	"integer": {":12345\r\n", ":12345\r\n"},
	"double":  {"$5\r\n3.141\r\n", ",3.141\r\n"},
	"null":    {"$-1\r\n", "_\r\n"},
	"array":   {"*3\r\n:0\r\n:1\r\n:2\r\n", "*3\r\n:0\r\n:1\r\n:2\r\n"},
	"set":     {"*3\r\n:0\r\n:1\r\n:2\r\n", "~3\r\n:0\r\n:1\r\n:2\r\n"},
	"map":     {"*6\r\n:0\r\n:0\r\n:1\r\n:1\r\n:2\r\n:0\r\n", "%3\r\n:0\r\n#f\r\n:1\r\n#t\r\n:2\r\n#f\r\n"},
	"attrib": {"$39\r\nSome real reply following the attribute\r\n",
		"|1\r\n$14\r\nkey-popularity\r\n*2\r\n$7\r\nkey:123\r\n:90\r\n$39\r\nSome real reply following the attribute\r\n"},
	"push": {"-ERR RESP2 is not supported by this command\r\n",
		">2\r\n$16\r\nserver-cpu-usage\r\n:42\r\n$40\r\nSome real reply following the push reply\r\n"},
	"verbatim": {"$25\r\nThis is a verbatim\nstring\r\n", "=29\r\ntxt:This is a verbatim\nstring\r\n"},
	"true":     {":1\r\n", "#t\r\n"},
	"false":    {":0\r\n", "#f\r\n"},
	"bignum":   {"$37\r\n1234567999999999999999999999999999999\r\n", "(1234567999999999999999999999999999999\r\n"},
}

// DEBUG PROTOCOL type
func debugProtocol(_ *conn, args [][]byte, r *command.Reply) {
	reply, ok := debugReplies[strings.ToLower(string(args[2]))]
	switch {
	case !ok:
		r.Error("ERR Wrong protocol type name. Please use one of the following: " +
			"string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false")
	case r.Proto < 3:
		r.Buf = append(r.Buf, reply[0]...)
	default:
		r.Buf = append(r.Buf, reply[1]...)
	}
}
