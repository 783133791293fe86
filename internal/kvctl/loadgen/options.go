package loadgen

import (
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
	"github.com/ringkv/ringkv/internal/respclient"
)

// MaxValueBytes is the largest value that ringkv stores.
const MaxValueBytes = 64 << 20

// Options configures a run.
type Options struct {
	// Addresses are the servers. Worker i starts with address i, modulo their number.
	Addresses *Addresses
	// ReadOffset, if not 0, gives reads a connection of their own, which starts that many addresses further on.
	ReadOffset int
	// Routes, if not nil, chooses the server of each command by its key.
	Routes *respcluster.Routes
	// Dial connects to servers that do not take GET and SET; nil means Redis.
	Dial  Dial
	Login respclient.Login
	// DialTimeout limits connecting to Redis, and Timeout the wait for the replies to one pipeline.
	DialTimeout, Timeout time.Duration

	// Workers is the number of concurrent clients, and Pipeline the maximum number of commands that Next returns.
	Workers, Pipeline int
	// Rate is the total number of commands per second in an open loop; 0 selects a closed loop.
	Rate float64
	// Poisson schedules the commands of an open loop at random intervals instead of even ones.
	Poisson bool
	// Throttled makes Rate the upper limit of a closed loop.
	Throttled bool
	// ReadFraction is the probability that NextKind returns Read.
	ReadFraction float64
	Seed         uint64

	// TTL is the time to live of written keys; 0 means no expiry.
	TTL time.Duration
	// Unordered lets the server reorder the commands of a pipeline.
	Unordered bool
	// Checked is for callers that check replies. A reply must have the type that its command calls for, reads keep their values, and
	// the end of the run does not interrupt an attempt.
	Checked bool
}

// Check validates the options that come from a user unchanged.
func (o Options) Check() error {
	addresses := *o.Addresses.list.Load()
	for _, a := range addresses {
		if _, port, err := net.SplitHostPort(a); err != nil || port == "" {
			return fmt.Errorf("address %q: must be host:port", a)
		}
	}
	switch {
	case len(addresses) == 0:
		return errors.New("at least one address is required")
	case o.Rate < 0 || math.IsNaN(o.Rate) || math.IsInf(o.Rate, 0):
		return fmt.Errorf("rate %v: must be a number of commands per second, or 0 for no limit", o.Rate)
	case !(o.ReadFraction >= 0 && o.ReadFraction <= 1):
		return fmt.Errorf("read fraction %v: must be 0 to 1", o.ReadFraction)
	case o.Timeout <= 0:
		return fmt.Errorf("timeout %v: must be positive", o.Timeout)
	}
	return nil
}

// Addresses is a list of servers, as host:port, that can be replaced during a run.
type Addresses struct{ list atomic.Pointer[[]string] }

// NewAddresses returns the list of the given addresses.
func NewAddresses(list ...string) *Addresses {
	a := new(Addresses)
	a.Set(list)
	return a
}

// Set replaces the list. Each worker reconnects before its next attempt, which spreads the connections over the new list.
func (a *Addresses) Set(list []string) { a.list.Store(new(slices.Clone(list))) }
