package store

// CountCommand counts a command that modified data. The count is local to this replica and is not stored in snapshots.
// The caller must hold the write lock.
func (s *Store) CountCommand() { s.commands++ }

// Commands returns the number of commands that modified data since this store was created or restored. The caller must
// hold the read lock.
func (s *Store) Commands() uint64 { return s.commands }
