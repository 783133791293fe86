// Package loadgen is the load generator behind kvctl bench and kvctl load. It runs workers, paces them, routes and retries their commands,
// and tallies the results. Its callers choose the keys and values, and interpret the replies. A command that succeeds on an open
// connection allocates no memory, unless its pipeline spans servers.
//
// # Outcomes
//
// Every attempt ends with an Outcome that says whether the server may have executed it. A checker depends on that, so nothing is sent
// twice unless the caller retries it or the server redirects it.
//
// # Closed loop and open loop
//
// In a closed loop, each worker sends its next commands when the previous ones are answered. This finds the maximum
// throughput, but a stalled server receives fewer requests and the stall is counted only once, which is known as
// coordinated omission (G. Tene, "How NOT to Measure Latency"). In an open loop, commands are scheduled regardless of
// the server, and latency is measured from the scheduled time, so it includes queueing delay as a user would see it.
// Use an open loop to measure latency.
//
// # Routing
//
// A worker behaves like a plain Redis client: it keeps its connection while that works, and moves to the next address when it breaks.
// With Options.Routes, it is a Redis Cluster client instead. It keeps a connection to each server and routes every command by its key.
// MOVED redirects the command and updates the slot map, and a broken connection refreshes the map. The commands of a pipeline are sent to
// their servers concurrently.
package loadgen
