package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/respclient"
)

// documentWriter is the only client that writes its keys. A write with an unknown outcome could still take effect after later ones, so the
// writer then leaves those keys alone and takes new ones.
type documentWriter struct {
	*searchLoad
	random *rand.Rand
	places []documentPlace
}

// documentPlace is a key in use, and its value.
type documentPlace struct {
	key documentKey
	document
}

const (
	placesPerWriter = 12
	maxChases       = 16
	// maxDocumentTTL is short enough for all expiry to be over during a quiet period.
	maxDocumentTTL = 400 * time.Millisecond
)

func (s *searchLoad) startWriter(number int) {
	wr := &documentWriter{searchLoad: s, random: s.w.random(fmt.Sprint("document writer ", number))}
	for i := range placesPerWriter {
		wr.places = append(wr.places, wr.newPlace(i))
	}
	wr.scheduleNext()
}

// newPlace returns an unused key. A third are in the other database.
func (wr *documentWriter) newPlace(i int) documentPlace {
	k := documentKey{name: fmt.Sprintf("%s%d:%d", prefixOf(i%2 == 0), wr.random.IntN(3), len(wr.keys))}
	if i%3 == 0 {
		k.database = otherDatabase
	}
	wr.keys, wr.documents[k] = append(wr.keys, k), newTimeline[document]()
	return documentPlace{key: k}
}

func (wr *documentWriter) scheduleNext() {
	wr.w.after(between(wr.random, time.Millisecond, 60*time.Millisecond), nil, wr.next)
}

func (wr *documentWriter) next() {
	p := wr.anyProcess(wr.random)
	if wr.w.clients.stopped {
		return
	}
	if p == nil || wr.isQuiet() {
		wr.scheduleNext()
		return
	}
	e, when, isOver := wr.newEdit(), &interval{wr.w.now, never}, false
	for i, k := range e.keys {
		wr.documents[k].add(e.results[i], when)
	}
	if len(e.keys) > 1 && wr.random.IntN(4) == 0 {
		wr.chase(e.keys, maxChases, &isOver)
	}
	p.sendPipeline(e.pipeline(wr.random), between(wr.random, 100*time.Millisecond, time.Second), func(reply *respclient.Reply) {
		if isOver = true; reply == nil {
			wr.w.logf("%q has timed out", e.commands)
			wr.abandon(e)
			return
		}
		wr.w.logf("%q returned %v", e.commands, reply.Err())
		switch code, _, _ := strings.Cut(string(reply.Text), " "); {
		case reply.Err() != nil && code == command.UnknownResult:
			wr.abandon(e)
		case reply.Err() != nil && code == "ERR", slices.ContainsFunc(reply.Elements, func(r respclient.Reply) bool { return r.Err() != nil }):
			wr.w.fail("%q returned %s", e.commands, describeReply(reply))
		case reply.Err() != nil:
			when.earliest = never
			wr.scheduleNext()
		default:
			for i, k := range e.keys {
				wr.places[wr.placeOf(k)].document = e.results[i]
			}
			when.latest = wr.w.now
			wr.result.Writes++
			if p := wr.anyProcess(wr.random); p != nil && wr.random.IntN(3) == 0 { // while followers lag
				wr.search(p, wr.indexOf(e.keys[0]), randomQuery(wr.random, wr.random.IntN(queryKinds)), func() {})
			}
			wr.scheduleNext()
		}
	})
}

// chase searches for the keys of a transaction in turn and without pause, to meet the moment at which only some partitions have applied it.
func (wr *documentWriter) chase(keys []documentKey, left int, isOver *bool) {
	if p := wr.anyProcess(wr.random); p != nil && left > 0 && !*isOver {
		wr.search(p, wr.indexOf(keys[left%len(keys)]), randomQuery(wr.random, 0), func() { wr.chase(keys, left-1, isOver) })
	}
}

func (wr *documentWriter) indexOf(k documentKey) *searchIndex {
	return wr.indexes[slices.IndexFunc(wr.indexes, func(x *searchIndex) bool {
		return x.database == k.database && strings.HasPrefix(k.name, prefixOf(x.isJSON))
	})]
}

func (wr *documentWriter) placeOf(k documentKey) int {
	return slices.IndexFunc(wr.places, func(p documentPlace) bool { return p.key == k })
}

// newEdit returns a write of one key or several.
func (wr *documentWriter) newEdit() *edit {
	e, unused := &edit{}, wr.random.Perm(len(wr.places))
	for range []int{1, 1, 2, 3}[wr.random.IntN(4)] {
		at := wr.places[unused[0]]
		unused = unused[1:]
		wr.lastID++
		// Some keys have the wrong type for their prefix.
		fresh := randomDocument(wr.random, wr.lastID, strings.HasPrefix(at.key.name, prefixOf(true)) != (wr.random.IntN(12) == 0))
		other := slices.IndexFunc(unused, func(i int) bool {
			return wr.places[i].key.database == at.key.database && wr.places[i].key.name[0] == at.key.name[0]
		})
		switch choice := wr.random.IntN(10); {
		case choice < 2 || !at.exists() || at.expires():
			e.replace(at.key, at.document, fresh)
		case choice == 2:
			e.run("DEL", at.key)
			e.expect(at.key, document{})
		case choice == 3 && other >= 0:
			e.rename(at.key, wr.places[unused[other]].key, at.document)
			unused = slices.Delete(unused, other, other+1)
		default:
			e.update(wr.random, at.key, at.document, fresh, wr.w.trueTime().Add(between(wr.random, 0, maxDocumentTTL)).UnixMilli())
		}
	}
	return e
}

// abandon replaces the keys of a write with an unknown outcome.
func (wr *documentWriter) abandon(e *edit) {
	for _, k := range e.keys {
		i := wr.placeOf(k)
		wr.settle(k, wr.places[i].document)
		wr.places[i] = wr.newPlace(i)
	}
	wr.scheduleNext()
}

// settle keeps reading an abandoned key without an index, to find out whether and when its last write has taken effect.
func (s *searchLoad) settle(k documentKey, before document) {
	retry := func() { s.w.after(time.Second, nil, func() { s.settle(k, before) }) }
	p, began := s.anyProcess(s.w.random("settle")), s.w.now
	if p == nil {
		retry()
		return
	}
	p.sendPipeline(readPipeline(k), time.Second, func(reply *respclient.Reply) {
		if reply == nil || reply.Err() != nil {
			retry()
			return
		}
		got, err := parseRead(reply)
		fits := func(d document) bool {
			return slices.ContainsFunc(d.appearances(s.clockBounds(began)), func(d document) bool { return d.content == got })
		}
		switch last := (*s.documents[k])[len(*s.documents[k])-1]; {
		case err != nil || !fits(before) && !fits(last.value):
			s.w.fail("%v is %s, which is neither %+v nor %+v", k, describeReply(reply), before, last.value)
		case !fits(before):
			last.latest = min(last.latest, s.w.now)
		case !fits(last.value):
			last.earliest = max(last.earliest, began)
			fallthrough
		default:
			retry()
		}
	})
}

func describeReply(reply *respclient.Reply) string {
	var text strings.Builder
	reply.Format(&text)
	return text.String()
}
