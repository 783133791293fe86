package main

import (
	"fmt"
	"io"
	"os/exec"
)

const namespace = "ringkv-system"

// installation is the operator's Helm release in a cluster of the user's kubeconfig.
type installation struct {
	root       string // repository root; relative paths start here
	context    string
	pullSecret string // optional
	values     string // optional file
}

// connect checks that the cluster responds and has the pull secret. It also fixes the context, so that the user can switch to another
// one while the programs compile.
func (in *installation) connect(registry string, out io.Writer) (err error) {
	if _, err := exec.LookPath("kubectl"); err != nil {
		return fmt.Errorf("install kubectl: %w", err)
	}
	if in.context == "" {
		if in.context, err = output(in.root, "kubectl", "config", "current-context"); err != nil {
			return fmt.Errorf("select a Kubernetes cluster with KUBECONFIG or KUBE_CONTEXT: %w", err)
		}
	}
	fmt.Fprintln(out, "Checking the Kubernetes context", in.context)
	if _, err := in.kubectl("get", "--raw=/api", "--request-timeout="+connectTimeout.String()); err != nil {
		return fmt.Errorf("cannot connect to Kubernetes: check KUBECONFIG and KUBE_CONTEXT: %w", err)
	}
	if in.pullSecret == "" {
		return nil
	}
	found, err := in.kubectl("get", "secret", in.pullSecret, "--namespace", namespace, "--ignore-not-found", "--output=name")
	if err != nil || found != "" {
		return err
	}
	return fmt.Errorf(`PULL_SECRET=%[1]s: create that Secret first:
  kubectl --context %[2]s create namespace %[3]s
  kubectl --context %[2]s --namespace %[3]s create secret docker-registry %[1]s \
    --docker-server=%[4]s --docker-username=USER --docker-password=TOKEN`, in.pullSecret, in.context, namespace, registry)
}

// install installs or upgrades the operator from a pushed chart. An upgrade keeps the earlier values, except for the image.
func (in *installation) install(h helm, from *destination, version string, out io.Writer) error {
	pods := fmt.Sprintf("kubectl --context %s --namespace %s describe pods", in.context, namespace)
	fmt.Fprintf(out, "Installing the operator, and waiting up to 3 minutes for it. To see its state, run:\n  %s\n", pods)
	// Helm does not upgrade CRDs.
	if _, err := in.kubectl("apply", "--server-side", "--force-conflicts", "--field-manager=helm", "-f", chartDir+"/crds"); err != nil {
		return fmt.Errorf("apply the CRDs: %w", err)
	}
	arguments := []string{
		"upgrade", "--install", "ringkv", "oci://" + from.chart, "--version", version, from.helmFlag(),
		"--kube-context", in.context, "--namespace", namespace, "--create-namespace", "--wait", "--timeout=3m",
		"--reset-then-reuse-values", "--set-string", "image.repository=" + from.image + ",image.tag=,image.digest=",
	}
	if in.pullSecret != "" {
		arguments = append(arguments, "--set-string", "imagePullSecrets[0].name="+in.pullSecret)
	}
	if in.values != "" {
		arguments = append(arguments, "--values", in.values)
	}
	// Helm writes to the terminal itself. After Ctrl-C, a broken pipe would kill it before it unlocks the release.
	cmd := exec.Command(h.program, arguments...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = in.root, out, out
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("helm: %w; if the pods did not start, check that the Kubernetes nodes can pull %s:\n  %s", err, from.image, pods)
	}
	return nil
}

func (in *installation) kubectl(arguments ...string) (string, error) {
	return output(in.root, "kubectl", append([]string{"--context", in.context}, arguments...)...)
}
