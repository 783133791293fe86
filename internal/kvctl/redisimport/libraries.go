package redisimport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/respclient"
)

// libraries maps the names of function libraries to their code.
type libraries map[string][]byte

// parseLibraries reads the reply of FUNCTION DUMP.
func parseLibraries(payload []byte) (libraries, error) {
	if !rdb.VerifyChecksum(payload) {
		return nil, errors.New("the reply to FUNCTION DUMP has a wrong checksum")
	}
	codes, ok := rdb.ReadLibraries(payload)
	if !ok {
		return nil, errors.New("the reply to FUNCTION DUMP has an unknown format")
	}
	all := libraries{}
	for _, code := range codes {
		all[string(rdb.LibraryEntry(code).Key)] = code
	}
	return all, nil
}

func (l libraries) each(f func(*rdb.Entry) error) error {
	for _, name := range slices.Sorted(maps.Keys(l)) {
		if err := f(rdb.LibraryEntry(l[name])); err != nil {
			return err
		}
	}
	return nil
}

// function executes a FUNCTION command.
func (s *scratchDB) function(args [][]byte) ([]byte, error) {
	var errReply command.Reply
	spec := catalog.Commands.Resolve(args, &errReply)
	if spec == nil {
		return nil, replyError(&errReply)
	}
	internal := "ringkv.scripts"
	if spec.IsWrite() {
		internal, args = "ringkv.library", scripts.LibraryChange(args, formats.Latest)
	}
	return s.run(catalog.Commands.Lookup([]byte(internal)), append(makeArgs(internal), args...))
}

func (s *scratchDB) libraries() (libraries, error) {
	reply, err := s.function(makeArgs("FUNCTION", "DUMP"))
	if err != nil {
		return nil, err
	}
	return parseLibraries(bulk(reply))
}

// libraries returns a server's function libraries. Servers before Redis 7 have none.
func (r *reader) libraries(ctx context.Context) (libraries, error) {
	reply, err := r.conn.Do(ctx, "FUNCTION", "DUMP")
	if errReply, ok := errors.AsType[respclient.ServerError](err); ok && strings.Contains(string(errReply), "unknown command") {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return parseLibraries(reply.Text)
}

func (l *Loader) clusterLibraries() (libraries, error) {
	reply, err := l.writer.Do(nil, makeArgs("FUNCTION", "DUMP"))
	if err != nil {
		return nil, fmt.Errorf("read the cluster's function libraries: %w", err)
	}
	return parseLibraries(reply.Text)
}

func (l *Loader) deleteLibrary(name string) error {
	if _, err := l.writer.Do(nil, makeArgs("FUNCTION", "DELETE", name)); err != nil && !strings.Contains(err.Error(), "not found") {
		return fmt.Errorf("delete function library %q: %w", name, err)
	}
	delete(l.libraries, name)
	return nil
}

// importLibrary loads a function library, unless the cluster already has identical code.
func (l *Loader) importLibrary(e *rdb.Entry) error {
	name := string(e.Key)
	existing, err := l.clusterLibraries()
	if err != nil {
		return err
	}
	code, exists := existing[name]
	switch {
	case bytes.Equal(code, e.Code):
	case exists && l.KeepExisting:
		l.mu.Lock()
		defer l.mu.Unlock()
		l.kept.add(func() string { return Describe(e) })
		return nil
	case exists && !l.Replace:
		l.recordFailure(Describe(e), "the cluster has it with different code; --replace overwrites it")
		return nil
	default:
		_, err := l.writer.Do(nil, makeArgs("FUNCTION", "LOAD", "REPLACE", e.Code))
		if errReply, ok := errors.AsType[respclient.ServerError](err); ok {
			l.recordFailure(Describe(e), string(errReply))
			return nil
		} else if err != nil {
			return err
		}
	}
	l.libraries[name] = true
	return nil
}

// Libraries returns the names of the imported function libraries.
func (l *Loader) Libraries() []string { return slices.Sorted(maps.Keys(l.libraries)) }

// syncLibraries makes the imported libraries equal to the source's. Other libraries of the cluster are left alone.
func (l *Loader) syncLibraries(source libraries) error {
	for name := range l.libraries {
		if source[name] != nil {
			continue
		}
		if err := l.deleteLibrary(name); err != nil {
			return err
		}
	}
	return source.each(l.importLibrary)
}
