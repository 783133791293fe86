package command

import (
	"cmp"
	"fmt"
	"strings"
)

// Table is an immutable set of commands. Create one with NewTable.
type Table struct {
	byName  map[string]*Spec
	short   shortNames
	byID    []*Spec
	visible []*Spec
}

// maxNameLength is the maximum length of a command name.
const maxNameLength = 32

// NewTable builds a table from families of commands and takes ownership of their specs. It panics if a spec is invalid,
// so that the mistake is caught at startup.
func NewTable(families ...[]*Spec) *Table {
	t := &Table{byName: map[string]*Spec{}}
	for _, family := range families {
		for _, s := range family {
			t.add(s)
		}
	}
	return t
}

func (t *Table) add(s *Spec) {
	s.FullName = s.Name
	if t.byName[s.Name] != nil {
		panic("command: the table has '" + s.Name + "' twice")
	}
	t.register(s)
	for _, sub := range s.Subcommands {
		sub.FullName, sub.Group = s.Name+"|"+sub.Name, s.Group
		t.register(sub)
	}
	t.byName[s.Name] = s
	t.short.add(s)
	if s.Flags&Internal == 0 {
		t.visible = append(t.visible, s)
	}
}

func (t *Table) register(s *Spec) {
	s.deriveUses()
	if errMsg := s.validate(); errMsg != "" {
		panic(fmt.Sprintf("command: '%s': %s", s.FullName, errMsg))
	}
	s.ID, s.table = len(t.byID), t
	s.deriveKeyRange()
	if s.Cost != nil && !s.IsWrite() {
		s.Run = s.withCost()
	}
	t.byID = append(t.byID, s)
}

// validate returns the reason why the spec is invalid, or "" if it is valid.
func (s *Spec) validate() string {
	if s.table != nil {
		return "it already belongs to another table"
	}
	if len(s.Name) > maxNameLength {
		return fmt.Sprintf("its name is longer than %d bytes", maxNameLength)
	}
	if _, known := groupCategories[s.Group]; !known && s.Flags&Internal == 0 {
		return fmt.Sprintf("its group '%s' has no ACL category: see groupCategories", s.Group)
	}
	for _, k := range s.KeySpecs {
		if k.Flags&(KeyRO|KeyRW|KeyOW|KeyRM) == 0 {
			return "a key has none of the flags KeyRO, KeyRW, KeyOW and KeyRM, which ACL checks need"
		}
	}
	return ""
}

// Lookup returns the command with the given name, ignoring case, or nil. It finds internal commands but not
// subcommands.
func (t *Table) Lookup(name []byte) *Spec {
	if len(name) <= maxShortName {
		slot, _ := t.short.find(name)
		return slot.spec
	}
	if len(name) > maxNameLength {
		return nil
	}
	var lower [maxNameLength]byte
	for i, c := range name {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		lower[i] = c
	}
	return t.byName[string(lower[:len(name)])]
}

// Resolve returns the command or subcommand requested by a client. On failure it writes the same error as Redis and
// returns nil. args must not be empty.
func (t *Table) Resolve(args [][]byte, r *Reply) *Spec {
	spec := t.Lookup(args[0])
	if spec == nil || spec.Flags&(Internal|Foreign) == Internal {
		unknownCommand(args, r)
		return nil
	}
	if len(spec.Subcommands) > 0 && len(args) > 1 {
		sub := spec.Subcommand(args[1])
		if sub == nil {
			name := clip(args[1], 128)
			advice := cmp.Or(explainMissing(spec.Name+"|"+name), ". Try "+strings.ToUpper(spec.Name)+" HELP.")
			r.Error("ERR unknown subcommand '" + name + "'" + advice)
			return nil
		}
		spec = sub
	}
	if !spec.ArityOK(len(args)) {
		r.Error(ArityError(spec.FullName))
		return nil
	}
	return spec
}

func unknownCommand(args [][]byte, r *Reply) {
	if advice := explainMissing(clip(args[0], 128)); advice != "" {
		r.Error("ERR unknown command '" + clip(args[0], 128) + "'" + advice)
		return
	}
	var b strings.Builder
	for _, a := range Redacted(args)[1:] {
		if b.Len() >= 128 {
			break
		}
		b.WriteString("'" + clip(a, 128-b.Len()) + "' ")
	}
	r.Error("ERR unknown command '" + clip(args[0], 128) + "', with args beginning with: " + b.String())
}

// clip truncates b as C's %.*s does.
func clip(b []byte, n int) string {
	b = CString(b)
	return string(b[:min(n, len(b))])
}

// Table returns the table that the command is in.
func (s *Spec) Table() *Table { return s.table }

// All returns the commands that clients may use, in the order of the families.
func (t *Table) All() []*Spec { return t.visible }

// NumSpecs returns the number of specs, including subcommands and internal commands. All IDs are less than this number.
func (t *Table) NumSpecs() int { return len(t.byID) }

// ByID returns the spec with that ID.
func (t *Table) ByID(id int) *Spec { return t.byID[id] }
