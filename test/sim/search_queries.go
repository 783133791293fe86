package sim

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
)

// searchQuery is a query and its naive evaluation, which shares no code with the indexes.
type searchQuery struct {
	kind    execute.Kind
	args    []string
	matches func(document) bool
	// rank orders the results, lowest first. It is nil if they are ordered by key, or by the scores of words.
	rank  func(document) float64
	words []string
	// limit is the size of the page. A search for the nearest counts no more than that.
	limit     int
	isNearest bool
}

// searchAnswer is the result of a query. Each document of an aggregation is a row that has only its key and its group's color.
type searchAnswer struct {
	total int
	rows  []searchRow
	sums  map[string]int // of n, by color; only for an aggregation
}

type searchRow struct {
	key string
	content
	rank float64 // the sort value, the distance or the negated score
}

func compareRows(a, b searchRow) int {
	return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.key, b.key))
}

const (
	queryKinds = 6
	allRows    = 10_000
)

func randomQuery(random *rand.Rand, kind int) *searchQuery {
	q := &searchQuery{kind: execute.Search, matches: func(document) bool { return true }, limit: allRows}
	color, low := colors[random.IntN(len(colors))], random.IntN(10)
	switch kind {
	case 0:
		q.args = []string{"*"}
	case 1:
		q.args, q.matches = []string{"@color:{" + color + "}"}, func(d document) bool { return d.Color == color }
	case 2:
		q.args, q.limit = []string{fmt.Sprintf("@n:[%d %d]", low, low+12), "SORTBY", "n"}, 1+random.IntN(8)
		q.matches, q.rank = func(d document) bool { return low <= d.N && d.N <= low+12 }, func(d document) float64 { return float64(d.N) }
	case 3:
		first := random.IntN(len(vocabulary) - 1)
		q.words = vocabulary[first : first+1+random.IntN(2)]
		q.args = []string{strings.Join(q.words, "|"), "WITHSCORES"}
		q.matches = func(d document) bool {
			return slices.ContainsFunc(q.words, func(word string) bool { return strings.Contains(d.Body, word) })
		}
	case 4:
		to := [2]int{random.IntN(8), random.IntN(8)}
		q.limit, q.isNearest = 1+random.IntN(6), true
		q.args = []string{fmt.Sprintf("(-@color:{%s})=>[KNN %d @v $to AS distance]", color, q.limit), "PARAMS", "2", "to", vectorBytes(to)}
		q.matches = func(d document) bool { return d.Color != color }
		q.rank = func(d document) float64 {
			x, y := d.vector[0]-to[0], d.vector[1]-to[1]
			return float64(x*x + y*y)
		}
	default:
		q.kind, q.matches = execute.Aggregate, func(d document) bool { return d.N >= low }
		q.args = slices.Concat([]string{fmt.Sprintf("@n:[%d +inf]", low)}, strings.Fields(
			"LOAD 3 @__key @color @n GROUPBY 1 @color REDUCE TOLIST 1 @__key AS keys REDUCE COUNT 0 AS count REDUCE SUM 1 @n AS sum"))
	}
	if q.kind == execute.Search {
		fields := contentFields
		if q.isNearest {
			fields = append(slices.Clip(fields), "distance")
		}
		q.args = slices.Concat(q.args, []string{"RETURN", strconv.Itoa(len(fields))}, fields, []string{"LIMIT", "0", strconv.Itoa(q.limit)})
	}
	q.args = append(q.args, "DIALECT", "2", "TIMEOUT", strconv.FormatInt(searchTimeout.Milliseconds(), 10))
	return q
}

// decode copies an answer of the service.
func (q *searchQuery) decode(a *indexapi.Answer) searchAnswer {
	if q.kind == execute.Aggregate {
		return decodeGroups(a.Rows)
	}
	got := searchAnswer{total: a.Total}
	for _, d := range a.Documents {
		row := searchRow{key: string(d.Key)}
		for _, f := range d.Fields {
			if row.set(string(f.Name), string(f.Value)); string(f.Name) == "distance" {
				row.rank, _ = strconv.ParseFloat(string(f.Value), 64) // the comparison reveals an error
			}
		}
		if q.words != nil {
			row.rank = -d.Score
		} else if q.rank != nil && !q.isNearest {
			row.rank = float64(row.N)
		}
		got.rows = append(got.rows, row)
	}
	return got
}

