package redisimport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/tasks"
)

// A write that reaches the source after a cutover is lost. A cutover therefore seals the source: it makes each server demand more
// replicas than it can have. Unlike a pause, that lasts. Unlike REPLICAOF, it works in a Redis Cluster, and Sentinel does not revert it.
// A replica ignores the setting until it is promoted.
const (
	minReplicas    = "min-replicas-to-write"
	maxLag         = "min-replicas-max-lag" // 0 turns minReplicas off
	sealedReplicas = "1000"
)

// SourceServer is a primary or a replica of the source after a cutover.
type SourceServer struct {
	// Open says why the server is not sealed. It is nil if the server rejects writes, or will once it is promoted.
	Open error
	// NotSaved says why a restart would unseal the server.
	NotSaved error
	// Lapsed is set if an open primary was found running after its pause had ended, or after a restart.
	Lapsed bool

	origin    *Origin
	isReplica bool
	// history is the replication ID of the primary, which its replicas share.
	history string
	runID   string
	// previous has the name and the earlier value of each setting that may have been changed.
	previous    [][2]string
	replicas    []string
	pausedUntil time.Time
}

// String returns the server's address.
func (s *SourceServer) String() string { return s.origin.address }

// IsPaused reports whether the last pause that the server has confirmed still lasts.
func (s *SourceServer) IsPaused() bool { return time.Now().Before(s.pausedUntil) }

// SealCommand returns the shell command that seals the server by hand.
func (s *SourceServer) SealCommand() string {
	return s.origin.redisCLI("config set " + minReplicas + " " + sealedReplicas)
}

// UndoCommands returns the shell commands that make the server accept writes again, or nil if it was not changed.
func (s *SourceServer) UndoCommands() (commands []string) {
	for _, setting := range s.previous {
		value := setting[1]
		if value == sealedReplicas { // by an earlier cutover
			value = "0"
		}
		commands = append(commands, s.origin.redisCLI("config set "+setting[0]+" "+quoteUnlessPlain(value)))
	}
	if s.Open == nil && s.NotSaved == nil {
		commands = append(commands, s.origin.redisCLI("config rewrite"))
	}
	return commands
}

func (o *Origin) redisCLI(command string) string {
	host, port, _ := net.SplitHostPort(o.address)
	return fmt.Sprintf("redis-cli -h %s -p %s %s", quoteUnlessPlain(host), quoteUnlessPlain(port), command)
}

// Seal keeps writes from the servers of a source. Its methods must not be called concurrently.
type Seal struct {
	// Servers are the primaries, followed by their replicas.
	Servers []*SourceServer

	pause time.Duration
}

// newSeal seals the primaries, which are paused until the given time.
func newSeal(ctx context.Context, servers []*followedServer, pause time.Duration, until time.Time) *Seal {
	seal := &Seal{pause: pause}
	for _, s := range servers {
		seal.Servers = append(seal.Servers, &SourceServer{origin: s.origin, replicas: s.replicas, pausedUntil: until})
	}
	forEach(seal.Servers, func(s *SourceServer) { s.Open = s.origin.withConn(ctx, s.seal) })
	return seal
}

func forEach(servers []*SourceServer, f func(*SourceServer)) {
	var all sync.WaitGroup
	for _, s := range servers {
		all.Go(func() { f(s) })
	}
	all.Wait()
}

// undo reverts newSeal. Its error says how to do that by hand.
func (seal *Seal) undo(ctx context.Context) error {
	var failed []error
	for _, s := range seal.Servers {
		for _, setting := range s.previous {
			if err := s.origin.send(ctx, "CONFIG", "SET", setting[0], setting[1]); err != nil {
				failed = append(failed, fmt.Errorf("%s may still reject writes (%w): run %s", s, err, s.UndoCommands()[0]))
			}
		}
	}
	return errors.Join(failed...)
}

// finish saves the seal of the primaries, and extends it to their replicas and to the replicas of those.
func (seal *Seal) finish(ctx context.Context) {
	for level := seal.Servers; len(level) > 0; {
		forEach(level, func(s *SourceServer) { s.close(ctx, seal.pause) })
		known := len(seal.Servers)
		for _, s := range level {
			seal.addReplicas(s)
		}
		level = seal.Servers[known:]
	}
}

func (seal *Seal) addReplicas(primary *SourceServer) {
	for _, address := range primary.replicas {
		if !slices.ContainsFunc(seal.Servers, func(s *SourceServer) bool { return s.String() == address }) {
			host, port, _ := net.SplitHostPort(address)
			replica := &SourceServer{origin: primary.origin.at(host, port), isReplica: true, history: primary.history}
			seal.Servers = append(seal.Servers, replica)
		}
	}
}

// Open returns the servers that are not sealed.
func (seal *Seal) Open() []*SourceServer {
	return slices.DeleteFunc(slices.Clone(seal.Servers), func(s *SourceServer) bool { return s.Open == nil })
}

