package store

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// These limits decide which writes are executed, so a change needs a new batch format.
const (
	// RequestTTL is the longest time for which a store remembers a request.
	RequestTTL = 24 * time.Hour
	// MinRequestTTL is the shortest, unless more than MaxRequests requests follow within it. Until then, a store remembers more than
	// UsualRequests.
	MinRequestTTL = 5 * time.Minute
	UsualRequests = 250_000
	MaxRequests   = 8_000_000

	// A run is forgotten as a whole, so it must not span much time. A large one spans less, so that the memory of a burst returns soon.
	smallRunIDs  = 32 << 10
	smallRunSpan = time.Hour
	largeRunIDs  = 1 << 20
	largeRunSpan = time.Minute

	runHeader = 20
)

// requestIDs is the set of the requests that a store has executed. It needs 8 bytes for each, so it can keep them by time even at
// rates at which their replies would fill the memory.
//
// It keeps only the first 64 bits of an ID. A new request is thus taken for an executed one with a probability below 10⁻¹², and
// then gets an error.
//
// The set is a list of immutable sorted runs, oldest first, so a copy of the list is a snapshot. Each ID starts as a run of its own, and
// neighbors merge like the digits of a binary counter. That copies an ID about 20 times, and leaves a few dozen runs to search.
type requestIDs struct {
	runs  []idRun
	count int
}

// idRun holds the IDs of the requests from oldest to newest, in Unix milliseconds. It is never empty.
type idRun struct {
	oldest, newest int64
	ids            []uint64
}

func shortID(id RequestID) uint64 { return binary.LittleEndian.Uint64(id[:]) }

// isExpired goes by the run's oldest request, so that no key stays in use beyond RequestTTL.
func (r *idRun) isExpired(now int64) bool { return r.oldest+RequestTTL.Milliseconds() < now }

func (s *requestIDs) has(id RequestID, now int64) bool {
	short := shortID(id)
	for i := range s.runs {
		_, found := slices.BinarySearch(s.runs[i].ids, short)
		if found && !s.runs[i].isExpired(now) {
			return true
		}
	}
	return false
}

func (s *requestIDs) add(id RequestID, now int64) {
	s.limitTimes(now)
	run := idRun{oldest: now, newest: now, ids: []uint64{shortID(id)}}
	for len(s.runs) > 0 {
		last := s.runs[len(s.runs)-1]
		if len(last.ids) > len(run.ids) || !fitsOneRun(len(last.ids)+len(run.ids), run.newest-last.oldest) {
			break
		}
		run = idRun{oldest: min(last.oldest, run.oldest), newest: run.newest, ids: mergeSorted(last.ids, run.ids)}
		s.runs = slices.Delete(s.runs, len(s.runs)-1, len(s.runs))
	}
	s.runs = append(s.runs, run)
	s.count++
	s.trim(now)
}

// limitTimes lets the requests age again after the partition's time has been taken back from the future.
func (s *requestIDs) limitTimes(now int64) {
	for i := len(s.runs) - 1; i >= 0 && s.runs[i].newest > now; i-- {
		s.runs[i].oldest = min(s.runs[i].oldest, now)
		s.runs[i].newest = now
	}
}

func fitsOneRun(ids int, spanMillis int64) bool {
	if ids <= smallRunIDs {
		return spanMillis <= smallRunSpan.Milliseconds()
	}
	return ids <= largeRunIDs && spanMillis <= largeRunSpan.Milliseconds()
}

func mergeSorted(a, b []uint64) []uint64 {
	merged := make([]uint64, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		if a[0] <= b[0] {
			merged, a = append(merged, a[0]), a[1:]
		} else {
			merged, b = append(merged, b[0]), b[1:]
		}
	}
	return append(append(merged, a...), b...)
}

// canTrim reports whether the oldest run is due to be forgotten.
func (s *requestIDs) canTrim(now int64) bool {
	if len(s.runs) == 0 {
		return false
	}
	oldest := &s.runs[0]
	isOld := oldest.newest+MinRequestTTL.Milliseconds() < now
	return oldest.isExpired(now) || (isOld && s.count > UsualRequests) || s.count-len(oldest.ids) >= MaxRequests
}

