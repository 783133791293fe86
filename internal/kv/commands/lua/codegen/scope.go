package codegen

import (
	"github.com/yuin/gopher-lua/ast"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

const (
	maxLocals   = 200
	maxUpvalues = 255
)

// variable is a local variable.
type variable struct {
	owner    *function
	block    *block
	register int
	shadows  *variable
	debug    *vm.Local
}

// block is a lexical scope.
type block struct {
	parent   *block
	base     int  // the register of its first variable
	count    int  // number of variables declared so far
	captured bool // a closure captures one of its variables
	loop     *loop
}

// loop is the target of break statements.
type loop struct {
	base int // the register of the first variable inside it
	exit label
}

func (f *function) enter() {
	b := &block{parent: f.block, base: len(f.locals)}
	if f.block != nil {
		b.loop = f.block.loop
	}
	f.block = b
}

// enterLoop begins the body of a loop. The caller places the exit.
func (f *function) enterLoop() *loop {
	f.enter()
	f.block.loop = &loop{base: f.block.base}
	return f.block.loop
}

func (f *function) leave() {
	b := f.block
	if b.captured {
		f.emit(vm.OpClose, b.base, 0, 0)
	}
	for i := len(f.locals) - 1; i >= b.base; i-- {
		v := f.locals[i]
		v.debug.End = f.pc()
		f.variables[v.debug.Name] = v.shadows
	}
	f.locals, f.free, f.block = f.locals[:b.base], b.base, b.parent
}

// declare binds names to the registers that follow the variables in scope.
func (f *function) declare(names ...string) {
	for _, name := range names {
		if len(f.locals) == maxLocals {
			f.fail("function has more than %d local variables", maxLocals)
		}
		v := &variable{
			owner: f, block: f.block, register: len(f.locals), shadows: f.variables[name],
			debug: &vm.Local{Name: name, Start: f.pc()},
		}
		f.variables[name] = v
		f.locals = append(f.locals, v)
		f.block.count++
		f.proto.Locals = append(f.proto.Locals, v.debug)
	}
}

// upvalue returns the index of a variable of an enclosing function.
func (f *function) upvalue(v *variable) int {
	i, ok := f.upvalues[v]
	if !ok {
		if i = len(f.captures); i == maxUpvalues {
			f.fail("function has more than %d upvalues", maxUpvalues)
		}
		if f.upvalues == nil {
			f.upvalues = map[*variable]int{}
		}
		f.upvalues[v], v.block.captured = i, true
		f.captures = append(f.captures, v)
		f.proto.Upvalues = append(f.proto.Upvalues, v.debug.Name)
	}
	return i
}

// namedLabel is the target of goto. Lua 5.1 has neither, but 0.2.0 accepted both.
type namedLabel struct {
	label
	block   *block
	shadows *namedLabel
	atEnd   bool // only labels follow it in its block
	// count is the number of the block's variables in scope at the label or, until it is placed, at the first goto.
	count int
}

// openLabels makes the labels of the current block visible, and returns a function that hides them again.
func (f *function) openLabels(statements []ast.Stmt, conditionFollows bool) (closeLabels func()) {
	var names []string
	atEnd := !conditionFollows
	for i := len(statements) - 1; i >= 0; i-- {
		s, ok := statements[i].(*ast.LabelStmt)
		if !ok {
			atEnd = false
			continue
		}
		outer := f.labels[s.Name]
		if outer != nil && outer.block == f.block {
			f.line = s.Line()
			f.fail("label '%s' is defined twice", s.Name)
		}
		if f.labels == nil {
			f.labels = map[string]*namedLabel{}
		}
		f.labels[s.Name] = &namedLabel{block: f.block, shadows: outer, atEnd: atEnd}
		names = append(names, s.Name)
	}
	return func() {
		for _, name := range names {
			f.labels[name] = f.labels[name].shadows
		}
	}
}

func (f *function) placeLabel(name string) {
	l := f.labels[name]
	if len(l.pending) > 0 && l.count < f.block.count && !l.atEnd {
		f.fail("<goto %s> jumps into the scope of local '%s'", name, f.locals[len(f.locals)-1].debug.Name)
	}
	l.count = f.block.count
	f.place(&l.label)
}

func (f *function) goTo(name string) {
	l := f.labels[name]
	if l == nil {
		f.fail("no visible label '%s' for <goto>", name)
	}
	kept := l.count
	if !l.placed {
		if kept = l.block.count; len(l.pending) == 0 {
			l.count = kept
		}
	}
	f.emit(vm.OpClose, l.block.base+kept, 0, 0)
	f.jump(&l.label)
}
