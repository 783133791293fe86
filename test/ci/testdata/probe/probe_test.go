package probe

import (
	"log"
	"testing"
)

func makeNoise(t *testing.T) {
	for i := range 40 {
		t.Log("noise", i)
	}
}

func TestPasses(t *testing.T) { t.Run("sub", func(*testing.T) {}) }

func TestFailsAmongLogs(t *testing.T) {
	makeNoise(t)
	defer makeNoise(t)
	t.Fatal("the cause")
}

func TestFailsBesideNoisySibling(t *testing.T) {
	t.Run("fails", func(t *testing.T) { t.Error("the cause") })
	t.Run("passes", func(t *testing.T) {
		t.Parallel()
		makeNoise(t)
	})
}

func TestFailsByExiting(*testing.T) { log.Fatal("the cause") }

func TestFailsByPanic(*testing.T) { panic("the cause") }
