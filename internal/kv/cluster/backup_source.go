package cluster

import (
	"context"
	"fmt"
	"path"
	"strings"
	"time"
)

// Identity is the name by which people know a cluster. Unlike the cluster ID it stays the same when the cluster is recreated.
type Identity struct {
	// Namespace is the KVCluster's namespace. Outside Kubernetes it is empty, except in a DirectoryIdentity.
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"` // empty: not known
}

// DirectoryIdentity returns the identity of a cluster that has not been given a name, which reads HOST:DIR. dir is an absolute path.
// Its last element alone would not do, because many directories are called "data".
func DirectoryIdentity(host, dir string) Identity {
	parent, name := path.Split(dir)
	return Identity{Namespace: host + ":" + strings.TrimSuffix(parent, "/"), Name: name}
}

// MayBe reports whether two identities can stand for the same cluster: they are equal, or have the same directory on different hosts,
// or one has a name that is the last element of the other's directory. That is not enough to load or delete data.
func (i Identity) MayBe(other Identity) bool {
	_, parent, isDirectory := strings.Cut(i.Namespace, ":")
	_, otherParent, otherIsDirectory := strings.Cut(other.Namespace, ":")
	switch {
	case i.Name != other.Name:
		return false
	case isDirectory && otherIsDirectory:
		return parent == otherParent
	case isDirectory || otherIsDirectory:
		return i.Namespace == "" || other.Namespace == ""
	}
	return i.Namespace == other.Namespace
}

// String returns NAMESPACE/NAME, NAME, or "" if the name is not known.
func (i Identity) String() string {
	if i.Namespace == "" {
		return i.Name
	}
	return i.Namespace + "/" + i.Name
}

// BackupSource summarizes the backups of one cluster in a location.
type BackupSource struct {
	ClusterID string `json:"clusterID"`
	// Identity is the newest one that its backups record. Backups of releases before 0.3.0 have none.
	Identity Identity `json:"identity,omitzero"`
	// RestoredFrom is the ID of the cluster whose backup this one started with.
	RestoredFrom string `json:"restoredFrom,omitempty"`
	// SupersededBy is the ID of the standby that has taken over from this cluster by a failover. It is set only among several sources.
	SupersededBy string `json:"supersededBy,omitempty"`
	// Backups counts the complete backups, the oldest of which was taken at Oldest.
	Backups int    `json:"backups"`
	Oldest  Millis `json:"oldest"`
	// Newest is the newest backup that is not damaged or, if all are, the newest one.
	Newest Backup `json:"newest"`
	// Earlier is set in BackupsStatus.Others: the reporting cluster started empty, and this one may be its predecessor.
	Earlier bool `json:"earlier,omitempty"`
}

// ListLocation asks which clusters have backups in a location.
type ListLocation struct {
	Location BackupLocation `json:"place"`
	// ForRestore uses the node's restore credentials instead of its backup credentials.
	ForRestore bool `json:"forRestore,omitempty"`
}

// LocationListing is the response to ListLocation.
type LocationListing struct {
	Clusters []BackupSource `json:"clusters,omitempty"` // the most recent first
}

// BackupLister is implemented by every node, also before it belongs to a cluster. It returns the same errors as BackupAdmin.
type BackupLister interface {
	ListLocation(ctx context.Context, r ListLocation) (*LocationListing, error)
}

// Matches reports whether a RestoreRequest.Cluster selects the source.
func (s *BackupSource) Matches(selector string) bool {
	return selector != "" && (selector == s.ClusterID || selector == s.Identity.Name || selector == s.Identity.String())
}

// String describes the source in one line.
func (s *BackupSource) String() string {
	name := s.Identity.String()
	if name == "" {
		name = "unnamed"
	}
	if s.RestoredFrom != "" {
		name += ", restored from " + s.RestoredFrom
	}
	if s.SupersededBy != "" {
		name += ", superseded by " + s.SupersededBy
	}
	keys := fmt.Sprintf("%d keys", s.Newest.Keys)
	if s.Newest.Keys == 1 {
		keys = "1 key"
	}
	until := time.UnixMilli(int64(max(s.Newest.RestorableTo, s.Newest.Taken))).UTC().Format(time.RFC3339)
	return fmt.Sprintf("%s (%s, %s, restorable until %s)", s.ClusterID, name, keys, until)
}

// EarlierBackups returns a warning if the cluster started empty although its location has backups of a possible predecessor,
// and "" otherwise.
func (s *BackupsStatus) EarlierBackups() string {
	var earlier []string
	for i := range s.Others {
		if s.Others[i].Earlier {
			earlier = append(earlier, s.Others[i].String())
		}
	}
	if len(earlier) == 0 {
		return ""
	}
	return fmt.Sprintf("this cluster started empty, but %s has backups of an earlier cluster: %s",
		s.Settings.Location.URL, strings.Join(earlier, "; "))
}
