package indexes

import (
	"errors"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
)

var errTimeout = errors.New(indexapi.TimeoutMessage) //nolint:staticcheck // as in Redis

// task is the time and the memory that one node spends on a command.
type task struct {
	config   *Config
	deadline int64 // monotonic
	client   *command.Client
	account  budget.Account
	held     int64 // bytes of finished parts
	need     int64 // bytes of the latest reservation, including held
	// isForPeer is set if the command came from another node, and usesPeers once it has been sent to one.
	isForPeer, usesPeers bool
}

func newTask(c *Config, kind budget.Kind, deadline int64, client *command.Client) *task {
	t := &task{config: c, deadline: deadline, client: client, isForPeer: kind == budget.Forwarded}
	t.account.Init(c.Budget, kind)
	return t
}

// check returns an error if the task should end.
func (t *task) check() error {
	switch rt := t.config.Runtime; {
	case rt.IsStopping():
		return errRetry // on another node, if the command came from one
	case rt.Clock.Monotonic() > t.deadline:
		return errTimeout
	case t.client.IsDisconnected():
		return budget.ErrClosed
	}
	return nil
}

func (t *task) end() { t.account.Close() }
