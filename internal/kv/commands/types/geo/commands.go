package geo

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// GEOADD key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]
func add(c *command.Context, args [][]byte, r *command.Reply) {
	var onlyNew, onlyExisting, countChanged bool
	triples := args[2:]
	for ; len(triples) > 0; triples = triples[1:] {
		if command.Is(triples[0], "NX") {
			onlyNew = true
		} else if command.Is(triples[0], "XX") {
			onlyExisting = true
		} else if command.Is(triples[0], "CH") {
			countChanged = true
		} else {
			break
		}
	}
	if len(triples) == 0 || len(triples)%3 != 0 || onlyNew && onlyExisting {
		r.Error(command.ErrSyntax)
		return
	}
	scores := make([]float64, 0, len(triples)/3)
	for i := 0; i < len(triples); i += 3 {
		p, ok := pointArgs(triples[i:], r)
		if !ok {
			return
		}
		scores = append(scores, float64(p.score(maxLatitude)))
	}
	set, ok := c.SortedSet(args[1], r)
	if !ok || !r.HasRoom(set.Len(), len(scores)) {
		return
	}
	before, changed := set.Len(), 0
	for i, score := range scores {
		if set.Update(triples[3*i+2], func(_ float64, exists bool) (float64, bool) {
			return score, exists && !onlyNew || !exists && !onlyExisting
		}) {
			changed++
		}
	}
	set.Save()
	if !countChanged {
		changed = set.Len() - before
	}
	r.Int(int64(changed))
}

// addCoordinate appends a number with up to 17 decimal places.
func addCoordinate(r *command.Reply, f float64) {
	text := strconv.AppendFloat(make([]byte, 0, 32), f, 'f', 17, 64)
	for text[len(text)-1] == '0' {
		text = text[:len(text)-1]
	}
	if text[len(text)-1] == '.' {
		text = text[:len(text)-1]
	}
	if r.Proto < 3 {
		r.Bulk(text)
		return
	}
	r.Raw(slices.Concat([]byte(","), text, []byte("\r\n")))
}

func addPoint(r *command.Reply, p point) {
	r.Array(2)
	addCoordinate(r, p.longitude)
	addCoordinate(r, p.latitude)
}

func addDistance(r *command.Reply, meters float64, u unit) {
	var buf [32]byte
	r.Bulk(strconv.AppendFloat(buf[:0], meters/float64(u), 'f', 4, 64))
}

// GEOPOS key [member [member ...]]
func positions(c *command.Context, args [][]byte, r *command.Reply) {
	set, ok := c.SortedSet(args[1], r)
	if !ok {
		return
	}
	r.Array(len(args) - 2)
	for _, member := range args[2:] {
		if score, exists := set.Score(member); exists {
			addPoint(r, pointOf(score))
		} else {
			r.NullArray()
		}
	}
}

// GEOHASH key [member [member ...]]
func hashes(c *command.Context, args [][]byte, r *command.Reply) {
	set, ok := c.SortedSet(args[1], r)
	if !ok {
		return
	}
	r.Array(len(args) - 2)
	for _, member := range args[2:] {
		if score, exists := set.Score(member); exists {
			r.Bulk(pointOf(score).geohash())
		} else {
			r.Null()
		}
	}
}

// GEODIST key member1 member2 [M | KM | FT | MI]
func distanceBetween(c *command.Context, args [][]byte, r *command.Reply) {
	u := unit(1)
	switch {
	case len(args) > 5:
		r.Error(command.ErrSyntax)
		return
	case len(args) == 5:
		var ok bool
		if u, ok = unitArg(args[4], r); !ok {
			return
		}
	}
	set, ok := c.SortedSet(args[1], r)
	if !ok {
		return
	}
	a, exists := set.Score(args[2])
	b, otherExists := set.Score(args[3])
	if !exists || !otherExists {
		r.Null()
		return
	}
	addDistance(r, distance(pointOf(a), pointOf(b)), u)
}

// GEOSEARCH key FROM... BY... [options]
func geoSearch(c *command.Context, args [][]byte, r *command.Reply) {
	var s search
	if set, ok := c.SortedSet(args[1], r); ok && s.parse(args[2:], searchSyntax{name: "GEOSEARCH", hasShapeOptions: true}, r) {
		s.run(c, &set, r)
	}
}

// GEOSEARCHSTORE destination source FROM... BY... [options]
func geoSearchStore(c *command.Context, args [][]byte, r *command.Reply) {
	search{}.searchAndStore(c, args, r)
}

func (s search) searchAndStore(c *command.Context, args [][]byte, r *command.Reply) {
	s.store = args[1]
	if set, ok := c.SortedSet(args[2], r); ok &&
		s.parse(args[3:], searchSyntax{name: "GEOSEARCHSTORE", hasShapeOptions: true, hasDestination: true}, r) {
		s.run(c, &set, r)
	}
}

// GEORADIUS key longitude latitude radius unit [options]
func geoRadius(stores bool) func(c *command.Context, args [][]byte, r *command.Reply) {
	return search{mayStore: stores}.aroundPoint
}

