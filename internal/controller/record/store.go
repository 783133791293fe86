// Package record stores the coordinator's record of a KVCluster in a ConfigMap.
package record

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/kubeutil"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// Store stores the coordinator's record in a ConfigMap, which is durable in etcd and is updated only by
// compare-and-swap on its resourceVersion.
//
// A KVCluster that once had a record (status.clusterID is set) and has lost it is not treated as new. Load then returns a record
// without a Version: the last one that this Store has seen, or else one with only the cluster ID.
//
// Like the volumes it describes, the ConfigMap has no owner. See kvcluster/retain.go.
type Store struct {
	client client.Client
	reader client.Reader // uncached, to avoid stale records
	clock  func() time.Time
	key    types.NamespacedName

	mu          sync.Mutex
	owner       types.UID // of the KVCluster
	annotations map[string]string
	labels      map[string]string
	clusterID   string // status.clusterID; set once a record has existed
	// cached is the record as last loaded or saved, or nil. Heartbeats load the record every second and this process is
	// its only writer, so it is reread only after CacheTTL. If the copy is stale, Save fails with a conflict and
	// drops it.
	cached   *coordinator.Record
	cachedAt time.Time
	last     *coordinator.Record // like cached, but never dropped
	orphan   bool                // left by a deleted KVCluster and not written since
	uid      types.UID           // of the ConfigMap; empty if there is none, or it is not this cluster's
	outdated bool                // it has an owner, as before release 0.3.0, or lacks objects.AnnotationInUse
	access   string              // value of annotationAccess; see SaveAccess
}

// CacheTTL is how long a cached record is used.
const CacheTTL = 30 * time.Second

var _ coordinator.Store = (*Store)(nil)

// NewStore returns the Store of a KVCluster. reader must bypass the cache.
func NewStore(c client.Client, reader client.Reader, kvc *v1alpha1.KVCluster, clock func() time.Time) *Store {
	s := &Store{
		client: c, reader: reader, clock: clock,
		key:         types.NamespacedName{Namespace: kvc.Namespace, Name: objects.RecordName(kvc.Name)},
		owner:       kvc.UID,
		annotations: objects.RecordAnnotations(kvc),
		labels:      objects.Labels(kvc),
	}
	s.SetClusterID(kvc.Status.ClusterID)
	return s
}

// SetClusterID records the ID under which the cluster was initialized. An empty ID is ignored.
func (s *Store) SetClusterID(clusterID string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if clusterID != "" {
		s.clusterID = clusterID
	}
}

// Load implements coordinator.Store.
func (s *Store) Load(ctx context.Context) (*coordinator.Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cached != nil && s.clock().Sub(s.cachedAt) < CacheTTL {
		return s.cached.Clone(), nil
	}
	s.cached = nil
	r, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	s.cached, s.cachedAt = r.Clone(), s.clock()
	if r.Version != "" {
		s.last = s.cached
	}
	return r, nil
}

// Forget makes the next Load read the ConfigMap.
func (s *Store) Forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cached = nil
}

// read gets the record from the API server. The caller holds mu.
func (s *Store) read(ctx context.Context) (*coordinator.Record, error) {
	var cm corev1.ConfigMap
	err := s.reader.Get(ctx, s.key, &cm)
	if apierrors.IsNotFound(err) {
		s.uid, s.outdated = "", false
		r := &coordinator.Record{ClusterID: s.clusterID}
		if s.clusterID != "" && s.last != nil {
			r = s.last.Clone()
			r.Version = ""
		}
		return r, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read ConfigMap %s: %w", s.key.Name, err)
	}
	if err := s.checkOwner(&cm); err != nil {
		return nil, err
	}
	owned := metav1.GetControllerOf(&cm) != nil
	s.uid, s.outdated = cm.UID, owned || cm.Annotations[objects.AnnotationInUse] == ""
	s.access = cm.Annotations[annotationAccess]
	s.orphan = !owned && cm.Annotations[objects.AnnotationClusterUID] != string(s.owner)
	r, err := objects.ReadRecord(&cm)
	if err != nil {
		return nil, err
	}
	mayHaveStartedOver := r.Map != nil && !r.Initialized && !s.orphan // the status gets the new ID after the record
	if s.clusterID != "" && r.ClusterID != s.clusterID && !mayHaveStartedOver {
		return nil, fmt.Errorf("ConfigMap %s is the record of cluster %q, but this is cluster %s: restore the correct ConfigMap", s.key.Name,
			r.ClusterID, s.clusterID)
	}
	return r, nil
}

