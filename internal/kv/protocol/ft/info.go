package ft

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/query"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// pair is an entry of a map. Its value is a string, an int, a float64, a []string, a []pair or a function that adds it.
type pair struct {
	name  string
	value any
}

func addValue(r *command.Reply, value any) {
	switch v := value.(type) {
	case string:
		r.BulkString(v)
	case int:
		r.Int(int64(v))
	case float64:
		r.Double(v)
	case []string:
		r.Array(len(v))
		for _, element := range v {
			r.BulkString(element)
		}
	case []pair:
		r.Map(len(v))
		addPairs(r, v)
	case func():
		v()
	}
}

func addPairs(r *command.Reply, pairs []pair) {
	for _, p := range pairs {
		r.Simple(p.name)
		addValue(r, p.value)
	}
}

// zeros returns statistics of Redis's internal structures, which ringkv lacks. Clients find the others by their positions.
func zeros(zero any, names string) (pairs []pair) {
	for name := range strings.FieldsSeq(names) {
		pairs = append(pairs, pair{name, zero})
	}
	return pairs
}

// Info is FT.INFO index.
func Info(s *Session, args [][]byte, r *command.Reply) error {
	return ifNoIndex(s.Service.Run(&s.Caller, execute.Summarize, string(args[1]), nil, func(a *indexapi.Answer) {
		addValue(r, slices.Concat(describeDefinition(r, a.Definition), describeContent(a)))
	}), unknownIndex)
}

func describeDefinition(r *command.Reply, d *schema.Definition) []pair {
	keyType := "JSON"
	if d.IsOfHashes() {
		keyType = "HASH"
	}
	return []pair{
		{"index_name", d.Name},
		{"index_options", []string{}},
		{"index_definition", []pair{{"key_type", keyType}, {"prefixes", d.Prefixes}, {"default_score", d.Score}}},
		{"attributes", func() {
			r.Array(len(d.Fields))
			for _, f := range d.Fields {
				addField(r, f)
			}
		}},
	}
}

func describeContent(a *indexapi.Answer) []pair {
	summary, failure, failedKey := a.Summary, "N/A", []byte("N/A")
	if summary.Failures > 0 {
		failure = string(summary.Failure)
		_, failedKey = ring.ParseStoredKey(summary.FailedKey)
	}
	pairs := slices.Concat(
		[]pair{{"num_docs", summary.Documents}, {"max_doc_id", summary.Documents}},
		zeros(0, "num_terms num_records"),
		zeros(0.0, "inverted_sz_mb vector_index_sz_mb"),
		zeros(0, "total_inverted_index_blocks"),
		zeros(0.0, "offset_vectors_sz_mb doc_table_size_mb sortable_values_size_mb key_table_size_mb records_per_doc_avg "+
			"bytes_per_record_avg offsets_per_term_avg offset_bits_per_record_avg"),
		[]pair{
			{"hash_indexing_failures", summary.Failures}, {"indexing", 0}, {"percent_indexed", 1.0},
			{"gc_stats", zeros(0.0, "bytes_collected total_ms_run total_cycles average_cycle_time_ms last_run_time_ms")},
			{"cursor_stats", zeros(0, "global_idle global_total index_capacity index_total")},
		},
	)
	if words := a.Definition.OwnStopWords; words != nil {
		pairs = append(pairs, pair{"stopwords_list", words})
	}
	return append(pairs,
		pair{"total_index_memory_sz_mb", float64(summary.Bytes) / (1 << 20)},
		pair{"Index Errors", []pair{
			{"indexing failures", summary.Failures}, {"last indexing error", failure}, {"last indexing error key", string(failedKey)},
		}},
	)
}

func addField(r *command.Reply, f *schema.Field) {
	pairs := []pair{{"identifier", f.Identifier}, {"attribute", f.Name}, {"type", f.Type.String()}}
	switch f.Type {
	case schema.Text:
		pairs = append(pairs, pair{"WEIGHT", f.Weight})
	case schema.Tag:
		pairs = append(pairs, pair{"SEPARATOR", string(bytes.Trim([]byte{f.Separator}, "\x00"))})
	case schema.Vector:
		pairs = append(pairs, pair{"algorithm", f.Algorithm}, pair{"data_type", f.Space.Element.String()}, pair{"dim", f.Space.Dimensions},
			pair{"distance_metric", f.Space.Metric.String()})
		if f.Algorithm == "HNSW" {
			pairs = append(pairs, pair{"M", f.Setting("M", 16)}, pair{"ef_construction", f.Setting("EF_CONSTRUCTION", 200)})
		}
	}
	flags := flagsOf(f)
	if r.Proto >= 3 {
		addValue(r, append(pairs, pair{"flags", flags}))
		return
	}
	r.Array(2*len(pairs) + len(flags))
	addPairs(r, pairs)
	for _, flag := range flags {
		r.Simple(flag)
	}
}

func flagsOf(f *schema.Field) (flags []string) {
	for _, flag := range []struct {
		name  string
		isSet bool
	}{
		{"CASESENSITIVE", f.CaseSensitive}, {"SORTABLE", f.Sortable}, {"UNF", f.Sortable && (f.KeepsCase || f.Type == schema.Numeric)},
		{"NOSTEM", f.NoStem}, {"NOINDEX", f.NoIndex}, {"WITHSUFFIXTRIE", f.WithSuffixTrie},
		{"INDEXEMPTY", f.IndexEmpty}, {"INDEXMISSING", f.IndexMissing},
	} {
		if flag.isSet {
			flags = append(flags, flag.name)
		}
	}
	return flags
}

// settings lists what FT.CONFIG GET shows.
var settings = []struct {
	name  string
	value int64
}{
	{"CURSOR_MAX_IDLE", query.MaxCursorIdle.Milliseconds()},
	{"DEFAULT_DIALECT", 1},
	{"MAXSEARCHRESULTS", query.MaxResults},
	{"MINPREFIX", 1},
	{"TIMEOUT", indexapi.DefaultTimeout.Milliseconds()},
}

// ConfigGet is FT.CONFIG GET pattern.
func ConfigGet(_ *Session, args [][]byte, r *command.Reply) error {
	var found []pair
	for _, s := range settings {
		if command.GlobMatch(bytes.ToUpper(args[2]), []byte(s.name)) {
			found = append(found, pair{s.name, strconv.FormatInt(s.value, 10)})
		}
	}
	if r.Proto >= 3 {
		addValue(r, found)
		return nil
	}
	r.Array(len(found))
	for _, p := range found {
		addValue(r, []pair{p})
	}
	return nil
}
