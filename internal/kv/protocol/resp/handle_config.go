package resp

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/settings"
)

// parameter is a setting that can be changed at run time. A change applies to this node only and lasts until it exits.
type parameter struct {
	name string
	get  func(s *Server) int64
	set  func(s *Server, n int64)
	// minValue and maxValue are inclusive.
	minValue, maxValue int64
}

var parameters = []parameter{
	{"acllog-max-len",
		func(s *Server) int64 { return int64(s.audit.MaxEntries()) },
		func(s *Server, n int64) { s.audit.SetMaxEntries(int(n)) },
		0, maxACLLogLength},
	{"latency-monitor-threshold", // milliseconds; 0: off
		func(s *Server) int64 { return s.latency.threshold.Load() / int64(time.Millisecond) },
		func(s *Server, n int64) { s.latency.threshold.Store(n * int64(time.Millisecond)) },
		0, math.MaxInt64 / int64(time.Millisecond)},
	{"maxclients",
		func(s *Server) int64 { return s.maxConnections.Load() },
		func(s *Server, n int64) { s.maxConnections.Store(n) },
		1, math.MaxInt32},
	{"slowlog-log-slower-than", // microseconds; negative: off
		func(s *Server) int64 {
			if t := s.slowlog.threshold.Load(); t >= 0 {
				return t / int64(time.Microsecond)
			}
			return -1
		},
		func(s *Server, n int64) { s.slowlog.threshold.Store(n * int64(time.Microsecond)) },
		-1, math.MaxInt64 / int64(time.Microsecond)},
	{"slowlog-max-len",
		func(s *Server) int64 { return int64(s.slowlog.maxLength()) },
		func(s *Server, n int64) { s.slowlog.setLength(int(n)) },
		0, maxSlowlogLength},
	{"timeout", // seconds; 0: none
		func(s *Server) int64 { return int64(time.Duration(s.idleTimeout.Load()).Seconds()) },
		func(s *Server, n int64) { s.idleTimeout.Store(n * int64(time.Second)) },
		0, math.MaxInt32},
	{"tracking-table-max-keys", // 0: no limit
		func(s *Server) int64 {
			if s.tracker == nil {
				return 0
			}
			return int64(s.tracker.Counts().MaxKeys)
		},
		func(s *Server, n int64) {
			if s.tracker != nil {
				s.tracker.SetMaxKeys(int(n))
			}
		},
		0, math.MaxInt32},
}

// maxACLLogLength bounds the memory of ACL LOG, which clients can fill without logging in.
const maxACLLogLength = 10_000

// maxSlowlogLength bounds the memory of the slow log, at about 5 KiB an entry.
const maxSlowlogLength = 100_000

// CONFIG GET pattern [pattern ...]
func configGet(c *conn, args [][]byte, r *command.Reply) {
	database := c.currentDatabase()
	patterns := make([][]byte, len(args)-2)
	for i, pattern := range args[2:] {
		patterns[i] = bytes.ToLower(pattern)
	}
	found := c.settings(func(name string) bool {
		return slices.ContainsFunc(patterns, func(pattern []byte) bool { return command.GlobMatch(pattern, []byte(name)) })
	})
	fromLeader := func(r *command.Reply) {
		c.server.readShared(found, database)
		addSettings(found, r)
	}
	if c.server.canReadShared(found) && c.replyAsync(r, fromLeader) {
		return
	}
	addSettings(found, r)
}

func addSettings(found []Setting, r *command.Reply) {
	r.Map(len(found))
	for _, s := range found {
		r.BulkString(s.Name)
		r.BulkString(s.Value)
	}
}

