package resp

import (
	"sync/atomic"
	"testing"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

type loadingBackend struct {
	Backend
	loaded atomic.Bool
}

func (b *loadingBackend) LoadingError() string {
	if b.loaded.Load() {
		return ""
	}
	return command.ErrRestoring
}

func TestPingAnswersLoadingDuringARestore(t *testing.T) {
	b := &loadingBackend{Backend: newFakeBackend()}
	_, address := startServer(t, b, Options{})
	c := dial(t, address)
	c.do("PING", "-"+command.ErrRestoring+"\r\n")
	c.do("ECHO a", "$1\r\na\r\n")
	b.loaded.Store(true)
	c.do("PING", "+PONG\r\n")
}
