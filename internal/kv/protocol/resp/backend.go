package resp

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Backend executes commands. In production it is the node.
type Backend interface {
	// Submit starts calls that are not of Connection scope. It returns immediately and does not retain the slice. Each
	// call is completed later, exactly once, on any goroutine.
	//
	// The calls may come from several connections. The calls of one connection are either all writes or all reads. Its
	// writes to one partition must execute in order, even scripts that then need other partitions, and its Ordered reads
	// must report Call.ReadAt. A connection submits again only after all of its earlier calls have completed.
	Submit(calls []*command.Call)
	// Info returns sections for INFO. A section that the server also has is merged with the server's, whose fields come
	// first.
	Info() []InfoSection
	// Settings returns the settings that CONFIG GET shows in addition to the server's own.
	Settings() []Setting
	// IsReadOnlyFunction reports whether a function (FCALL) is declared read-only, as far as this node knows.
	IsReadOnlyFunction(function string) bool
	// StoredMayCountReceivers is scripts.StoredMayCountReceivers for the functions and scripts that this node has.
	StoredMayCountReceivers(args [][]byte) bool
	// Setting returns the value of a cluster-wide setting, or "" if no client has changed it.
	Setting(name string) string
	// PeekSetting is like Setting, but returns "" instead of waiting for a running command.
	PeekSetting(name string) string
	// Format returns the highest batch format that all nodes support; see package formats.
	Format() int
	// Layout reports which databases are stored in a single partition.
	Layout() ring.Layout
	// AckedReplicas returns the number of replicas that are guaranteed to hold every acknowledged write, and the number
	// that have it on disk.
	AckedReplicas() (held, synced int)
}

// InfoSection is a section of INFO.
type InfoSection struct {
	Name   string // as displayed, such as "Memory"
	Fields []InfoField
}

// InfoField is a line of INFO.
type InfoField struct{ Name, Value string }

// Setting is a parameter of CONFIG GET.
type Setting struct{ Name, Value string }
