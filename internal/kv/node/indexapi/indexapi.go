// Package indexapi is what a protocol server sees of a cluster's search indexes. Package indexes implements it.
package indexapi

import (
	"errors"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// Service runs commands on the indexes of the whole cluster. Its methods block, and are safe for concurrent use. A name may be an alias.
type Service interface {
	// Catalog returns the indexes of the caller's database.
	Catalog(caller *Caller) (schema.Catalog, error)
	// Change replaces that catalog by the result of edit, atomically. It calls edit again if another change came first.
	Change(caller *Caller, edit func(schema.Catalog) (schema.Catalog, error)) error
	// Run runs a job, and passes its answer to use. The memory budget covers the answer and one copy of it until that returns.
	Run(caller *Caller, kind execute.Kind, name string, args [][]byte, use func(*Answer)) error
	// ReadCursor returns the next rows of a cursor of any node, and whether it has more.
	ReadCursor(caller *Caller, name string, read CursorRead) (rows []execute.Row, hasMore bool, err error)
	// DeleteDocuments deletes the keys in an index, though not atomically.
	DeleteDocuments(caller *Caller, name string) error
}

// DefaultTimeout limits a job without a TIMEOUT. It includes the wait for an index that is being built.
const DefaultTimeout = time.Minute

// TimeoutMessage begins the error of a job that has run out of time on any node, as in Redis.
const TimeoutMessage = "Timeout limit was reached"

// ErrNoIndex means that the caller's database has no index or alias of the given name.
var ErrNoIndex = errors.New("no such index")

// Caller is the source of a command.
type Caller struct {
	Database int
	// User owns the cursors that the command opens.
	User string
	// OnStandby allows a cluster that is not the primary to answer.
	OnStandby bool
	// Client, if it is set, ends the command by disconnecting.
	Client *command.Client
	// Authorize returns an error unless the caller may use an index.
	Authorize func(*schema.Definition) error

	// ReplyCopies is how many copies of its reply the caller holds at once, if that is more than one. A query waits for their memory, and
	// hands it to the caller's own account: before the caller uses the answer if ReservesReply is set, or else when it calls OnReply.
	ReplyCopies   int
	ReservesReply bool
	OnReply       func()
}

// Answer is the result of a job.
type Answer struct {
	*execute.Job
	*execute.Result
	// Cursor is the ID of the cursor with the rest of Rows, or 0.
	Cursor uint64
}

// CursorRead describes a use of a cursor.
type CursorRead struct {
	ID uint64
	// Count is 0 for the cursor's own. Frees ends the cursor, and returns no rows.
	Count int
	Frees bool
}
