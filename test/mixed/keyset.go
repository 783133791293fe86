package mixed

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"github.com/ringkv/ringkv/test/history"
)

// keyType is the type of a key's value. A key never changes its type.
type keyType string

const (
	stringKey   keyType = "str"
	counterKey  keyType = "num"
	listKey     keyType = "list"
	setKey      keyType = "set"
	streamKey   keyType = "stream"
	documentKey keyType = "doc"
)

const keyCount = 12

// keyTypes are the types of a key set's keys. The keys of one type are adjacent.
var keyTypes = [keyCount]keyType{
	stringKey, stringKey, stringKey, counterKey, counterKey, listKey, listKey, setKey, setKey, streamKey, documentKey, documentKey,
}

// isKey reports whether word is a key. Only key names have a colon, and each ends with the key's index in hexadecimal.
func isKey(word string) bool { return strings.Contains(word, ":") }
func indexOf(key string) int { return strings.IndexByte("0123456789abcdef", key[len(key)-1]) }

// A key set is retired after maxOperations operations or maxUnknown writes with an unknown outcome, each of which
// multiplies the search space.
const (
	maxOperations = 150
	maxUnknown    = 2
)

// KeySet is a few keys, and the history of the operations on them. It is safe for concurrent use.
type KeySet struct {
	names   [keyCount]string
	profile profile

	mu         sync.Mutex
	operations []*operation
	unknown    int
}

// newKeySet spreads its keys over one, two or three hash tags, or gives each key a slot of its own.
func newKeySet(name string, random *rand.Rand, documents bool) *KeySet {
	s := &KeySet{profile: newProfile(random, documents)}
	tags := []int{1, 2, 2, 3, 0}[random.IntN(5)]
	for i, t := range keyTypes {
		prefix := name
		if tags > 0 {
			prefix = fmt.Sprintf("{%s%c}", name, 'a'+rune(random.IntN(tags)))
		}
		s.names[i] = fmt.Sprintf("%s:%s%x", prefix, t, i)
	}
	return s
}

// Keys returns the names of the keys.
func (s *KeySet) Keys() []string { return s.names[:] }

// ReadBack returns a request that reads all keys in one transaction, except for unused documents, which the server may not support.
func (s *KeySet) ReadBack(client int) *Request {
	o := &operation{client: client, multi: true}
	for i, key := range s.names {
		if keyTypes[i] != documentKey || slices.Contains(s.profile.keys, i) {
			o.calls = append(o.calls, &call{commands: [][]string{readAll(keyTypes[i], key)}})
		}
	}
	return &Request{set: s, pipelines: [][]*operation{{o}}}
}

func (s *KeySet) record(operations []*operation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.operations = append(s.operations, operations...)
	for _, o := range operations {
		if o.outcome == history.Unknown && o.writes() {
			s.unknown++
		}
	}
}

func (s *KeySet) full() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.operations) >= maxOperations || s.unknown >= maxUnknown
}

// Clients is the number of clients of a workload. They are numbered from 0, and each has one request in flight at a
// time.
const Clients = 5

// Workload generates requests on its current key set. The zero value is ready to use, and it is safe for concurrent
// use.
type Workload struct {
	// ForRedis7 omits the commands that Redis 7.0 lacks.
	ForRedis7 bool
	// Documents lets new key sets use JSON documents.
	Documents bool
	// ReadsOwnWrites ends half of the pipelines with a write and a read of the same key, which show at once if they change places.
	ReadsOwnWrites bool

	mu       sync.Mutex
	sets     []*KeySet // the last one is current
	setCount int       // key sets created so far
	serial   int       // makes written values unique
}

// Next generates a client's next request.
func (w *Workload) Next(client int, random *rand.Rand) *Request {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.sets) == 0 || w.sets[len(w.sets)-1].full() {
		w.setCount++
		w.sets = append(w.sets, newKeySet(fmt.Sprintf("m%d", w.setCount), random, w.Documents))
	}
	set := w.sets[len(w.sets)-1]
	g := generator{set: set, client: client, random: random, serial: &w.serial, forRedis7: w.ForRedis7, readsOwnWrites: w.ReadsOwnWrites}
	return &Request{set: set, pipelines: g.request()}
}

// Drain returns the key sets so far. Later requests use new ones.
func (w *Workload) Drain() []*KeySet {
	w.mu.Lock()
	defer w.mu.Unlock()
	sets := w.sets
	w.sets = nil
	return sets
}
