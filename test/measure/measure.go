// Package measure switches the assertions that depend on the machine and its load: those on latency, rate and resident
// memory. make test switches them off with RINGKV_MEASURE=0, so that its result depends only on the source.
package measure

import "os"

// Enabled reports whether tests assert on latency, rate and resident memory.
func Enabled() bool { return os.Getenv("RINGKV_MEASURE") != "0" }
