// Package respcluster provides the routing for a Redis Cluster client: a slot map and a link to each server. Retries
// are left to the caller.
package respcluster
