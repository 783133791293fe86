package txn

import (
	"sync"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// stepDenials collects what the scripts in the steps of a plan were denied. The steps complete concurrently.
type stepDenials struct {
	mu      sync.Mutex
	denials command.Denials
}

// add records the denials of a step. d may be nil.
func (d *stepDenials) add(denials command.Denials) {
	if d == nil || len(denials) == 0 {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.denials.Merge(denials)
}

// take returns the denials and empties the collection.
func (d *stepDenials) take() (denials command.Denials) {
	d.mu.Lock()
	defer d.mu.Unlock()
	denials, d.denials = d.denials, nil
	return denials
}
