package resp

import (
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/settings"
)

// outputLimit limits a client's pending output. It may never exceed hard bytes, and may exceed soft bytes for at most
// softDuration. A size of 0 means no limit.
type outputLimit struct {
	hard, soft   int64
	softDuration time.Duration
}

// defaultPushLimit is the Redis default for pub/sub clients.
var defaultPushLimit = outputLimit{hard: 32 << 20, soft: 8 << 20, softDuration: time.Minute}

func (l outputLimit) String() string {
	return fmt.Sprintf("%d %d %d", l.hard, l.soft, int64(l.softDuration.Seconds()))
}

// exceeded reports whether the pending output, which includes a new message, violates the limit. It records in
// softSince when the soft limit was crossed.
func (l *outputLimit) exceeded(pending, message int64, softSince *time.Time) bool {
	if l.hard > 0 && pending > l.hard {
		return true
	}
	if l.soft == 0 || pending <= l.soft {
		return false
	}
	if pending-message <= l.soft {
		*softSince = time.Now()
	}
	return time.Since(*softSince) > l.softDuration
}

// outputLimits is the setting client-output-buffer-limit.
type outputLimits struct {
	replies outputLimit // replies of one group, or buffered while reading ahead; only the hard limit applies
	pushes  outputLimit // push messages
	replica outputLimit // unused; stored for applications that read the setting back
}

func (l *outputLimits) String() string {
	return fmt.Sprintf("normal %s slave %s pubsub %s", l.replies, l.replica, l.pushes)
}

// changeOutputLimits parses value and returns a function that applies it, or an error message. Classes that value omits
// are unchanged.
func (s *Server) changeOutputLimits(value string) (do func(), errMsg string) {
	changes, err := settings.ParseOutputLimits(value)
	if err != nil {
		return nil, err.Error()
	}
	limits := *s.outputLimits.Load()
	classes := map[string]*outputLimit{"normal": &limits.replies, "slave": &limits.replica, "pubsub": &limits.pushes}
	for _, l := range changes {
		*classes[l.Class] = outputLimit{hard: l.Hard, soft: l.Soft, softDuration: time.Duration(l.SoftSeconds) * time.Second}
	}
	return func() { s.outputLimits.Store(&limits) }, ""
}
