//go:build linux

package chaos

import (
	"context"
	"sync/atomic"
	"syscall"
	"time"
)

// standbyKinds are the faults of the bucket and of the standby.
var standbyKinds = []*faultKind{
	{name: "bucket outage", weight: 2, soakSafe: true, soakOnly: true, inject: func(c *chaos, f fault, _ *machine, wait func()) error {
		raise(&c.soak.endpoint(f.n).refusing, wait)
		return nil
	}},
	{name: "stalled bucket", weight: 2, soakSafe: true, soakOnly: true, inject: func(c *chaos, f fault, _ *machine, wait func()) error {
		raise(&c.soak.endpoint(f.n).stalling, wait)
		return nil
	}},
	{name: "stop of a standby node", weight: 3, soakSafe: true, soakOnly: true,
		inject: func(c *chaos, f fault, _ *machine, wait func()) error {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			members, err := c.soak.standby.nodes(ctx)
			if err != nil {
				return err
			}
			pid := members[f.n%len(members)].PID
			if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
				return err
			}
			wait()
			return syscall.Kill(pid, syscall.SIGCONT)
		}},
}

// raise increments a counter of faults until wait returns.
func raise(faults *atomic.Int32, wait func()) {
	faults.Add(1)
	defer faults.Add(-1)
	wait()
}
