package sim

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	// A run has a small heap and allocates quickly, so the default setting spends much of the time collecting garbage.
	debug.SetGCPercent(400)
	m.Run()
}
