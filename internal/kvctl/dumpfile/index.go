package dumpfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
)

// WriteIndex writes the line of a search index.
func WriteIndex(to io.Writer, d schema.Declaration) error {
	return json.NewEncoder(escape.JSONWriter(to)).Encode(struct {
		DB int `json:"db,omitempty"`
		httpapi.IndexJSON
	}{d.Database, httpapi.NewIndexJSON(d)})
}

// readIndex fills in the record of a search index, and checks it as FT.CREATE would.
func (l *line) readIndex(r *Record) error {
	r.Index = l.Declaration(l.DB)
	r.Name, r.Type = Name{IsIndex: true, DB: l.DB, Key: r.Index.Name}, Index
	if l.Key != nil || l.KeyBase64 != nil || l.Library != "" {
		return errors.New("a line has either a key, a library or an index")
	}
	if l.Definition != nil && l.DefinitionBase64 != nil {
		return errors.New(`specify either "definition" or "definitionBase64"`)
	}
	_, err := r.Index.Parse()
	return cmp.Or(exactlyOne("index", l.Index, l.IndexBase64), l.checkDatabase(), err)
}
