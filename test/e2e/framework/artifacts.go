package framework

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

var unsafeFileChars = regexp.MustCompile(`[^A-Za-z0-9._-]+`)

// Collect writes failure diagnostics to a subdirectory of Artifacts and returns its path. If an item cannot be fetched,
// its file contains the error instead.
func (e *Environment) Collect(ctx context.Context, name string, kv *Cluster) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	dir := filepath.Join(e.Artifacts, unsafeFileChars.ReplaceAllString(name, "_"))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	c := &collector{dir: dir}
	for _, namespace := range []string{Namespace, OperatorNamespace} {
		c.command(ctx, e, namespace+"-objects.txt", "--namespace", namespace, "get",
			"all,kvclusters,kvusers,kvbackups,pvc,pdb,configmaps,leases", "--output", "wide")
		c.command(ctx, e, namespace+"-events.txt", "--namespace", namespace, "get", "events", "--sort-by=.lastTimestamp")
		c.command(ctx, e, namespace+"-pods.txt", "--namespace", namespace, "describe", "pods")
		c.logs(ctx, e, namespace)
	}
	c.command(ctx, e, "kvclusters.yaml", "--namespace", Namespace, "get", "kvclusters,kvusers,kvbackups,statefulsets", "--output", "yaml")
	c.command(ctx, e, "machines.txt", "describe", "nodes")
	if kv != nil {
		c.nodes(ctx, kv)
	}
	return dir, c.err
}

// collector writes diagnostic files. It keeps the first error and continues.
type collector struct {
	dir string
	err error
}

func (c *collector) write(name string, content []byte) {
	if err := os.WriteFile(filepath.Join(c.dir, name), content, 0o644); err != nil && c.err == nil {
		c.err = err
	}
}

func (c *collector) command(ctx context.Context, e *Environment, file string, args ...string) {
	out, err := e.Kubectl(ctx, args...)
	if err != nil {
		out = err.Error()
	}
	c.write(file, []byte(out))
}

// logs saves the log of every container, and the previous log of those that restarted.
func (c *collector) logs(ctx context.Context, e *Environment, namespace string) {
	var pods corev1.PodList
	if err := e.Client.List(ctx, &pods, client.InNamespace(namespace)); err != nil {
		c.write(namespace+"-logs.txt", []byte(err.Error()))
		return
	}
	for _, p := range pods.Items {
		c.command(ctx, e, p.Name+".log", "--namespace", namespace, "logs", p.Name)
		for _, s := range p.Status.ContainerStatuses {
			if s.RestartCount > 0 {
				c.command(ctx, e, p.Name+".before.log", "--namespace", namespace, "logs", p.Name, "--previous")
			}
		}
	}
}

// nodes saves the status of each node and the load's statistics.
func (c *collector) nodes(ctx context.Context, d *Cluster) {
	view, err := d.View(ctx)
	if err != nil {
		c.write("nodes.txt", []byte(err.Error()))
		return
	}
	for pod, status := range view.Statuses {
		c.json(pod+".status.json", status)
	}
	for pod, err := range view.Errors {
		c.write(pod+".status.json", []byte(err.Error()))
	}
	if d.Load == nil {
		return
	}
	if s, err := d.Load.Stats(ctx); err != nil {
		c.write("load.json", []byte(err.Error()))
	} else {
		c.json("load.json", s)
	}
}

func (c *collector) json(name string, value any) {
	b, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		b = fmt.Appendf(nil, "%v", err)
	}
	c.write(name, b)
}
