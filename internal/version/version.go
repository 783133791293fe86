// Package version says which version of ringkv a program is, and which one this source becomes.
package version

import "runtime/debug"

// Number is the version being released from this source, or else the last release. `make version`
// sets it, here and wherever else a version is written.
const Number = "0.5.0"

// Image is the container image of that release.
const Image = "ghcr.io/ringkv/ringkv:" + Number

// OfProgram returns the version that the running program was built from: v0.1.0 for a tagged
// commit, and one that names the commit for others.
func OfProgram() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		return info.Main.Version
	}
	return "(devel)"
}
