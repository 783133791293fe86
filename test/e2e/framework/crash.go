package framework

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// exitCodeKilled is the exit code of a container killed by SIGKILL.
const exitCodeKilled = 128 + 9

// Crashed reports whether a container failed in a way that no injected fault explains.
func Crashed(end *corev1.ContainerStateTerminated) bool {
	switch end.Reason {
	case "OOMKilled":
		return true
	case "StartError":
		// Stopping a kubelet cancels the container starts that it has requested. The program has not run then.
		return !strings.HasSuffix(end.Message, "context canceled")
	default:
		return end.ExitCode != 0 && end.ExitCode != exitCodeKilled
	}
}
