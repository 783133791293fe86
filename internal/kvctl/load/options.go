package load

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"net"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

// Options configures a Load. New replaces zero values with the documented defaults.
type Options struct {
	// Addresses are host:port of plain RESP ports. Worker i starts with address
	// i, modulo their number. At least one.
	Addresses []string
	// Login holds the credentials for all connections, if any.
	Login respclient.Login
	// Prefix is prepended to all keys; empty means a random one. Loads on the same cluster need different prefixes.
	Prefix string
	// Keys is the number of registers; 0 means 1000.
	Keys int
	// Workers is the number of concurrent clients; 0 means 8. Each has one
	// connection for reads and one for writes.
	Workers int
	// ValueBytes is the length of values, at least enough for a key's name and
	// a number; 0 means 64.
	ValueBytes int
	// ReadFraction is the fraction of Run's operations that are reads, from 0 to 1.
	ReadFraction float64
	// Rate limits Run's total operations per second; 0 means no limit.
	Rate float64
	// Pipeline is how many operations a worker of Run sends at once; 0 means 1.
	// The operations of one pipeline wait for each other.
	Pipeline int
	// FillPipeline is the same for Fill and Verify; 0 means 32.
	FillPipeline int
	// Timeout limits a single attempt, not the operation with its retries; 0 means 3 s.
	Timeout time.Duration
	// Seed seeds the choice of keys and operations; 0 means a random seed.
	Seed uint64
	// Logger gets a line for every violation; nil means none.
	Logger *slog.Logger
}

// minValueBytes leaves room for the sequence number and the separators beside
// the key.
const minValueBytes = 24

func (o Options) withDefaults() (Options, error) {
	if len(o.Addresses) == 0 {
		return o, errors.New("at least one address is required")
	}
	for _, a := range o.Addresses {
		if err := checkAddress(a); err != nil {
			return o, err
		}
	}
	if o.Prefix == "" {
		o.Prefix = fmt.Sprintf("load-%08x:", rand.Uint32())
	}
	o.Keys = cmp.Or(o.Keys, 1000)
	o.Workers = cmp.Or(o.Workers, 8)
	o.ValueBytes = cmp.Or(o.ValueBytes, 64)
	o.Pipeline = cmp.Or(o.Pipeline, 1)
	o.FillPipeline = cmp.Or(o.FillPipeline, 32)
	o.Timeout = cmp.Or(o.Timeout, 3*time.Second)
	o.Seed = cmp.Or(o.Seed, rand.Uint64())
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	switch {
	case o.Keys < 0 || o.Workers < 0 || o.Pipeline < 0 || o.FillPipeline < 0:
		return o, errors.New("keys, workers and pipeline must be positive")
	case o.Keys < o.Workers:
		return o, fmt.Errorf("%d keys are too few for %d workers: each worker needs its own keys", o.Keys, o.Workers)
	case o.ReadFraction < 0 || o.ReadFraction > 1 || math.IsNaN(o.ReadFraction):
		return o, fmt.Errorf("read fraction %v: must be 0 to 1", o.ReadFraction)
	case o.Rate < 0 || math.IsNaN(o.Rate):
		return o, fmt.Errorf("rate %v: must be a number of operations per second, or 0 for no limit", o.Rate)
	case o.Timeout < 0:
		return o, fmt.Errorf("timeout %v: must be positive", o.Timeout)
	case o.ValueBytes < 0 || o.ValueBytes > maxValueBytes:
		return o, fmt.Errorf("value size of %d bytes: must be at most %d", o.ValueBytes, maxValueBytes)
	}
	o.ValueBytes = max(o.ValueBytes, len(keyName(o.Prefix, o.Keys-1))+minValueBytes)
	return o, nil
}

func checkAddress(address string) error {
	if _, port, err := net.SplitHostPort(address); err != nil || port == "" {
		return fmt.Errorf("address %q: must be host:port", address)
	}
	return nil
}
