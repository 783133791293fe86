package redisimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
)

// Follower keeps a cluster in sync with a running server, or with all primaries of a Redis Cluster.
//
// It connects as a replica, so the server sends a snapshot followed by every command. The Follower extracts only the
// key names from each command, and copies the current values of those keys. It stores a checkpoint in the cluster, from
// which a later run resumes. Only one Follower can write the data of a server at a time; see ClaimsKey.
type Follower struct {
	Loader *Loader
	// Evictions, if set, lets CutOver check that the cluster has evicted nothing.
	Evictions *Evictions
	// StaleStreams lists the streams that CutOver had no time to copy again; see refreshBudget.
	StaleStreams Sample
	// Rehearsal makes CutOver leave the source as it was.
	Rehearsal bool
	// Seal is set once CutOver has succeeded, except in a rehearsal.
	Seal *Seal

	origin  *Origin
	to      *Destination
	servers []*followedServer
	readers *readerPool
	claim   *claim
	// probes has the connections for INFO, which is needed while readers is in the middle of a reply.
	probes *readerPool
	// newHistories counts how often a server was found to have a new replication ID.
	newHistories int
	// onCopy, if set, is called with the stored name of each changed key that is copied or deleted.
	onCopy func(name []byte)
	// groupStreams has the streams with consumer groups during a cutover.
	groupStreams map[keyRef]groupStream
	// skippedIndexes describes the search indexes that the rules have skipped since the snapshot.
	skippedIndexes []string
	// surveys counts the surveys, the last of which ended at surveyedAt.
	surveys    int
	surveyedAt time.Time

	stop      context.CancelFunc
	listening sync.WaitGroup
}

// followedServer is the replication and checkpoint state of one server.
type followedServer struct {
	replStream
	keys     []string // keys under which a checkpoint was found or stored
	first    Position // position at which this run started
	saved    Position
	replicas []string // addresses, at the start of the run or the last check of a cutover
	// answering says whether a Sentinel has answered the cutover, by its key.
	answering map[string]bool
	// reach is the latest position from which the cluster may have a value; see errRolledBack.
	reach, savedReach Position
}

// reconnects says how long a server may be unreachable.
var reconnects = retry.Schedule{Delay: time.Second, Timeout: 10 * time.Minute}

// ErrNotEmpty is wrapped by the error with which AllowFullSync protects existing keys.
var ErrNotEmpty = errors.New("pass --replace to confirm")

// FollowOptions configures Follow.
type FollowOptions struct {
	// Cutover announces that the caller will call CutOver. A Follower that it takes over from waits for the outcome.
	Cutover bool
	// IgnoreCutover allows following a source that has been cut over.
	IgnoreCutover bool
	// Yield makes Follow return ErrCutoverStarted instead of taking over from a cutover in progress.
	Yield bool
	// AllowFullSync is called before any snapshot is requested, and can abort by returning an error.
	AllowFullSync func() error
	// Received gets the bytes of the snapshots, from several goroutines.
	Received io.Writer
}

// Follow starts following an origin, and takes over from any other Follower of it. It returns the snapshots of the servers that
// have no checkpoint, or nil if all have one; the caller must load them before calling Copy. It returns ErrCutOver if the origin
// has been cut over.
func Follow(ctx context.Context, o *Origin, l *Loader, to *Destination, options FollowOptions) (*Follower, Source, error) {
	t, err := o.topology(ctx)
	if err != nil {
		return nil, nil, err
	}
	f := &Follower{Loader: l, origin: o, to: to, readers: newReaderPool(t.servers), claim: newClaim(to, following)}
	f.probes, f.groupStreams = newReaderPool(t.servers), map[keyRef]groupStream{}
	if options.Cutover {
		f.claim.state = cuttingOver
	}
	l.openFenced(ctx, to, f.claim)
	ctx, f.stop = context.WithCancel(ctx)
	var snapshots combined
	if err = f.takeOver(ctx, t, options); err == nil {
		snapshots, err = f.start(ctx, options.Received)
	}
	if err != nil {
		_, _ = snapshots.Close(), f.Close(ctx) // the first error takes precedence
		return nil, nil, err
	}
	if len(snapshots) == 0 {
		return f, nil, nil
	}
	return f, snapshots, nil
}

