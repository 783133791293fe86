package framework

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/onsi/ginkgo/v2"
)

// Kubectl runs kubectl and returns its combined output, which is also included in any error.
func (e *Environment) Kubectl(ctx context.Context, args ...string) (string, error) {
	return e.run(ctx, e.kubectl, args...)
}

// Helm is like Kubectl, but runs helm.
func (e *Environment) Helm(ctx context.Context, args ...string) (string, error) {
	return e.run(ctx, e.helm, args...)
}

// Kvctl is like Kubectl, but runs the kvctl binary that `make build` built along with the image.
func (e *Environment) Kvctl(ctx context.Context, args ...string) (string, error) {
	return e.run(ctx, filepath.Join(e.Root, "bin", "kvctl"), args...)
}

// OnNode runs a command in the container of a Kubernetes node. It blocks while the node is paused.
func (e *Environment) OnNode(ctx context.Context, node string, command ...string) (string, error) {
	frozen := e.pauseLock(node)
	frozen.RLock()
	defer frozen.RUnlock()
	return e.run(ctx, e.docker, append([]string{"exec", node}, command...)...)
}

func (e *Environment) run(ctx context.Context, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+e.kubeconfig)
	cmd.Dir = e.Root
	out, err := cmd.CombinedOutput()
	text := strings.TrimSpace(string(out))
	if err != nil {
		return text, fmt.Errorf("%s: %w: %s", strings.Join(cmd.Args, " "), err, text)
	}
	return text, nil
}

// Concurrently runs independent parts of a scenario at the same time. A failure in any of them fails the spec.
func Concurrently(parts ...func()) {
	var all sync.WaitGroup
	var passed atomic.Int64
	for _, part := range parts {
		all.Go(func() {
			defer ginkgo.GinkgoRecover()
			part()
			passed.Add(1)
		})
	}
	all.Wait()
	if int(passed.Load()) < len(parts) {
		ginkgo.Fail("a concurrent part of the scenario failed")
	}
}

// Step logs a scenario step, with a timestamp, in the Ginkgo report.
func Step(format string, args ...any) {
	ginkgo.GinkgoHelper()
	ginkgo.By(fmt.Sprintf(format, args...))
}
