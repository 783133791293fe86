package localcluster

import "syscall"

// childAttributes puts the child in its own process group, so that Ctrl-C reaches only the supervisor, which stops it
// gracefully. The child is killed if the supervisor dies.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