func decodeGroups(groups []execute.Row) searchAnswer {
	got := searchAnswer{sums: map[string]int{}}
	for _, group := range groups {
		cells := map[string][][]byte{}
		for _, c := range group.Cells() {
			cells[string(c.Name)] = c.Texts
		}
		text := func(name string) string { return string(slices.Concat(cells[name]...)) }
		count, _ := strconv.Atoi(text("count")) // the comparison reveals an error
		got.total += count
		got.sums[text("color")], _ = strconv.Atoi(text("sum"))
		for _, key := range cells["keys"] {
			got.rows = append(got.rows, searchRow{key: string(key), content: content{Color: text("color")}})
		}
	}
	slices.SortFunc(got.rows, compareRows)
	return got
}

// rowOf returns the row of a document, without a score. It returns false if the document does not exist or match.
func (q *searchQuery) rowOf(key string, d document) (searchRow, bool) {
	row := searchRow{key: key, content: d.content}
	if q.kind == execute.Aggregate {
		row.content = content{Color: d.Color}
	}
	if q.rank != nil {
		row.rank = q.rank(d)
	}
	return row, d.exists() && q.matches(d)
}

// evaluate returns the only correct answer for the documents of an index.
func (q *searchQuery) evaluate(documents map[string]document) (want searchAnswer) {
	want.sums = map[string]int{}
	for key, d := range documents {
		if row, matches := q.rowOf(key, d); matches {
			if q.words != nil {
				row.rank = -bm25(q.words, d, documents)
			}
			if want.rows = append(want.rows, row); q.kind == execute.Aggregate {
				want.sums[d.Color] += d.N
			}
		}
	}
	slices.SortFunc(want.rows, compareRows)
	want.total, want.rows = q.totalOf(len(want.rows)), want.rows[:min(len(want.rows), q.limit)]
	return want
}

func (q *searchQuery) totalOf(matches int) int {
	if q.isNearest {
		return min(matches, q.limit)
	}
	return matches
}

func (a searchAnswer) equals(b searchAnswer) bool {
	return a.total == b.total && slices.Equal(a.rows, b.rows) && maps.Equal(a.sums, b.sums)
}

// bm25 returns the score of a document. The conversions keep the compiler from fusing operations, which would change the last bit.
func bm25(words []string, of document, documents map[string]document) (score float64) {
	const k1, b = 1.2, 0.75
	for _, word := range words {
		with, length := 0.0, 0
		for _, d := range documents {
			if length += len(strings.Fields(d.Body)); strings.Contains(d.Body, word) {
				with++
			}
		}
		all, frequency := float64(len(documents)), float64(strings.Count(of.Body, word))
		damping := float64(k1 * (1 - b + float64(b*(float64(len(strings.Fields(of.Body)))/(float64(length)/all)))))
		score += float64(math.Log1p((all-with+0.5)/(with+0.5)) * (frequency * (k1 + 1) / (frequency + damping)))
	}
	return score
}

// explain returns an error unless some choice among the possible states of each key explains that key's part in an answer.
func (q *searchQuery) explain(got searchAnswer, possible map[string][]document) error {
	returned := map[string]searchRow{}
	for _, row := range got.rows {
		if _, isRepeated := returned[row.key]; isRepeated || possible[row.key] == nil {
			return fmt.Errorf("%s is repeated, or not in the index", row.key)
		}
		if q.words != nil {
			row.rank = 0 // a score depends on all other keys
		}
		returned[row.key] = row
	}
	least, most := 0, 0
	for _, key := range slices.Sorted(maps.Keys(possible)) {
		has, isReturned := returned[key]
		matching, isExplained := 0, false
		for _, d := range possible[key] {
			row, matches := q.rowOf(key, d)
			if matches {
				matching++
			}
			isAfterPage := len(got.rows) == q.limit && compareRows(row, got.rows[q.limit-1]) > 0
			isExplained = isExplained || isReturned && matches && row == has || !isReturned && (!matches || isAfterPage)
		}
		if !isExplained {
			return fmt.Errorf("%s (returned: %t) can only have been one of %+v", key, isReturned, possible[key])
		}
		least, most = least+matching/len(possible[key]), most+min(matching, 1)
	}
	switch {
	case !slices.IsSortedFunc(got.rows, compareRows):
		return errors.New("the rows are out of order")
	case got.total < q.totalOf(least) || got.total > q.totalOf(most) || len(got.rows) != min(got.total, q.limit):
		return fmt.Errorf("the total does not fit the rows, or the %d to %d matches", least, most)
	}
	return nil
}
