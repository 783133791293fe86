// Package version says which version of ringkv a program is, and which one this source becomes.
package version

import (
	"fmt"
	"runtime/debug"
)

// Number is the version being released from this source, or else the last release. `make version`
// sets it, here and wherever else a version is written.
const Number = "0.6.0"

// Image is the container image of that release.
const Image = "ghcr.io/ringkv/ringkv:" + Number

// OfProgram returns the version of the running program. It always starts with v and [Number]. If the build knows its commit, and that
// is not the tagged release, the commit follows as build metadata: v1.2.3+0123456789ab, with .dirty for uncommitted changes.
func OfProgram() string {
	info, _ := debug.ReadBuildInfo()
	return ofBuild(info)
}

// ofBuild returns the version of a build. info may be nil.
func ofBuild(info *debug.BuildInfo) string {
	const release = "v" + Number
	if info == nil || info.Main.Version == release {
		return release
	}
	var commit, dirty string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = ".dirty"
		}
	}
	if commit == "" {
		return release
	}
	return fmt.Sprintf("%s+%.12s%s", release, commit, dirty)
}
