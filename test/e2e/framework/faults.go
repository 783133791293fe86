package framework

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Signal sends a signal, such as SIGKILL, to the only container of a pod. It goes through containerd because the images
// have no shell.
func (e *Environment) Signal(ctx context.Context, pod *corev1.Pod, signal string) error {
	if len(pod.Status.ContainerStatuses) != 1 {
		return fmt.Errorf("pod %s reports %d containers: want 1", pod.Name, len(pod.Status.ContainerStatuses))
	}
	id := strings.TrimPrefix(pod.Status.ContainerStatuses[0].ContainerID, "containerd://")
	_, err := e.OnNode(ctx, pod.Spec.NodeName, "ctr", "--namespace", "k8s.io", "tasks", "kill", "--signal", signal, id)
	return err
}

// StopContainer suspends the process of a pod's only container until resume is called. It is not an error if the
// process has been killed by then.
func (e *Environment) StopContainer(ctx context.Context, pod *corev1.Pod) (resume func(context.Context) error, err error) {
	return func(ctx context.Context) error {
		if err := e.Signal(ctx, pod, "SIGCONT"); err != nil && !strings.Contains(err.Error(), "not found") {
			return err
		}
		return nil
	}, e.Signal(ctx, pod, "SIGSTOP")
}

// PauseWorker freezes the container of a Kubernetes node, and everything in it, until resume is called.
func (e *Environment) PauseWorker(ctx context.Context, worker string) (resume func(context.Context) error, err error) {
	frozen := e.pauseLock(worker)
	frozen.Lock()
	if _, err := e.run(ctx, e.docker, "pause", worker); err != nil {
		frozen.Unlock()
		return nil, err
	}
	return func(ctx context.Context) error {
		_, err := e.run(ctx, e.docker, "unpause", worker)
		if err == nil {
			frozen.Unlock()
		}
		return err
	}, nil
}

// pauseLock returns the lock that is write-locked while a Kubernetes node is paused and cannot run commands.
func (e *Environment) pauseLock(node string) *sync.RWMutex {
	lock, _ := e.paused.LoadOrStore(node, &sync.RWMutex{})
	return lock.(*sync.RWMutex)
}

// StopKubelet stops the kubelet of a Kubernetes node until start is called. Its pods keep running.
func (e *Environment) StopKubelet(ctx context.Context, worker string) (start func(context.Context) error, err error) {
	_, err = e.OnNode(ctx, worker, "systemctl", "stop", "kubelet")
	return func(ctx context.Context) error {
		_, err := e.OnNode(ctx, worker, "systemctl", "start", "kubelet")
		return err
	}, err
}

// dropChain is the iptables chain to which DropTraffic adds its rules.
const dropChain = "RINGKV-CUTS"

// DropTraffic drops packets from pods on the Kubernetes node source to pods on worker, until restore is called.
func (e *Environment) DropTraffic(ctx context.Context, worker, source string) (restore func(context.Context) error, err error) {
	var node corev1.Node
	if err := e.Client.Get(ctx, client.ObjectKey{Name: source}, &node); err != nil {
		return nil, err
	}
	rule := dropChain + " --source " + node.Spec.PodCIDR + " --jump DROP"
	_, err = e.OnNode(ctx, worker, "sh", "-ec",
		"iptables -w -N "+dropChain+" 2>/dev/null && iptables -w -I FORWARD --jump "+dropChain+"; iptables -w -A "+rule)
	return func(ctx context.Context) error {
		_, err := e.OnNode(ctx, worker, "sh", "-c", "iptables -w -D "+rule)
		return err
	}, err
}

// ClearFaults undoes the node-level faults left behind by an interrupted run.
func (e *Environment) ClearFaults(ctx context.Context) error {
	workers, err := e.Workers(ctx)
	if err != nil {
		return err
	}
	var all []error
	for _, w := range workers {
		paused, err := e.run(ctx, e.docker, "inspect", "--format", "{{.State.Paused}}", w)
		if paused == "true" {
			_, err = e.run(ctx, e.docker, "unpause", w)
		}
		all = append(all, err)
		_, err = e.OnNode(ctx, w, "sh", "-ec", "systemctl start kubelet; iptables -w -F "+dropChain+" 2>/dev/null || true")
		all = append(all, err)
	}
	return errors.Join(all...)
}
