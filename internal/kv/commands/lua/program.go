package lua

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/parse"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// MaxSource is the maximum length of a script in bytes.
const MaxSource = 1 << 20

// Program is a compiled script or library. It is immutable and may be shared between machines.
type Program struct {
	dialect     Dialect
	main        *vm.Prototype
	name        string
	flags       Flags
	calls       *callAnalysis
	sourceBytes int // of a library
}

// Dialect returns the dialect that the program was compiled for.
func (p *Program) Dialect() Dialect { return p.dialect }

// Name returns the name of a library.
func (p *Program) Name() string { return p.name }

// Flags returns the flags from a script's shebang line.
func (p *Program) Flags() Flags { return p.flags }

// Commands returns the names, as written, of all commands that the script may call. known is false if static analysis
// is inconclusive.
func (p *Program) Commands() (names []string, known bool) {
	return p.calls.names, p.calls.references == p.calls.resolved
}

// UsedReplies is like Commands, but omits the calls that are statements.
func (p *Program) UsedReplies() []string { return p.calls.valued }

// Flags are the options that a script or function declares.
type Flags uint8

// The script flags that Redis defines.
const (
	NoWrites Flags = 1 << iota
	AllowOOM
	AllowStale
	NoCluster
	AllowCrossSlot
	// Declared is set if a script has a "#!lua" line. Scripts without one follow the rules from before Redis 7.
	Declared
)

var flagNames = []string{"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}

// Names returns the flags as clients write them.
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

// CompilationBytes estimates the memory for compiling a source, from the number of its tokens. It counts those in comments and strings too.
func CompilationBytes(source []byte) (size int64) {
	const tokenBytes = 128
	inWord := false
	for _, c := range source {
		isWord := c == '_' || c >= 0x80 || ('0' <= c && c <= '9') || ('a' <= c|0x20 && c|0x20 <= 'z')
		if (isWord && !inWord) || (!isWord && c > ' ') {
			size += tokenBytes
		}
		inWord = isWord
	}
	return size
}

// Compile compiles a script for EVAL. The text of an error is suitable as a reply to the client.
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

// CompileLibrary compiles a library for FUNCTION LOAD. The text of an error is suitable as a reply to the client.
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
	return &Program{dialect: d, main: main, name: name, calls: calls, sourceBytes: len(source)}, nil
}

// syntaxError formats a parser error as Lua does.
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
