package replica

import (
	"fmt"
	"log/slog"

	"go.etcd.io/raft/v3"
)

// raftLogger adapts slog to raft.Logger. It drops routine messages; the replica logs the important events itself.
type raftLogger struct{ l *slog.Logger }

var _ raft.Logger = raftLogger{}

func (g raftLogger) Debug(v ...any)            {}
func (g raftLogger) Debugf(f string, v ...any) {}
func (g raftLogger) Info(v ...any)             {}
func (g raftLogger) Infof(f string, v ...any)  {}
func (g raftLogger) Warning(v ...any)          { g.l.Debug("raft", "message", fmt.Sprint(v...)) }
func (g raftLogger) Warningf(f string, v ...any) {
	g.l.Debug("raft", "message", fmt.Sprintf(f, v...))
}
func (g raftLogger) Error(v ...any)            { g.l.Warn("raft", "message", fmt.Sprint(v...)) }
func (g raftLogger) Errorf(f string, v ...any) { g.l.Warn("raft", "message", fmt.Sprintf(f, v...)) }
func (g raftLogger) Fatal(v ...any)            { g.Panic(v...) }
func (g raftLogger) Fatalf(f string, v ...any) { g.Panicf(f, v...) }

// Panic crashes the process. Raft calls it when an invariant is violated, and continuing could lose acknowledged
// writes.
func (g raftLogger) Panic(v ...any)            { panic(fmt.Sprint(v...)) }
func (g raftLogger) Panicf(f string, v ...any) { panic(fmt.Sprintf(f, v...)) }
