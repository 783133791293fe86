package manager

import "strings"

// Purpose is the prefix of a snapshot set's name, which tells the nodes how to treat it.
type Purpose string

// IsOf reports whether the named snapshot set has this purpose.
func (p Purpose) IsOf(name string) bool { return strings.HasPrefix(name, string(p)) }

// The purposes other than a backup.
const (
	// ForPosition is for a set that only describes a consistent point. Its partitions cannot be opened.
	ForPosition Purpose = "position-"
	// ForSharing is for a set whose partitions can be opened repeatedly, until it is closed.
	ForSharing Purpose = "shared-"
)