// takeOver reads the checkpoints and claims the servers. The claim comes last, so that a wrong command does not stop another run.
func (f *Follower) takeOver(ctx context.Context, t *topology, options FollowOptions) error {
	claims, err := f.claim.read(ctx)
	if err != nil {
		return err
	}
	var protected []claimState
	if !options.IgnoreCutover {
		protected = append(protected, cutoverDone)
	}
	if options.Yield {
		protected = append(protected, cuttingOver)
	}
	all := map[string]string{}
	for _, server := range t.servers {
		info, err := server.info(ctx)
		if err != nil {
			return err
		}
		names := server.names(info)
		for _, name := range names {
			all[name] = server.address
		}
		if err := claims.refuse(all, protected); err != nil {
			return err
		}
		s := &followedServer{replStream: replStream{origin: server, rules: &f.Loader.Rules}, answering: map[string]bool{}}
		if err := f.restoreCheckpoint(ctx, s, names); err != nil {
			return err
		}
		if !s.rules.SkipTypes[Indexes] {
			indexes, err := server.indexes(ctx)
			if err != nil {
				return fmt.Errorf("read the search indexes of %s: %w", server, err)
			}
			s.copiesIndexes = indexes.isListed
		}
		s.replicas = info.replicas()
		s.noteReplicas(info)
		for _, monitor := range server.monitors {
			s.noteSentinel(monitor)
		}
		f.servers = append(f.servers, s)
	}
	if i := slices.IndexFunc(f.servers, func(s *followedServer) bool { return s.at.ID == "" }); i >= 0 {
		if err := options.AllowFullSync(); errors.Is(err, ErrNotEmpty) {
			return f.explainFullSync(err, f.servers[i].origin, claims, all)
		} else if err != nil {
			return err
		}
	}
	return f.claim.acquire(ctx, all, protected...)
}

// explainFullSync adds to ErrNotEmpty why a server has no checkpoint. names maps the names of all servers to their addresses.
func (f *Follower) explainFullSync(err error, server *Origin, claims claimRecords, names map[string]string) error {
	own := maps.Clone(names)
	maps.DeleteFunc(own, func(_, address string) bool { return address != server.address })
	switch {
	case f.claim.state == cuttingOver && claims.refuse(own, []claimState{following}) != nil:
		return fmt.Errorf("the first copy of %s by --follow is still running: wait until that command prints \"Following\", "+
			"then run the cutover again. If --follow has stopped, restart it with --replace", server)
	case claims.refuse(own, []claimState{following, cuttingOver, cutoverFailed}) != nil:
		return fmt.Errorf("the import from %s has to start over, because its initial sync did not finish or its checkpoint is missing; %w",
			server, err)
	case slices.ContainsFunc(f.servers, func(s *followedServer) bool { return s.at.ID != "" }):
		return newPrimaryError(server.address)
	}
	return err
}

func (f *Follower) start(ctx context.Context, received io.Writer) (combined, error) {
	snapshots := make([]Source, len(f.servers))
	err := inParallel(ctx, len(f.servers), func(starting context.Context, i int) error {
		s := f.servers[i]
		resumed := s.at.ID != ""
		conn, counted, err := s.begin(starting)
		if err != nil {
			return s.addAdvice(err)
		}
		if !resumed {
			if snapshots[i], err = receiveFile(starting, s.origin, conn, received); err == nil {
				s.at.DB, err = streamDatabase(snapshots[i])
			}
		}
		if err != nil {
			_ = conn.Close() // the earlier error takes precedence
			return err
		}
		s.first = s.at
		f.listening.Go(func() { s.listen(ctx, conn, counted) })
		return nil
	})
	for _, s := range f.servers {
		if err == nil {
			err = f.extendReach(ctx, s, s.first)
		}
		if err == nil {
			err = f.claimHistory(ctx, s, s.first)
		}
	}
	return combine(snapshots), err
}

// claimHistory adds a server's replication ID to the claim. The ID changes when the server gets its first replica, and in a failover.
func (f *Follower) claimHistory(ctx context.Context, s *followedServer, at Position) error {
	if f.claim.names()[at.ID] != "" {
		return nil
	}
	return f.claim.acquire(ctx, map[string]string{at.ID: s.origin.address}, cutoverDone)
}

// restoreCheckpoint looks for a checkpoint under each of a server's names. It uses the first, unless another is later in the same
// history.
func (f *Follower) restoreCheckpoint(ctx context.Context, s *followedServer, names []string) error {
	var used checkpoint
	for _, name := range names {
		key := KeyPrefix + name
		replies, err := f.claim.link.read(ctx, 0, makeArgs("GET", key))
		if err != nil {
			return err
		}
		c := parseCheckpoint(string(replies[0].Text))
		if c.ID == "" {
			continue
		}
		if s.keys = append(s.keys, key); used.ID != "" && !c.isAfter(&used) {
			continue
		}
		if flags := c.missingFlags(s.rules); len(flags) > 0 {
			return fmt.Errorf("the import from %s was started with %s: run the command with the same flags, "+
				"or delete the keys %s* and add --replace to start over", s.origin, strings.Join(flags, ", "), KeyPrefix)
		}
		used = c
	}
	s.at, s.reach, s.peers = used.Position, used.Reach, used.Peers
	if used.Indexes != nil { // all servers store the same list
		f.Loader.indexes = used.Indexes
	}
	for _, name := range used.Libraries {
		f.Loader.libraries[name] = true
	}
	return nil
}

