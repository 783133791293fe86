package role

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Definitions implements standby.Host.
func (s *Service) Definitions() (digests map[string]string, err error) {
	r := s.c.Replicas.Get(0)
	if r == nil {
		return nil, fmt.Errorf("this node has no replica of partition 0: %w", cluster.ErrNotLeader)
	}
	digests, users := map[string]string{}, access.Open()
	add := func(name string, content []byte) {
		sum := sha256.Sum256(content)
		digests[name] = hex.EncodeToString(sum[:8])
	}
	r.State().View(func(st *store.Store) {
		for name, code := range scripts.Libraries(st) {
			add(cluster.LibraryPrefix+name, code)
		}
		for name, value := range st.AllMetadata(store.Settings) {
			add("setting "+name, value)
		}
		if revision, encoded := st.Users(); revision > 0 {
			users, err = access.Decode(encoded)
		}
	})
	if err != nil {
		return nil, err
	}
	for _, c := range s.indexCatalogs() {
		indexes, err := schema.DecodeDeclarations(c.Content())
		if err != nil {
			return nil, err
		}
		for _, d := range indexes {
			add(d.String(), []byte(schema.Script(d)))
		}
	}
	for _, u := range users.All() {
		add("user "+u.Name(), []byte(strings.Join(u.Rules(), " ")))
	}
	return digests, nil
}

// indexCatalogs returns the latest catalog of each database in this node's replicas. Without a replica of the home, it is a copy, which
// may lack a change of the last moments.
func (s *Service) indexCatalogs() (latest [ring.Databases]command.IndexCatalog) {
	for _, r := range s.c.Replicas.All() {
		r.State().View(func(st *store.Store) {
			for database := range latest {
				if c := command.IndexCatalogOf(st, database); bytes.Compare(c, latest[database]) > 0 {
					latest[database] = c
				}
			}
		})
	}
	return latest
}
