package txn

import (
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// reservedKeys collects the keys that a transaction's commit has reserved for blocked clients; see command.Call.MarkReservedKey. The
// zero value is ready for use, and nil ignores the keys.
type reservedKeys struct {
	mu    sync.Mutex
	waits []twophase.Request
}

// add records a key, unless it is nil.
func (k *reservedKeys) add(partition uint32, key []byte) {
	if k == nil || key == nil {
		return
	}
	spec, args := command.AwaitServedArgs(key)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.waits = append(k.waits, twophase.Request{Partition: partition, Spec: spec, Args: args})
}

func (k *reservedKeys) take() (waits []twophase.Request) {
	if k != nil {
		k.mu.Lock()
		defer k.mu.Unlock()
		waits, k.waits = k.waits, nil
	}
	return waits
}

// afterServed calls then once the clients for which the keys are reserved have been served, or at the deadline. The transaction must
// have released its locks.
func (s *Service) afterServed(keys *reservedKeys, deadline int64, then func()) {
	waits := keys.take()
	if len(waits) == 0 {
		then()
		return
	}
	var left atomic.Int32
	left.Store(int32(len(waits)))
	for _, w := range waits {
		s.send(requester{noTouch: true}, w.Partition, w.Spec, w.Args, deadline, func([]byte) {
			if left.Add(-1) == 0 {
				then()
			}
		})
	}
}
