package backup

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// NewestComplete returns the index of the newest complete backup, or -1.
func NewestComplete(backups []cluster.Backup) int {
	return slices.IndexFunc(backups, func(b cluster.Backup) bool { return !b.Incomplete })
}

// NewestIntact returns the index of the newest complete backup with no known damage, or -1.
func NewestIntact(backups []cluster.Backup) int {
	return slices.IndexFunc(backups, func(b cluster.Backup) bool { return !b.Incomplete && b.Damage == "" })
}
