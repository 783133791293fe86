package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"unicode/utf8"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/types/indexes"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

const indexesResource = "/v1/indexes"

// IndexJSON is the definition of a search index, with its aliases. Each part is in base64 if any of it is not UTF-8.
type IndexJSON struct {
	Index       *string `json:"index,omitempty"`
	IndexBase64 []byte  `json:"indexBase64,omitempty"`
	// Definition is the arguments that follow the name in FT.CREATE.
	Definition       []string `json:"definition,omitempty"`
	DefinitionBase64 [][]byte `json:"definitionBase64,omitempty"`
	Aliases          []string `json:"aliases,omitempty"`
	AliasesBase64    [][]byte `json:"aliasesBase64,omitempty"`
}

// IndexesJSON is the body of GET /v1/indexes.
type IndexesJSON struct {
	Indexes []IndexJSON `json:"indexes"`
}

// NewIndexJSON encodes an index.
func NewIndexJSON(d schema.Declaration) (x IndexJSON) {
	x.Index, x.IndexBase64 = textOrBase64([]byte(d.Name))
	x.Definition, x.DefinitionBase64 = wordsOrBase64(d.Arguments)
	x.Aliases, x.AliasesBase64 = wordsOrBase64(d.Aliases)
	return x
}

// Declaration decodes an index of a database.
func (x *IndexJSON) Declaration(database int) schema.Declaration {
	d := schema.Declaration{
		Database: database, Name: string(x.IndexBase64),
		Arguments: appendWords(x.Definition, x.DefinitionBase64), Aliases: appendWords(x.Aliases, x.AliasesBase64),
	}
	if slices.Sort(d.Aliases); x.Index != nil {
		d.Name = *x.Index
	}
	return d
}

func wordsOrBase64(words []string) (text []string, encoded [][]byte) {
	if !slices.ContainsFunc(words, func(word string) bool { return !utf8.ValidString(word) }) {
		return words, nil
	}
	for _, word := range words {
		encoded = append(encoded, []byte(word))
	}
	return nil, encoded
}

func appendWords(text []string, decoded [][]byte) []string {
	words := slices.Clone(text)
	for _, word := range decoded {
		words = append(words, string(word))
	}
	return words
}

// indexes lists the search indexes of a database whose keys the user may read. A user who may list keys but not indexes is refused only
// if there are any, so that a dump fails only if it is incomplete.
func (h *restHandler) indexes(w http.ResponseWriter, r *http.Request) {
	ctx, response := r.Context(), IndexesJSON{Indexes: []IndexJSON{}}
	u, err := h.service.currentUser(ctx)
	if err != nil {
		writeError(w, err)
		return
	}
	denied := cmp.Or(checkCommand(u, h.database, "ft._list"), checkCommand(u, h.database, "ft.info", ""))
	if denied != nil && checkCommand(u, h.database, "scan", "0") != nil {
		writeError(w, h.service.permissionError(ctx, denied))
		return
	}
	var c schema.Catalog
	consistency, err := consistencyOf(r)
	if err == nil {
		c, err = h.service.indexCatalog(ctx, h.database, consistency)
	}
	for _, d := range c.Indexes() {
		switch {
		case denied == nil && mayReadIndexed(u, d, "ft.info", d.Name):
			response.Indexes = append(response.Indexes, NewIndexJSON(c.Declaration(d)))
		case err == nil && mayReadIndexed(u, d, "scan", "0"):
			err = h.service.permissionError(ctx, denied)
		}
	}
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, response)
}

// mayReadIndexed reports whether u may run a command with read access to all keys of an index.
func mayReadIndexed(u *access.User, d *schema.Definition, words ...string) bool {
	spec, args := redisCommand(words...)
	return u.CheckPrefixes(d.Database, spec, args, d.Prefixes, false) == nil
}

// indexCatalog reads the catalog of a database from its home, without checking permissions.
func (s *service) indexCatalog(ctx context.Context, database uint32, consistency kvv1.Consistency) (c schema.Catalog, err *connect.Error) {
	if _, err := s.storageKey(database, nil); err != nil {
		return c, err
	}
	t, ok := s.backend.Placement()
	if !ok {
		return c, noCluster()
	}
	anchor := ring.Anchor(int(database))
	probe := indexes.Probe{Partition: t.Partition(anchor), Database: int(database)}
	if b, isPast := s.backend.(*historicalBackend); isPast {
		if past, err := b.history.At(ctx, b.at); err == nil { // otherwise the call reports the error
			probe.Partition = past.SlotMap().Owner(int(ring.Slot(anchor)))
		}
	}
	call := probe.Call()
	reply, err := s.submit(ctx, call.Spec, call.Args, consistency).wait()
	if err != nil {
		return c, err
	}
	result, ok := indexes.DecodeProbe(reply)
	if ok && !result.IsHome {
		return c, notExecuted("the partitions have just changed: try again")
	}
	c, invalid := schema.DecodeCatalog(result.Catalog.Content(), c)
	if !ok || invalid != nil {
		return c, malformedResponse(invalid)
	}
	return c, nil
}
