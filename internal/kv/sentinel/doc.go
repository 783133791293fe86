// Package sentinel answers the discovery commands of Redis Sentinel, so that applications that are configured for Sentinel
// can use a cluster. It implements the server side of https://redis.io/docs/latest/develop/reference/sentinel-clients/.
//
// It monitors nothing and performs no failover. Package node/primary picks one node to be called the master, and this
// package describes that node and the others in Sentinel's replies and events. Every master name stands for the same
// cluster. Package resp connects it to clients.
package sentinel
