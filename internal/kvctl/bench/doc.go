// Package bench measures the throughput and latency of a Redis server, or of several servers that serve the same keys. Package loadgen
// sends its commands, and explains open and closed loops and cluster mode.
//
// A measurement makes one attempt at each command. Failures are counted separately from latencies, by error prefix. A redirected command
// counts once, with the time until its final reply. Each command of a pipeline is timed to its own reply.
package bench
