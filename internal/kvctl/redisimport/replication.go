package redisimport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
)

// Position is a position in a server's replication stream.
type Position struct {
	ID     string // replication ID
	Offset int64
	DB     int // database selected at Offset
}

// String formats the position for ParsePosition.
func (p Position) String() string { return fmt.Sprintf("%s %d %d", p.ID, p.Offset, p.DB) }

// ParsePosition parses the result of Position.String. It returns the zero Position if text is invalid.
func ParsePosition(text string) (p Position) {
	if _, err := fmt.Sscanf(text, "%s %d %d", &p.ID, &p.Offset, &p.DB); err != nil {
		return Position{}
	}
	return p
}

// ErrBacklogLost means that the server's replication backlog no longer includes the requested position.
var ErrBacklogLost = errors.New("the server's replication backlog no longer has the changes needed to resume")

// errFlushed is the name of a command that flushed or swapped whole databases on the source.
type errFlushed string

// Error implements error.
func (e errFlushed) Error() string {
	return string(e) +
		" was run on the source, and kvctl cannot tell which keys in the cluster it affects: delete the imported keys and start over"
}

// errKeyless is a command that ringkv does not have and that names no keys, so that its effect cannot be copied.
type errKeyless string

// Error implements error.
func (e errKeyless) Error() string {
	if foreignType(string(e)) != "" {
		return fmt.Sprintf("%q was run on the source, and its module's data cannot be imported: skip it with --skip-types module", string(e))
	}
	return fmt.Sprintf("%q was run on the source, and its effect is unknown: start the import over", string(e))
}

// ackInterval is how often REPLCONF ACK is sent. The server drops a replica that is silent for a minute.
const ackInterval = time.Second

// silenceLimits says how long a replication stream may be silent.
type silenceLimits struct {
	// lag is the time after which silence counts as lag, and reconnect the time after which the connection is replaced.
	lag, reconnect time.Duration
}

// defaultSilenceLimits follow from the defaults of Redis: a primary sends PING every 10 seconds, and a replica waits for 60.
var defaultSilenceLimits = silenceLimits{lag: 12 * time.Second, reconnect: time.Minute}

// replStream follows a server's replication stream and records which keys change. Their values are later read from the
// server, so no command is applied twice or partially.
type replStream struct {
	origin *Origin
	rules  *Rules
	// copiesIndexes is set if the server can list its search indexes, and the rules do not skip them.
	copiesIndexes bool

	mu           sync.Mutex
	at           Position     // all changes before it are recorded
	changes      changes      // since the last drain
	conn         *countedConn // the latest connection that was followed
	disconnected bool
	peers        peers
	skipped      []string // the names of the commands that skip has seen
	err          error    // why the stream ended
}

// changes is the set of keys, libraries and search indexes that changed during some period.
type changes struct {
	keys      map[keyRef]struct{}
	libraries bool
	indexes   indexChanges
	since     time.Time // of the first change, or zero
}

// begin connects as a replica and resumes at s.at. If s.at is zero, the server starts a full sync, and the caller must
// receive the snapshot before calling follow.
func (s *replStream) begin(ctx context.Context) (*respclient.Conn, *countedConn, error) {
	conn, counted, err := s.origin.connect(ctx)
	if err != nil {
		return nil, nil, err
	}
	err = s.handshake(ctx, conn)
	if err != nil {
		_ = conn.Close() // the handshake error takes precedence
		if isServerError(err) && !isTransient(err) {
			err = fmt.Errorf("%w. %s", err, scanAdvice)
		}
		return nil, nil, fmt.Errorf("follow %s: %w", s.origin, err)
	}
	return conn, counted, nil
}

const scanAdvice = "If the server does not allow replication, stop its writes and use --scan"

