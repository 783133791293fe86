package redisimport

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
)

// Open opens a snapshot, an append-only file, its directory or manifest, or a text file of commands. If path is "-", it
// reads in, which is buffered in a temporary file until Close.
func Open(path string, in io.Reader) (Source, error) {
	if path == "-" {
		return openInput(in)
	}
	if info, err := os.Stat(path); err != nil {
		return nil, err
	} else if info.IsDir() {
		return openDir(path)
	} else if !info.Mode().IsRegular() { // a pipe cannot be read twice
		pipe, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer pipe.Close()
		return openInput(pipe)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	decompressed, err := decompress(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	head, err := decompressed.Peek(decompressed.Size()) // so that damage is not reported as an unknown format
	switch {
	case err != nil && !errors.Is(err, io.EOF) && !isSnapshot(head):
		return nil, fmt.Errorf("%s: %w", path, err)
	case isSnapshot(head):
		snapshotFile, err := rdb.NewFile(decompressed)
		if err == nil {
			_, err = snapshotFile.Next() // reads the AUX fields
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if notes := snapshotFile.AuxFields(); notes["aof-preamble"] == "1" || notes["aof-base"] == "1" {
			return openAOF(path)
		}
		return &snapshot{path: path}, nil
	}
	switch line := firstLine(decompressed); {
	case bytes.HasPrefix(line, []byte("*")), line == nil && bytes.HasPrefix(head, []byte("#TS:")):
		return openAOF(path)
	case bytes.HasPrefix(line, []byte("file ")) && bytes.Contains(line, []byte(" seq ")):
		return asSource(openManifest(path))
	case bytes.HasPrefix(line, []byte("{")), bytes.HasPrefix(line, []byte("[")):
		return nil, fmt.Errorf("%s is JSON, not a Redis or Valkey file: load a dump with kvctl restore", path)
	case isCommand(line):
		return &textFile{path: path}, nil
	}
	return nil, fmt.Errorf("%s is %w", path, errNoFormat)
}

var errNoFormat = errors.New("not a Redis or Valkey file: expected a dump.rdb, an append-only file or its directory, " +
	"or one command per line. For a redis.conf, add --config; for an ACL file, use kvctl user import")

const logWriter = "Redis or Valkey, as an append-only file"

// openAOF opens a single append-only file. It rejects one part of a multi-part file, unless the other parts are empty.
func openAOF(path string) (Source, error) {
	manifests, _ := filepath.Glob(filepath.Join(filepath.Dir(path), "*.manifest"))
	for _, manifest := range manifests {
		whole, err := openManifest(manifest)
		if err != nil || !slices.Contains(whole.parts, filepath.Clean(path)) {
			continue
		}
		if slices.ContainsFunc(whole.parts, func(part string) bool { return part != filepath.Clean(path) && hasData(part) }) {
			return nil, fmt.Errorf("%s is only one of the %d parts of an append-only file: specify %s to import all of the data, "+
				"or pass this part on standard input to import it alone", path, len(whole.parts), manifest)
		}
	}
	return &aofSource{parts: []string{path}, writer: logWriter}, nil
}

// hasData reports whether a part of an append-only file has any key or command, or cannot be read.
func hasData(path string) bool {
	if info, err := os.Stat(path); err != nil || info.Size() > 4096 {
		return true
	}
	commands := false
	err := new(aofSource).walkPart(path, func(*rdb.Entry) error { return errDone }, func([][]byte) { commands = true })
	return err != nil || commands
}

// openDir opens the multi-part append-only file of Redis 7 or later. A manifest lists its parts:
//
//	file appendonly.aof.1.base.rdb seq 1 type b
//	file appendonly.aof.1.incr.aof seq 1 type i
func openDir(path string) (Source, error) {
	found, err := filepath.Glob(filepath.Join(path, "*.manifest"))
	if err == nil && len(found) == 0 { // path may be the server's data directory
		found, err = filepath.Glob(filepath.Join(path, "*", "*.manifest"))
	}
	if err != nil {
		return nil, err
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("%s contains %d .manifest files: specify the directory of one append-only file, such as appendonlydir, or a file",
			path, len(found))
	}
	if filepath.Dir(found[0]) != filepath.Clean(path) {
		return openDataDirectory(path, found[0])
	}
	return asSource(openManifest(found[0]))
}

func asSource(h *aofSource, err error) (Source, error) {
	if err != nil {
		return nil, err
	}
	return h, nil
}

func openManifest(path string) (*aofSource, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	h, lastSeq := &aofSource{writer: logWriter}, int64(0)
	for line := range bytes.Lines(text) {
		words, ok := command.SplitWords(nil, line)
		if bytes.HasPrefix(line, []byte("#")) || ok && len(words) == 0 {
			continue
		}
		about := map[string]string{}
		for i := 0; i+1 < len(words); i += 2 {
			about[string(words[i])] = string(words[i+1])
		}
		part := filepath.Join(filepath.Dir(path), filepath.Base(about["file"]))
		switch kind := about["type"]; {
		case !ok || about["file"] == "" || kind != "b" && kind != "i" && kind != "h":
			return nil, fmt.Errorf("%s: cannot parse the line %.200q", path, line)
		case kind == "b":
			h.parts = slices.Insert(h.parts, 0, part)
		case kind == "i": // type h parts were superseded by a rewrite
			h.parts, lastSeq = append(h.parts, part), max(lastSeq, parseInt([]byte(about["seq"])))
		}
	}
	if len(h.parts) == 0 {
		return nil, fmt.Errorf("%s lists no files", path)
	}
	return h, checkManifestIsComplete(path, lastSeq)
}

// checkManifestIsComplete fails if a part with commands follows the last one that a manifest lists. A server adds a part to the
// manifest before it writes to it.
func checkManifestIsComplete(path string, lastSeq int64) error {
	entries, _ := os.ReadDir(filepath.Dir(path)) // the parts can be read without permission to list them
	prefix := strings.TrimSuffix(filepath.Base(path), "manifest")
	for _, entry := range entries {
		rest, isPart := strings.CutPrefix(entry.Name(), prefix)
		seq, isIncremental := strings.CutSuffix(rest, ".incr.aof")
		if info, err := entry.Info(); err == nil && isPart && isIncremental && parseInt([]byte(seq)) > lastSeq && info.Size() > 0 {
			return fmt.Errorf("%s does not list %q, so it is truncated or out of date: copy the directory again, "+
				"or remove that file if it is left over from other data", path, entry.Name())
		}
	}
	return nil
}

// tempFileSource is a Source backed by a temporary file, which Close deletes.
type tempFileSource struct {
	Source
	path string
}

// Each implements Source.
func (s *tempFileSource) Each(f func(*rdb.Entry) error) error {
	if err := s.Source.Each(f); err != nil {
		return inputError{err, s.path}
	}
	return nil
}

// Warnings implements Source.
func (s *tempFileSource) Warnings() (all []string) {
	for _, warning := range s.Source.Warnings() {
		all = append(all, strings.ReplaceAll(warning, s.path, "The input"))
	}
	return all
}

// Close implements Source.
func (s *tempFileSource) Close() error { return errors.Join(s.Source.Close(), os.Remove(s.path)) }

func (s *tempFileSource) blockers(r *Rules) []string { return blockersOf(s.Source, r) }

func (s *tempFileSource) indexes() indexSet { return indexesOf(s.Source) }

func openInput(in io.Reader) (Source, error) {
	file, err := os.CreateTemp("", "ringkv-import-")
	if err != nil {
		return nil, err
	}
	_, err = io.Copy(file, in)
	if err = errors.Join(err, file.Close()); err != nil {
		_ = os.Remove(file.Name()) // the earlier error takes precedence
		return nil, fmt.Errorf("copy standard input to a temporary file (TMPDIR sets the location): %w", err)
	}
	s, err := Open(file.Name(), nil)
	if err != nil {
		_ = os.Remove(file.Name()) // the earlier error takes precedence
		return nil, inputError{err, file.Name()}
	}
	return &tempFileSource{s, file.Name()}, nil
}

// inputError is an error about a temporary file, whose name means nothing to the user.
type inputError struct {
	error
	path string
}

// Error implements error.
func (e inputError) Error() string { return strings.ReplaceAll(e.error.Error(), e.path, "the input") }

func (e inputError) Unwrap() error { return e.error }
