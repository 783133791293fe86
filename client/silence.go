package client

import "time"

// silenceLimit is how long a watch waits for a message before switching to another node: three heartbeat intervals.
const silenceLimit = 15 * time.Second

// silence cancels an idle stream. A node that cannot reach a leader also sends nothing, and another node may be able to
// reach it.
type silence struct{ timer *time.Timer }

func newSilence(giveUp func()) silence { return silence{time.AfterFunc(silenceLimit, giveUp)} }

func (s silence) broken() { s.timer.Reset(silenceLimit) }
func (s silence) stop()   { s.timer.Stop() }
