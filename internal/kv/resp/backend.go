package resp

import (
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// Backend executes commands: in production it is the node.
type Backend interface {
	// Submit takes calls that are not of Connection scope, and returns at
	// once; it does not keep the slice. Each call is completed later, exactly
	// once, on any goroutine. The calls may be of several connections. Those of
	// one are all writes or all reads. Its writes to one partition must be executed in
	// order, and its Ordered reads must report Call.ReadAt. Between two Submits of calls
	// of one connection all of its earlier ones have been completed.
	Submit(calls []*command.Call)
	// Info returns sections for INFO. Sections that the server has as well are
	// put together, the server's fields first.
	Info() []InfoSection
	// Settings returns what CONFIG GET shows besides the server's own settings.
	Settings() []Setting
	// OnlyReads tells whether a function (FCALL) says that it does not write, as far as is known here.
	OnlyReads(function string) bool
	// Setting returns a setting that clients have changed for the whole cluster, or "".
	Setting(name string) string
	// Format returns the latest format of batches that all nodes know; see formats.Latest.
	Format() int
	// Layout says which databases are whole.
	Layout() ring.Layout
	// Copies returns on how many replicas every acknowledged write is for
	// certain, and on how many of their disks.
	Copies() (held, synced int)
}

// InfoSection is a section of INFO.
type InfoSection struct {
	Name   string // as shown, such as Memory
	Fields []InfoField
}

// InfoField is a line of INFO.
type InfoField struct{ Name, Value string }

// Setting is a parameter of CONFIG GET.
type Setting struct{ Name, Value string }
