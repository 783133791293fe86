package scripts

import (
	"sync"

	"github.com/ringkv/ringkv/internal/kv/lua"
)

// compiled are programs by their dialect and text. What a program is follows from these alone, so all partitions share them.
type compiled struct {
	scripts   [dialects]recent[*lua.Program]
	libraries [dialects]recent[*library]
	rights    recent[*rights]
	machines  sync.Pool
}

const dialects = lua.Standard + 1

// compiledBytes is how much text the newest programs have that are kept.
const compiledBytes = 16 << 20

var programs = &compiled{
	scripts:   [dialects]recent[*lua.Program]{{limit: compiledBytes}, {limit: compiledBytes}},
	libraries: [dialects]recent[*library]{{limit: compiledBytes}, {limit: compiledBytes}},
	rights:    recent[*rights]{limit: 1 << 20},
	machines:  sync.Pool{New: func() any { return lua.New() }},
}

// script returns a script. The text of an error is the reply.
func (p *compiled) script(d lua.Dialect, text []byte) (*lua.Program, error) {
	return get(&p.scripts[d], text, d.Compile)
}

// get returns what make makes of a text, from the last time if that was not long ago.
func get[V any](from *recent[V], text []byte, make func([]byte) (V, error)) (V, error) {
	if v, ok := from.get(text); ok {
		return v, nil
	}
	v, err := make(text)
	if err == nil {
		from.put(text, v, len(text))
	}
	return v, err
}
