// Package sentinel answers the discovery commands of Redis Sentinel, so that applications that are configured for Sentinel
// can use a cluster. It implements the server side of https://redis.io/docs/latest/develop/reference/sentinel-clients/.
//
// It monitors nothing and performs no failover. Package node/primary picks one node to be called the master, and this
// package describes that node and the others in Sentinel's replies and events. Every master name stands for the same
// cluster. Package resp connects it to clients.
//
// # Roles
//
// Two kinds of client send ROLE to the same port, and need different replies. One has reached an arbitrary node, perhaps through a load
// balancer, and writes only to a master. The other has taken the address from SENTINEL REPLICAS, and refuses a node that is not a
// replica. Their connections look alike, and an empty list would break the clients that read only from replicas. So a node calls itself a
// replica only to the hosts that have just been given the list. INFO and HELLO, which plain clients and load balancers check, always
// report a master.
package sentinel
