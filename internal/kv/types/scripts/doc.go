// Package scripts has the commands that run Lua, and those that keep scripts and libraries of functions.
//
// The server that a client talks to makes one internal command of EVAL, EVALSHA, FCALL and their like
// (see Command). It is one entry of the log, and each replica runs the script when it applies it, with
// the time and the random numbers of the entry. Scripts that only read run at the leader, without the log.
//
// What a script calls is executed in the partition that it runs in. So it can use keys that it was not
// given as KEYS, as long as they lie there: always in a database above 0.
//
// A script that fails leaves what it wrote until then, as in Redis. One that was stopped, because it took too many steps or
// too much memory, leaves nothing.
//
// Each command names the dialect of Lua that it runs in, so old log entries replay as they ran: see standardMark.
//
// # Where texts are
//
// SCRIPT LOAD puts a script into every partition. EVAL leaves it in the partition where it ran, which forgets
// the oldest of them, so that the log has the text of a script once and its digest from then on. The server
// keeps the texts that came through it, too, so that EVALSHA after EVAL works for keys of all partitions.
//
// Libraries are in all partitions. The one of slot 0 decides about changes and counts them, and the others take over what it
// has: see Libraries.
package scripts
