package bench

import (
	"errors"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Distribution determines how often each key is chosen.
type Distribution string

// The distributions.
const (
	Uniform    Distribution = "uniform"    // all keys equally often
	Zipf       Distribution = "zipf"       // rank r in proportion to 1/r^Skew
	Sequential Distribution = "sequential" // in order
)

// Options configures a benchmark. A field is required unless its zero value is documented.
type Options struct {
	// Addresses lists the servers as host:port. Connections are assigned round-robin, and a lost connection moves to
	// the next address.
	Addresses []string `json:"addresses"`
	// ClusterMode makes every connection a Redis Cluster client, which routes commands by slot, connects to servers as
	// needed and follows MOVED. Addresses are then used only to fetch the slot map.
	ClusterMode bool `json:"clusterMode"`
	// Reach maps the addresses that the cluster advertises to the addresses to dial, where they differ.
	Reach map[string]string `json:"reach,omitempty"`
	// Login holds the credentials for Redis connections, if any.
	Login respclient.Login `json:"-"`
	// Dial connects to non-Redis servers; nil means Redis.
	Dial loadgen.Dial `json:"-"`
	// Connections is the number of concurrent clients, and Pipeline the maximum number of commands each has in flight.
	Connections int `json:"connections"`
	Pipeline    int `json:"pipeline"`
	// Rate is the total number of commands per second in an open loop; 0 selects a closed loop.
	Rate float64 `json:"rate"`
	// Poisson schedules the commands of an open loop at random intervals, modeling many independent users. Otherwise
	// they are evenly spaced.
	Poisson bool `json:"poisson"`
	// Duration and Count limit the benchmark, which ends when either is reached; 0 means no limit. Neither includes
	// Warmup.
	Duration time.Duration `json:"durationNanos"`
	Count    uint64        `json:"count"`
	Warmup   time.Duration `json:"warmupNanos"`

	Keys         int          `json:"keys"`
	Prefix       string       `json:"prefix"` // key prefix
	Distribution Distribution `json:"distribution"`
	Skew         float64      `json:"skew"` // for Zipf, in (0, 1); typically 0.99
	// MinValueBytes and MaxValueBytes bound the uniformly distributed value size.
	MinValueBytes int           `json:"minValueBytes"`
	MaxValueBytes int           `json:"maxValueBytes"`
	ReadFraction  float64       `json:"readFraction"` // fraction of GETs, 0 to 1; the rest are SETs
	Timeout       time.Duration `json:"timeoutNanos"`
	Seed          uint64        `json:"seed"`

	// TTL is the time to live of written keys; 0 means no expiry.
	TTL time.Duration `json:"ttlNanos,omitempty"`
	// Progress, if not nil, is called every second by Fill and Clean with the number of keys completed.
	Progress func(keys int) `json:"-"`

	// erase makes writes delete their keys.
	erase bool
	// retryTimeout is how long a command is retried after transient errors, such as during an election; 0 disables
	// retries. A command that still fails ends the run, which must have a Count. The commands must be idempotent.
	retryTimeout time.Duration
	// unordered lets the server reorder the commands of a pipeline. Measurements keep the order that applications get by default.
	unordered bool
}

// generator returns the options of the load generator, without the routes of cluster mode.
func (o *Options) generator() loadgen.Options {
	return loadgen.Options{
		Addresses: loadgen.NewAddresses(o.Addresses...), Dial: o.Dial, Login: o.Login, DialTimeout: o.Timeout, Timeout: o.Timeout,
		Workers: o.Connections, Pipeline: o.Pipeline, Rate: o.Rate, Poisson: o.Poisson, ReadFraction: o.ReadFraction, Seed: o.Seed,
		TTL: o.TTL, Unordered: o.unordered,
	}
}

// Check validates the options.
func (o *Options) Check() error {
	switch {
	case o.Connections < 1 || o.Connections > 10_000:
		return fmt.Errorf("%d connections: must be 1 to 10000", o.Connections)
	case o.Pipeline < 1 || o.Pipeline > 100_000:
		return fmt.Errorf("pipeline %d: must be 1 to 100000", o.Pipeline)
	case o.Duration < 0 || o.Warmup < 0:
		return errors.New("duration and warmup must not be negative")
	case o.Duration == 0 && o.Count == 0:
		return errors.New("either a duration or a count is required")
	case o.Keys < 1:
		return fmt.Errorf("%d keys: must be at least 1", o.Keys)
	case o.Distribution != Uniform && o.Distribution != Zipf && o.Distribution != Sequential:
		return fmt.Errorf("distribution %q: must be uniform, zipf or sequential", o.Distribution)
	case o.Distribution == Zipf && !(o.Skew > 0 && o.Skew < 1):
		return fmt.Errorf("skew %v: must be greater than 0 and less than 1", o.Skew)
	case o.MinValueBytes < 0 || o.MaxValueBytes < o.MinValueBytes || o.MaxValueBytes > loadgen.MaxValueBytes:
		return fmt.Errorf("values of %d to %d bytes: must be 0 to %d, with the minimum first",
			o.MinValueBytes, o.MaxValueBytes, loadgen.MaxValueBytes)
	case o.ClusterMode && o.Dial != nil:
		return errors.New("cluster mode requires the Redis protocol")
	case o.TTL < 0 || o.TTL > 0 && o.TTL < time.Millisecond:
		return fmt.Errorf("time to live %v: must be at least a millisecond, or 0 for no expiry", o.TTL)
	}
	return o.generator().Check()
}
