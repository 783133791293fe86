// Package lua runs scripts as Redis 7.2 does: Lua 5.1 with the libraries, conversions, error messages and read-only
// globals that Redis scripts expect. The caller supplies the implementation of redis.call.
//
// The package guarantees that:
//
//   - Scripts are deterministic across replicas, CPUs and versions. They cannot observe the clock, memory addresses or
//     Go's map order, and floating-point results are reproducible (doubledouble.go). Golden files in testdata pin both
//     results and step counts.
//   - Scripts terminate. They are limited by step count, not time, and by memory usage (meter.go, heap.go). A script
//     cannot crash the process.
//   - No state carries over from one run to the next.
//
// The parser comes from github.com/yuin/gopher-lua. Package codegen compiles for package vm, and turns the operations that allocate or
// depend on a table's layout into calls to this package (runtime.go). All libraries are implemented here.
//
// Log entries of batch format 4 run in the Legacy dialect, which package legacy/compiler compiles.
// Changes to shared code must preserve their results and step counts; see Dialect.
package lua
