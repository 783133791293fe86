package version

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEveryBuildNamesItsRelease(t *testing.T) {
	const release = "v" + Number
	checkout := func(module, modified string) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Version: module}, Settings: []debug.BuildSetting{
			{Key: "vcs.revision", Value: "0123456789abcdef0123456789abcdef01234567"}, {Key: "vcs.modified", Value: modified},
		}}
	}
	assert.Equal(t, release, ofBuild(nil), "no build information")
	assert.Equal(t, release, ofBuild(&debug.BuildInfo{Main: debug.Module{Version: "(devel)"}}), "go run, or a source archive")
	assert.Equal(t, release, ofBuild(checkout(release, "false")), "the tagged commit")
	assert.Equal(t, release+"+0123456789ab", ofBuild(checkout("v0.0.0-20261231000000-0123456789ab", "false")), "no tags")
	assert.Equal(t, release+"+0123456789ab.dirty", ofBuild(checkout(release+"+dirty", "true")), "uncommitted changes")
}
