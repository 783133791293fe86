package execute_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/index"
	"github.com/ringkv/ringkv/internal/kv/search/record"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

const modelFields = "$.title AS title TEXT WEIGHT 2 SORTABLE $.body AS body TEXT NOSTEM INDEXEMPTY " +
	"$.tag AS tag TAG INDEXMISSING INDEXEMPTY $.n AS n NUMERIC $.at AS at GEO " +
	"$.v[*] AS v VECTOR FLAT 6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2"

var vocabulary = strings.Fields("run runs Running runner the cat cats Cart care caring dog dogs dig a bird birds b0 b1 b2 b3")

// model writes random documents to a cluster, and remembers them.
type model struct {
	*cluster
	*rand.Rand
	documents map[string]*modelDocument
	keys      int
}

type modelDocument struct {
	naiveDocument
	isInvalid             bool
	expireAt, tagExpireAt int64
}

func (m *model) pick(choices ...string) string { return choices[m.IntN(len(choices))] }

// count returns how many values a field gets. A hash has at most one.
func (m *model) count() int {
	if m.definition.IsOfHashes() {
		return min(m.IntN(5), 1)
	}
	return []int{0, 1, 1, 1, 2, 3}[m.IntN(6)]
}

func (m *model) sentence() string {
	words := make([]string, m.IntN(6))
	for i := range words {
		words[i] = m.pick(vocabulary...)
	}
	if len(words) > 0 && m.IntN(12) == 0 {
		words[0] += strings.Repeat(" ", 32<<10) // which sends the document through the backlog
	}
	return strings.Join(words, " ")
}

// vector has few distinct elements, which makes ties, or many close ones, which need more than the codes.
func (m *model) vector() []float64 {
	v, scale := make([]float64, 4), float64(m.IntN(2))/64
	for i := range v {
		v[i] = float64(float32(float64(m.IntN(3)) + scale*m.Float64()))
	}
	return v
}

func blobOf(v []float64) string {
	var blob []byte
	for _, x := range v {
		blob = binary.LittleEndian.AppendUint32(blob, math.Float32bits(float32(x)))
	}
	return string(blob)
}

// point is often near a pole or the antimeridian.
func (m *model) point() record.Point {
	near := func(choices ...float64) float64 { return choices[m.IntN(len(choices))] + m.Float64() }
	return record.Point{Longitude: near(-179.9, 0, 179), Latitude: near(-85, 0, 60)}
}

func (m *model) newDocument(key string) *modelDocument {
	d := &modelDocument{naiveDocument: naiveDocument{key: key, strings: map[string][]string{}}, isInvalid: m.IntN(20) == 0}
	for _, field := range []string{"title", "body"} {
		for range m.count() {
			d.strings[field] = append(d.strings[field], m.sentence())
		}
	}
	for range m.count() {
		d.strings["tag"] = append(d.strings["tag"], m.pick("red", "Red", "reed", "blue", "", "t"+strconv.Itoa(m.IntN(30))))
	}
	for range m.count() {
		d.numbers = append(d.numbers, float64(m.IntN(41)-20)/2)
	}
	for range m.count() {
		d.points = append(d.points, m.point())
	}
	for range m.count() {
		d.vectors = append(d.vectors, m.vector())
	}
	return d
}

func (m *model) put(key string) {
	d := m.newDocument(key)
	points := []string{}
	for _, p := range d.points {
		points = append(points, fmt.Sprint(p.Longitude, ",", p.Latitude))
	}
	padding := strings.Repeat("x, ", []int{0, 0, 0, 0, 0, 0, 0, 7000}[m.IntN(8)]) // which puts the value in a tree
	m.documents[key] = d
	m.write("del", key)
	if !m.definition.IsOfHashes() {
		values := map[string]any{"title": d.strings["title"], "body": d.strings["body"], "tag": d.strings["tag"], "n": d.numbers, "at": points,
			"v": d.vectors, "other": strings.Fields(padding)}
		if d.isInvalid {
			values[m.pick("title", "n", "at")] = true
		}
		encoded, err := json.Marshal(values)
		require.NoError(m.t, err)
		m.write("json.set", key, "$", string(encoded))
		return
	}
	words := []string{"hset", key, "other", padding}
	for _, field := range slices.Sorted(maps.Keys(d.strings)) {
		words = append(words, field, d.strings[field][0])
	}
	for i := range points {
		words = append(words, "at", points[i])
	}
	for _, n := range d.numbers {
		words = append(words, "n", fmt.Sprint(n))
	}
	for _, v := range d.vectors {
		words = append(words, "v", blobOf(v))
	}
	if d.isInvalid {
		words = append(words, m.pick("n", "at", "v"), "wrong")
	}
	m.write(words...)
}

