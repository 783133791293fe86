package localcluster

import (
	"path/filepath"
	"strconv"
)

// nodeFlags returns the kvnode command line for a member whose directory is dir and whose first port is first.
func nodeFlags(dir string, first int, s member) []string {
	at := func(offset int) string { return strconv.Itoa(first + offset) }
	flags := []string{
		"--dir", filepath.Join(dir, "data"),
		"--name", s.Name,
		"--bind", host,
		"--resp-port", at(respOffset),
		"--peer-port", at(peerOffset),
		"--metrics-port", at(metricsOffset),
		"--http-port", at(httpOffset),
		"--cluster-port", at(clusterOffset),
		"--drain-timeout", drainTimeout.String(),
	}
	if s.Zone != "" {
		flags = append(flags, "--zone", s.Zone)
	}
	return flags
}
