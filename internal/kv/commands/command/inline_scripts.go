package command

import (
	"hash/fnv"
	"math"
	"sync/atomic"
)

// Most read-only scripts take less time than starting a goroutine for them would. So they first run inline, with a low step limit, and
// start again on a goroutine if they exceed it or call a slow command.
const (
	// maxInlineSteps is what the scripts of an inline read may take in all, in about the time of maxInlineElements.
	maxInlineSteps = 4000
	// offloadsAfterLongRun is the number of brief runs after which a script runs inline again. An attempt in vain costs as much as several.
	offloadsAfterLongRun = 16
)

// inlineScripts is the state of the scripts of one read.
type inlineScripts struct {
	stepsLeft int64
	history   *scriptHistory // nil unless the call is a read
}

// scriptHistory counts the runs that each script has to be offloaded for. Scripts that share a counter only lose time.
type scriptHistory [64]atomic.Int32

func (h *scriptHistory) offloadsLeft(name string) *atomic.Int32 {
	const enough = 16 // of a digest or a name
	sum := fnv.New32a()
	_, _ = sum.Write([]byte(name[max(len(name)-enough, 0):]))
	return &h[sum.Sum32()%uint32(len(h))]
}

// IsInline reports whether the call must be brief; see Call.Inline.
func (c *Context) IsInline() bool { return c.inline }

// BeginInlineScript returns the step limit for a script of an inline call. If that is 0, the call is offloaded, and must return.
func (c *Context) BeginInlineScript(name string) (steps int64) {
	if c.scripts.stepsLeft <= 0 || c.scripts.history.offloadsLeft(name).Load() > 0 {
		c.ShouldOffload(math.MaxInt)
		return 0
	}
	return c.scripts.stepsLeft
}

// EndScript records how a script has ended. An inline call is offloaded if it was stopped.
func (c *Context) EndScript(name string, steps int64, isStopped bool) {
	if c.scripts.history == nil {
		return
	}
	c.scripts.stepsLeft -= steps
	if isStopped {
		c.ShouldOffload(math.MaxInt)
	}
	left := c.scripts.history.offloadsLeft(name)
	if c.needsOffload || steps >= maxInlineSteps {
		left.Store(offloadsAfterLongRun)
	} else if left.Load() > 0 {
		left.Add(-1)
	}
}