func (m *model) key() string { return "doc:" + strconv.Itoa(m.IntN(m.keys)) }

func (m *model) change() {
	key := m.key()
	d := m.documents[key]
	if d != nil && d.expireAt != 0 && m.now > d.expireAt {
		d = nil
	}
	switch n := m.IntN(20); {
	case n < 12:
		m.put(key)
	case n == 12:
		delete(m.documents, key)
		m.write("del", key)
	case n == 13:
		delete(m.documents, key)
		m.write("set", key, "a string")
	case n == 14:
		m.write("hset", "other:"+key, "title", "cat")
	case d == nil:
	case n == 15:
		d.expireAt = m.now + 1 + m.Int64N(20)
		m.write("pexpireat", key, fmt.Sprint(d.expireAt))
	case n == 16 && m.definition.IsOfHashes() && len(d.strings["tag"]) > 0 && d.tagExpireAt == 0:
		d.tagExpireAt = m.now + 1 + m.Int64N(20)
		m.write("hpexpireat", key, fmt.Sprint(d.tagExpireAt), "FIELDS", "1", "tag")
	case m.definition.IsOfHashes():
		m.write("hset", key, "counter", fmt.Sprint(m.Int()))
	default:
		m.write("json.set", key, "$.counter", fmt.Sprint(m.Int()))
	}
}

// visible returns the documents that a search may find, and the number that are left out for a wrong value.
func (m *model) visible() (documents []*naiveDocument, invalid int) {
	for _, key := range slices.Sorted(maps.Keys(m.documents)) {
		d := m.documents[key]
		if d.tagExpireAt != 0 && m.now > d.tagExpireAt {
			delete(d.strings, "tag")
		}
		switch {
		case d.expireAt != 0 && m.now > d.expireAt:
		case d.isInvalid:
			invalid++
		default:
			documents = append(documents, &d.naiveDocument)
		}
	}
	return documents, invalid
}

func (m *model) clause(depth int) string {
	word := func() string { return m.pick(vocabulary...) }
	switch n := m.IntN(14 + 8*min(depth, 1)); {
	case n < 3:
		return m.pick("", "@title:", "@body:", "@title|body:") + word()
	case n == 3:
		return m.pick("ca*", "run*", "*s", "*ar*", "%dog%", "%%car%%", "%x%")
	case n == 4:
		return fmt.Sprintf(`"%s %s"`, word(), word())
	case n < 7:
		return "@tag:{" + m.pick("red", "BLUE|t1", "re*", "*ed", "t*", "t7", `""`, "none") + "}"
	case n < 9:
		return fmt.Sprintf("@n:[%s %s]", m.pick("-inf", "-3", "(-3", "0", "(0", "9.5"), m.pick("+inf", "(4", "4", "0", "-9"))
	case n == 9:
		p := m.point()
		return fmt.Sprintf("@at:[%v %v %s km]", p.Longitude, p.Latitude, m.pick("30", "150", "7000"))
	case n == 10:
		return m.pick("ismissing(@tag)", `@body:""`, "*")
	case n == 11:
		return "@v:[VECTOR_RANGE " + m.pick("1", "2", "4.01") + " $v]"
	case n < 14:
		return fmt.Sprintf("(%s (%s|%s) %s)=>{$slop: %d; $inorder: %t}", word(), word(), word(), m.pick("", word()), m.IntN(3), n == 12)
	case n < 16:
		return "(" + m.clause(depth-1) + " " + m.clause(depth-1) + ")"
	case n < 19:
		return "(" + m.clause(depth-1) + " | " + m.clause(depth-1) + ")"
	case n < 21:
		return "(" + m.pick("-", "~") + m.clause(depth-1) + ")"
	}
	return "(" + m.clause(depth-1) + ")=>{$weight: 0.5}"
}