// Save implements coordinator.Store.
func (s *Store) Save(ctx context.Context, r *coordinator.Record) error { return s.save(ctx, r, false) }

// SaveRebuilt saves a record that was rebuilt from the nodes. If they are not known to be this KVCluster's, the record counts as
// inherited, and access settings that were meant for a new cluster are dropped.
func (s *Store) SaveRebuilt(ctx context.Context, r *coordinator.Record) error {
	s.mu.Lock()
	inherited := s.clusterID == ""
	if inherited && r.Version == "" {
		s.access = ""
	}
	s.mu.Unlock()
	return s.save(ctx, r, inherited)
}

func (s *Store) save(ctx context.Context, r *coordinator.Record, inherited bool) error {
	data, err := objects.RecordData(r)
	if err != nil {
		return err
	}
	cm := &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: s.key.Namespace, Name: s.key.Name, ResourceVersion: r.Version,
			Labels: s.labels, Annotations: maps.Clone(s.annotations),
		},
		Data: data,
	}
	if inherited {
		cm.Annotations = objects.NoPrune()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.access != "" {
		metav1.SetMetaDataAnnotation(&cm.ObjectMeta, annotationAccess, s.access)
	}
	s.cached = nil // until the write is known to have succeeded
	if r.Version == "" {
		err = s.client.Create(ctx, cm, client.FieldOwner(kubeutil.FieldOwner))
	} else {
		err = s.client.Update(ctx, cm, client.FieldOwner(kubeutil.FieldOwner))
	}
	switch {
	case apierrors.IsConflict(err), apierrors.IsAlreadyExists(err), apierrors.IsNotFound(err):
		return fmt.Errorf("save ConfigMap %s: %w", s.key.Name, cluster.ErrConflict)
	case err != nil:
		return fmt.Errorf("save ConfigMap %s: %w", s.key.Name, err)
	}
	r.Version = cm.ResourceVersion
	s.cached, s.cachedAt, s.orphan = r.Clone(), s.clock(), inherited
	s.last, s.uid, s.outdated = s.cached, cm.UID, inherited
	return nil
}

// Object returns the name and UID of the ConfigMap as last read or written, or nil if it does not exist.
func (s *Store) Object() *corev1.ConfigMap {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.uid == "" {
		return nil
	}
	return &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: s.key.Namespace, Name: s.key.Name, UID: s.uid}}
}

// Protect marks the ConfigMap as in use, and removes the owner reference that a release before 0.3.0 put on it. It adopts an inherited
// record.
func (s *Store) Protect(ctx context.Context) error {
	s.mu.Lock()
	outdated := s.outdated
	s.mu.Unlock()
	if !outdated {
		return nil
	}
	r, err := s.Load(ctx)
	if err != nil || r.Version == "" {
		return err
	}
	return s.Save(ctx, r)
}

// Inherited reports whether the record was left by a deleted KVCluster.
func (s *Store) Inherited() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.orphan
}

// checkOwner rejects a ConfigMap that has another owner or is being deleted with an earlier KVCluster of the same name.
// An ownerless one with the cluster's labels is either this cluster's or was retained with an earlier one's volumes,
// and is adopted.
func (s *Store) checkOwner(cm *corev1.ConfigMap) error {
	ref := metav1.GetControllerOf(cm)
	switch {
	case cm.DeletionTimestamp != nil:
		return fmt.Errorf("ConfigMap %s is being deleted", s.key.Name)
	case ref != nil && ref.UID != s.owner:
		return &kubeutil.NotOwnedError{Kind: "ConfigMap", Name: s.key.Name, Owner: ref.Kind + " " + ref.Name + " with UID " + string(ref.UID)}
	case ref == nil && !kubeutil.HasLabels(cm, s.labels):
		return &kubeutil.NotOwnedError{Kind: "ConfigMap", Name: s.key.Name, Owner: "another owner"}
	}
	return nil
}
