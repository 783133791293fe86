// Package framework provides the building blocks of the end-to-end suite: the test environment ([Environment]), the
// operator and its Helm release, the KVCluster under test ([Cluster]), a verifying load and its results ([Recorder]),
// and a monitor for invariants that must hold throughout a scenario ([InvariantMonitor]).
//
// Functions that return an error leave the assertion to the caller. The others use Gomega to fail the running spec if a
// precondition of the scenario does not hold.
package framework
