package execute

import (
	"bytes"
	"errors"
	"slices"
)

// Loading selects the rows of a search whose content a partition loads. The zero value selects all.
//
// A partition cannot know which of its best rows end up on the page. While they are small, it loads them all, and one round is enough.
// Otherwise the search runs again, and loads only the keys that were on the page. Each result still comes from a single round.
type Loading struct {
	// MaxBytes, unless it is 0, selects no row if they would have more content than that.
	MaxBytes int
	// Keys, unless it is empty, has the sorted stored names of the rows.
	Keys [][]byte
}

// The first round loads up to firstRoundBytes, or minFirstRoundBytes in each of many partitions.
const firstRoundBytes, minFirstRoundBytes = 4 << 20, 512 << 10

// FirstLoading returns the Loading of the first round on that many partitions.
func (j *Job) FirstLoading(partitions int) Loading {
	if j.Kind != Search || partitions == 1 && j.Request.Offset == 0 {
		return Loading{}
	}
	return Loading{MaxBytes: max(firstRoundBytes/partitions, minFirstRoundBytes)}
}

// Next returns the Loading that follows a round with a Result.Unloaded. If writes have changed the page in between, it selects all rows.
func (l Loading) Next(unloaded [][]byte) Loading {
	if len(l.Keys) > 0 {
		return Loading{}
	}
	keys := make([][]byte, len(unloaded))
	for i, key := range unloaded {
		keys[i] = bytes.Clone(key) // which frees the parts
	}
	slices.SortFunc(keys, bytes.Compare)
	return Loading{Keys: keys}
}

var errOverMaxBytes = errors.New("the rows have more content than the round loads")

// load sets the content of the rows that l selects. It moves those to the front, and returns them with the size of their content.
func (r *run) load(rows []row, l Loading) (loaded []row, size int, err error) {
	for i := range rows {
		if _, isListed := slices.BinarySearchFunc(l.Keys, rows[i].Key, bytes.Compare); isListed || len(l.Keys) == 0 {
			n := len(loaded)
			rows[i], rows[n], loaded = rows[n], rows[i], rows[:n+1]
		}
	}
	hold := func(size int) error { return r.view.Hold(len(rows)*rowOverhead + contentCopies*size) }
	content := contents{onGrowth: func(size int) error {
		if l.MaxBytes > 0 && size > l.MaxBytes {
			return errOverMaxBytes
		}
		return hold(size)
	}}
	done, isReserved := 0, l.MaxBytes > 0
	for batch := range slices.Chunk(loaded, batchRows) {
		err := r.fill(batch, &content)
		done += len(batch)
		if err == nil && !isReserved && content.size >= sampleBytes {
			isReserved = true
			err = r.reserveRest(loaded, done, content.size, hold)
		}
		switch {
		case errors.Is(err, errOverMaxBytes):
			return nil, 0, nil
		case err != nil:
			return nil, 0, err
		}
	}
	return loaded, content.size, nil
}

const (
	// contentCopies is how often the content of a search is in memory: in its rows, in the part, and in the reply or the outcome.
	contentCopies = 3
	// sampleBytes is the content from which the size of the remaining rows is estimated.
	sampleBytes = 16 << 10
)

// reserveRest reserves the memory for all rows, of which the first have been loaded with the given size. If its estimate does not fit, it
// measures the others. So a search that must wait knows for how much, and one that can never fit is refused before it has built its result.
func (r *run) reserveRest(rows []row, done, size int, hold func(size int) error) error {
	if done == len(rows) || hold(size/done*len(rows)) == nil {
		return nil
	}
	for i := done; i < len(rows); i += batchRows {
		batch := slices.Clone(rows[i:min(i+batchRows, len(rows))])
		content := contents{onGrowth: r.view.Hold}
		if err := r.fill(batch, &content); err != nil {
			return err
		}
		size += content.size
	}
	return hold(size)
}
