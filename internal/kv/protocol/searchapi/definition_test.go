package searchapi

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

func TestFieldsMayBeNamedLikeKeywords(t *testing.T) {
	keywords := strings.Fields("weight sortable unf noindex indexmissing indexempty withsuffixtrie casesensitive separator nostem " +
		"phonetic as text schema next field")
	for _, first := range []*kvv1.IndexField{
		{Name: "a", Path: "a", Type: "text"},
		{Name: "a", Path: "a", Type: "tag", Separator: ",", Sortable: true},
		{Name: "a", Path: "a", Type: "vector", Dimensions: 2, Metric: defaultMetric, ElementType: defaultElement},
	} {
		for _, path := range keywords {
			for _, name := range keywords {
				want := &kvv1.IndexDefinition{Type: hashType, Fields: []*kvv1.IndexField{first, {Name: name, Path: path, Type: "numeric"}}}
				created, err := ParseDefinition(&kvv1.CreateIndexRequest{Index: "i", Definition: want})
				require.NoError(t, err)
				restored, err := schema.Catalog{}.Declaration(created).Parse() // as a dump holds it
				require.NoError(t, err)
				require.True(t, proto.Equal(want, describe(restored)), "%q", restored.Arguments())
			}
		}
	}
}

func TestDefaultPathsAreQuotedIfNecessary(t *testing.T) {
	for name, path := range map[string]string{"price": "$.price", "user.age": "$.user.age", `size ["]`: `$["size [\"]"]`} {
		definition := &kvv1.IndexDefinition{Fields: []*kvv1.IndexField{{Name: name, Type: "numeric"}}}
		created, err := ParseDefinition(&kvv1.CreateIndexRequest{Index: "i", Definition: definition})
		require.NoError(t, err)
		require.Equal(t, path, created.Field(name).Identifier)
	}
}