// addAdvice appends recovery instructions to an error that invalidates the checkpoint.
func (s *followedServer) addAdvice(err error) error {
	_, flushed := errors.AsType[errFlushed](err)
	keyless, _ := errors.AsType[errKeyless](err)
	if len(s.keys) == 0 || !flushed && !errors.Is(err, ErrBacklogLost) && (keyless == "" || foreignType(string(keyless)) != "") {
		return err
	}
	return fmt.Errorf("%w. To start over, run DEL %s on the cluster, and add --replace", err, strings.Join(s.keys, " "))
}

// SaveStart records that the snapshots are loaded, so that a later run does not repeat them.
func (f *Follower) SaveStart(ctx context.Context) error {
	for _, s := range f.servers {
		if s.saved.ID == "" {
			if err := f.save(ctx, s, s.first); err != nil {
				return err
			}
		}
	}
	return nil
}

// Copy copies the changes since the last call. It returns the age of the oldest change and the number of changes. Even
// on error, the checkpoints never advance past a change that was not copied.
func (f *Follower) Copy(ctx context.Context) (lag time.Duration, changed int, err error) {
	if err := f.claim.check(ctx); err != nil {
		return 0, 0, err
	}
	if err := f.SaveStart(ctx); err != nil {
		return 0, 0, err
	}
	var oldest time.Time
	ended := f.survey(ctx)
	libraries, indexes := false, indexChanges{}
	positions := make([]Position, len(f.servers))
	for i, s := range f.servers {
		c, at, streamErr := s.drain()
		if err := f.extendReach(ctx, s, at); err != nil {
			return 0, 0, err
		}
		if err := f.copyKeys(ctx, s, c.keys); err != nil {
			return 0, 0, err
		}
		if !c.since.IsZero() && (oldest.IsZero() || c.since.Before(oldest)) {
			oldest = c.since
		}
		positions[i], ended = at, cmp.Or(ended, s.addAdvice(streamErr))
		changed, libraries = changed+len(c.keys), libraries || c.libraries
		indexes = indexChanges{indexes.redefined || c.indexes.redefined, append(indexes.aliases, c.indexes.aliases...)}
	}
	if libraries {
		changed++
		if err := f.copyLibraries(ctx, false); err != nil {
			return 0, 0, err
		}
	}
	if !indexes.isEmpty() {
		changed++
		if err := f.copyIndexes(ctx, indexes.aliases); err != nil {
			return 0, 0, err
		}
	}
	if err := f.flush(); err != nil {
		return 0, 0, err
	}
	for i, s := range f.servers {
		if positions[i] != s.saved { // in every round, because a cutover needs the backlog from there on
			if err := f.save(ctx, s, positions[i]); err != nil {
				return 0, 0, err
			}
		}
	}
	if !oldest.IsZero() {
		lag = time.Since(oldest)
	}
	return lag, changed, ended
}

// flush waits for pending writes, and returns an error if any key failed.
func (f *Follower) flush() error {
	if err := f.Loader.Flush(); err != nil {
		return err
	}
	if refused := f.Loader.Failed(); refused.Count > 0 {
		return fmt.Errorf("cannot copy %s", &refused)
	}
	return nil
}

// copyKeys copies the current values of keys. If a server restarts meanwhile, it may lose values that were just read, so all are read
// again.
func (f *Follower) copyKeys(ctx context.Context, s *followedServer, keys map[keyRef]struct{}) error {
	for {
		before := f.newHistories
		if err := f.copyKeysOnce(ctx, s, keys); err != nil || f.newHistories == before {
			return err
		}
	}
}

func (f *Follower) copyKeysOnce(ctx context.Context, s *followedServer, keys map[keyRef]struct{}) error {
	saveReach := func() error { return f.saveReach(ctx) }
	byDB := map[int][][]byte{}
	for k := range keys {
		if !f.Loader.Rules.SkipDatabases[k.db] {
			byDB[k.db] = append(byDB[k.db], []byte(k.key))
		}
	}
	for db, keys := range byDB {
		colliding, err := f.existingCollisions(ctx, s, db, keys)
		if err != nil {
			return err
		}
		put := func(e *rdb.Entry) error {
			f.Loader.writer.beforeSend = saveReach
			f.trackStream(s, e)
			return f.put(e, colliding)
		}
		if err := f.readers.fetch(ctx, s.origin, db, keys, put, f.Loader.Flush); err != nil {
			return err
		}
	}
	if len(keys) == 0 {
		return nil
	}
	return f.Loader.Flush() // a key may be read again, as after a move to the next server, and the newer value must be written last
}

