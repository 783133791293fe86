package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

const kubeconfig = `apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
clusters: [{name: test, cluster: {server: "https://127.0.0.1:%d", insecure-skip-tls-verify: true}}]
users: [{name: test, user: {token: secret}}]
`

// startCluster starts an API server, and points KUBECONFIG at it. It runs no pods, but reports the operator as available.
func startCluster(t *testing.T) {
	t.Helper()
	assets, err := output("../..", "hack/envtest")
	must(t, err)
	port, etcd := freePort(t), fmt.Sprint("http://127.0.0.1:", freePort(t))
	dir := write(t, map[string]string{"tokens": "secret,admin,1,system:masters", "kubeconfig": fmt.Sprintf(kubeconfig, port)})
	t.Setenv("PATH", assets+":"+os.Getenv("PATH"))
	t.Setenv("KUBECONFIG", filepath.Join(dir, "kubeconfig"))
	t.Setenv("KUBECACHEDIR", dir)
	start(t, dir, "etcd", "--unsafe-no-fsync", "--listen-peer-urls=http://127.0.0.1:0",
		"--listen-client-urls="+etcd, "--advertise-client-urls="+etcd)
	start(t, dir, "kube-apiserver", "--etcd-servers="+etcd, "--bind-address=127.0.0.1", fmt.Sprint("--secure-port=", port),
		"--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--cert-dir=.", "--token-auth-file=tokens",
		"--service-account-issuer=test", "--service-account-key-file=apiserver.key", "--service-account-signing-key-file=apiserver.key")
	deadline := time.Now().Add(3 * time.Minute)
	for range time.Tick(time.Second) {
		if _, err = kubectl("get --raw=/readyz"); err == nil || time.Now().After(deadline) {
			break
		}
	}
	must(t, err)

	var controller sync.WaitGroup
	t.Cleanup(controller.Wait)
	controller.Go(func() {
		for tick := time.Tick(time.Second); t.Context().Err() == nil; <-tick {
			reportStatus("deployment", `"replicas":2,"updatedReplicas":2,"readyReplicas":2,"availableReplicas":2,"conditions":[`+
				`{"type":"Available","status":"True"},{"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"}]`)
		}
	})
}

// reportStatus sets the status of one of the operator's objects, if it exists.
func reportStatus(kind, fields string) {
	if generation, err := kubectl("get " + kind + "/ringkv -o=jsonpath={.metadata.generation}"); err == nil {
		_, _ = kubectl(fmt.Sprintf(`patch %s/ringkv --subresource=status -p {"status":{"observedGeneration":%s,%s}}`, kind, generation, fields))
	}
}

func kubectl(arguments string) (string, error) {
	return output(".", "kubectl", strings.Fields("--namespace "+namespace+" "+arguments)...)
}

// start runs a program until the test ends.
func start(t *testing.T, dir, program string, arguments ...string) {
	t.Helper()
	var log strings.Builder
	cmd := exec.CommandContext(t.Context(), program, arguments...)
	cmd.Dir, cmd.Stderr = dir, &log
	must(t, cmd.Start())
	t.Cleanup(func() {
		if err := cmd.Wait(); cmd.ProcessState.Exited() {
			t.Errorf("%s ended early: %v\n%s", program, err, &log)
		}
	})
}

func freePort(t *testing.T) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port
}
