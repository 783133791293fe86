package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// program returns the prefix for suggesting another command on the same cluster, including a trailing space: "kubectl
// kv -n shop ". In the shell, it returns "".
func (s *session) program(cmd *cobra.Command) string {
	if cmd.Root().Name() == "shell" {
		return ""
	}
	words := []string{s.name()}
	for _, name := range []string{"kubeconfig", "context", "namespace", "cluster", "dir", "user", "password-file"} {
		if s.flags == nil || !s.flags.Changed(name) {
			continue
		}
		flag := "--" + name
		if name == "namespace" {
			flag = "-n"
		}
		words = append(words, flag, s.flags.Lookup(name).Value.String())
	}
	return strings.Join(words, " ") + " "
}