// put writes or deletes a key so that the cluster matches the server.
func (f *Follower) put(e *rdb.Entry, colliding map[string]string) error {
	l := f.Loader
	name := l.Rules.appendName(nil, e)
	if f.onCopy != nil {
		f.onCopy(name)
	}
	other, collides := colliding[string(name)]
	if e.Exists() {
		switch v := l.Rules.classify(e, time.Now()); {
		case v == importable && collides:
			l.recordFailure(Describe(e), "its name collides with that of "+other+"; rename or delete one of them at the source")
			return nil
		case v == importable:
			return l.Import(e)
		case v.isBlocker():
			l.recordFailure(Describe(e), v.advice(e))
			return nil
		}
	}
	if !l.Rules.hasDatabase(e.DB) || collides || l.Rules.isBookkeeping(e) {
		return nil
	}
	// The key was deleted, has expired, or now has a skipped type, so remove any earlier value.
	return l.delete(name)
}

// copyLibraries copies the function libraries of all servers. They may differ while a change is rolled out, but must
// agree if final is set.
func (f *Follower) copyLibraries(ctx context.Context, final bool) error {
	if f.Loader.Rules.SkipTypes[rdb.Function] {
		return nil
	}
	all := libraries{}
	for _, s := range f.servers {
		var own libraries
		err := f.readers.retry(ctx, s.origin, func(r *reader) (err error) {
			own, err = r.libraries(ctx)
			return err
		})
		if final && isServerError(err) {
			return nil // they came with the snapshot, and copying any later change would have failed
		} else if err != nil {
			return fmt.Errorf("read the function libraries of %s: %w. Skip them with --skip-types function", s.origin, err)
		}
		for name, code := range own {
			if other, ok := all[name]; ok && final && !slices.Equal(other, code) {
				return fmt.Errorf("the primaries have different code for function library %q: load the same code on all of them", name)
			}
			all[name] = code
		}
	}
	return f.Loader.syncLibraries(all)
}

// save writes a server's checkpoint. It is also stored under the replication ID, where a run finds it that reaches the same data at
// another address.
func (f *Follower) save(ctx context.Context, s *followedServer, at Position) error {
	if err := f.claimHistory(ctx, s, at); err != nil {
		return err
	}
	text, err := (&checkpoint{at, s.rules, f.Loader.Libraries(), s.reach, s.knownPeers(), f.Loader.indexes}).encode()
	if err != nil {
		return err
	}
	var commands [][][]byte
	for _, key := range []string{KeyPrefix + s.origin.address, KeyPrefix + at.ID} {
		commands = append(commands, makeArgs("SET", key, text, "EX", formatInt(int64(checkpointTTL/time.Second))))
		if !slices.Contains(s.keys, key) {
			s.keys = append(s.keys, key)
		}
	}
	if _, err := f.Loader.writer.Do(nil, commands...); err != nil {
		return err
	}
	s.saved, s.savedReach = at, s.reach
	return nil
}

// Servers returns the addresses of the servers that are followed.
func (f *Follower) Servers() (addresses []string) {
	for _, s := range f.servers {
		addresses = append(addresses, s.origin.address)
	}
	return addresses
}

// SkippedCommands returns the sorted names of the replicated commands and search indexes that the rules have skipped so far.
func (f *Follower) SkippedCommands() (names []string) {
	names = slices.Clone(f.skippedIndexes)
	for _, s := range f.servers {
		s.mu.Lock()
		names = append(names, s.skipped...)
		s.mu.Unlock()
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// AwaitCutover waits for the outcome of the cutover that has caused ErrCutoverStarted. It returns ErrCutOver if that cutover
// succeeds. If it fails, AwaitCutover returns nil, and a new Follower can resume.
func (f *Follower) AwaitCutover(ctx context.Context) error { return f.claim.awaitCutover(ctx) }

// Close stops following and closes the Loader. If an announced cutover has not succeeded, Close records that, even if ctx is canceled.
func (f *Follower) Close(ctx context.Context) error {
	f.stop()
	f.listening.Wait()
	f.readers.close()
	f.probes.close()
	defer f.claim.link.close()
	err := f.Loader.Close()
	if f.claim.state != cuttingOver || f.Seal != nil || len(f.claim.names()) == 0 {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), connectTimeout)
	defer cancel()
	return cmp.Or(err, f.claim.abandon(ctx))
}
