package store

import (
	"flag"
	"testing"

	"github.com/ringkv/ringkv/test/long"
)

func TestMain(m *testing.M) {
	if err := flag.Set("rapid.checks", long.Pick("30", "100")); err != nil { // the command line overrides it
		panic(err)
	}
	m.Run()
}
