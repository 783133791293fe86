package compat

import (
	"flag"
	"sync"
	"syscall"
	"testing"
)

var killLeaders = flag.Bool("kill-leaders", false, "run the applications while leaders are killed")

// The node that the applications connect to is not killed, because reconnecting is the library's responsibility.
func TestApplicationsLoseNothingWhenLeadersDie(t *testing.T) {
	if nodes == nil || !*killLeaders {
		t.Skip("takes a minute: enable with -args -kill-leaders")
	}
	c := startApplications(t, plain.addresses()[0], applications)
	dead := make(chan struct{})
	var atWork sync.WaitGroup
	atWork.Go(func() { c.runRounds(dead) })
	restart(t, 1, syscall.SIGKILL)
	restart(t, 2, syscall.SIGKILL)
	close(dead)
	atWork.Wait()
	c.runRounds(singleRound)
	c.closeAndCheck(t)
	awaitLeaders(t)
}
