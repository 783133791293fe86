//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// results are the measurements. They are stored in the manual's directory, so that a run of some groups
// replaces their tables and keeps the others.
type results struct {
	Machine     machine      `json:"machine"`
	Comparisons []comparison `json:"comparisons"` // in the order in which they were first measured
}

// comparison is one row of a table: the results of ringkv and of a baseline, the peer, for the same workload.
type comparison struct {
	Group string `json:"group"`
	Work  string `json:"work"` // what was measured; with Group and Peer, the row's identity
	Unit  string `json:"unit"` // of Ours and Theirs: "/s", "ms", ...
	Peer  string `json:"peer,omitempty"`
	// PeerVersion is set if the peer is another store, as in "Redis 8.8.0".
	PeerVersion string `json:"peerVersion,omitempty"`
	// Ours and Theirs hold one value per round. Theirs is empty if there is no peer.
	Ours   []float64 `json:"ours"`
	Theirs []float64 `json:"theirs,omitempty"`
	// Worst selects the maximum of the rounds instead of the median.
	Worst  bool      `json:"worst,omitempty"`
	Note   string    `json:"note,omitempty"`
	Commit string    `json:"commit"` // of ringkv
	At     time.Time `json:"at"`
	// Processors describes the machine's CPUs, which can differ between runs.
	Processors string `json:"processors"`
}

// value summarizes the rounds.
func (c *comparison) value(rounds []float64) float64 {
	if c.Worst {
		return slices.Max(rounds)
	}
	return median(rounds)
}

// ratios returns the quotient of the two values as they are printed, and the lowest and highest ratio within a single
// round. All are 0 if there is no baseline to divide by.
func (c *comparison) ratios() (middle, least, most float64) {
	if len(c.Ours) == 0 || len(c.Theirs) == 0 || c.value(c.Theirs) == 0 {
		return 0, 0, 0
	}
	middle = rounded(c.value(c.Ours)) / rounded(c.value(c.Theirs))
	least, most = middle, middle
	if c.Worst {
		return middle, least, most
	}
	for i := range min(len(c.Ours), len(c.Theirs)) {
		if c.Theirs[i] != 0 {
			ratio := rounded(c.Ours[i]) / rounded(c.Theirs[i])
			least, most = min(least, ratio), max(most, ratio)
		}
	}
	return middle, least, most
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	if n == 0 {
		return 0
	}
	return (sorted[(n-1)/2] + sorted[n/2]) / 2
}

// add replaces the row with the same workload and peer, or appends a new one.
func (r *results) add(c comparison) {
	c.Commit, c.Processors, c.At = r.Machine.Commit, r.Machine.processors(), time.Now().UTC().Truncate(time.Second)
	c.PeerVersion = r.Machine.versionOf(c.Peer)
	i := r.index(rowName{c.Group, c.Work, c.Peer})
	if i < 0 {
		r.Comparisons = append(r.Comparisons, c)
		return
	}
	r.Comparisons[i] = c
}

// dropOlder removes the rows of a group that were measured before a time.
func (r *results) dropOlder(group string, than time.Time) {
	r.Comparisons = slices.DeleteFunc(r.Comparisons, func(c comparison) bool {
		return c.Group == group && c.At.Before(than.Truncate(time.Second))
	})
}

const resultsFile = "performance/results.json"

func loadResults(docs string) (*results, error) {
	r := new(results)
	b, err := os.ReadFile(filepath.Join(docs, resultsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return nil, err
	}
	return r, json.Unmarshal(b, r)
}

// publish stores the results in the manual's directory, and updates its page.
func (r *results) publish(docs string) error {
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	name := filepath.Join(docs, resultsFile)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(name, append(b, '\n'), 0o644); err != nil {
		return err
	}
	return r.writePage(docs)
}