// Hold renews the pause of the open servers and tries to seal them, until all are sealed or ctx is done. It calls changed, one call at a
// time, when a server has been sealed, or has lost or regained its pause.
func (seal *Seal) Hold(ctx context.Context, changed func(*SourceServer)) {
	var reporting sync.Mutex
	forEach(seal.Open(), func(s *SourceServer) {
		for wasPaused := s.IsPaused(); s.Open != nil && tasks.Sleep(ctx, min(seal.pause/3, time.Second)) == nil; {
			hadLapsed := s.Lapsed
			s.close(context.WithoutCancel(ctx), seal.pause)
			if s.Open == nil || s.IsPaused() != wasPaused || s.Lapsed != hadLapsed {
				wasPaused = s.IsPaused()
				reporting.Lock()
				changed(s)
				reporting.Unlock()
			}
		}
	})
}

// close seals the server for good, or else pauses it.
func (s *SourceServer) close(ctx context.Context, pause time.Duration) {
	if s.isReplica { // its address is often not reachable from here
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, peerTimeout)
		defer cancel()
	}
	s.Open = s.origin.withConn(ctx, func(ctx context.Context, conn *respclient.Conn) error {
		err := s.seal(ctx, conn)
		if err == nil {
			s.noteLapse()
			_, s.NotSaved = conn.Do(ctx, "CONFIG", "REWRITE")
			return nil
		}
		if errors.Is(err, errOtherServer) || ctx.Err() != nil {
			return err
		}
		until := time.Now().Add(pause)
		if _, err := conn.Do(ctx, "CLIENT", "PAUSE", strconv.FormatInt(pause.Milliseconds(), 10), "WRITE"); err == nil {
			s.noteLapse()
			s.pausedUntil = until
		}
		return err
	})
}

// noteLapse is called when the server has just been sealed or paused.
func (s *SourceServer) noteLapse() {
	if s.Open != nil && !s.isReplica && !s.IsPaused() {
		s.Lapsed = true
	}
}

var (
	errOtherServer  = errors.New("the server at that address is not a replica of the source, or has not finished its first sync")
	errScriptsWrite = errors.New("before Redis 7, scripts ignore " + minReplicas)
)

// seal makes the server reject writes. It changes no server but the source's: behind a tunnel, the address that a primary reports for a
// replica can lead to an unrelated server.
func (s *SourceServer) seal(ctx context.Context, conn *respclient.Conn) error {
	info, err := readInfo(ctx, conn)
	if err != nil {
		return err
	}
	if s.isReplica && s.history != info["master_replid"] && s.history != info["master_replid2"] {
		return errOtherServer
	}
	if !s.isReplica {
		hasRestarted := s.runID != "" && s.runID != info["run_id"]
		s.Lapsed = s.Lapsed || hasRestarted
		s.history, s.runID = info["master_replid"], info["run_id"]
	}
	s.replicas = info.replicas()
	if err := s.change(ctx, conn, minReplicas, sealedReplicas); err != nil {
		return err
	}
	lag, err := getSetting(ctx, conn, maxLag)
	if err == nil && lag == "0" {
		err = s.change(ctx, conn, maxLag, "10")
	}
	if err == nil && strings.HasPrefix(info["redis_version"], "6.") { // older servers have no cutover
		err = errScriptsWrite
	}
	return err
}

// change sets a setting. It remembers the first value that it has replaced, also if the reply is lost.
func (s *SourceServer) change(ctx context.Context, conn *respclient.Conn, name, value string) error {
	previous, err := getSetting(ctx, conn, name)
	if err != nil {
		return err
	}
	_, err = conn.Do(ctx, "CONFIG", "SET", name, value)
	if !isServerError(err) && !slices.ContainsFunc(s.previous, func(setting [2]string) bool { return setting[0] == name }) {
		s.previous = append(s.previous, [2]string{name, previous})
	}
	return err
}

func getSetting(ctx context.Context, conn *respclient.Conn, name string) (string, error) {
	reply, err := conn.Do(ctx, "CONFIG", "GET", name)
	if err != nil {
		return "", err
	}
	value, ok := fieldsOf(reply)[name]
	if !ok {
		return "", errors.New("it does not report " + name)
	}
	return value, nil
}

// isSealed reports whether an earlier cutover has sealed the server.
func (o *Origin) isSealed(ctx context.Context) bool {
	var value string
	_ = o.withConn(ctx, func(ctx context.Context, conn *respclient.Conn) (err error) { // a server that does not tell was not sealed
		value, err = getSetting(ctx, conn, minReplicas)
		return err
	})
	return value == sealedReplicas
}

// send runs one command on a new connection.
func (o *Origin) send(ctx context.Context, words ...string) error {
	return o.withConn(ctx, func(ctx context.Context, conn *respclient.Conn) error {
		_, err := conn.Do(ctx, words...)
		return err
	})
}
