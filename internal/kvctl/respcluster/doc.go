// Package respcluster is what a client of Redis Cluster needs besides a connection: it knows which
// server has each slot, and keeps a link to each. When to send a command again is up to who sends it.
package respcluster
