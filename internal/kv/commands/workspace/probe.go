package workspace

import (
	"errors"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

const (
	// firstProbeAfter is the number of keys that are fetched one at a time before the calls are probed again, and keysPerMiss relates
	// that number to the keys that the probe may collect.
	firstProbeAfter = 4
	keysPerMiss     = 64
	// maxIdleCommands is the number of commands after which a probe that finds no more keys ends. A wrong guess can make a script loop.
	maxIdleCommands = 1 << 10
)

var (
	errManyMisses = errors.New("many keys were fetched one at a time")
	errProbed     = errors.New("the probe is complete")
)

// probe collects the keys that calls are likely to need. Its execution fetches no keys, but guesses those that the cache lacks.
type probe struct {
	keys  [][]byte
	limit int
	// speculative is set if no execution has missed a key yet, so the probe is not worth much work.
	speculative  bool
	idleCommands int
	samples      samples
}

// samples holds, for each command, the last key that it has missed. A probe guesses that the command's next keys are like that one,
// because a script that adds up or decodes values fails at the first missing key.
type samples map[*command.Spec]*twophase.Record

// guess returns the record to use for a key of a command that the cache lacks, or nil if the key should appear to be missing.
func (p *probe) guess(spec *command.Spec) *twophase.Record {
	if r := p.samples[spec]; r != nil && r.Exists() && !r.IsOmitted() && !r.HasTrees() {
		return r
	}
	return nil
}

// add collects keys, and reports whether the probe is complete.
func (p *probe) add(keys [][]byte) (complete bool) {
	switch {
	case len(keys) > 0:
		p.keys, p.idleCommands = append(p.keys, keys...), 0
	case p.speculative || len(p.keys) > 0:
		p.idleCommands++
	}
	return len(p.keys) >= p.limit || p.idleCommands > maxIdleCommands
}
