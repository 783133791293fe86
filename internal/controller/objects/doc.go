// Package objects builds the Kubernetes objects of a KVCluster.
//
// The functions are pure: they use no client and no clock. They return apply configurations that hold exactly the
// fields the operator owns, so that server-side apply leaves all other fields alone.
//
// A newer operator must build the same pod template for a running cluster; otherwise an operator upgrade would restart
// every data pod. See templateVersion for how the template can still evolve. The golden files in testdata hold the
// older versions.
package objects
