package standby

import (
	"context"
	"io"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/manager"
)

// serveSnapshot serves callSnapshot.
func (s *session) serveSnapshot(ctx context.Context, r *seedRequest) (*backup.Manifest, error) {
	if v := s.view(); v.record.Phase != phasePrimary {
		return nil, refusef("this cluster is not the primary: follow cluster %s", v.record.peer(s.clusterID))
	}
	_, manifest, err := s.locateSeed(ctx, r)
	if r.Name == "" && err != nil {
		manifest, err = s.takeSeed(ctx)
	}
	if err == nil { // the log that follows the snapshot needs points, and an earlier session may have ended before it recorded that
		s.receiveReport(&Report{Role: cluster.Standby}, true)
	}
	return manifest, err
}

// servePartition serves callPartition.
func (s *session) servePartition(ctx context.Context, body []byte) (io.ReadCloser, error) {
	var r seedRequest
	if err := decode(body, &r); err != nil {
		return nil, err
	}
	holder, _, err := s.locateSeed(ctx, &r)
	if err != nil {
		return nil, err
	}
	return holder.Call(ctx, callHeldPartition, body)
}

// locateSeed returns the node that holds a snapshot, which is another one if an earlier session has taken it.
func (s *session) locateSeed(ctx context.Context, r *seedRequest) (holder Peer, manifest *backup.Manifest, err error) {
	if manifest, err = s.seeds.manifest(ctx, r); err == nil {
		return s.Manager, manifest, nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var first sync.Once
	_ = s.eachNode(func(_ *cluster.Member, node Peer) error { // all but one fail
		held, err := call[backup.Manifest](ctx, node, callHeldSnapshot, r)
		if err == nil {
			first.Do(func() { holder, manifest = node, held })
			cancel()
		}
		return err
	})
	if holder == nil {
		return nil, nil, errSeedGone()
	}
	return holder, manifest, nil
}

func (s *session) takeSeed(ctx context.Context) (*backup.Manifest, error) {
	set, err := s.opts.Backups.Snapshotter(manager.ForSharing).Take(ctx)
	if err != nil {
		return nil, err
	}
	manifest := set.Manifest(s.host.Map())
	_ = s.collect(ctx, nil, confirmed(pointOf(manifest, 0)), nil, nil) // the nodes must retain the log that follows the snapshot
	if s.ctx.Err() != nil {
		s.tasks.Go(set.Close)
		return nil, errNoManager
	}
	if !s.seeds.hold(set, manifest) {
		s.tasks.Go(set.Close)
		return s.seeds.manifest(ctx, &seedRequest{}) // a slow request is sent twice
	}
	return manifest, nil
}

// releaseSeed frees the snapshot that a standby was created from. Every report names it, so the nodes are told only once. A node that
// misses the call frees it after seedIdleTimeout.
func (s *session) releaseSeed(name string) {
	if name == "" || s.view().releasedSeed == name {
		return
	}
	s.update(func() { s.releasedSeed = name })
	s.tasks.Go(func() { s.tellNodes(s.ctx, callReleaseSnapshot, seedRequest{Name: name}) })
}
