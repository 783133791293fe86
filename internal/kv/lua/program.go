package lua

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	vm "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/parse"
)

// MaxSource is how long a script may be, in bytes.
const MaxSource = 1 << 20

// Program is a compiled script or library. It does not change, and all machines may share it.
type Program struct {
	dialect Dialect
	main    *vm.FunctionProto
	name    string
	flags   Flags
	calls   *calls
}

// Dialect is the one that the program was compiled for.
func (p *Program) Dialect() Dialect { return p.dialect }

// Name is the name that a library has.
func (p *Program) Name() string { return p.name }

// Flags are those of the first line of a script.
func (p *Program) Flags() Flags { return p.flags }

// Commands returns the names of all commands that a script may call, as it writes them. It returns false if the text
// does not tell.
func (p *Program) Commands() (names []string, known bool) {
	return p.calls.names, p.calls.ways == p.calls.plain
}

// Flags say what a script or a function wants to be allowed.
type Flags uint8

// The flags of Redis.
const (
	NoWrites Flags = 1 << iota
	AllowOOM
	AllowStale
	NoCluster
	AllowCrossSlot
	// Declared is set if a script has a first line "#!lua", without which old rules hold for it.
	Declared
)

var flagNames = []string{"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}

// Names are the flags as clients write them.
func (f Flags) Names() []string {
	var names []string
	for i, name := range flagNames {
		if f&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

func flagNamed(name string) (Flags, bool) {
	i := slices.Index(flagNames, name)
	if i < 0 {
		return 0, false
	}
	return 1 << i, true
}

// Compile reads a script for EVAL. The text of an error is the one to answer.
func (d Dialect) Compile(source []byte) (*Program, error) {
	text := string(source)
	flags, first, err := scriptHeader(text)
	if err != nil {
		return nil, fmt.Errorf("ERR %w", err)
	}
	main, calls, err := d.compile(text[first:], "user_script")
	if err != nil {
		return nil, fmt.Errorf("ERR Error compiling script (new function): %w", err)
	}
	return &Program{dialect: d, main: main, flags: flags, calls: calls}, nil
}

// CompileLibrary reads a library for FUNCTION LOAD. The text of an error is the one to answer.
func (d Dialect) CompileLibrary(source []byte) (*Program, error) {
	text := string(source)
	name, first, err := libraryHeader(text)
	if err != nil {
		return nil, fmt.Errorf("ERR %w", err)
	}
	main, calls, err := d.compile(text[first:], "user_function")
	if err != nil {
		return nil, fmt.Errorf("ERR Error compiling function: %w", err)
	}
	return &Program{dialect: d, main: main, name: name, calls: calls}, nil
}

// syntaxError words an error of the parser as Lua does.
func syntaxError(err error, text, chunk string) error {
	var problem *parse.Error
	if !errors.As(err, &problem) {
		return fmt.Errorf("%s: %w", chunk, err)
	}
	message := strings.ToLower(problem.Message[:1]) + problem.Message[1:]
	if message == "parse error" {
		message = "syntax error"
	}
	line, near := problem.Pos.Line, problem.Token
	if line == parse.EOF {
		line, near = strings.Count(text, "\n")+1, "<eof>"
	}
	return fmt.Errorf("%s:%d: %s near '%s'", chunk, line, message, near)
}
