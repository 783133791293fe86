package ft

import (
	"errors"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

const unknownIndex = "Unknown index name"

// change edits the catalog, and replies OK.
func (s *Session) change(r *command.Reply, edit func(schema.Catalog) (schema.Catalog, error)) error {
	return replyOK(r, s.Service.Change(&s.Caller, edit))
}

// replyOK replies OK unless there is an error, which it returns.
func replyOK(r *command.Reply, err error) error {
	if err == nil {
		r.OK()
	}
	return err
}

// changeIndex is like change, for an edit of an existing index.
func (s *Session) changeIndex(name []byte, r *command.Reply, edit func(schema.Catalog, *schema.Definition) (schema.Catalog, error)) error {
	return s.change(r, func(c schema.Catalog) (schema.Catalog, error) {
		d, err := s.lookup(c, name)
		if err != nil {
			return c, err
		}
		return edit(c, d)
	})
}

// Create is FT.CREATE index [option ...] SCHEMA field ....
func Create(s *Session, args [][]byte, r *command.Reply) error {
	d, err := schema.Parse(s.Database, args[1:])
	if err != nil {
		return err
	}
	return replyOK(r, s.CreateIndex(d))
}

// Alter is FT.ALTER index SCHEMA ADD field ....
func Alter(s *Session, args [][]byte, r *command.Reply) error {
	list := arguments.NewReader(args[2:])
	if list.Accept("SKIPINITIALSCAN") {
		list.Refuse("SKIPINITIALSCAN", "an index always covers the existing keys")
	} else if !list.Accept("SCHEMA") || !list.Accept("ADD") {
		list.Failf("ALTER must be followed by SCHEMA ADD and the new fields")
	}
	if s.IsFull {
		list.Failf("%s", command.ErrOOM)
	}
	if list.Err() != nil {
		return list.Err()
	}
	return ifNoIndex(s.changeIndex(args[1], r, func(c schema.Catalog, d *schema.Definition) (schema.Catalog, error) {
		extended, err := d.WithFields(list.Rest())
		if err != nil {
			return c, err
		}
		return c.Replace(extended), nil
	}), unknownIndex)
}

// DropIndex is FT.DROPINDEX index [DD].
func DropIndex(s *Session, args [][]byte, r *command.Reply) error {
	options := slices.DeleteFunc(slices.Clone(args[2:]), func(arg []byte) bool { return len(arg) == 0 }) // as some clients send without DD
	deletesKeys := len(options) == 1 && command.Is(options[0], "DD")
	if len(options) > 0 && !deletesKeys {
		return errors.New("Unknown argument: FT.DROPINDEX takes an index, and DD to delete its keys") //nolint:staticcheck // as in Redis
	}
	return ifNoIndex(replyOK(r, s.DropIndex(string(args[1]), deletesKeys)), "Unknown Index name")
}

// AliasAdd is FT.ALIASADD alias index.
func AliasAdd(s *Session, args [][]byte, r *command.Reply) error {
	return ifNoIndex(s.changeIndex(args[2], r, func(c schema.Catalog, d *schema.Definition) (schema.Catalog, error) {
		return c.AddAlias(string(args[1]), d)
	}), unknownIndex)
}

// AliasUpdate is FT.ALIASUPDATE alias index.
func AliasUpdate(s *Session, args [][]byte, r *command.Reply) error {
	return ifNoIndex(s.changeIndex(args[2], r, func(c schema.Catalog, d *schema.Definition) (schema.Catalog, error) {
		c, err := s.dropAlias(c, args[1])
		if err != nil && !errors.Is(err, schema.ErrUnknownAlias) {
			return c, err
		}
		return c.AddAlias(string(args[1]), d)
	}), unknownIndex)
}

// AliasDel is FT.ALIASDEL alias.
func AliasDel(s *Session, args [][]byte, r *command.Reply) error {
	return s.change(r, func(c schema.Catalog) (schema.Catalog, error) { return s.dropAlias(c, args[1]) })
}

// AliasList is FT.ALIASLIST index. As in Redis, the index cannot be named by an alias.
func AliasList(s *Session, args [][]byte, r *command.Reply) error {
	c, err := s.Service.Catalog(&s.Caller)
	if err != nil {
		return err
	}
	d, err := s.lookup(c, args[1])
	if err == nil && d.Name != string(args[1]) {
		err = indexapi.ErrNoIndex
	}
	if err != nil {
		return ifNoIndex(err, "SEARCH_INDEX_NOT_FOUND Index not found: "+arguments.Shown(string(args[1])))
	}
	aliases := c.Declaration(d).Aliases
	r.Set(len(aliases))
	for _, alias := range aliases {
		r.BulkString(alias)
	}
	return nil
}

// dropAlias removes an alias, if the client may use the index that has it.
func (s *Session) dropAlias(c schema.Catalog, alias []byte) (schema.Catalog, error) {
	without, err := c.DropAlias(string(alias))
	if err == nil {
		_, err = s.lookup(c, alias)
	}
	return without, err
}

// List is FT._LIST. It leaves out the indexes that the client may not use.
func List(s *Session, _ [][]byte, r *command.Reply) error {
	visible, err := s.Indexes()
	if err != nil {
		return err
	}
	r.Set(len(visible))
	for _, d := range visible {
		r.BulkString(d.Name)
	}
	return nil
}
