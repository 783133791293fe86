package schema

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Declaration is an index with its aliases, as the commands that create it describe it. It is how an index moves between clusters.
type Declaration struct {
	Database int
	Name     string
	// Arguments follow the name in FT.CREATE.
	Arguments []string
	// Aliases are sorted.
	Aliases []string
}

// Declaration returns the declaration of one of the catalog's indexes.
func (c Catalog) Declaration(d *Definition) Declaration {
	declared := Declaration{Database: d.Database, Name: d.Name}
	for _, arg := range d.Arguments()[1:] {
		declared.Arguments = append(declared.Arguments, string(arg))
	}
	for _, alias := range slices.Sorted(maps.Keys(c.aliases)) {
		if c.aliases[alias] == d.Name {
			declared.Aliases = append(declared.Aliases, alias)
		}
	}
	return declared
}

// DecodeDeclarations returns the indexes of an encoded Catalog, in the order of their names.
func DecodeDeclarations(encoded []byte) (all []Declaration, err error) {
	c, err := DecodeCatalog(encoded, Catalog{})
	for _, d := range c.Indexes() {
		all = append(all, c.Declaration(d))
	}
	return all, err
}

// Parse returns the definition, or the error with which FT.CREATE refuses it.
func (d Declaration) Parse() (*Definition, error) {
	args := [][]byte{[]byte(d.Name)}
	for _, arg := range d.Arguments {
		args = append(args, []byte(arg))
	}
	return Parse(d.Database, args)
}

// AddFields appends the arguments of FT.ALTER that follow SCHEMA ADD. It leaves their validation to Parse.
func (d *Declaration) AddFields(args []string) {
	var boundary [][]byte
	if parsed, err := d.Parse(); err == nil {
		boundary = parsed.Fields[len(parsed.Fields)-1].boundaryBefore(convertWords[[]byte](args))
	}
	d.Arguments = slices.Concat(d.Arguments, convertWords[string](boundary), args)
}

// String names the index in messages.
func (d Declaration) String() string {
	if d.Database == 0 {
		return "search index " + quoteWord(d.Name)
	}
	return fmt.Sprintf("search index %s of database %d", quoteWord(d.Name), d.Database)
}

// Script returns the commands that create indexes and their aliases, one per line, in printable ASCII and quoted as for redis-cli. It
// starts in database 0.
func Script(indexes ...Declaration) string {
	var script strings.Builder
	line := func(name string, args ...string) {
		script.WriteString(name)
		for _, arg := range args {
			script.WriteString(" " + quoteWord(arg))
		}
		script.WriteByte('\n')
	}
	database := 0
	for _, d := range indexes {
		if d.Database != database {
			database = d.Database
			line("SELECT", fmt.Sprint(database))
		}
		parts := d.splitAtBoundaries()
		line("FT.CREATE", append([]string{d.Name}, parts[0]...)...)
		for _, fields := range parts[1:] {
			line("FT.ALTER", append([]string{d.Name, "SCHEMA", "ADD"}, fields...)...)
		}
		for _, alias := range d.Aliases {
			line("FT.ALIASADD", alias, d.Name)
		}
	}
	return script.String()
}

// splitAtBoundaries returns the arguments before, between and after the uses of fieldBoundary, which Redis would refuse.
func (d Declaration) splitAtBoundaries() (parts [][]string) {
	start := 0
	if parsed, err := d.Parse(); err == nil {
		for _, following := range parsed.boundaries {
			end := len(d.Arguments) - following
			parts, start = append(parts, d.Arguments[start:end-len(fieldBoundary)]), end
		}
	}
	return append(parts, d.Arguments[start:])
}

func quoteWord(word string) string {
	if word != "" && !strings.ContainsFunc(word, func(r rune) bool { return r <= ' ' || r > '~' || r == '"' || r == '\'' || r == '\\' }) {
		return word
	}
	quoted := []byte{'"'}
	for _, b := range []byte(word) {
		switch {
		case b == '"' || b == '\\':
			quoted = append(quoted, '\\', b)
		case b < ' ' || b > '~':
			quoted = fmt.Appendf(quoted, `\x%02x`, b)
		default:
			quoted = append(quoted, b)
		}
	}
	return string(append(quoted, '"'))
}