func (s *replStream) handshake(ctx context.Context, conn *respclient.Conn) error {
	// Valkey sends a replica of unknown version an old format, which cannot hold expiring fields. Redis refuses the option.
	if _, err := conn.Do(ctx, "REPLCONF", "version", "9.0.0"); err != nil && !isServerError(err) {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if _, err := conn.Do(ctx, "REPLCONF", "capa", "eof", "capa", "psync2"); err != nil {
		return err
	}
	id, offset := "?", int64(-1)
	if s.at.ID != "" {
		id, offset = s.at.ID, s.at.Offset+1
	}
	if err := conn.Write(respclient.AppendCommand(nil, "PSYNC", id, strconv.FormatInt(offset, 10))); err != nil {
		return err
	}
	answer := ""
	for answer == "" { // empty lines are keep-alives
		line, err := conn.Stream().ReadString('\n')
		if err != nil {
			return err
		}
		answer = strings.TrimSpace(line)
	}
	fields := strings.Fields(answer)
	switch {
	case fields[0] == "+CONTINUE" && s.at.ID != "":
		if len(fields) > 1 {
			s.mu.Lock()
			s.at.ID = fields[1]
			s.mu.Unlock()
		}
		return nil
	case fields[0] == "+FULLRESYNC" && s.at.ID != "":
		return ErrBacklogLost
	case fields[0] == "+FULLRESYNC" && len(fields) == 3:
		offset, err := strconv.ParseInt(fields[2], 10, 64)
		s.at = Position{ID: fields[1], Offset: offset}
		return err
	case answer[0] == respclient.Failure:
		return respclient.ServerError(answer[1:])
	}
	return fmt.Errorf("%w: %.100q", respclient.ErrProtocol, answer)
}

// follow records changes until the connection fails or ctx is canceled, and then closes the connection.
func (s *replStream) follow(ctx context.Context, conn *respclient.Conn, counted *countedConn) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go acknowledge(ctx, conn)
	counted.idleTimeout = s.origin.silence.reconnect
	s.setConnection(counted)
	defer s.setConnection(nil)
	finder := &keyFinder{origin: s.origin}
	defer finder.close()
	in := conn.Stream()
	before := s.at.Offset - (counted.read.Load() - int64(in.Buffered()))
	commands := &commandReader{in: in}
	db := s.at.DB
	for {
		args, err := commands.next()
		if err != nil {
			return err
		}
		if len(args) == 3 && string(args[1]) == helloChannel && commandName(args) == "PUBLISH" {
			if announced, ok := parseAnnouncement(args[2]); ok {
				s.noteSentinel(announced)
			}
		}
		e := effectOf(args, &db)
		if e.allDatabases || slices.ContainsFunc(e.databases, func(db int) bool { return !s.rules.SkipDatabases[db] }) {
			return errFlushed(commandName(args))
		}
		if e.unknown && !deletesIndexedKeys(args) {
			if e.written, err = finder.keys(ctx, args, db); err != nil {
				return err
			}
		}
		if isCopied := s.noteIndexCommand(args, db); (e.unknown || e.index && !isCopied) && len(e.written) == 0 {
			if err := s.skip(args); err != nil {
				return err
			}
		}
		s.record(&e, Position{s.at.ID, before + counted.read.Load() - int64(in.Buffered()), db})
	}
}

// skip notes a command whose effect cannot be copied, or returns an error if the rules do not allow that.
func (s *replStream) skip(args [][]byte) error {
	if name := commandName(args); !s.rules.SkipTypes[foreignType(name)] && (!s.rules.SkipTypes[Indexes] || !isIndexCommand(args)) {
		return errKeyless(name)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if name := printableName(args); !slices.Contains(s.skipped, name) {
		s.skipped = append(s.skipped, name)
	}
	return nil
}

// acknowledge keeps the connection alive. It always reports offset 0, so that WAIT does not count kvctl as a replica
// that has a write.
func acknowledge(ctx context.Context, conn *respclient.Conn) {
	defer conn.Close()
	ticker := time.NewTicker(ackInterval)
	defer ticker.Stop()
	for conn.Write(respclient.AppendCommand(nil, "REPLCONF", "ACK", "0")) == nil {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// listen follows the server, and reconnects after a network failure, until the context ends or it cannot continue.
func (s *replStream) listen(ctx context.Context, conn *respclient.Conn, counted *countedConn) {
	var err error
	for attempt := range reconnects.Attempts(ctx) {
		if attempt.Number > 0 {
			conn, counted, err = s.begin(ctx)
		}
		if err == nil {
			err = fmt.Errorf("follow %s: %w", s.origin, s.follow(ctx, conn, counted))
			attempt.RestartTimeout()
		}
		if !isTransient(err) {
			break
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

// setConnection records the connection that is being followed, or nil when it has ended.
func (s *replStream) setConnection(conn *countedConn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.disconnected = conn == nil; conn != nil {
		s.conn = conn
	}
}

// isTransient reports whether reconnecting may resolve err.
func isTransient(err error) bool {
	_, flushed := errors.AsType[errFlushed](err)
	_, keyless := errors.AsType[errKeyless](err)
	if errReply, ok := errors.AsType[respclient.ServerError](err); ok {
		return slices.Contains([]string{"LOADING", "BUSY", "TRYAGAIN", "CLUSTERDOWN", "MASTERDOWN", "NOMASTERLINK"}, errReply.Prefix())
	}
	return !flushed && !keyless && !errors.Is(err, ErrBacklogLost) && !errors.Is(err, respclient.ErrProtocol)
}

// isServerError reports whether err is an error reply from the server.
func isServerError(err error) bool {
	_, ok := errors.AsType[respclient.ServerError](err)
	return ok
}

func (s *replStream) record(e *effect, at Position) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.at = at
	c := &s.changes
	if c.keys == nil {
		c.keys = map[keyRef]struct{}{}
	}
	for _, k := range e.written {
		c.keys[k] = struct{}{}
	}
	c.libraries = c.libraries || e.libraries
	if c.since.IsZero() && (c.libraries || !c.indexes.isEmpty() || len(c.keys) > 0) {
		c.since = time.Now()
	}
}

// position returns how far the stream has been read, and why it has ended if it has.
func (s *replStream) position() (Position, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.at, s.err
}

// drain returns the changes since the last call, and the position just after them.
func (s *replStream) drain() (c changes, at Position, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, s.changes = s.changes, changes{}
	if c.since.IsZero() && s.conn != nil {
		if heard := time.Unix(0, s.conn.readAt.Load()); s.disconnected || time.Since(heard) > s.origin.silence.lag {
			c.since = heard // changes may be waiting at the server
		}
	}
	return c, s.at, s.err
}
