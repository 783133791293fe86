package node

import (
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
	"github.com/ringkv/ringkv/internal/kv/state"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// The reply to a pop may exceed the memory budget, because the pop frees as much memory. That is not true of cold elements, and every
// replica builds the reply. A pop may therefore return only 1/coldPopShare of the memory limit from the volume.
const coldPopShare, minColdPopBytes = 8, 8 << 20

// refuseLongPops removes the writes whose replies would not fit in memory, and sets their errors. It reuses the slice.
func (a *admission) refuseLongPops(s *state.Store, writes []*replica.Request) (others, refused []*replica.Request) {
	limit := a.ledger.Usage().Limit
	if limit == 0 {
		return writes, nil
	}
	others, limit = writes[:0], max(limit/coldPopShare, minColdPopBytes)
	s.View(func(st *store.Store) {
		for _, req := range writes {
			bytes := int64(0)
			if st.HasColdLeaves() && req.Call.Spec.Step == command.NoStep && !req.MayHaveExecuted() {
				bytes = req.Call.ColdPopBytes(st)
			}
			if bytes <= limit {
				others = append(others, req)
				continue
			}
			req.Call.Out.Reset()
			req.Call.Out.Error(fmt.Sprintf("OOM the command would return about %s from the volume, and node %s has memory for %s: it "+
				"was not executed; use a lower count", mebibytes(bytes), a.name, mebibytes(limit)))
			refused = append(refused, req)
		}
	})
	return others, refused
}
