package compat

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/test/redisdiff"
)

// callContext is a situation in which every command is compared with Redis.
type callContext struct {
	name string
	form form
	// rules, if set, are the ACL rules of the client's user. COMMAND stands for the name of the call's command.
	rules   string
	tracks  bool     // the client has sent CLIENT TRACKING ON
	paused  bool     // CLIENT PAUSE WRITE is in effect
	full    bool     // no memory is left
	inOther bool     // the client has selected database 1
	except  []string // commands that are left out
}

const (
	someKeys       = "+@all resetchannels &1 ~side* " + redisdiff.SomeKeys
	withoutCommand = "+@all &* ~* -COMMAND"
)

var callContexts = []callContext{
	{name: "alone", form: alone},
	{name: "pipelined", form: pipelined(1)},
	{name: "long pipeline", form: pipelined(20)},
	{name: "MULTI", form: transaction("INCR")},
	{name: "reading MULTI", form: transaction("GET")},
	{name: "MULTI with scripts", form: transaction("EVAL return(redis.call('incr',ARGV[1])) 0")},
	{name: "script", form: script("EVAL", true)},
	{name: "script without KEYS", form: script("EVAL", false)},
	{name: "read-only script", form: script("EVAL_RO", true)},
	{name: "script in MULTI", form: transaction("INCR").around(script("EVAL", false))},
	{name: "behind BLPOP", form: behindBlockingCommand},
	{name: "subscribed", form: form{before: lines("SUBSCRIBE news")}},
	// Redis never closes the connection after such a QUIT, and only the reply would show what SPOP has chosen.
	{name: "reply skipped", form: withoutReply, except: []string{"quit", "spop"}},
	{name: "database 1", form: transaction("INCR"), inOther: true},
	{name: "tracking", form: alone, tracks: true},
	{name: "tracking pipelined", form: pipelined(1), tracks: true},
	{name: "tracking MULTI", form: transaction("INCR"), tracks: true},
	{name: "tracking failed WATCH", form: afterChangeOfWatchedKey, tracks: true},
	{name: "tracking script", form: script("EVAL", false), tracks: true},
	{name: "some keys", form: alone, rules: someKeys},
	{name: "some keys MULTI", form: transaction("INCR"), rules: someKeys},
	{name: "some keys script", form: script("EVAL", false), rules: someKeys},
	{name: "denied", form: alone, rules: withoutCommand},
	{name: "denied MULTI", form: transaction("INCR"), rules: withoutCommand},
	{name: "denied script", form: script("EVAL_RO", false), rules: withoutCommand},
	{name: "paused", form: alone, paused: true},
	{name: "paused MULTI", form: transaction("GET"), paused: true},
	{name: "full", form: alone, full: true},
	{name: "full MULTI", form: transaction("DEL"), full: true},
	{name: "full script", form: script("EVAL", true), full: true},
}

func (c *callContext) circumstances(call redisdiff.Call) redisdiff.Context {
	in := c.form.in
	for circumstance, holds := range map[redisdiff.Context]bool{
		redisdiff.Restricted: c.rules != "", redisdiff.Malformed: call.Malformed, redisdiff.Full: c.full,
	} {
		if holds {
			in |= circumstance
		}
	}
	return in
}

// form is a way to send a call.
type form struct {
	in            redisdiff.Context
	before, after [][]string
	// wrap, if set, returns the request that runs the call.
	wrap       func(call redisdiff.Call, protocol int) []string
	blocks     bool // the first request waits for gateKey
	unanswered int  // requests without a reply
}

// sideKeys are in different partitions. The commands around a call use them.
var sideKeys = []string{"side1", "side2"}

const gateKey = "gate"

var (
	alone                   = form{}
	withoutReply            = form{before: lines("CLIENT REPLY SKIP"), after: lines("INCR side1"), unanswered: 2}
	afterChangeOfWatchedKey = form{in: redisdiff.InTransaction, before: lines("WATCH side1", "INCR side1", "MULTI"), after: lines("EXEC")}
	behindBlockingCommand   = form{before: lines("BLPOP " + gateKey + " 0"), blocks: true}
)

func pipelined(rounds int) form {
	others := slices.Repeat(lines("INCR side1", "GET side2", "INCR side2"), rounds)
	return form{before: others, after: others}
}

// transaction puts the call between two calls of another command.
func transaction(other string) form {
	return form{in: redisdiff.InTransaction, before: lines("MULTI", other+" side1"), after: lines(other+" side2", "EXEC")}
}

func script(command string, declaresKeys bool) form {
	return form{in: redisdiff.InScript, wrap: func(call redisdiff.Call, protocol int) []string {
		var keys []string
		if declaresKeys {
			keys = slices.Concat(sideKeys, call.Keys)
		}
		text := fmt.Sprintf("redis.setresp(%d) return redis.pcall(unpack(ARGV))", protocol)
		return slices.Concat([]string{command, text, strconv.Itoa(len(keys))}, keys, call.Words)
	}}
}

func (f form) around(inner form) form {
	f.in, f.wrap = f.in|inner.in, inner.wrap
	return f
}

func (f form) requests(call redisdiff.Call, protocol int) [][]string {
	words := call.Words
	if f.wrap != nil {
		words = f.wrap(call, protocol)
	}
	return slices.Concat(f.before, [][]string{words}, f.after)
}

// split separates the reply to the call from the replies around it.
func (f form) split(replies []redisdiff.Reply) (own, others string) {
	at := len(f.before)
	if at >= len(replies) {
		return "-no reply\r\n", fmt.Sprint(replies)
	}
	if last := len(replies) - 1; strings.HasPrefix(replies[at].Head, "+QUEUED") {
		exec := replies[last]
		if at = last; len(exec.Elements) > 1 {
			replies, at = slices.Concat(replies[:last], []redisdiff.Reply{{Head: exec.Head}}, exec.Elements), last+2
		}
	}
	return replies[at].String(), fmt.Sprint(replies[:at], replies[at+1:])
}
