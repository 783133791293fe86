package scripts

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestScriptCacheStaysBoundedWhenOldScriptsAreReused(t *testing.T) {
	texts, text := NewSourceCache(), make([]byte, 1<<20)
	for n := range 64 {
		texts.put([]byte(strconv.Itoa(n)), text)
		for earlier := range n {
			texts.find([]byte(strconv.Itoa(earlier)))
		}
		_, bytes := texts.Count()
		require.LessOrEqual(t, bytes, 2*sourceCacheBytes)
	}
}

func TestScriptCachesShrinkWithTheMemoryLimit(t *testing.T) {
	ScaleCaches(128 << 20)
	defer ScaleCaches(0)
	texts, text := NewSourceCache(), make([]byte, 100<<10)
	for n := range 100 {
		texts.put([]byte(strconv.Itoa(n)), text)
	}
	_, bytes := texts.Count()
	require.LessOrEqual(t, bytes, 2<<20)
	require.Greater(t, bytes, 512<<10)
}
