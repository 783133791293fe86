package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// storedUsers is an encoded user list. Its revision is 0 if there is none.
type storedUsers struct {
	revision uint64
	encoded  []byte
}

// restoreUsers gives the store of the users' partition the users that the restore names. own are those of the restore point.
func (r *Restorer) restoreUsers(ctx context.Context, s *store.Store, own storedUsers) error {
	latest, err := own, error(nil)
	switch from := r.restore.Users; {
	case from.Record != "":
		latest, err = r.usersInRecord(ctx, from.Record, own)
	case from.Backup != "":
		latest, err = r.usersInBackups(ctx, from, own)
	}
	if err != nil || latest.revision == 0 {
		return err
	}
	users, err := access.Decode(latest.encoded)
	if err != nil {
		return backup.TooNew(r.manifest.Name, r.manifest.Version, err.Error())
	}
	s.SetUsers(latest.revision, users.Restored(r.restore.OwnUsers).Encode())
	return nil
}

func (r *Restorer) usersInRecord(ctx context.Context, name string, own storedUsers) (storedUsers, error) {
	key, ok := backup.ParseUserRecordName(name)
	if !ok {
		return own, backup.NotFound("invalid reference to the users: %q", name)
	}
	if key.ClusterID == r.manifest.ClusterID && key.Generation == 0 && key.Revision < own.revision {
		return own, nil // the cluster was lost before it had stored this change
	}
	record, err := backup.LoadUserRecord(ctx, r.source.bucket, key)
	if errors.Is(err, bucket.ErrNotFound) {
		return own, backup.UnusableUsers(cluster.BackupDamaged, key, "is missing")
	}
	if err != nil {
		return own, err
	}
	return storedUsers{key.Revision, record.Users}, nil
}

// usersInBackups reads the users at a later point than the restore's. Damage there is a reason to restore an earlier point, so it must
// not prevent that. The result is then the latest list that can be read.
func (r *Restorer) usersInBackups(ctx context.Context, from cluster.UserSource, own storedUsers) (storedUsers, error) {
	b, until := r.source.bucket, from.Until
	clusterID, name, _ := strings.Cut(from.Backup, "/")
	for {
		m, err := backup.Load(ctx, b, clusterID, name)
		if err != nil {
			return own, unlessTooNew(err)
		}
		if clusterID == r.manifest.ClusterID && max(until, m.Taken) <= max(r.restore.Until, r.manifest.Taken) {
			return own, nil
		}
		users, err := OpenPointInTime(b, m, until, r.source.dir).users(ctx)
		if err == nil {
			return users, nil
		}
		damage, isDamage := errors.AsType[*backup.DamageError](err)
		if !isDamage {
			return own, unlessTooNew(err)
		}
		if damage.LogIntactTo != 0 && damage.LogIntactTo < until {
			until = damage.LogIntactTo
			continue
		}
		backups, err := backup.List(ctx, b, clusterID)
		i := slices.IndexFunc(backups, func(b cluster.Backup) bool { return !b.Incomplete && b.Damage == "" && b.Taken < m.Taken })
		if err != nil || i < 0 {
			return own, err
		}
		name, until = backups[i].Name, min(until, backups[i].RestorableTo)
	}
}

// unlessTooNew drops an error about data of a later version. That would have stored a record if the cluster had users.
func unlessTooNew(err error) error {
	if backup.ProblemOf(err).Reason == cluster.BackupTooNew {
		return nil
	}
	return err
}

// users returns the user list at the recovery point. It keeps no keys, which may not fit into the node's memory.
func (p *PointInTime) users(ctx context.Context) (users storedUsers, err error) {
	snapshot, err := backup.OpenSnapshot(ctx, p.bucket, p.Manifest, operations.UsersPartition)
	if err != nil {
		return users, err
	}
	defer snapshot.Close()
	extras, err := store.DistributeAs(snapshot, func(key []byte) (*store.Store, []byte) { return nil, key }, 0)
	if err != nil {
		return users, backup.ClassifyReadError(p.Manifest, operations.UsersPartition, err)
	}
	users.revision, users.encoded = extras.Users()
	if p.until <= p.Manifest.Taken {
		return users, nil
	}
	log, release, err := p.logFor(ctx, operations.UsersPartition)
	if err != nil {
		return users, err
	}
	defer release()
	users, err = log.replayUsers(users)
	return users, backup.ClassifyReadError(p.Manifest, operations.UsersPartition, err)
}

// replayUsers applies the changes of users up to the recovery point, and skips all other commands.
func (l *recoveryLog) replayUsers(users storedUsers) (storedUsers, error) {
	parts := l.parts[operations.UsersPartition]
	slices.SortFunc(parts, func(a, b spooledPart) int { return cmp.Compare(a.First, b.First) })
	valid := validThrough(parts)
	applied := l.manifest.Partitions[operations.UsersPartition].Index
	var args [][]byte
	for _, p := range parts {
		last := min(p.Last, valid[p.Term])
		if p.Size == 0 || last <= applied {
			continue
		}
		err := backup.EachEntry(l.file.section(p.offset, p.Size), func(index uint64, payload []byte) (bool, error) {
			if index <= applied || index > last {
				return index <= last, nil
			}
			decoded, err := batch.Decode(payload)
			if err != nil || decoded.Now > int64(l.until) {
				return false, err
			}
			for next, ok := decoded.Next(args); ok; next, ok = decoded.Next(args) {
				args = next
				if before, revision, encoded, ok := operations.ParseSetUsers(args); ok && before == users.revision {
					users = storedUsers{revision, slices.Clone(encoded)}
				}
			}
			return true, nil
		})
		if err != nil {
			return users, fmt.Errorf("the archived log: %w", err)
		}
		applied = last
	}
	return users, nil
}
