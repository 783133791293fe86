package redisimport

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kvctl/textfile"
)

// textFile is a file with one command per line, in one of two formats:
//
//	SET greeting "hello world"    Redis commands, quoted as for redis-cli
//	PUT greeting hello world      a data.log: PUT and DEL only, no quoting, the value is the rest of the line
//
// The commands run on empty databases, and the result is imported. Any failure is an error that names the line.
type textFile struct {
	progress
	path    string
	dataLog bool
	// unterminated is set if the file does not end with a line break.
	unterminated bool
	result       *replay
}

// Producer implements Source.
func (t *textFile) Producer() string {
	if t.dataLog {
		return "a program, as a log of PUT and DEL commands"
	}
	return "hand or by a script, one command per line"
}

// Warnings implements Source.
func (t *textFile) Warnings() []string {
	if t.unterminated {
		return append(t.result.warnings(), "The last line has no line break. If a program wrote the file, check that it was copied completely.")
	}
	return t.result.warnings()
}

func (t *textFile) blockers(r *Rules) []string { return t.result.indexCommands.blockers(r) }

func (t *textFile) indexes() indexSet { return t.result.indexes }

// Close implements Source.
func (t *textFile) Close() error { return nil }

// Each implements Source.
func (t *textFile) Each(f func(*rdb.Entry) error) error {
	if t.result == nil {
		if err := t.replay(); err != nil {
			return fmt.Errorf("%s: %w; nothing was written", t.path, err)
		}
	}
	return t.result.each(f)
}

func (t *textFile) replay() error {
	err := t.eachLine(func(line []byte) error {
		name, _ := cutWord(line)
		if t.dataLog = command.Is(name, "PUT"); t.dataLog || !command.Is(name, "DEL") { // DEL is in both formats
			return errDone
		}
		return nil
	})
	if err != nil && !errors.Is(err, errDone) {
		return err
	}
	p := newReplay(true)
	err = t.eachLine(func(line []byte) error {
		args, err := t.parse(line)
		if err != nil {
			return err
		}
		return p.run(args)
	})
	if err == nil && p.multi {
		err = errors.New("MULTI without EXEC")
	}
	if err == nil {
		t.result = p
	}
	return err
}

func (t *textFile) eachLine(f func(line []byte) error) error {
	file, err := openCounted(t.path, &t.progress)
	if err != nil {
		return err
	}
	defer file.Close()
	in, err := decompress(file)
	if err != nil {
		return err
	}
	t.unterminated, err = eachLine(in, f)
	return err
}

func (t *textFile) parse(line []byte) ([][]byte, error) {
	if !t.dataLog {
		return textfile.SplitCommand(line)
	}
	name, rest := cutWord(line)
	key, value := cutWord(rest)
	switch {
	case command.Is(name, "PUT") && len(value) > 0:
		return makeArgs("SET", key, value[1:]), nil
	case command.Is(name, "DEL") && len(key) > 0 && len(bytes.TrimSpace(value)) == 0:
		return makeArgs("DEL", key), nil
	}
	return nil, fmt.Errorf("expected PUT KEY VALUE or DEL KEY, got %.60q", line)
}

// cutWord returns the first word, and the rest from the blank after it.
func cutWord(line []byte) (word, rest []byte) {
	line = bytes.TrimLeft(line, " \t")
	if end := bytes.IndexAny(line, " \t"); end >= 0 {
		return line[:end], line[end:]
	}
	return line, nil
}

// eachLine is textfile.EachLine with errors that name the line.
func eachLine(in io.Reader, f func(line []byte) error) (unterminated bool, _ error) {
	return textfile.EachLine(in, func(n int, line []byte) error {
		if err := f(line); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
		return nil
	})
}

// firstLine returns the start of the first line that eachLine would deliver, or nil. It consumes nothing.
func firstLine(in *bufio.Reader) (first []byte) {
	head, _ := in.Peek(in.Size())
	_, _ = eachLine(bytes.NewReader(head), func(line []byte) error { // the only error is errDone
		first = line
		return errDone
	})
	return first
}

// isCommand reports whether a line starts with the name of a command.
func isCommand(line []byte) bool {
	name, _ := cutWord(line)
	name = bytes.ToUpper(bytes.Trim(name, `"'`))
	return string(name) == "PUT" || catalog.Commands.Lookup(name) != nil
}
