package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
)

// formatVersion is the version of the files that a node stores next to its log.
const formatVersion = 1

const (
	identityFile = "node.json"
	mapFile      = "map.json"
	usersFile    = "access.json"
	lockFile     = "LOCK"
)

// identity ties a volume to a node ID. It is written once, on an empty volume.
type identity struct {
	FormatVersion int            `json:"formatVersion"`
	NodeID        cluster.NodeID `json:"nodeID"`
}

// loadIdentity returns the volume's identity, creating one if the volume is empty. A volume with data but no identity
// is an error, because its replicas would vote under an ID that their groups do not know.
func loadIdentity(fs vfs.FS, dir string) (identity, error) {
	var id identity
	err := readJSON(fs, path.Join(dir, identityFile), &id)
	switch {
	case err == nil:
		if id.FormatVersion != formatVersion {
			return id, fmt.Errorf("%s has format version %d, but this binary supports %d: use the kvnode version that wrote it, or "+
				"a newer one",
				path.Join(dir, identityFile), id.FormatVersion, formatVersion)
		}
		if len(id.NodeID) != 40 {
			return id, fmt.Errorf("%s is damaged: node ID %q is not 40 hexadecimal digits", path.Join(dir, identityFile), id.NodeID)
		}
		return id, nil
	case !errors.Is(err, os.ErrNotExist):
		return id, err
	}
	names, err := fs.List(dir)
	if err != nil {
		return id, fmt.Errorf("list %s: %w", dir, err)
	}
	for _, n := range names {
		if n == logDir || n == mapFile {
			return id, fmt.Errorf("%s contains %s but no %s, so the volume is neither empty nor complete: restore the file or "+
				"wipe the volume",
				dir, n, identityFile)
		}
	}
	id = identity{FormatVersion: formatVersion, NodeID: cluster.NewNodeID()}
	return id, writeJSON(fs, dir, identityFile, id)
}

// membership is the node-level log record that names the volume's cluster. Joined is set once all initial replicas are
// in the log.
type membership struct {
	ClusterID string `json:"clusterID"`
	Joined    bool   `json:"joined"`
}

// readJSON decodes a whole file. Errors name the file.
func readJSON(fs vfs.FS, name string, into any) error {
	f, err := fs.Open(name)
	if err != nil {
		return fmt.Errorf("open %s: %w", name, err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	b, err := io.ReadAll(io.NewSectionReader(f, 0, size))
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	if err := json.Unmarshal(b, into); err != nil {
		return fmt.Errorf("%s is damaged: %w", name, err)
	}
	return nil
}

// writeJSON replaces a file atomically: after a crash it has either the old or the new contents.
func writeJSON(fs vfs.FS, dir, name string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return vfs.ReplaceFile(fs, path.Join(dir, name), b)
}

// jsonFile is a JSON document in the data directory. It implements users.Storage.
type jsonFile struct {
	fs        vfs.FS
	dir, name string
}

func (f jsonFile) Load() ([]byte, error) {
	var document json.RawMessage
	err := readJSON(f.fs, path.Join(f.dir, f.name), &document)
	return document, err
}

func (f jsonFile) Save(encoded []byte) error {
	return writeJSON(f.fs, f.dir, f.name, json.RawMessage(encoded))
}
