// Package bench measures the throughput and latency of a Redis server, or of several servers that serve the same keys.
//
// # Closed loop and open loop
//
// In a closed loop, each connection sends its next commands when the previous ones are answered. This finds the maximum
// throughput, but a stalled server receives fewer requests and the stall is counted only once, which is known as
// coordinated omission (G. Tene, "How NOT to Measure Latency"). In an open loop (Options.Rate), commands are scheduled
// regardless of the server, and latency is measured from the scheduled time, so it includes queueing delay as a user
// would see it. Use an open loop to measure latency.
//
// # Cluster mode
//
// In cluster mode, each connection in Options is a Redis Cluster client. It uses the slot map from CLUSTER SLOTS, keeps
// a connection to each server, and routes every command by its key. MOVED redirects the command and updates the map,
// and a broken connection refreshes the map. The commands of a pipeline are sent to their servers concurrently.
//
// # Measurements
//
// Latencies of successful commands are recorded in a histogram with three significant digits, from a microsecond to a
// minute. Failures are counted separately, by error prefix. A redirected command counts once, with the time until its
// final reply. Each command of a pipeline is timed to its own reply.
package bench
