// Package releases reads the list of ringkv's releases, releases.txt.
package releases

import (
	_ "embed"
	"fmt"
	"strings"
)

//go:embed releases.txt
var list string

// Release is one line of the list.
type Release struct {
	Version    string // without a leading v
	Commit     string // empty for the current source
	Date       string // empty until it is released
	Format     int    // the highest batch format that it supports
	Generation int    // of its newest golden files
}

// All returns the releases, oldest first. The last one is the current source.
func All() []Release {
	var all []Release
	for line := range strings.Lines(list) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		var r Release
		if _, err := fmt.Sscanln(line, &r.Version, &r.Commit, &r.Date, &r.Format, &r.Generation); err != nil {
			panic(fmt.Sprintf("releases.txt: %q: %v", line, err))
		}
		r.Commit, r.Date = strings.TrimPrefix(r.Commit, "-"), strings.TrimPrefix(r.Date, "-")
		all = append(all, r)
	}
	return all
}

// Past returns the releases before the current source, oldest first.
func Past() []Release {
	all := All()
	return all[:len(all)-1]
}

// MustGet returns the release with the given version, and panics if there is none.
func MustGet(version string) Release {
	for _, r := range All() {
		if r.Version == version {
			return r
		}
	}
	panic("releases.txt has no version " + version)
}
