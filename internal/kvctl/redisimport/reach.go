package redisimport

import (
	"cmp"
	"context"
	"fmt"
)

// A Follower reads values from the server, so they can be newer than its position in the replication stream, and they arrive in the
// cluster before the checkpoint advances. A server that crashes can go back to a point between the checkpoint and such a value. It
// would accept PSYNC, and never mention the key again.
//
// Before it writes any value, the Follower therefore stores the server's current offset in the checkpoint. This is the reach. A server
// takes a new replication ID in a restart or failover, and reports where the previous history ends. That must not be before the reach.

// errRolledBack means that the cluster may have values that the server no longer has.
var errRolledBack = fmt.Errorf("%w, because the server may have lost writes that were already copied, as in a crash", ErrBacklogLost)

// continues reports whether the server's history contains a position. A replica that has yet to get there counts too.
func (i serverInfo) continues(p Position) bool {
	return p.ID == i["master_replid"] || p.ID == i["master_replid2"] && p.Offset < parseInt([]byte(i["second_repl_offset"]))
}

// extendReach moves a server's reach to a position of its stream, or beyond. It fails if the server has lost earlier writes.
func (f *Follower) extendReach(ctx context.Context, s *followedServer, at Position) error {
	if s.reach.ID != "" && s.reach.ID != at.ID {
		return f.probe(ctx, s, at)
	}
	s.reach = Position{ID: at.ID, Offset: max(s.reach.Offset, at.Offset)}
	return nil
}

// probe moves a server's reach to its current offset. It fails unless the server's history contains the previous reach and at.
func (f *Follower) probe(ctx context.Context, s *followedServer, at Position) error {
	var info serverInfo
	err := f.probes.retry(ctx, s.origin, func(r *reader) error {
		ctx, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		reply, err := r.conn.Do(ctx, "INFO", "replication")
		if err == nil {
			info = parseInfo(reply.Text)
		} else if !isTransient(err) && isServerError(err) {
			return nil
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("read the replication offset of %s: %w", s.origin, err)
	}
	now := Position{ID: info["master_replid"], Offset: parseInt([]byte(info["master_repl_offset"]))}
	switch {
	case now.ID == "": // the server is older than Redis 4 or refuses INFO, and has no cutover
		s.reach = Position{ID: at.ID, Offset: at.Offset}
	case s.reach.ID != "" && !info.continues(s.reach), at.ID != "" && !info.continues(at):
		return s.addAdvice(fmt.Errorf("follow %s: %w", s.origin, errRolledBack))
	case now.ID == s.reach.ID:
		s.reach.Offset = max(s.reach.Offset, now.Offset)
	default:
		s.reach = now
		f.newHistories++
	}
	return nil
}

// saveReach makes the checkpoints cover all values that have been read. In a Redis Cluster, they can come from any server.
func (f *Follower) saveReach(ctx context.Context) error {
	for _, s := range f.servers {
		if err := f.probe(ctx, s, s.reach); err != nil {
			return err
		}
		if s.reach != s.savedReach {
			if err := f.save(ctx, s, cmp.Or(s.saved, s.first)); err != nil {
				return err
			}
		}
	}
	return nil
}
