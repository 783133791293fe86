// Package redisimport imports the data of Redis and Valkey servers into a cluster, from their files or while they run.
//
//	Source -> Check: what it holds, and what cannot be imported
//	       -> Loader -> Writer: to the leader of each key, in batches
//
// Everything arrives, or the caller learns what did not. A source is read twice, so that problems are reported before
// anything is written. Every write can be repeated, so an interrupted import is simply run again.
package redisimport
