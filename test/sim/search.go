package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// searchLoad is the workload of Config.Search. Writers change hashes and JSON documents, administrators drop and redefine their indexes,
// and every search is compared with a naive evaluation. Each key's part in an answer must be explained by a state that the key may have
// had during the search. If no key had more than one, the whole answer must be equal, with its order and scores.
type searchLoad struct {
	w         *world
	indexes   []*searchIndex
	keys      []documentKey // in the order of their creation
	documents map[documentKey]*timeline[document]
	lastID    int
	searches  []*searchRecord // in the order in which they began
	result    SearchResult
}

// SearchResult is what a run with searches has exercised.
type SearchResult struct {
	// Writes and Changes count the acknowledged writes of documents and of definitions.
	Writes, Changes int
	// Answered counts the searches that have returned documents or that there is no index, and Exact those that had one correct answer.
	Answered, Exact, Failed int
}

// searchIndex is the name of an index, which one administrator keeps changing.
type searchIndex struct {
	database    int
	isJSON      bool
	definitions *timeline[*schema.Definition] // nil while it is dropped
}

func prefixOf(isJSON bool) string {
	if isJSON {
		return "j:"
	}
	return "h:"
}

func (x *searchIndex) name() string { return prefixOf(x.isJSON) + "index" }

func (x *searchIndex) caller() *indexapi.Caller {
	return &indexapi.Caller{Database: x.database, Authorize: func(*schema.Definition) error { return nil }}
}

// searchRecord is a search. The checks run at the end, when more is known about the writes with an unknown outcome.
type searchRecord struct {
	p            *process
	index        *searchIndex
	query        *searchQuery
	began, ended int64 // ended is 0 until it returns
	low, high    int64 // bounds on the clocks that it may have used, in Unix milliseconds

	err        error
	definition *schema.Definition
	answer     searchAnswer
}

const (
	otherDatabase = 3
	searchTimeout = 3 * time.Second
	// The writers pause for quietPeriod at the end of every searchCycle.
	searchCycle, quietPeriod = 4 * time.Second, time.Second
)

func (w *world) startSearches() {
	s := &searchLoad{w: w, documents: map[documentKey]*timeline[document]{}}
	w.searches = s
	for i := range 4 {
		s.indexes = append(s.indexes, &searchIndex{i / 2 * otherDatabase, i%2 == 0, newTimeline[*schema.Definition]()})
		s.nextChange(s.indexes[i], w.random(fmt.Sprint("index administrator ", i)), true)
		s.startWriter(i)
	}
	s.nextSearch(w.random("searches"))
}

func (s *searchLoad) isQuiet() bool {
	return time.Duration(s.w.now)%searchCycle >= searchCycle-quietPeriod
}

// anyProcess returns the process of a random machine, or nil if that is down or has not joined the cluster.
func (s *searchLoad) anyProcess(random *rand.Rand) *process {
	p := s.w.machines[random.IntN(len(s.w.machines))].process
	if p != nil && p.node != nil && p.node.Map() != nil {
		return p
	}
	return nil
}

// clockBounds returns the range of the times that a read which ends now may have used. A search extrapolates with a clock that drifts.
func (s *searchLoad) clockBounds(began int64) (low, high int64) {
	return epoch + began/1e6 + s.w.minClockOffset, s.w.maxWallMillis() + (s.w.now-began)/20/1e6
}

// define returns one of a few definitions, which differ in their prefixes.
func (x *searchIndex) define(random *rand.Rand) (*schema.Definition, error) {
	text := "ON HASH PREFIX %s SCHEMA color TAG n NUMERIC body TEXT v"
	if x.isJSON {
		text = "ON JSON PREFIX %s SCHEMA $.id AS id NUMERIC $.color AS color TAG $.n AS n NUMERIC SORTABLE $.body AS body TEXT $.v AS v"
	}
	prefixes := strings.ReplaceAll([]string{"1 *", "1 *", "2 *0 *1", "2 *1 *2"}[random.IntN(4)], "*", prefixOf(x.isJSON))
	text = x.name() + " " + fmt.Sprintf(text, prefixes) + " VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"
	return schema.Parse(x.database, bytesOf(strings.Fields(text)))
}

// nextChange drops or defines an index. A change with an unknown outcome cannot take effect after a later one, because it names the version
// of the catalog that it replaces.
func (s *searchLoad) nextChange(x *searchIndex, random *rand.Rand, isMissing bool) {
	w, p := s.w, s.anyProcess(random)
	again := func(isMissing bool) {
		pause := between(random, time.Millisecond, 5*time.Second)
		if isMissing {
			pause /= 20
		}
		w.after(pause, nil, func() { s.nextChange(x, random, isMissing) })
	}
	d, err := x.define(random)
	switch {
	case err != nil:
		w.fail("the definition of %s: %v", x.name(), err)
		return
	case w.clients.stopped && !isMissing:
		return
	case p == nil:
		again(isMissing)
		return
	case !isMissing && random.IntN(2) == 0:
		d = nil
	}
	change, hasReturned := &interval{w.now, never}, false
	x.definitions.add(d, change)
	s.runBlocking(p, func() {
		err := p.node.Indexes().Change(x.caller(), func(c schema.Catalog) (schema.Catalog, error) {
			if d != nil {
				return c.Replace(d), nil
			}
			return c.Drop(&schema.Definition{Name: x.name()}), nil
		})
		w.logf("%s has changed %s of database %d (dropped: %t): %v", p.m.name, x.name(), x.database, d == nil, err)
		switch hasReturned = true; {
		case p.m.fs.Stopped():
		case err == nil:
			change.latest = w.now
			s.result.Changes++
		case !strings.HasPrefix(err.Error(), command.UnknownResult):
			change.earliest = never
		}
	})
	var await func()
	await = func() {
		if hasReturned || p.dead {
			again(d == nil || change.latest == never)
		} else {
			w.after(10*time.Millisecond, nil, await)
		}
	}
	await()
}

