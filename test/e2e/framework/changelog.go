package framework

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// ChangeLog records the changes to a KVCluster.
type ChangeLog struct {
	stop    context.CancelFunc
	done    sync.WaitGroup
	entries []string // read only after done.Wait
}

// RecordChanges records every change to the KVCluster until Stop is called.
func (kc *Cluster) RecordChanges(ctx context.Context) *ChangeLog {
	ctx, stop := context.WithCancel(ctx)
	changes := &ChangeLog{stop: stop}
	before, err := kc.Get(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	events, err := kc.env.Client.Watch(ctx, &v1alpha1.KVClusterList{}, client.InNamespace(Namespace),
		client.MatchingFieldsSelector{Selector: fields.OneTermEqualSelector("metadata.name", kc.Name)})
	gomega.Expect(err).NotTo(gomega.HaveOccurred(), "watch the KVCluster")
	changes.done.Go(func() {
		defer events.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case event, ok := <-events.ResultChan():
				if !ok {
					return
				}
				after, ok := event.Object.(*v1alpha1.KVCluster)
				if !ok || event.Type == watch.Added && after.ResourceVersion == before.ResourceVersion {
					continue
				}
				changes.entries = append(changes.entries,
					fmt.Sprintf("%s %s:\n%s", time.Now().Format("15:04:05.000"), event.Type, diffYAML(before, after)))
				before = after
			}
		}
	})
	return changes
}

// Stop stops recording and returns the entries.
func (l *ChangeLog) Stop() []string {
	l.stop()
	l.done.Wait()
	return l.entries
}

// diffYAML lists the YAML lines that were removed and added.
func diffYAML(before, after *v1alpha1.KVCluster) string {
	lines := func(c *v1alpha1.KVCluster) []string {
		c = c.DeepCopy()
		c.ManagedFields = nil
		b, err := yaml.Marshal(c)
		if err != nil {
			return []string{err.Error()}
		}
		return strings.Split(string(b), "\n")
	}
	old, now := lines(before), lines(after)
	var out []string
	for _, l := range old {
		if !slices.Contains(now, l) {
			out = append(out, "- "+l)
		}
	}
	for _, l := range now {
		if !slices.Contains(old, l) {
			out = append(out, "+ "+l)
		}
	}
	return strings.Join(out, "\n")
}
