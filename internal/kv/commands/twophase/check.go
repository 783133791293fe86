package twophase

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// checkSpec confirms that fetched records are still current:
//
//	RINGKV.CHECK tokens [key ...]
//
// tokens is the transaction's time followed by a number for each key: twice its version plus one, or, if the key was missing, twice
// the store's revision. The reply is the participant's time followed by a bitmap of the keys that have changed.
//
// In the program of a LOCK, it confirms keys that then cannot change. As a read, it waits for locks like any other read.
var checkSpec = &command.Spec{
	Name: "ringkv.check", Arity: -2, Format: formats.Workspaces, Flags: command.ReadOnly | command.Internal | command.Nestable,
	Scope: command.Key, KeySpecs: []command.KeySpec{{Flags: command.KeyRO, Begin: 2, Last: -1, Step: 1}}, Run: runCheck,
}

// Check is a question to one participant: are these records still current?
type Check struct {
	Keys   [][]byte
	tokens []byte
}

// NewCheck returns an empty Check for a transaction that runs at the given time, in Unix milliseconds.
func NewCheck(now int64) *Check { return &Check{tokens: appendNumbers(nil, uint64(now))} }

// Add adds a key and its record.
func (c *Check) Add(key []byte, r *Record) {
	token := r.Revision << 1
	if r.Exists() {
		token = r.Version<<1 | 1
	}
	c.Keys, c.tokens = append(c.Keys, key), appendNumbers(c.tokens, token)
}

// Request returns the check as a read.
func (c *Check) Request(partition uint32) Request {
	return request(partition, checkSpec, c.Keys, c.tokens)
}

// Changed decodes the reply to Request. It returns the keys that have changed and the participant's time, or false if the reply
// is an error.
func (c *Check) Changed(reply []byte) (changed [][]byte, now int64, ok bool) {
	text, ok := command.Text(reply)
	d := decoder{rest: text, failed: !ok}
	if now = int64(d.number()); d.failed || len(d.rest) != (len(c.Keys)+7)/8 {
		return nil, 0, false
	}
	for i, key := range c.Keys {
		if d.rest[i/8]&(1<<(i%8)) != 0 {
			changed = append(changed, key)
		}
	}
	return changed, now, true
}

func runCheck(c *command.Context, args [][]byte, r *command.Reply) {
	keys, tokens := args[2:], decoder{rest: args[1]}
	if c.ShouldOffload(len(keys)) {
		return
	}
	then, changed := int64(tokens.number()), make([]byte, (len(keys)+7)/8)
	for i, key := range keys {
		c.Head(key) // makes a read wait for an in-flight write that may extend the key's life
		if !isCurrent(c, key, tokens.number(), then) {
			changed[i/8] |= 1 << (i % 8)
		}
	}
	if tokens.failed {
		r.Error(command.ErrMalformedTxn)
		return
	}
	r.Bulk(append(appendNumbers(nil, uint64(c.Now)), changed...))
}

// isCurrent reports whether a key is as a transaction saw it at the time then. Expiry counts as a change, because a client may have
// seen the key gone, and the transaction must not bring it back.
func isCurrent(c *command.Context, key []byte, token uint64, then int64) bool {
	it, exists := c.Store.Head(key)
	switch {
	case token&1 == 0:
		return !exists && !c.Store.SetSince(key, token>>1)
	case it.Version != token>>1:
		return false
	case then >= c.Now || it.Expired(then):
		return true
	}
	return !it.Expired(c.Now) && (it.Kind != store.Hash || it.NextExpiry() == 0 || it.NextExpiry() > c.Now)
}
