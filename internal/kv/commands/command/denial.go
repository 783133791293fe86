package command

import "github.com/ringkv/ringkv/internal/kv/commands/batch"

// Denial is a command that a script was not permitted to call. The script may run on another node, and may catch the error, so
// denials travel beside the reply to the client's node, which adds them to ACL LOG.
type Denial struct {
	Reason  string // as in ACL LOG: "command", "key", "channel" or "database"
	Command string // the command's full name
	Object  string // the key, channel or database, if an argument names it
}

// Denials is a list of Denial, each encoded like a command of a batch.
type Denials []byte

const (
	// maxDenialsBytes is the size from which further denials of a call are dropped.
	maxDenialsBytes = 4 << 10
	// maxDeniedObject is longer than what ACL LOG shows of a name.
	maxDeniedObject = 128
)

// Add appends a denial, unless the list is full.
func (ds *Denials) Add(d Denial) {
	if len(*ds) < maxDenialsBytes {
		*ds = batch.AppendCommand(*ds, [][]byte{[]byte(d.Reason), []byte(d.Command), []byte(d.Object[:min(len(d.Object), maxDeniedObject)])})
	}
}

// Merge appends another list, unless this one is full.
func (ds *Denials) Merge(other Denials) {
	if len(*ds) < maxDenialsBytes {
		*ds = append(*ds, other...)
	}
}

// Decode returns the denials. It omits malformed ones.
func (ds *Denials) Decode() (denials []Denial) {
	for _, fields := range batch.DecodeCommands(*ds) {
		if len(fields) == 3 {
			denials = append(denials, Denial{Reason: string(fields[0]), Command: string(fields[1]), Object: string(fields[2])})
		}
	}
	return denials
}
