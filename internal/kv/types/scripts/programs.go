package scripts

import (
	"sync"

	"github.com/ringkv/ringkv/internal/kv/lua"
)

// programCache caches compiled programs by dialect and source. Compilation depends on nothing else, so all partitions
// share the cache.
type compiled struct {
	scripts   [dialects]recent[*lua.Program]
	libraries [dialects]recent[*library]
	rights    recent[*rights]
	machines  sync.Pool
}

const dialects = lua.Standard + 1

// programCacheBytes limits the source size of one cache generation.
const compiledBytes = 16 << 20

var programs = &compiled{
	scripts:   [dialects]recent[*lua.Program]{{limit: compiledBytes}, {limit: compiledBytes}},
	libraries: [dialects]recent[*library]{{limit: compiledBytes}, {limit: compiledBytes}},
	rights:    recent[*rights]{limit: 1 << 20},
	machines:  sync.Pool{New: func() any { return lua.New() }},
}

// script returns the compiled script. The error text is suitable as a reply.
func (p *compiled) script(d lua.Dialect, text []byte) (*lua.Program, error) {
	return get(&p.scripts[d], text, d.Compile)
}

// getOrBuild returns the cached value for text, building and caching it on a miss.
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
