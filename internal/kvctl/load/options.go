package load

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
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
	case o.ValueBytes < 0 || o.ValueBytes > loadgen.MaxValueBytes:
		return o, fmt.Errorf("value size of %d bytes: must be at most %d", o.ValueBytes, loadgen.MaxValueBytes)
	}
	o.ValueBytes = max(o.ValueBytes, len(keyName(o.Prefix, o.Keys-1))+minValueBytes)
	return o, nil
}

// dialTimeout limits a connection attempt, so that an address that drops packets does not delay failover for long.
const dialTimeout = time.Second

// generator returns the options of the load generator for Run.
func (o Options) generator() loadgen.Options {
	return loadgen.Options{
		Addresses: loadgen.NewAddresses(o.Addresses...), Login: o.Login, DialTimeout: min(dialTimeout, o.Timeout), Timeout: o.Timeout,
		Workers: o.Workers, Rate: o.Rate, Throttled: true, ReadFraction: o.ReadFraction, Seed: o.Seed, Checked: true,
		// A pipeline has each key at most once.
		Pipeline: min(o.Pipeline, o.Keys/o.Workers),
		// Send reads and writes to different nodes if possible, because a client that writes through a node would not
		// notice that it serves stale data.
		ReadOffset: 1,
	}
}
