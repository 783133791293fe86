package query_test

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/search/query"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

const fields = "a TEXT INDEXEMPTY b TEXT t TAG INDEXEMPTY INDEXMISSING c TAG CASESENSITIVE n NUMERIC x.y NUMERIC g GEO " +
	"off TAG NOINDEX v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2"

func words(s string) [][]byte { return bytes.Fields([]byte(s)) }

func define(t testing.TB, arguments string) *schema.Definition {
	d, err := schema.Parse(0, words("index "+arguments))
	require.NoError(t, err)
	return d
}

func list[T any](elements []T, show func(T) string) string {
	var shown []string
	for _, e := range elements {
		shown = append(shown, show(e))
	}
	return strings.Join(shown, " ")
}

func when(condition bool, s string) string {
	if condition {
		return s
	}
	return ""
}

func renderQuery(q *query.Query) string {
	if q.Nearest == nil {
		return render(q.Root)
	}
	return fmt.Sprintf("knn(%d %s as %s of %s)", q.Nearest.K, q.Nearest.Field.Name, q.Nearest.Name, render(q.Root))
}

func render(node query.Node) string {
	switch n := node.(type) {
	case *query.And:
		limits := ""
		if x := n.Proximity; x != nil {
			limits = when(x.Slop < math.MaxInt32, fmt.Sprint("/", x.Slop)) + when(x.InOrder, "/ordered")
		}
		return "and" + limits + "(" + list(n.Children, render) + ")"
	case *query.Or:
		return "or(" + list(n.Children, render) + ")"
	case *query.Not:
		return "not(" + render(n.Child) + ")"
	case *query.Optional:
		return "optional(" + render(n.Child) + ")"
	case *query.Weighted:
		return fmt.Sprint(render(n.Child), "^", n.Weight)
	case *query.Word:
		return renderWord(n)
	case *query.Tags:
		return n.Field.Name + "{" + list(n.Patterns, func(p query.Pattern) string { return "<" + renderPattern(p) + ">" }) + "}"
	case *query.Range:
		return fmt.Sprintf("%s[%v %v]", n.Field.Name, n.Min, n.Max)
	case *query.Circle:
		return fmt.Sprintf("%s[%v %vm]", n.Field.Name, n.Center, n.Meters)
	case *query.Missing:
		return "missing(" + n.Field.Name + ")"
	case *query.Empty:
		return "empty(" + n.Field.Name + ")"
	case *query.Keys:
		return fmt.Sprintf("keys%s", n.Names)
	case *query.VectorRange:
		return fmt.Sprintf("within(%v %s%s)", n.Radius, n.Field.Name, when(n.Name != "", " as "+n.Name))
	}
	panic(fmt.Sprintf("unexpected node %#v", node))
}

func renderPattern(p query.Pattern) string {
	return when(p.AnyStart, "…") + string(p.Text) + when(p.AnyEnd, "…")
}

// renderWord shows the fields of a word unless there are two, and its stem if that differs.
func renderWord(w *query.Word) string {
	scope := when(len(w.Fields) != 2, list(w.Fields, func(f *schema.Field) string { return f.Name })+":")
	stem := when(w.Stem != "" && w.Stem != string(w.Text), "+"+w.Stem)
	return scope + renderPattern(w.Pattern) + stem + strings.Repeat("%", w.Edits)
}
