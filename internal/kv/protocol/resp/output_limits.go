package resp

import (
	"fmt"
	"strconv"
	"strings"
	"time"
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
	words := strings.Fields(value)
	if len(words) == 0 || len(words)%4 != 0 {
		return nil, "Wrong number of arguments in buffer limit configuration."
	}
	limits := *s.outputLimits.Load()
	classes := map[string]*outputLimit{
		"normal": &limits.replies, "slave": &limits.replica, "replica": &limits.replica, "pubsub": &limits.pushes,
	}
	for ; len(words) > 0; words = words[4:] {
		class := classes[strings.ToLower(words[0])]
		if class == nil {
			return nil, "Invalid client class specified in buffer limit configuration."
		}
		hard, ok1 := parseBytes(words[1])
		soft, ok2 := parseBytes(words[2])
		seconds, err := strconv.ParseInt(words[3], 10, 32)
		if !ok1 || !ok2 || err != nil || seconds < 0 {
			return nil, "Error in hard, soft or soft_seconds setting in buffer limit configuration."
		}
		*class = outputLimit{hard: hard, soft: soft, softDuration: time.Duration(seconds) * time.Second}
	}
	return func() { s.outputLimits.Store(&limits) }, ""
}

// parseBytes parses a size in Redis configuration syntax, such as 32mb.
func parseBytes(text string) (int64, bool) {
	text = strings.ToLower(text)
	unit := int64(1)
	for _, u := range []struct {
		name  string
		bytes int64
	}{{"kb", 1 << 10}, {"mb", 1 << 20}, {"gb", 1 << 30}, {"k", 1000}, {"m", 1000_000}, {"g", 1000_000_000}, {"b", 1}} {
		if digits, ok := strings.CutSuffix(text, u.name); ok {
			text, unit = digits, u.bytes
			break
		}
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return n * unit, err == nil && n >= 0 && n <= (1<<62)/unit
}
