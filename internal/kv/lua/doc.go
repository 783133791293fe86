// Package lua runs scripts as Redis 7.2 does: Lua 5.1 with the libraries, conversions, error messages
// and locked globals that scripts for Redis expect. What redis.call does is up to who runs a script.
//
// What holds:
//
//   - A script gives the same on every replica, on every processor and with every build: it sees no clock,
//     no address and no order of a Go map, and numbers are computed in ways that do not differ
//     (exact.go). The golden files in testdata hold later builds to it, to the step.
//   - A script ends. It is stopped by the steps that it takes, not by a clock, and by the memory that it
//     holds (meter.go, census.go). Nothing that it does ends the process.
//   - Nothing is left of a run in the next one.
//
// The parser and the virtual machine come from github.com/yuin/gopher-lua. Package codegen compiles for it, and turns the
// operations in which it differs from Lua 5.1 into calls of functions here (runtime.go). All libraries are our own: gopher-lua's
// libraries differ in many details, and neither count steps nor end.
//
// Log entries of batch format 4 run in the Legacy dialect, with gopher-lua's compiler and a rewritten syntax tree (rewrite.go).
// A change to shared code must leave their results and step counts as they are: see Dialect.
package lua
