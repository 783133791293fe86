// Package long selects the length of randomized and exhaustive tests. By default they run a short version, so that make
// test stays fast. With RINGKV_LONG=1, which make test-long and make nightly set, they run in full.
package long

import "os"

// Enabled reports whether tests run at their full length.
func Enabled() bool { return os.Getenv("RINGKV_LONG") == "1" }

// Pick returns full if tests run at their full length, and short otherwise.
func Pick[T any](short, full T) T {
	if Enabled() {
		return full
	}
	return short
}
