package scripts

import (
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// programCache caches compiled programs by source, and by dialect or loader. They depend on nothing else, so all partitions
// share the cache.
type programCache struct {
	scripts   [dialects]generationalCache[*script]
	libraries [loaders]generationalCache[*library]
	rules     generationalCache[*permissions]
	machines  sync.Pool
}

const dialects = lua.Standard + 1

// programCacheBytes limits the source size of one cache generation.
const programCacheBytes = 16 << 20

var programs = &programCache{
	scripts:   [dialects]generationalCache[*script]{{limit: programCacheBytes}, {limit: programCacheBytes}},
	libraries: [loaders]generationalCache[*library]{{limit: programCacheBytes}, {limit: programCacheBytes}, {limit: programCacheBytes}},
	rules:     generationalCache[*permissions]{limit: 1 << 20},
	machines:  sync.Pool{New: func() any { return lua.New() }},
}

// script is a compiled script.
type script struct {
	*lua.Program
	digest string
	traits atomic.Pointer[traits] // see traitsIn
}

// script returns the compiled script. The error text is suitable as a reply.
func (p *programCache) script(d lua.Dialect, text []byte) (*script, error) {
	return getOrBuild(&p.scripts[d], text, func(text []byte) (*script, error) {
		compiled, err := d.Compile(text)
		if err != nil {
			return nil, err
		}
		return &script{Program: compiled, digest: string(Digest(text))}, nil
	})
}

// getOrBuild returns the cached value for text, building and caching it on a miss.
func getOrBuild[V any](from *generationalCache[V], text []byte, make func([]byte) (V, error)) (V, error) {
	if v, ok := from.get(text); ok {
		return v, nil
	}
	v, err := make(text)
	if err == nil {
		from.put(text, v, len(text))
	}
	return v, err
}
