package httpapi

import (
	"context"
	"maps"
	"slices"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// When the layout of database 0 changes, each watched partition delivers its changes up to that point and then answers with a layout
// error. Once all have done so, the watch continues in the partitions of the new layout. The client sees no event for the move.

// chooseLayout names the target for the layout in which the watch starts. That is the previous one if it resumes from before a change.
func (w *watch) chooseLayout(t *topology.Placement) {
	if w.layoutChanges = t.LayoutChange.Count; w.layoutChanges == 0 {
		return
	}
	layout := t.LayoutChange.Layout
	if revision, ok := w.startRevision(); ok && revision < t.LayoutChange.Revision {
		layout = t.LayoutChange.From()
	}
	w.convertTarget(layout)
}

func (w *watch) convertTarget(layout ring.Layout) {
	if !w.isForKey() {
		layout = layout.WithoutKeyGroups()
	}
	w.target = layout.Convert(w.target)
}

// startRevision returns the lowest revision after which the watch starts, or false if it starts now.
func (w *watch) startRevision() (revision uint64, ok bool) {
	if start, ok := w.request.GetStart().(*kvv1.WatchRequest_AfterVersion); ok {
		return start.AfterVersion, true
	}
	token, ok := operations.DecodeResumeToken(w.request.GetResumeToken())
	if !ok || len(token.Revisions) == 0 {
		return 0, false
	}
	return slices.Min(slices.Collect(maps.Values(token.Revisions))), true
}

// followLayout records that a partition has delivered everything before a change of layout.
func (w *watch) followLayout(ctx context.Context, partition uint32, change ring.LayoutChange) {
	if w.drained[partition] = true; len(w.drained) < len(w.position.revisions) {
		return
	}
	t, _ := w.service.backend.Placement()
	before := w.position.revisions
	for p := range before {
		w.stops[p]()
	}
	clear(w.drained)
	clear(w.responded)
	clear(w.suspended)
	w.convertTarget(change.Layout)
	w.locate(t)
	for range len(w.position.revisions) - len(before) {
		w.memory.addPartition()
	}
	for p := range w.position.revisions {
		w.start(ctx, p, max(change.Revision, before[p]))
	}
}
