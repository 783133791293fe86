package mixed

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/history"
)

// operation is a unit that takes effect atomically: a command, a script, or a MULTI of commands and scripts.
type operation struct {
	client       int
	calls        []*call
	multi        bool
	watch        *operation   // the WATCH that guards this MULTI, if any
	predecessors []*operation // earlier operations in its pipeline

	outcome        history.Outcome
	reply          string   // as formatted by render; the full text of an unmodeled error
	elements       []string // of an array reply
	sent, answered time.Duration
}

// call is one command on the wire: a plain command, or a script that runs several.
type call struct {
	commands [][]string
	script   *script
}

type script struct {
	readOnly bool     // sent as EVAL_RO
	declared []string // KEYS; the other keys come in ARGV
	ifExists string   // the script does nothing unless this key exists; "" for no condition
}

// words returns the call as it is sent. A script names its commands and takes all arguments from KEYS and ARGV.
func (c *call) words() []string {
	if c.script == nil {
		return c.commands[0]
	}
	var argv []string
	invoke := func(command ...string) string {
		text := "redis.call('" + command[0] + "'"
		for _, word := range command[1:] {
			if i := slices.Index(c.script.declared, word); i >= 0 {
				text += fmt.Sprintf(",KEYS[%d]", i+1)
			} else {
				argv = append(argv, word)
				text += fmt.Sprintf(",ARGV[%d]", len(argv))
			}
		}
		return text + ")"
	}
	var source string
	if c.script.ifExists != "" {
		source = "if " + invoke("EXISTS", c.script.ifExists) + "==0 then return {} end "
	}
	var results []string
	for _, command := range c.commands {
		results = append(results, invoke(command...))
	}
	source += "return {" + strings.Join(results, ",") + "}"
	return slices.Concat([]string{c.script.command(), source, strconv.Itoa(len(c.script.declared))}, c.script.declared, argv)
}

func (s *script) command() string {
	if s.readOnly {
		return "EVAL_RO"
	}
	return "EVAL"
}

// keys returns the keys that the call may touch, without duplicates.
func (c *call) keys() []string {
	words := slices.Concat(c.commands...)
	if c.script != nil {
		words = append(append(words, c.script.ifExists), c.script.declared...)
	}
	words = slices.DeleteFunc(words, func(word string) bool { return !isKey(word) })
	slices.Sort(words)
	return slices.Compact(words)
}

func (c *call) String() string {
	var commands []string
	for _, command := range c.commands {
		commands = append(commands, strings.Join(command, " "))
	}
	text := strings.Join(commands, "; ")
	if c.script == nil {
		return text
	}
	if c.script.ifExists != "" {
		text = "if " + c.script.ifExists + " exists: " + text
	}
	return fmt.Sprintf("%s KEYS=%v (%s)", c.script.command(), c.script.declared, text)
}

// wire returns the commands that are sent for the operation. The reply to the last one is the operation's.
func (o *operation) wire() [][]string {
	var commands [][]string
	for _, c := range o.calls {
		commands = append(commands, c.words())
	}
	if o.multi {
		return slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
	}
	return commands
}

func (o *operation) keys() (keys []string) {
	for _, c := range o.calls {
		keys = append(keys, c.keys()...)
	}
	if o.watch != nil {
		keys = append(keys, o.watch.keys()...)
	}
	return keys
}

// plain returns the command of an operation that is neither a script nor a MULTI, or else nil.
func (o *operation) plain() []string {
	if o.multi || o.calls[0].script != nil {
		return nil
	}
	return o.calls[0].commands[0]
}

var readCommands = []string{
	"GET", "MGET", "EXISTS", "TOUCH", "LRANGE", "SCARD", "SINTERCARD", "XLEN", "XRANGE", "JSON.GET", "JSON.MGET", "WATCH",
}

func isWrite(command []string) bool { return !slices.Contains(readCommands, command[0]) }

func (o *operation) writes() bool {
	return slices.ContainsFunc(o.calls, func(c *call) bool { return slices.ContainsFunc(c.commands, isWrite) })
}

func blocks(command []string) bool {
	return len(command) > 0 && (command[0] == "BLPOP" || command[0] == "BLMOVE" || slices.Contains(command, "BLOCK"))
}

// complete records the reply. Any error other than UNKNOWNRESULT and modelErrors guarantees that the operation had no
// effect.
func (o *operation) complete(now time.Duration, r *respclient.Reply) {
	o.answered, o.reply, o.outcome = now, render(r), history.Answered
	for i := range r.Elements {
		o.elements = append(o.elements, render(&r.Elements[i]))
	}
	switch {
	case r.Kind != respclient.Failure || slices.Contains(modelErrors, o.reply):
	case strings.HasPrefix(o.reply, "-UNKNOWNRESULT"):
		o.outcome = history.Unknown
	default:
		o.outcome = history.Refused
	}
}

var modelErrors = []string{errorNoSuchKey, errorNoGroup, errorBusyGroup, errorNoDocument}

// render formats a reply for comparison with the model. It hides the differences introduced by a script's reply
// conversion.
func render(r *respclient.Reply) string {
	switch {
	case r.Null:
		return replyNil
	case r.Kind == respclient.Array:
		elements := make([]string, len(r.Elements))
		for i := range r.Elements {
			elements[i] = render(&r.Elements[i])
		}
		return array(elements...)
	case r.Kind == respclient.Failure:
		text := "-" + string(r.Text)
		for _, known := range modelErrors {
			if strings.HasPrefix(text, known) {
				return known
			}
		}
		return text
	}
	return string(r.Text)
}

func (o *operation) String() string {
	var calls []string
	for _, c := range o.calls {
		calls = append(calls, c.String())
	}
	text := strings.Join(calls, "; ")
	if o.multi {
		text = "MULTI " + text + " EXEC"
	}
	if o.watch != nil {
		text = fmt.Sprintf("watching %v: %s", o.watch.keys(), text)
	}
	end, reply := fmt.Sprintf("%.4f", o.answered.Seconds()), o.reply
	if o.outcome == history.Unknown {
		end, reply = "?", "unknown"
	}
	return fmt.Sprintf("client %d #%d, %.4f to %s: %s -> %s", o.client, len(o.predecessors)+1, o.sent.Seconds(), end, text, reply)
}
