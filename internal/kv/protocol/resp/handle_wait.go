package resp

import (
	"math"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// intArg parses an integer, or appends an error reply.
func intArg(arg []byte, errMsg string, r *command.Reply) (int64, bool) {
	n, err := strconv.ParseInt(string(arg), 10, 64)
	if err != nil {
		r.Error(errMsg)
	}
	return n, err == nil
}

func timeoutArg(arg []byte, r *command.Reply) bool {
	n, ok := intArg(arg, "ERR timeout is not an integer or out of range", r)
	if ok && n < 0 {
		r.Error("ERR timeout is negative")
		return false
	}
	return ok
}

const errNotPositive = "ERR value is out of range, must be positive"

func countArg(arg []byte, limit int64, rangeErr string, r *command.Reply) bool {
	n, ok := intArg(arg, command.ErrNotInteger, r)
	if ok && (n < 0 || n > limit) {
		r.Error(rangeErr)
		return false
	}
	return ok
}

// WAIT numreplicas timeout. An acknowledged write is already on a majority of replicas, so WAIT never blocks. It
// returns the guaranteed number of replicas besides the leader.
func wait(c *conn, args [][]byte, r *command.Reply) {
	if !countArg(args[1], math.MaxInt64, errNotPositive, r) || !timeoutArg(args[2], r) {
		return
	}
	held, _ := c.server.options.Backend.AckedReplicas()
	r.Int(int64(max(held-1, 0)))
}

// WAITAOF numlocal numreplicas timeout. Like WAIT, but counts replicas that have the write on disk. One is reported as
// local and the rest as replicas.
func waitAOF(c *conn, args [][]byte, r *command.Reply) {
	if !countArg(args[1], 1, "ERR value is out of range, value must between 0 and 1", r) ||
		!countArg(args[2], math.MaxInt64, errNotPositive, r) || !timeoutArg(args[3], r) {
		return
	}
	_, synced := c.server.options.Backend.AckedReplicas()
	r.Array(2)
	r.Int(int64(min(synced, 1)))
	r.Int(int64(max(synced-1, 0)))
}

// SAVE is a no-op, because acknowledged writes are already on disk.
func save(c *conn, _ [][]byte, r *command.Reply) {
	if _, synced := c.server.options.Backend.AckedReplicas(); synced == 0 {
		r.Error("ERR SAVE is not supported with sync: Interval, where acknowledged writes reach the disk at the next periodic sync")
		return
	}
	r.OK()
}

// BGSAVE [SCHEDULE] is a no-op, because snapshots are taken as the log grows.
func backgroundSave(_ *conn, args [][]byte, r *command.Reply) {
	if len(args) > 2 || len(args) == 2 && !is(args[1], "SCHEDULE") {
		syntaxError(r)
		return
	}
	r.Simple("Background saving started")
}

// LASTSAVE returns the current time, because every acknowledged write is in the log.
func lastSave(_ *conn, _ [][]byte, r *command.Reply) { r.Int(time.Now().Unix()) }
