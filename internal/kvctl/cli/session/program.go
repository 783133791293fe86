package session

import (
	"strings"

	"github.com/spf13/cobra"
)

// Program returns the prefix for suggesting another command on the same cluster, including a trailing space: "kubectl
// kv -n shop ". In the shell, it returns "".
func (s *Session) Program(cmd *cobra.Command) string {
	if cmd.Root().Name() == "shell" {
		return ""
	}
	words := []string{s.Name()}
	for _, name := range []string{"kubeconfig", "context", "namespace", "cluster", "dir", "user", "password-file"} {
		if s.Flags == nil || !s.Flags.Changed(name) {
			continue
		}
		flag := "--" + name
		if name == "namespace" {
			flag = "-n"
		}
		words = append(words, flag, s.Flags.Lookup(name).Value.String())
	}
	return strings.Join(words, " ") + " "
}