// runBlocking runs fn as a task of p. Unlike Background, it starts at once.
func (s *searchLoad) runBlocking(p *process, fn func()) { s.w.after(0, p, func() { p.startTask(fn) }) }

func (s *searchLoad) nextSearch(random *rand.Rand) {
	if s.w.clients.stopped {
		return
	}
	if p := s.anyProcess(random); p != nil {
		s.search(p, s.indexes[random.IntN(len(s.indexes))], randomQuery(random, random.IntN(queryKinds)), func() {})
	}
	s.w.after(between(random, time.Millisecond, 50*time.Millisecond), nil, func() { s.nextSearch(random) })
}

// search starts a search, and calls done if that returns.
func (s *searchLoad) search(p *process, x *searchIndex, q *searchQuery, done func()) {
	s.runBlocking(p, func() {
		r := &searchRecord{p: p, index: x, query: q, began: s.w.now}
		s.searches = append(s.searches, r)
		r.err = p.node.Indexes().Run(x.caller(), q.kind, x.name(), bytesOf(q.args), func(a *indexapi.Answer) {
			r.definition, r.answer = a.Definition, q.decode(a)
		})
		if p.m.fs.Stopped() {
			r.err = errDown
		}
		r.ended = s.w.now
		r.low, r.high = s.clockBounds(r.began)
		s.w.addToTrace(uint64(r.ended), uint64(r.answer.total))
		s.w.logf("%v", r)
		done()
	})
}

func (r *searchRecord) String() string {
	return fmt.Sprintf("the search %q of %s in database %d on %s from %v to %v returned %+v, error %v", r.query.args, r.index.name(),
		r.index.database, r.p.m.name, time.Duration(r.began), time.Duration(r.ended), r.answer, r.err)
}

// searchFinally runs every kind of query on every index of the healed cluster, where none may fail.
func (s *searchLoad) searchFinally() {
	if s == nil {
		return
	}
	first, random := len(s.searches), s.w.random("final searches")
	for _, x := range s.indexes {
		for kind := range queryKinds {
			if p := s.anyProcess(random); p != nil && !p.m.leaving {
				s.search(p, x, randomQuery(random, kind), func() {})
			}
		}
	}
	s.w.runUntil(s.w.now + int64(searchTimeout))
	for _, r := range s.searches[first:] {
		if r.ended == 0 || r.err != nil {
			s.w.fail("in the healed cluster, %v", r)
		}
	}
}

func (s *searchLoad) check() {
	for i := 0; s != nil && i < len(s.searches) && s.w.failure == nil; i++ {
		switch r := s.searches[i]; {
		case r.ended == 0 && !r.p.dead:
			s.w.fail("%s never answered the search that it received at %v", r.p.m.name, time.Duration(r.began))
		case r.ended == 0 || r.err != nil && !errors.Is(r.err, indexapi.ErrNoIndex):
			s.result.Failed++
		default:
			s.result.Answered++
			if err := errors.Join(r.checkDefinition(), s.checkAnswer(r)); err != nil {
				s.w.fail("%v:\n%v", r, err)
			}
		}
	}
}

// checkDefinition checks that the search has used a definition that was current at some time during it.
func (r *searchRecord) checkDefinition() error {
	if !r.index.definitions.observe(r.began, r.ended, func(d *schema.Definition) bool {
		return d == r.definition || d != nil && r.definition != nil && d.Encoded() == r.definition.Encoded()
	}) {
		return errors.New("its definition, or the lack of one, is out of date or was rejected")
	}
	return nil
}

func (s *searchLoad) checkAnswer(r *searchRecord) error {
	if r.definition == nil {
		return nil
	}
	possible, certain, isExact := map[string][]document{}, map[string]document{}, true
	for _, k := range s.keys {
		hasPrefix := func(prefix string) bool { return strings.HasPrefix(k.name, prefix) }
		if k.database != r.index.database || !slices.ContainsFunc(r.definition.Prefixes, hasPrefix) {
			continue
		}
		var states []document
		for _, write := range s.documents[k].during(r.began, r.ended) {
			for _, d := range write.value.appearances(r.low, r.high) {
				if d.expiresAt, d.colorExpiresAt = 0, 0; d.isJSON != r.index.isJSON {
					d = document{}
				}
				if !slices.Contains(states, d) {
					states = append(states, d)
				}
			}
		}
		if possible[k.name], isExact = states, isExact && len(states) == 1; states[0].exists() {
			certain[k.name] = states[0]
		}
	}
	if err := r.query.explain(r.answer, possible); err != nil {
		return err
	}
	for _, row := range r.answer.rows {
		s.documents[documentKey{r.index.database, row.key}].observe(r.began, r.ended, func(d document) bool {
			return row.ID == 0 || row.ID == d.ID // an aggregation has no IDs
		})
	}
	if !isExact {
		return nil
	}
	s.result.Exact++
	if want := r.query.evaluate(certain); !r.answer.equals(want) {
		return fmt.Errorf("a naive evaluation returns %+v", want)
	}
	return nil
}

func (s *searchLoad) summary() SearchResult {
	if s == nil {
		return SearchResult{}
	}
	return s.result
}
