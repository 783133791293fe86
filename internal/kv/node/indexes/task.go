package indexes

import (
	"errors"
	"fmt"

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
}

// reserveStep is the amount of memory that a task may use without a reservation, and by which it reserves more.
const reserveStep = 128 << 10

func newTask(c *Config, kind budget.Kind, deadline int64, client *command.Client) *task {
	t := &task{config: c, deadline: deadline, client: client}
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

// reserve is the index.Reading.Reserve of the part that is being made.
func (t *task) reserve(bytes int64) error {
	if bytes += t.held; bytes <= reserveStep {
		return nil
	}
	if lacks := bytes - t.account.Reserved(); lacks > 0 && !t.account.TryOverdraw(lacks+reserveStep) {
		return fmt.Errorf("OOM %w; lower the LIMIT of the search, or return fewer fields", t.config.Budget.Refuse(bytes))
	}
	return nil
}

// hold reserves memory until the task ends.
func (t *task) hold(bytes int64) error {
	t.held += bytes
	return t.reserve(0)
}

func (t *task) end() { t.account.Close() }