func (s *requestIDs) trim(now int64) {
	for s.canTrim(now) {
		s.count -= len(s.runs[0].ids)
		s.runs = slices.Delete(s.runs, 0, 1)
	}
}

func (s *requestIDs) clone() requestIDs { return requestIDs{slices.Clone(s.runs), s.count} }

// union returns the IDs of both sets. It combines the runs of the same period, or their number would grow with each partition.
func (s *requestIDs) union(other *requestIDs) (both requestIDs) {
	runs := slices.Concat(s.runs, other.runs)
	slices.SortStableFunc(runs, func(a, b idRun) int { return cmp.Compare(a.newest, b.newest) })
	for len(runs) > 0 {
		run := idRun{oldest: runs[0].oldest}
		for len(runs) > 0 {
			next, oldest := runs[0], min(run.oldest, runs[0].oldest)
			if len(run.ids) > 0 && !fitsOneRun(len(run.ids)+len(next.ids), next.newest-oldest) {
				break
			}
			run = idRun{oldest: oldest, newest: next.newest, ids: slices.Compact(mergeSorted(run.ids, next.ids))}
			runs = runs[1:]
		}
		both.runs = append(both.runs, run)
		both.count += len(run.ids)
	}
	both.trim(0) // applies only MaxRequests
	return both
}

func (s *requestIDs) memory() int64 { return 8 * int64(s.count) }

func (s *requestIDs) hash() (sum uint64) {
	for _, r := range s.runs {
		sum = wyhash.Mix(sum^uint64(r.oldest)^wyhash.K0, uint64(r.newest)^wyhash.K1)
		for _, id := range r.ids {
			sum = wyhash.Mix(sum^wyhash.K0, id^wyhash.K2)
		}
	}
	return sum
}

// writeTo writes the number of runs (4 bytes), and then each of them, little endian:
//
//	+--------+--------+-------+----+-----+
//	| oldest | newest | count | id | ... |   the IDs are sorted
//	+--------+--------+-------+----+-----+
//	    8        8        4     8
func (s *requestIDs) writeTo(w *bufio.Writer) {
	w.Write(binary.LittleEndian.AppendUint32(w.AvailableBuffer(), uint32(len(s.runs)))) // w's errors are sticky
	for _, r := range s.runs {
		head := binary.LittleEndian.AppendUint64(w.AvailableBuffer(), uint64(r.oldest))
		head = binary.LittleEndian.AppendUint64(head, uint64(r.newest))
		w.Write(binary.LittleEndian.AppendUint32(head, uint32(len(r.ids))))
		for _, id := range r.ids {
			w.Write(binary.LittleEndian.AppendUint64(w.AvailableBuffer(), id))
		}
	}
}

func (s *requestIDs) load(in *checksumReader) error {
	head, err := in.next(4)
	if err != nil {
		return fmt.Errorf("request IDs: %w", err)
	}
	for n := range binary.LittleEndian.Uint32(head) {
		run, err := loadRun(in)
		if err != nil {
			return fmt.Errorf("run %d of request IDs: %w", n+1, err)
		}
		s.runs = append(s.runs, run)
		s.count += len(run.ids)
	}
	return nil
}

func loadRun(in *checksumReader) (idRun, error) {
	head, err := in.next(runHeader)
	if err != nil {
		return idRun{}, err
	}
	run := idRun{oldest: int64(binary.LittleEndian.Uint64(head)), newest: int64(binary.LittleEndian.Uint64(head[8:]))}
	count := binary.LittleEndian.Uint32(head[16:])
	if count == 0 || count > largeRunIDs || run.oldest > run.newest {
		return idRun{}, fmt.Errorf("%d IDs from %d to %d: %w", count, run.oldest, run.newest, ErrCorrupt)
	}
	encoded, err := in.next(8 * int(count))
	if err != nil {
		return idRun{}, err
	}
	run.ids = make([]uint64, count)
	for i := range run.ids {
		run.ids[i] = binary.LittleEndian.Uint64(encoded[8*i:])
	}
	if !slices.IsSorted(run.ids) {
		return idRun{}, fmt.Errorf("the IDs are not sorted: %w", ErrCorrupt)
	}
	return run, nil
}
