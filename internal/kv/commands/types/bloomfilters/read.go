package bloomfilters

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/bloom"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

// BF.EXISTS key item
func exists(c *command.Context, args [][]byte, r *command.Reply) {
	if f, ok := c.Bloom(args[1], r); ok {
		r.Bool(f.Has(args[2]))
		countSteps(c, &f)
	}
}

// BF.MEXISTS key item [item ...]
func mExists(c *command.Context, args [][]byte, r *command.Reply) {
	f, ok := c.Bloom(args[1], r)
	items, head := args[2:], f.Head()
	if !ok || f.Exists() && c.ShouldOffload(len(items)*int(head.Last(head.Items).Total.Layers)) {
		return
	}
	r.Array(len(items))
	for _, item := range items {
		r.Bool(f.Has(item))
	}
	countSteps(c, &f)
}

// countSteps lets a script pay for the lookups of a command, whose number depends on the filter.
func countSteps(c *command.Context, f *keyspace.Bloom) {
	const stepsPerLookup = 128
	c.SearchSteps += stepsPerLookup * f.Lookups()
}

// BF.CARD key
func card(c *command.Context, args [][]byte, r *command.Reply) {
	if f, ok := c.Bloom(args[1], r); ok {
		r.Int(f.Head().Items)
	}
}

// infoField is a field of BF.INFO.
type infoField struct {
	option, label string
	value         int64
	isNull        bool
}

func infoFields(head bloom.Head) []infoField {
	size := head.Last(head.Items).Total
	return []infoField{
		{option: "CAPACITY", label: "Capacity", value: size.Capacity},
		{option: "SIZE", label: "Size", value: bloom.HeadBytes + size.Bytes},
		{option: "FILTERS", label: "Number of filters", value: size.Layers},
		{option: "ITEMS", label: "Number of items inserted", value: head.Items},
		{option: "EXPANSION", label: "Expansion rate", value: head.Expansion, isNull: head.Expansion == 0},
	}
}

func (f infoField) writeValue(r *command.Reply) {
	if f.isNull {
		r.Null()
	} else {
		r.Int(f.value)
	}
}

// BF.INFO key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]
func info(c *command.Context, args [][]byte, r *command.Reply) {
	f, ok := c.Bloom(args[1], r)
	if !ok {
		return
	}
	if !f.Exists() {
		r.Error(errNotFound)
		return
	}
	fields := infoFields(f.Head())
	if len(args) > 2 {
		fields = slices.DeleteFunc(fields, func(f infoField) bool { return !command.Is(args[2], f.option) })
	}
	switch {
	case len(args) > 3:
		r.Error(command.ErrSyntax)
	case len(fields) == 0:
		r.Error(errInfoField)
	case len(fields) == 1 && r.Proto < 3:
		r.Array(1)
		fields[0].writeValue(r)
	default:
		r.Map(len(fields))
		for _, field := range fields {
			r.Simple(field.label)
			field.writeValue(r)
		}
	}
}
