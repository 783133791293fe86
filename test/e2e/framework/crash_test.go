package framework

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestOnlyInjectedFaultsExcuseAFailedContainer(t *testing.T) {
	t.Parallel()
	const shim = "failed to create containerd task: failed to create shim task: "
	for _, c := range []struct {
		name, reason, message string
		exitCode              int32
		crashed               bool
	}{
		{"stopped", "Completed", "", 0, false},
		{"killed", "Error", "", 137, false},
		{"start canceled by a stopping kubelet", "StartError", shim + "context canceled", 128, false},
		{"program missing", "StartError", shim + `exec: "/kvnode": no such file or directory`, 128, true},
		{"out of memory", "OOMKilled", "", 137, true},
		{"panic", "Error", "", 2, true},
		{"the program's own canceled context", "Error", "open the log: context canceled", 1, true},
	} {
		end := &corev1.ContainerStateTerminated{Reason: c.reason, Message: c.message, ExitCode: c.exitCode}
		if got := Crashed(end); got != c.crashed {
			t.Errorf("%s: Crashed = %t, want %t", c.name, got, c.crashed)
		}
	}
}
