package docs

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// standardTerms maps a pattern for a nonstandard term to the term that readers search for.
var standardTerms = map[string]string{
	"most (of its )?copies": "majority or quorum",
	"whole copy":            "in-sync replica",
	"under way":             "in flight or in progress",
	"decider":               "deciding partition",
	"primary partitions?":   "deciding partition",
	"errands?":              "priority command",
	"parcels?":              "exported values",
	"offspring|newborn":     "child partition",
	"keeper":                "backup manager",
	"shelf|annex":           "backup catalog or metadata",
	"held calls?":           "long poll",
	"patience":              "timeout",
	"census":                "memory accounting",
	"seats?":                "member slot",
	"in force":              "applied",
	"strangers?":            "unauthenticated client",
	"processors?":           "CPU",
	"folders?":              "directory",
}

var code = regexp.MustCompile("(?s)```.*?```|`[^`]*`")

func TestPagesUseStandardTerms(t *testing.T) {
	anyTerm := regexp.MustCompile(`\b(` + strings.Join(slices.Collect(maps.Keys(standardTerms)), "|") + `)\b`)
	for _, p := range pages(t) {
		prose := strings.Join(strings.Fields(code.ReplaceAllString(p.text, "")), " ")
		for _, found := range anyTerm.FindAllString(prose, -1) {
			for pattern, term := range standardTerms {
				assert.NotRegexp(t, pattern, found, "%s: write %s instead", p.name, term)
			}
		}
	}
}
