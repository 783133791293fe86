package redisimport

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/units"
)

// aofSource reads an append-only file, which is usually a snapshot followed by commands. Snapshot keys that no command
// touches are streamed directly; the others are rebuilt in memory first.
type aofSource struct {
	progress
	parts      []string // file paths, in order
	writer     string
	warnings   []string
	modules    moduleData
	script     string  // rdb.IndexesField of the snapshot
	result     *replay // nil until the commands are replayed
	touched    map[keyRef]bool
	torn       bool // the last command is incomplete
	allTouched bool // commands may have changed any key
}

// Producer implements Source.
func (s *aofSource) Producer() string { return s.writer }

// Warnings implements Source.
func (s *aofSource) Warnings() []string {
	return slices.Concat(s.warnings, s.modules.warnings(), s.result.warnings())
}

// Close implements Source.
func (s *aofSource) Close() error { return nil }

// Each implements Source.
func (s *aofSource) Each(f func(*rdb.Entry) error) error {
	if s.result == nil {
		if err := s.replay(); err != nil {
			return err
		}
	}
	err := s.walk(func(e *rdb.Entry) error {
		if s.isTouched(e) {
			return nil
		}
		return f(e)
	}, nil)
	if err != nil {
		return err
	}
	return s.result.each(f)
}

func (s *aofSource) isTouched(e *rdb.Entry) bool {
	return e.Unsupported == rdb.Function || s.allTouched || s.touched[keyRef{e.DB, string(e.Key)}]
}

func (s *aofSource) blockers(r *Rules) []string {
	return slices.Concat(s.result.blockers(r), s.modules.blockers(r))
}

func (s *aofSource) indexes() indexSet { return s.result.indexes }

// replay loads the keys that the commands touch, and executes the commands on them.
func (s *aofSource) replay() error {
	s.touched = map[keyRef]bool{}
	db := 0
	err := s.walk(nil, func(args [][]byte) {
		e := effectOf(args, &db)
		s.allTouched = s.allTouched || e.allDatabases || len(e.databases) > 0 || e.undeclared
		if e.unknown && len(args) > 1 {
			e.written = []keyRef{{db, string(args[1])}}
		}
		for _, key := range slices.Concat(e.written, e.read) {
			s.touched[key] = true
		}
	})
	if err != nil {
		return err
	}
	done := newReplay(false)
	if err := done.indexes.addScript(s.script); err != nil {
		return err
	}
	err = s.walk(func(e *rdb.Entry) error {
		if s.isTouched(e) {
			done.add(e)
		}
		return nil
	}, func(args [][]byte) { _ = done.run(args) }) // failures are reported by blockers
	if s.result = done; err != nil || !done.multi {
		return err
	}
	return s.skipTransaction(done.queued)
}

// skipTransaction reports the commands of a transaction without an EXEC. An unknown one without arguments is a corrupt EXEC.
func (s *aofSource) skipTransaction(queued [][][]byte) error {
	for i, args := range queued {
		if len(args) == 1 && effectOf(args, new(int)).unknown {
			return fmt.Errorf("%s: the file is damaged: a transaction has %.16q instead of EXEC, followed by %s. Use another copy",
				s.parts[len(s.parts)-1], args[0], units.Plural(len(queued)-i-1, "command"))
		}
	}
	text := "The log ends inside a transaction, which is skipped, as in Redis. It has " + units.Plural(len(queued), "complete command") + "."
	if s.torn { // one event gets one warning
		s.warnings[len(s.warnings)-1] += " " + text
	} else {
		s.warning(text)
	}
	return nil
}

func (s *aofSource) warning(text string) {
	if !slices.Contains(s.warnings, text) {
		s.warnings = append(s.warnings, text)
	}
}

// walk reads all files. If entry is nil, snapshots are skipped.
func (s *aofSource) walk(entry func(*rdb.Entry) error, command func(args [][]byte)) error {
	for i, path := range s.parts {
		if err := s.walkPart(path, entry, command); err != nil {
			if torn, ok := errors.AsType[errTorn](err); ok && i == len(s.parts)-1 {
				s.torn = true
				s.warning(path + " " + torn.Error() + ", which is skipped, as in Redis. " +
					"Unless the server crashed or is still writing the file, check that it was copied completely.")
				return nil
			}
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

func (s *aofSource) walkPart(path string, entry func(*rdb.Entry) error, command func(args [][]byte)) error {
	file, err := openCounted(path, &s.progress)
	if err != nil {
		return err
	}
	defer file.Close()
	in, err := decompress(file)
	if err != nil {
		return err
	}
	if head, _ := in.Peek(len("REDIS")); isSnapshot(head) || strings.HasSuffix(path, ".base.rdb") {
		snapshot, err := rdb.NewFile(in)
		if err != nil {
			return err
		}
		if entry == nil {
			entry = func(*rdb.Entry) error { return nil }
		}
		if err := eachEntry(snapshot, entry); err != nil {
			return err
		}
		s.writer, s.modules, s.script = writerOf(snapshot), snapshot.ModuleData(), snapshot.AuxFields()[rdb.IndexesField]
		in = bufio.NewReaderSize(io.MultiReader(bytes.NewReader(bytes.Clone(snapshot.Rest())), in), 256<<10)
	}
	if command == nil {
		return nil
	}
	for commands := (&aofReader{in: in}); ; {
		args, err := commands.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		command(args)
	}
}

// isSnapshot reports whether head starts with an RDB magic string.
func isSnapshot(head []byte) bool {
	return bytes.HasPrefix(head, []byte("REDIS")) || bytes.HasPrefix(head, []byte("VALKE"))
}
