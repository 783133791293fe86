package redisimport

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
)

// openDataDirectory opens the append-only file in a server's data directory. A server leaves that file behind when appendonly is
// turned off, so it is refused if a snapshot in the directory is newer and has other data.
func openDataDirectory(dir, manifest string) (Source, error) {
	aof, err := openManifest(manifest)
	if err != nil {
		return nil, err
	}
	aof.warning("The append-only file of this directory is " + manifest + ".")
	newest, savedAt := newestSnapshot(dir)
	if newest == "" {
		return aof, nil
	}
	for _, part := range aof.parts {
		if info, err := os.Stat(part); err == nil && info.ModTime().After(savedAt) {
			aof.warning(newest + " is older, and is ignored.")
			return aof, nil
		}
	}
	now := time.Now()
	logged, err := digest(aof, now)
	if err != nil {
		return nil, err
	}
	if saved, err := digest(&snapshot{path: newest}, now); err != nil || saved != logged {
		return nil, fmt.Errorf("%s is newer than the append-only file, and has different data: specify it if the server ran with "+
			"appendonly no, and otherwise specify %s", newest, filepath.Dir(manifest))
	}
	return aof, nil
}

// newestSnapshot returns the RDB file of a directory that was written last, or "".
func newestSnapshot(dir string) (path string, savedAt time.Time) {
	entries, _ := os.ReadDir(dir) // the caller has just listed it
	for _, entry := range entries {
		if name := entry.Name(); strings.HasSuffix(name, ".rdb") && !strings.HasPrefix(name, "temp-") {
			if info, err := os.Stat(filepath.Join(dir, name)); err == nil && info.ModTime().After(savedAt) {
				path, savedAt = filepath.Join(dir, name), info.ModTime()
			}
		}
	}
	return path, savedAt
}

// digest returns a hash of the data that has not expired. It does not depend on the order of keys, or on their division into parts.
func digest(s Source, now time.Time) (sum uint64, err error) {
	value := valueHash{horizon: now.UnixMilli()}
	err = s.Each(func(e *rdb.Entry) error {
		if e.Unsupported == "" {
			value.add(e)
		}
		if e.More {
			return nil
		}
		if (e.ExpireAt == 0 || e.ExpireAt > value.horizon) && (value.sum != 0 || e.Unsupported != "") {
			sum += hashOf(fmt.Appendf(nil, "%d %d %d %s", e.DB, e.ExpireAt, value.sum, e.Unsupported), e.Key, e.Code)
		}
		value = valueHash{horizon: value.horizon}
		return nil
	})
	return sum, err
}
