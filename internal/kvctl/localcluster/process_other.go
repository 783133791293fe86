//go:build unix && !linux

package localcluster

import "syscall"

// childAttributes puts the child in its own process group, so that Ctrl-C reaches only the supervisor, which stops it
// gracefully. Only Linux can also kill the child when the supervisor dies.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}
