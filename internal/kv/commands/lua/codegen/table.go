package codegen

import (
	"github.com/yuin/gopher-lua/ast"

	"github.com/ringkv/ringkv/internal/kv/commands/lua/vm"
)

// table compiles a table constructor. Fields with keys are stored as they come, and positional items in batches.
func (f *function) table(e *ast.TableExpr) value {
	items, plain := countItems(e)
	table := f.reserve(1)
	f.emit(vm.OpNewTable, table, min(items, vm.MaxOperand), min(len(e.Fields)-items, vm.MaxOperand))
	stored, pending := 0, 0
	flush := func(count int) {
		switch {
		case plain:
			f.emit(vm.OpSetList, table, count, stored/vm.ListBatch+1)
		case count == all:
			f.emit(vm.OpCall, table+1, 0, 1)
		default:
			f.emit(vm.OpCall, table+1, f.free-table-1, 1)
		}
		stored, pending, f.free = stored+pending, 0, table+1
	}
	for i, field := range e.Fields {
		if field.Key != nil {
			f.keyedField(table, field)
			continue
		}
		if pending == 0 && !plain {
			f.pushValue(constant(f.runtime.List.Value()))
			f.pushValue(value{register: table})
			f.pushValue(constant(vm.Number(stored)))
		}
		if i == len(e.Fields)-1 && isMultiple(field.Value) {
			f.pushResults(field.Value, all)
			flush(all)
			break
		}
		f.push(field.Value)
		pending++
		if pending == vm.ListBatch {
			flush(pending)
		}
	}
	if pending > 0 {
		flush(pending)
	}
	return value{register: table}
}

func (f *function) keyedField(table int, field *ast.Field) {
	base := f.free
	key := f.evaluate(field.Key)
	f.storeField(value{register: table}, key, f.evaluate(field.Value))
	f.free = base
}

// countItems returns the number of positional items, and whether the virtual machine can store them itself. Otherwise the
// runtime must see them, because the table may have holes that affect its length.
func countItems(e *ast.TableExpr) (items int, plain bool) {
	const fewestForHole = 3 // in a shorter list the length is the index of the last value
	mayBeNil, numericKeys := false, false
	for _, field := range e.Fields {
		if field.Key != nil {
			numericKeys = numericKeys || !isString(field.Key)
			continue
		}
		items++
		switch field.Value.(type) {
		case *ast.StringExpr, *ast.NumberExpr, *ast.TrueExpr, *ast.FalseExpr, *ast.TableExpr, *ast.FunctionExpr:
		default:
			mayBeNil = true
		}
	}
	if items == 0 {
		return 0, true
	}
	last := e.Fields[len(e.Fields)-1]
	open := last.Key == nil && isMultiple(last.Value)
	return items, !open && !numericKeys && items <= vm.MaxOperand*vm.ListBatch && (!mayBeNil || items < fewestForHole)
}