func (m *model) request() []string {
	q, sortable := m.clause(m.IntN(4)), []string{"n", "title", "body", "tag"}
	switch m.IntN(8) {
	case 0, 1:
		q, sortable = q+"=>[KNN "+m.pick("1", "5", "40")+" @v $v AS d]", append(sortable, "d", "d")
	case 2:
		q, sortable = q+" | @v:[VECTOR_RANGE 3 $v]=>{$yield_distance_as: d}", append(sortable, "d", "d", "d")
	}
	words := []string{q, "NOCONTENT", "DIALECT", "2", "PARAMS", "2", "v", blobOf(m.vector())}
	words = append(words, "LIMIT", m.pick("0", "0", "3"), m.pick("0", "2", "10", "1000"))
	if m.IntN(2) == 0 {
		words = append(words, "SORTBY", m.pick(sortable...), m.pick("ASC", "DESC"))
	}
	if m.IntN(12) == 0 {
		words = append(words, "INKEYS", "3", m.key(), m.key(), m.key())
	}
	return append(words, m.pick("WITHSCORES", "WITHSCORES", "VERBATIM"))
}

func (m *model) compareSearch() {
	words := m.request()
	job := m.job(execute.Search, words...)
	documents, _ := m.visible()
	want := (&naiveSearch{job.Request, m.definition, documents}).run()
	require.Equal(m.t, want, m.search(words...), "%q", words)
}

// compareCounts checks FT.INFO, FT.TAGVALS and an aggregation.
func (m *model) compareCounts() {
	documents, invalid := m.visible()
	tags, sum := map[string]bool{}, 0.0
	for _, d := range documents {
		for _, tag := range d.strings["tag"] {
			tags[strings.ToLower(tag)] = true
		}
		for _, n := range d.numbers {
			sum += n
		}
	}
	delete(tags, "")
	info, err := m.run(m.job(execute.Summarize))
	require.NoError(m.t, err)
	require.Equal(m.t, []int{len(documents), invalid}, []int{info.Summary.Documents, info.Summary.Failures})
	listed, err := m.run(m.job(execute.ListTags, "tag"))
	require.NoError(m.t, err)
	require.Equal(m.t, slices.Sorted(maps.Keys(tags)), listed.Tags)
	if slices.ContainsFunc(documents, func(d *naiveDocument) bool { return len(d.numbers) > 0 }) {
		m.expectTypedRows(map[string]string{"GROUPBY 0 REDUCE COUNT 0 REDUCE SUM 1 @n": fmt.Sprint(len(documents), sum)})
	}
}

// disturb does something that must not change any result, or flushes.
func (m *model) disturb() {
	p := m.partitions[m.IntN(len(m.partitions))]
	switch n := m.IntN(100); {
	case n < 50 && p.hasWork:
		m.step(p)
	case n < 60:
		m.now += 5
	case n < 64:
		m.spill(p)
	case n < 67 && len(m.partitions) < 5:
		p.bequeaths = nil
		child := m.split(p)
		for range m.IntN(30) { // which the child's index does not see
			m.change()
		}
		m.createIndex(child, p.bequeaths)
	case n == 67 && m.IntN(4) == 0:
		m.writeTo(p, "flushall")
		maps.DeleteFunc(m.documents, func(key string, _ *modelDocument) bool { return m.partitionOf(key) == p })
	case n == 68:
		p.index.Suspend()
	}
}

func TestEverySearchEqualsAScanOfAllDocuments(t *testing.T) {
	hashFields := strings.NewReplacer("$.", "", "[*]", "").Replace(modelFields)
	for _, definition := range []string{"ON HASH PREFIX 1 doc: SCHEMA " + hashFields, "ON JSON PREFIX 1 doc: SCHEMA " + modelFields} {
		t.Run(definition[3:7], func(t *testing.T) {
			t.Parallel()
			random := seeds.Rand(t)
			for round := range long.Pick(2, 40) {
				m := &model{cluster: newCluster(t, "i "+definition), Rand: random, documents: map[string]*modelDocument{}, keys: 30 + round%4*90}
				for range m.keys {
					m.change()
				}
				m.createIndex(m.partitions[0], nil)
				for i := range 250 {
					for range []int{0, 1, 2, 12}[m.IntN(4)] {
						m.change()
					}
					m.disturb()
					if m.compareSearch(); i%10 == 0 {
						m.compareCounts()
					}
				}
				for _, p := range m.partitions {
					p.index.Close()
					require.Equal(t, index.Memory{}, p.memory)
				}
			}
		})
	}
}
