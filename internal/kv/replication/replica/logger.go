package replica

import (
	"fmt"
	"log/slog"

	"go.etcd.io/raft/v3"
)

// raftLogger adapts slog to raft.Logger. It drops routine messages; the replica logs the important events itself.
type raftLogger struct{ l *slog.Logger }

var _ raft.Logger = raftLogger{}

func (l raftLogger) Debug(v ...any)            {}
func (l raftLogger) Debugf(f string, v ...any) {}
func (l raftLogger) Info(v ...any)             {}
func (l raftLogger) Infof(f string, v ...any)  {}
func (l raftLogger) Warning(v ...any)          { l.l.Debug("raft", "message", fmt.Sprint(v...)) }
func (l raftLogger) Warningf(f string, v ...any) {
	l.l.Debug("raft", "message", fmt.Sprintf(f, v...))
}
func (l raftLogger) Error(v ...any)            { l.l.Warn("raft", "message", fmt.Sprint(v...)) }
func (l raftLogger) Errorf(f string, v ...any) { l.l.Warn("raft", "message", fmt.Sprintf(f, v...)) }
func (l raftLogger) Fatal(v ...any)            { l.Panic(v...) }
func (l raftLogger) Fatalf(f string, v ...any) { l.Panicf(f, v...) }

// Panic crashes the process. Raft calls it when an invariant is violated, and continuing could lose acknowledged
// writes.
func (l raftLogger) Panic(v ...any)            { panic(fmt.Sprint(v...)) }
func (l raftLogger) Panicf(f string, v ...any) { panic(fmt.Sprintf(f, v...)) }
