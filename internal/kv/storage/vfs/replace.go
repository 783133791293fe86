package vfs

import (
	"fmt"
	"path"
)

// ReplaceFile writes a file atomically and durably: after a crash it has either the old or the new content.
func ReplaceFile(fs FS, name string, content []byte) error {
	temp := name + ".tmp"
	f, err := fs.Create(temp)
	if err != nil {
		return fmt.Errorf("create %s: %w", temp, err)
	}
	_, err = f.WriteAt(content, 0)
	if err == nil {
		err = f.Sync()
	}
	if e := f.Close(); err == nil {
		err = e
	}
	if err == nil {
		err = fs.Rename(temp, name)
	}
	if err == nil {
		err = fs.SyncDir(path.Dir(name))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}
