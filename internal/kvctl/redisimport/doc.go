// Package redisimport imports data from Redis and Valkey into a cluster, either from files or from running servers.
//
//	Source -> Check: reports the contents, and what cannot be imported
//	       -> Loader -> Writer: sends batches to the leader of each key
//
// Every key is either imported or reported to the caller. A source is read twice, so that problems are reported before
// anything is written. All writes are idempotent, so an interrupted import can simply be run again.
package redisimport
