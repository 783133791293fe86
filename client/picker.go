package client

import (
	"context"
	"sync"
)

// picker keeps the node that Options.PickNode has returned, for all calls.
type picker struct {
	pick func(ctx context.Context, failure error) (string, error)

	mu      sync.Mutex // held while pick runs
	address string
}

// candidates returns the node to try after a call's last failure, which is zero at first. When a node fails many calls at once, only the
// first of them replaces it.
func (p *picker) candidates(ctx context.Context, last nodeFailure) ([]string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.address == "" || p.address == last.address {
		address, err := p.pick(ctx, last.err)
		if err != nil {
			return nil, err
		}
		p.address = address
	}
	return []string{p.address}, nil
}
