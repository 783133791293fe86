package standby

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// A series is a sequence of small objects, numbered from 0 without gaps. It takes the place of one object that would be overwritten
// again and again, which an immutable bucket refuses, and of which a versioned one keeps every version. The names are:
//
//	DIR/first/BLOCK.json   number BLOCK*blockSize
//	DIR/BLOCK/NUMBER.json  the other numbers of that block
//
// A reader asks for the next number, which costs far less than a listing. Finding the end takes two listings: of one name for each block,
// and of the last block. So neither has to pass over the many objects that could not be deleted, or over their delete markers.
const (
	blockSize = 1000
	// cursorLifetime is how long a cursor is used without moving. Others cannot fill a block in that time, so the next name has not been
	// deleted yet.
	cursorLifetime = time.Minute
	// tidyInterval is the number of objects after which a writer calls tidy.
	tidyInterval = 100
)

// series is the directory of a series, with a trailing slash.
type series string

func (s series) name(number uint64) string {
	if number%blockSize == 0 {
		return fmt.Sprintf("%sfirst/%d.json", s, number/blockSize)
	}
	return fmt.Sprintf("%s%d.json", s.blockDir(number/blockSize), number)
}

func (s series) blockDir(block uint64) string { return fmt.Sprintf("%s%d/", s, block) }

// listNumbers returns the numbers in the names of a directory's objects, in ascending order.
func listNumbers(ctx context.Context, b bucket.Bucket, dir string) (numbers []uint64, err error) {
	err = b.List(ctx, dir, func(o bucket.Object) error {
		if number, err := strconv.ParseUint(strings.TrimSuffix(path.Base(o.Name), ".json"), 10, 48); err == nil {
			numbers = append(numbers, number)
		}
		return nil
	})
	slices.Sort(numbers)
	return numbers, err
}

// end returns the number after the last object's.
func (s series) end(ctx context.Context, b bucket.Bucket) (uint64, error) {
	blocks, err := listNumbers(ctx, b, string(s)+"first/")
	if err != nil || len(blocks) == 0 {
		return 0, err
	}
	last := blocks[len(blocks)-1]
	numbers, err := listNumbers(ctx, b, s.blockDir(last))
	return slices.Max(append(numbers, last*blockSize)) + 1, err
}

// tidy deletes all blocks but the one of a number and the one before. It stops at the first object that it cannot delete.
func (s series) tidy(ctx context.Context, b bucket.Bucket, number uint64) error {
	current := number / blockSize
	blocks, err := listNumbers(ctx, b, string(s)+"first/")
	if err != nil {
		return err
	}
	if !slices.Contains(blocks, current) { // the location has been emptied, and readers would not find the end
		return b.Create(ctx, s.name(current*blockSize), nil)
	}
	for _, block := range blocks {
		if block+1 >= current {
			break
		}
		numbers, err := listNumbers(ctx, b, s.blockDir(block))
		if err != nil {
			return err
		}
		for _, n := range append(numbers, block*blockSize) { // the first goes last, so that the block is found again after a failure
			if err := b.Delete(ctx, s.name(n)); err != nil {
				return err
			}
		}
	}
	return nil
}

// cursor is the position of a reader or writer at the end of a series. It is not safe for concurrent use.
type cursor struct {
	series  series
	bucket  string // for display, which identifies it
	next    uint64
	movedAt time.Time
}

// seek finds the end of a series, unless the cursor is known to be near it. It reports whether the cursor has jumped.
func (c *cursor) seek(ctx context.Context, b bucket.Bucket, s series) (hasJumped bool, _ error) {
	isSame := c.bucket == b.String() && c.series == s
	if isSame && time.Since(c.movedAt) < cursorLifetime {
		return false, nil
	}
	end, err := s.end(ctx, b)
	if err != nil {
		return false, err
	}
	hasJumped = !isSame || end != c.next
	*c = cursor{s, b.String(), end, time.Now()}
	return hasJumped, nil
}

func (c *cursor) advance() { c.next, c.movedAt = c.next+1, time.Now() }

// add appends a value to a series as JSON, and returns its number.
func (c *cursor) add(ctx context.Context, b bucket.Bucket, s series, value any) (uint64, error) {
	content, err := json.Marshal(value)
	if err == nil {
		_, err = c.seek(ctx, b, s)
	}
	for err == nil {
		number := c.next
		switch err = b.Create(ctx, s.name(number), content); {
		case err == nil:
			c.advance()
			return number, nil
		case errors.Is(err, bucket.ErrExists): // another writer was first
			c.advance()
			err = ctx.Err()
		}
	}
	return 0, err
}

// readReports passes on the reports that were added to a series since the last call. It begins with the last one if it is far behind.
func (c *cursor) readReports(ctx context.Context, b bucket.Bucket, s series, each func(*Report)) error {
	hasJumped, err := c.seek(ctx, b, s)
	if err != nil {
		return err
	}
	if hasJumped && c.next > 0 {
		c.next--
	}
	for {
		content, err := getObject(ctx, b, s.name(c.next))
		if errors.Is(err, bucket.ErrNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		c.advance()
		if r := new(Report); json.Unmarshal(content, r) == nil { // a corrupt one must not hide the later ones
			each(r)
		}
	}
}

// tidyLater calls series.tidy in the background if the number of the object just written makes that due.
func (s *session) tidyLater(b bucket.Bucket, of series, number uint64) {
	if number%tidyInterval != tidyInterval-1 || !s.isTidying.CompareAndSwap(false, true) {
		return
	}
	s.tasks.Go(func() {
		defer s.isTidying.Store(false)
		_ = of.tidy(s.ctx, b, number) // the location may be immutable
	})
}
