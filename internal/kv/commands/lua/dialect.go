package lua

import (
	"errors"
	"fmt"
	"strings"

	"github.com/yuin/gopher-lua/parse"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/codegen"
	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// Dialect is a version of the language and its libraries. A log entry names the dialect of its script, and a released
// dialect never changes: neither its results nor its step counts.
type Dialect uint8

const (
	// Legacy is the dialect of batch format 4. It uses gopher-lua's compiler, including that compiler's bugs.
	Legacy Dialect = iota
	// Standard is the dialect since batch format 5. It uses package codegen, and adds coroutines and os.clock.
	Standard
)

// compile compiles text and returns its main function and the commands it calls. chunk is the name used in error
// messages.
func (d Dialect) compile(text, chunk string) (main *vm.Prototype, called *callAnalysis, err error) {
	if len(text) > MaxSource {
		return nil, nil, fmt.Errorf("%s: the script is longer than %d bytes", chunk, MaxSource)
	}
	defer func() { // gopher-lua panics on unexpected syntax trees
		if problem := recover(); problem != nil {
			err = fmt.Errorf("%s: %v", chunk, problem)
		}
	}()
	if d == Legacy {
		return compileLegacy(text, chunk)
	}
	return compileStandard(text, chunk)
}

func compileStandard(text, chunk string) (*vm.Prototype, *callAnalysis, error) {
	text, alias := normalize(text)
	statements, err := parse.Parse(strings.NewReader(text), chunk)
	if err != nil {
		return nil, nil, errors.New(alias.restore(syntaxError(err, text, chunk).Error()))
	}
	called, err := analyze(statements, alias)
	if err != nil {
		return nil, nil, fmt.Errorf("%s:%w", chunk, err)
	}
	main, err := codegen.Compile(statements, chunk, standardRuntime)
	if err != nil {
		return nil, nil, fmt.Errorf("%s:%w", chunk, err)
	}
	return main, called, nil
}