// CONFIG SET parameter value [parameter value ...]. All values are validated before any is applied. An immutable
// setting may be set to its current value.
func configSet(c *conn, args [][]byte, r *command.Reply) {
	if len(args)%2 != 0 {
		r.Error("ERR wrong number of arguments for 'config|set' command")
		return
	}
	s := c.server
	current := map[string]string{}
	isNeeded := func(name string) bool {
		isName := func(arg []byte) bool { return strings.EqualFold(string(arg), name) }
		return name == eviction.DatabasesSetting || slices.ContainsFunc(args[2:], isName)
	}
	for _, o := range c.settings(isNeeded) {
		current[o.Name] = o.Value
	}
	seen := map[string]bool{}
	var apply []func()
	var password *string
	var shared []Setting // stored in every partition
	for i := 2; i < len(args); i += 2 {
		name, value := strings.ToLower(string(args[i])), string(args[i+1])
		oldValue, known := current[name]
		if !known {
			r.Error("ERR Unknown option or number of arguments for CONFIG SET - '" + string(args[i]) + "'")
			return
		}
		do, share, errMsg := s.prepareChange(name, value, oldValue)
		if share != nil && (value != oldValue || !c.isInExec(r) && s.canShare()) { // the local value may be stale
			shared = append(shared, *share)
		}
		if name == "requirepass" && s.options.Access != nil {
			password, do, errMsg = &value, func() {}, ""
		}
		if seen[name] {
			errMsg = "duplicate parameter"
		}
		if errMsg != "" {
			r.Error("ERR CONFIG SET failed (possibly related to argument '" + name + "') - " + errMsg)
			return
		}
		seen[name] = true
		apply = append(apply, do)
	}
	finish := func(r *command.Reply) {
		for _, o := range inSafeOrder(s.withDefaultOverrides(shared, current[eviction.DatabasesSetting])) {
			if !s.setShared(o.Name, o.Value, r) {
				return
			}
		}
		for _, do := range apply {
			do()
		}
		r.OK()
	}
	if password != nil {
		c.requirePassword(*password, r, finish)
		return
	}
	switch {
	case len(shared) == 0:
		finish(r)
	case !c.replyAsync(r, finish):
		r.Error("ERR '" + shared[0].Name + "' applies to all partitions and cannot be set inside MULTI: send the command separately")
	}
}

// setShared stores a setting in all partitions and waits for the result. On failure it appends an error reply and
// returns false.
func (s *Server) setShared(name, value string, r *command.Reply) bool {
	spec, args := operations.SetSetting(name, value)
	call := command.NewCall(spec, args, 2)
	s.options.Backend.Submit([]*command.Call{call})
	call.Wait()
	if !call.Out.IsError() {
		return true
	}
	r.Error("ERR CONFIG SET failed (possibly related to argument '" + name + "') - " + strings.TrimSpace(string(call.Out.Buf[1:])))
	return false
}

// prepareChange validates a new value. It returns a function that applies it and, for a shared setting, the value to
// store in all partitions. If the value is invalid, it returns an error message.
func (s *Server) prepareChange(name, value, current string) (do func(), shared *Setting, errMsg string) {
	i := slices.IndexFunc(parameters, func(p parameter) bool { return p.name == name })
	if i < 0 {
		switch {
		case isPackingSetting(name):
			return changePacking(settings.Lookup(name), value)
		case name == "client-output-buffer-limit":
			do, errMsg = s.changeOutputLimits(value)
			return do, nil, errMsg
		case name == notify.Setting:
			if _, known := notify.Parse(value); !known {
				return nil, nil, "Invalid event class character. Use 'Ag$lshzxeKEtmdn'."
			}
			return func() {}, &Setting{name, value}, ""
		case choiceNamed(name) != nil:
			return choiceNamed(name).change(value)
		case isEvictionSetting(name):
			return s.changeEviction(name, value, current)
		}
		do, errMsg = s.changeUnapplied(settings.Lookup(name), value, current)
		return do, nil, errMsg
	}
	p := parameters[i]
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return nil, nil, settings.ErrNotInteger.Error()
	}
	if n < p.minValue || n > p.maxValue {
		return nil, nil, fmt.Sprintf("argument must be between %d and %d inclusive", p.minValue, p.maxValue)
	}
	if limit, limited := connectionLimit(); name == "maxclients" && limited && n > limit {
		return nil, nil, fmt.Sprintf("The operating system is not able to handle the specified number of clients, try with %d", limit)
	}
	return func() { p.set(s, n) }, nil, ""
}

// changeUnapplied is prepareChange for a setting that is ignored or fixed. o is nil if only the backend has the setting.
func (s *Server) changeUnapplied(o *settings.Setting, value, current string) (do func(), errMsg string) {
	const immutable = "can't set immutable config"
	if value == current {
		return func() {}, ""
	}
	if o == nil || o.Reason == "" {
		return nil, immutable
	}
	value, err := o.Syntax.Parse(value)
	switch {
	case o.Treatment == settings.Fixed && (err != nil || value != current):
		return nil, immutable + ": " + o.Reason
	case err != nil:
		return nil, err.Error()
	case o.Treatment == settings.Fixed || o.Secret:
		return func() {}, ""
	}
	return func() { s.ignoredValues.Store(o.Name, value) }, ""
}
