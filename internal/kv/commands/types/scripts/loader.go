package scripts

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
)

// loader compiles function libraries and runs their top-level code, by the rules of some batch formats. A replayed entry must accept and
// refuse the same libraries as it did at first.
type loader int

const (
	legacyLoader    loader = iota // before formats.StandardLua
	uncountedLoader               // before formats.ScriptCosts
	latestLoader
	loaders
)

// storedLoaders lists what each loader tries for a stored library, which another loader may have accepted.
var storedLoaders = [loaders][]loader{
	legacyLoader:    {legacyLoader, uncountedLoader},
	uncountedLoader: {uncountedLoader, legacyLoader},
	latestLoader:    {latestLoader, uncountedLoader, legacyLoader},
}

// loaderOf returns the loader for the arguments of RINGKV.RUN or RINGKV.LIBRARY.
func loaderOf(args [][]byte) loader {
	switch {
	case formatOfCall(args) >= formats.ScriptCosts:
		return latestLoader
	case dialectOf(args) == lua.Standard:
		return uncountedLoader
	}
	return legacyLoader
}

// library is a compiled library and the functions it registers.
type library struct {
	*lua.Program
	functions []lua.Function
	steps     int64 // of its top-level code
}

// open compiles a library. The error text is suitable as a reply.
func (l loader) open(code []byte) (*library, error) {
	return getOrBuild(&programs.libraries[l], code, l.build)
}

func (l loader) build(code []byte) (*library, error) {
	dialect := lua.Standard
	if l == legacyLoader {
		dialect = lua.Legacy
	}
	p, err := dialect.CompileLibrary(code)
	if err != nil {
		return nil, err
	}
	machine := programs.machines.Get().(*lua.Machine)
	defer programs.machines.Put(machine)
	functions, err := machine.Functions(p, l == latestLoader)
	return &library{Program: p, functions: functions, steps: machine.Steps()}, err
}

// openStored compiles a library that has been accepted.
func (l loader) openStored(code []byte) (opened *library, err error) {
	for _, candidate := range storedLoaders[l] {
		opened, err = candidate.open(code)
		if err == nil {
			break
		}
	}
	return opened, err
}
