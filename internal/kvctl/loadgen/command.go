package loadgen

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

// Kind is the type of a command.
type Kind int

// The kinds.
const (
	Read Kind = iota
	Write
	Delete
)

func (k Kind) String() string { return [...]string{"read", "write", "delete"}[k] }

// Outcome is the result of an attempt.
type Outcome int

// The outcomes.
const (
	Unsent    Outcome = iota // there was no connection
	Refused                  // the server promises that it did not execute the command
	Unknown                  // the command may have been executed, or may be later
	Succeeded                // the server executed the command
)

func (o Outcome) String() string {
	return [...]string{"not sent", "rejected", "outcome unknown", "succeeded"}[o]
}

// Command is one operation on a key. Its times are relative to the start of the run.
type Command struct {
	Kind   Kind
	Number int // of the key, for the caller
	Key    []byte
	Value  []byte        // to write
	Due    time.Duration // latency is measured from here

	// The result of the last attempt.

	Outcome   Outcome
	Err       error  // nil after a success
	Address   string // of the server
	Ended     time.Duration
	Missing   bool   // a read found no value
	Found     []byte // the value that a read found, with Options.Checked
	Redirects int

	movedTo string // the server that a MOVED reply named, until the command is sent there
}

// Failed reports whether the last attempt did not succeed.
func (c *Command) Failed() bool { return c.Outcome != Succeeded }

// refusals are the error prefixes that guarantee that a command was not executed. Clients retry most of them blindly,
// so sending one for an executed command is a server bug, which a checker detects.
var refusals = []string{
	"CLUSTERDOWN", "TRYAGAIN", "LOADING", "MASTERDOWN", "READONLY", "NOREPLICAS",
	"OOM", "DISKFULL", "MISCONF", "BUSY", "MOVED", "NOAUTH", "NOPERM",
	"ERR max number of clients",
}

// outcomeOf returns the outcome of a command that the server has answered. err is its error reply, if any.
func outcomeOf(err error) Outcome {
	if err == nil {
		return Succeeded
	}
	reply, _ := errors.AsType[respclient.ServerError](err)
	for _, prefix := range refusals {
		if strings.HasPrefix(string(reply), prefix) {
			return Refused
		}
	}
	return Unknown
}

// AppendKey appends the name of key n. The number is padded to the given digits, so that all keys cost the same.
func AppendKey(dst []byte, prefix string, digits, n int) []byte {
	dst = append(dst, prefix...)
	for pad := int(math.Pow10(digits - 1)); pad > n && pad > 1; pad /= 10 {
		dst = append(dst, '0')
	}
	return strconv.AppendInt(dst, int64(n), 10)
}
