package ft

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// Session is a client of the indexes. The HTTP and gRPC API shares its exported methods.
type Session struct {
	indexapi.Caller
	Service indexapi.Service
	// AuthorizeDeletion is like Caller.Authorize, for deleting the keys of an index.
	AuthorizeDeletion func(*schema.Definition) error
	// IsFull is set if the cluster has no memory for more data.
	IsFull bool
}

// NewSession returns a session with the permissions that a user has for one command.
func NewSession(service indexapi.Service, user *access.User, database int, spec *command.Spec, args [][]byte) *Session {
	authorize := func(deletes bool) func(*schema.Definition) error {
		return func(d *schema.Definition) error { return user.CheckPrefixes(database, spec, args, d.Prefixes, deletes) }
	}
	return &Session{
		Caller:  indexapi.Caller{Database: database, User: user.Name(), Authorize: authorize(false)},
		Service: service, AuthorizeDeletion: authorize(true),
	}
}

// Indexes returns the indexes that the client may use.
func (s *Session) Indexes() ([]*schema.Definition, error) {
	c, err := s.Service.Catalog(&s.Caller)
	return slices.DeleteFunc(c.Indexes(), func(d *schema.Definition) bool { return s.Authorize(d) != nil }), err
}

// CreateIndex adds an index, or returns schema.ErrIndexExists.
func (s *Session) CreateIndex(d *schema.Definition) error {
	if err := s.Authorize(d); err != nil {
		return err
	}
	return s.Service.Change(&s.Caller, func(c schema.Catalog) (schema.Catalog, error) {
		if c.Lookup(d.Name) == nil && s.IsFull {
			return c, verbatimError(command.ErrOOM)
		}
		return c.Add(d)
	})
}

// DropIndex removes an index, or returns indexapi.ErrNoIndex. If it fails while it deletes keys, the index remains, so it can be repeated.
func (s *Session) DropIndex(name string, deletesKeys bool) error {
	if deletesKeys {
		deleter := s.Caller
		deleter.Authorize = s.AuthorizeDeletion
		if err := s.Service.DeleteDocuments(&deleter, name); err != nil {
			return err
		}
	}
	return s.Service.Change(&s.Caller, func(c schema.Catalog) (schema.Catalog, error) {
		d, err := s.lookup(c, []byte(name))
		if err != nil {
			return c, err
		}
		return c.Drop(d), nil
	})
}

// lookup returns an index that the client may use.
func (s *Session) lookup(c schema.Catalog, name []byte) (*schema.Definition, error) {
	d := c.Lookup(string(name))
	if d == nil {
		return nil, indexapi.ErrNoIndex
	}
	return d, s.Authorize(d)
}
