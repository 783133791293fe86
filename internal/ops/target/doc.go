// Package target abstracts the clusters that kvctl operates on. A Target observes a cluster, changes its desired state
// and connects to its nodes. It is either a cluster on this machine (Local) or a KVCluster in Kubernetes (package
// kube). Both produce the same kind of Observation.
package target
