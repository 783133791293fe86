package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// supersedeMargin is added to the epoch and the revision of a map that is rebuilt without some members. One of them may have received
// a few maps that no other node has, and must not bring them back.
const supersedeMargin = 1000

// Rebuild recreates a record that is lost or out of date. Every node stores the newest map that it has received, and the rest of a record
// only reports progress.
//
// The caller must be the cluster's only coordinator. A record that is missing may otherwise just be somewhere else.
type Rebuild struct {
	// Old is what the store has. If it has a ClusterID, nodes of other clusters are ignored.
	Old         *Record
	MemberSlots []MemberSlot
	// Dial is like Config.Dial. Its result should implement cluster.MapInspector.
	Dial func(MemberSlot) cluster.Admin
	// MajoritySuffices lets the rebuild go ahead while a minority of the members does not respond.
	MajoritySuffices bool
}

// ErrNodesEmpty means that all nodes respond, and none belongs to the cluster.
var ErrNodesEmpty = errors.New("no node has its data")

// storedMap is what one member slot has told a Rebuild.
type storedMap struct {
	slot   string
	status *cluster.NodeStatus // nil if the node does not respond
	m      *cluster.Map
	err    error // why a node that has a map did not provide it
}

// Record returns a record with the newest map that the nodes have, to be saved in place of Old. An error says what it waits for.
func (b Rebuild) Record(ctx context.Context) (*Record, error) {
	answers := make([]storedMap, len(b.MemberSlots))
	var wg sync.WaitGroup
	for i, slot := range b.MemberSlots {
		wg.Go(func() { answers[i] = b.ask(ctx, slot) })
	}
	wg.Wait()
	m, err := newestMap(answers)
	if err != nil {
		return nil, err
	}
	if b.Old.Map != nil && m.Revision <= b.Old.Map.Revision {
		return nil, fmt.Errorf("no node that responds has a cluster map after revision %d", b.Old.Map.Revision)
	}
	members, silent := silentMembers(m, answers)
	if len(silent) > 0 {
		if !b.MajoritySuffices || 2*len(silent) >= members {
			return nil, fmt.Errorf("waiting for %s, which may have a newer cluster map", formatList(silent))
		}
		m.Epoch += supersedeMargin
		m.Revision += supersedeMargin
	}
	return &Record{ClusterID: m.ClusterID, Initialized: b.Old.Initialized || restoreFinished(m), Map: m, Version: b.Old.Version}, nil
}

func (b Rebuild) ask(ctx context.Context, slot MemberSlot) storedMap {
	node, answer := b.Dial(slot), storedMap{slot: slot.Name}
	status, err := node.Status(ctx)
	if err != nil {
		return answer
	}
	answer.status = status
	if status.Revision == 0 || status.ClusterID != cmp.Or(b.Old.ClusterID, status.ClusterID) {
		return answer
	}
	inspector, ok := node.(cluster.MapInspector)
	if !ok {
		answer.err = errors.ErrUnsupported
		return answer
	}
	answer.m, answer.err = inspector.ClusterMap(ctx)
	if answer.err == nil && (answer.m.ClusterID != status.ClusterID || answer.m.Revision < status.Revision) {
		answer.err = errors.New("the map does not match the node's status")
	}
	return answer
}

func newestMap(answers []storedMap) (*cluster.Map, error) {
	var newest *storedMap
	var silent []string
	for i, a := range answers {
		switch {
		case a.err != nil:
			return nil, fmt.Errorf("%s does not provide its cluster map, which needs kvnode 0.6.0 or later (it runs %s): %w",
				a.slot, a.status.Version, a.err)
		case a.status == nil:
			silent = append(silent, a.slot)
		case a.m == nil:
		case newest != nil && a.m.ClusterID != newest.m.ClusterID:
			return nil, fmt.Errorf("%s has a volume of cluster %s, and %s one of cluster %s: attach the volumes of only one of them",
				newest.slot, newest.m.ClusterID, a.slot, a.m.ClusterID)
		case newest == nil || a.m.Revision > newest.m.Revision:
			newest = &answers[i]
		}
	}
	switch {
	case newest != nil:
		return newest.m, nil
	case len(silent) > 0:
		return nil, fmt.Errorf("waiting for %s to respond", formatList(silent))
	}
	return nil, ErrNodesEmpty
}

// silentMembers counts the members of m that are not lost, and names those in whose member slot no node responds.
func silentMembers(m *cluster.Map, answers []storedMap) (members int, silent []string) {
	for _, member := range m.Members {
		if member.State == cluster.MemberLost {
			continue
		}
		members++
		if !slices.ContainsFunc(answers, func(a storedMap) bool { return a.slot == member.Name && a.status != nil }) {
			silent = append(silent, member.Name)
		}
	}
	slices.Sort(silent)
	return members, silent
}