func (s search) aroundPoint(c *command.Context, args [][]byte, r *command.Reply) {
	set, ok := c.SortedSet(args[1], r)
	if !ok {
		return
	}
	s.center, ok = pointArgs(args[2:], r)
	if ok && s.parseRadius(args[4:], r) && s.parse(args[6:], searchSyntax{name: "STORE option in GEORADIUS", hasStoreOption: s.mayStore}, r) {
		s.run(c, &set, r)
	}
}

// GEORADIUSBYMEMBER key member radius unit [options]
func geoRadiusByMember(stores bool) func(c *command.Context, args [][]byte, r *command.Reply) {
	return search{mayStore: stores}.aroundMember
}

func (s search) aroundMember(c *command.Context, args [][]byte, r *command.Reply) {
	s.member = args[2]
	if set, ok := c.SortedSet(args[1], r); ok && s.parseRadius(args[3:], r) &&
		s.parse(args[5:], searchSyntax{name: "STORE option in GEORADIUS", hasStoreOption: s.mayStore}, r) {
		s.run(c, &set, r)
	}
}

// run executes the search, and replies with or stores the result.
func (s *search) run(c *command.Context, set *keyspace.SortedSet, r *command.Reply) {
	var found []match
	if set.Len() > 0 {
		if s.member != nil {
			score, exists := set.Score(s.member)
			if !exists {
				r.Error("ERR could not decode requested zset member")
				return
			}
			s.center = pointOf(score)
		}
		if s.cost != nil {
			s.cost.Memory = s.memory(set)
			return
		}
		var ok bool
		found, ok = s.matches(c, set, r)
		defer r.ReleaseWork()
		if !ok {
			return
		}
		found = s.order(found)
	}
	if s.cost != nil {
		return
	}
	if s.store != nil {
		s.storeResult(c, found, r)
		return
	}
	s.reply(found, r)
}

// fewMembers is the number of matches up to which their memory is not counted.
const fewMembers = 10_000

// matches returns the members in the area, and reserves their memory. If it returns false, it has written an error, or the command must
// be offloaded.
func (s *search) matches(c *command.Context, set *keyspace.SortedSet, r *command.Reply) (found []match, ok bool) {
	limit := math.MaxInt
	if s.any {
		limit = int(s.limit)
	}
	found = s.find(c, set, min(limit, fewMembers))
	if len(found) == fewMembers && limit > fewMembers {
		bytes := s.memory(set)
		if !r.ReserveWork(bytes, bytes) {
			r.Error(command.ErrNoWorkingMemory)
			return nil, false
		}
		found = s.find(c, set, limit)
	}
	return found, !c.ShouldOffload(0)
}

// memory estimates the working memory of the search.
func (s *search) memory(set *keyspace.SortedSet) int64 {
	if set.Len() < fewMembers {
		return 0
	}
	if s.any {
		return min(s.candidates(set), s.limit) * matchBytes
	}
	return s.candidates(set) * matchBytes
}

// costOf returns the Spec.Cost of a write, which it runs only until the area is known.
func costOf(run func(search, *command.Context, [][]byte, *command.Reply)) func(*store.Store, [][]byte) command.Cost {
	return func(st *store.Store, args [][]byte) (cost command.Cost) {
		run(search{mayStore: true, cost: &cost}, &command.Context{Store: st}, args, new(command.Reply))
		return cost
	}
}

// order puts matches in the order of the reply, and truncates them to the limit.
func (s *search) order(found []match) []match {
	if !s.sorted && (s.limit == 0 || s.any) {
		s.rankByCell(found)
	} else {
		s.rankByDistance(found)
	}
	return command.SortFirst(found, int(cmp.Or(s.limit, math.MaxInt)), compareMatches)
}

func (s *search) rankByDistance(found []match) {
	sign := 1.0
	if s.descending {
		sign = -1
	}
	for i := range found {
		found[i].rank = sign * found[i].meters
	}
}

func (s *search) reply(found []match, r *command.Reply) {
	fields := 1
	for _, with := range []bool{s.withDistance, s.withHash, s.withCoordinates} {
		if with {
			fields++
		}
	}
	from := len(r.Buf)
	r.Array(len(found))
	for _, p := range found {
		if fields > 1 {
			r.Array(fields)
		}
		r.Bulk(p.member)
		if s.withDistance {
			addDistance(r, p.meters, s.unit)
		}
		if s.withHash {
			r.Int(int64(p.score))
		}
		if s.withCoordinates {
			addPoint(r, pointOf(p.score))
		}
		if !r.Fits(from, "ask for fewer members with COUNT, or for a smaller area") {
			return
		}
	}
}

// storeResult replaces the destination key with a sorted set of the matches.
func (s *search) storeResult(c *command.Context, found []match, r *command.Reply) {
	result := keyspace.OpenSortedSet(c.Store, s.store, store.Item{})
	for _, p := range found {
		score := p.score
		if s.storeDistances {
			score = p.meters / float64(s.unit)
		}
		result.Put(p.member, score)
	}
	if len(found) == 0 && c.Head(s.store).Exists() {
		c.Store.Delete(s.store)
	}
	result.Save()
	r.Int(int64(len(found)))
}
