package schema_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/wire"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

// stored is a catalog with the indexes i and j, and the alias k of j. Every later version must read it.
const stored = "\x02" + "\x11\x00\x04\x01i\x06SCHEMA\x01a\x03TAG" + "\x11\x00\x04\x01j\x06SCHEMA\x01b\x03GEO" + "\x02\x01k\x01j"

func TestCatalogKeepsItsStoredForm(t *testing.T) {
	i, j := define(t, "i SCHEMA a TAG"), define(t, "j SCHEMA b GEO")
	c, err := schema.Catalog{}.Replace(j).Replace(i).AddAlias("k", j)
	require.NoError(t, err)
	encoded, err := c.Encode()
	require.NoError(t, err)
	require.Equal(t, stored, string(encoded))

	decoded, err := schema.DecodeCatalog(encoded, schema.Catalog{}.Replace(i))
	require.NoError(t, err)
	require.Same(t, i, decoded.Lookup("i"))
	require.Equal(t, render(j), render(decoded.Lookup("k")))
	encoded, err = decoded.Drop(i).Drop(j).Encode()
	require.NoError(t, err)
	require.Empty(t, encoded)
}

func TestIndexesAndAliasesShareTheirNames(t *testing.T) {
	c, err := schema.DecodeCatalog([]byte(stored), schema.Catalog{})
	require.NoError(t, err)
	for _, name := range []string{"i", "k"} {
		_, err = c.Add(define(t, name+" SCHEMA a TAG"))
		require.EqualError(t, err, "Index already exists")
		_, err = c.AddAlias(name, c.Lookup("j"))
		require.EqualError(t, err, "Alias already exists")
	}
	_, err = c.DropAlias("i")
	require.EqualError(t, err, "Alias does not exist")

	j := c.Lookup("j")
	require.Nil(t, c.Drop(j).Replace(j).Lookup("k"), "an alias is dropped with its index")
	require.Same(t, j, c.Lookup("k"), "a catalog is immutable")
}

func TestCatalogsAreLimited(t *testing.T) {
	var w wire.Writer
	w.Int(schema.MaxIndexes + 1)
	for i := range schema.MaxIndexes + 1 {
		w.String(define(t, fmt.Sprint(i, " SCHEMA a TAG")).Encoded())
	}
	w.List(nil)
	c, err := schema.DecodeCatalog(w.Buf, schema.Catalog{})
	require.NoError(t, err)
	_, err = c.Encode()
	require.ErrorContains(t, err, "a database can have 1000 indexes")
	_, err = c.Drop(c.Lookup("0")).Encode()
	require.NoError(t, err)
}

// checkCatalog requires that whatever decodes can be stored and read again.
func checkCatalog(t *testing.T, encoded []byte) {
	if c, err := schema.DecodeCatalog(encoded, schema.Catalog{}); err == nil {
		again, err := c.Encode()
		require.NoError(t, err)
		decoded, err := schema.DecodeCatalog(again, c)
		require.NoError(t, err)
		require.Equal(t, c.Indexes(), decoded.Indexes())
	}
}

func TestDamagedCatalogsDecodeOrFail(t *testing.T) {
	random := seeds.Rand(t)
	for range long.Pick(3000, 500_000) {
		at := random.IntN(len(stored))
		checkCatalog(t, slices.Replace([]byte(stored), at, at+random.IntN(2), byte(random.IntN(256)>>random.IntN(8))))
	}
}

func FuzzCatalog(f *testing.F) {
	f.Add([]byte(stored))
	f.Fuzz(checkCatalog)
}
