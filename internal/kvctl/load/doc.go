// Package load generates load over plain RESP and checks every reply. The demo, kvctl load and the end-to-end suites
// use it to show that no write was lost and to measure how long clients had to wait.
//
// # Checks
//
// Every key is a register owned by one worker, which has at most one operation in flight per key. Each write attempt
// has its own sequence number, and its value contains the key and that number, so every value read can be checked in
// isolation:
//
//   - The value of the last acknowledged write is correct.
//   - The value of a write with an unknown outcome (broken connection, timeout or UNKNOWNRESULT) is also correct. Such a
//     write may take effect at any time, at most once.
//   - Anything else violates linearizability: a value older than the last acknowledged one, a value that reappears after
//     being overwritten, the value of a rejected write, or a value that was never written.
//
// A write with an unknown outcome may legally appear after a later write was acknowledged, since it is concurrent with
// everything that follows it. A lost write can look the same, however, so these cases are counted separately (Late) and
// a test may require that there be none.
//
// # Pauses
//
// A pause lasts from the start of an operation until it succeeds, including retries. Operations in flight count with
// their elapsed time. A second metric (Gap) is the longest interval in which no worker completed an operation of a
// given kind.
//
// # Client model
//
// The load behaves like a plain Redis client (see package loadgen) whose caller retries after every failure. It does not follow redirects,
// so it must use the plain port.
package load
