package redisconf

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/ringkv/ringkv/internal/kvctl/textfile"
)

// These limits end the reading of something that is not a configuration.
const (
	maxFiles     = 1000
	maxFileBytes = 8 << 20
)

// line is a line of a file, with its position.
type line struct {
	file   string
	number int
	text   string
}

func (l line) wrap(err error) error {
	for _, r := range l.text {
		if !unicode.IsPrint(r) && r != '\t' && r != 0 {
			return fmt.Errorf("%s:%d: %w (the line contains the invisible character %U)", l.file, l.number, err, r)
		}
	}
	return fmt.Errorf("%s:%d: %w", l.file, l.number, err)
}

// fileTree reads a main file and the files that it names.
type fileTree struct {
	home string // the directory of the main file
	dir  string // the working directory that Redis would have, or "" for the current one

	open     []fs.FileInfo // the files that are being read
	names    []string
	warnings []string
}

func (t *fileTree) readMain(path string, stdin io.Reader, f func(line) error) error {
	if t.home = filepath.Dir(path); path == "-" {
		return t.read("standard input", stdin, f)
	}
	return t.readFile(path, f)
}

// include reads a file, or all that match a pattern.
func (t *fileTree) include(name string, f func(line) error) error {
	paths := t.find(name)
	if len(paths) == 0 {
		if !isPattern(name) {
			return fmt.Errorf("cannot find %q: copy it into the directory %q, or correct the path", name, t.home)
		}
		t.warnings = append(t.warnings, fmt.Sprintf("No file matches %q. If the server has such files, copy their directory too.", name))
	}
	for _, path := range paths {
		if err := t.readFile(path, f); err != nil {
			return err
		}
	}
	return nil
}

func (t *fileTree) asInRedis(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(t.dir, name)
}

// find returns the files that Redis would read. If they are missing, they may have been copied from the server, so it looks for
// ever shorter ends of the path next to the main file.
func (t *fileTree) find(name string) []string {
	found := matches("", t.asInRedis(name))
	for rest := name; len(found) == 0 && rest != ""; _, rest, _ = strings.Cut(rest, "/") {
		if rest == name || !isPattern(rest) || strings.Contains(rest, "/") { // *.conf alone would match unrelated files
			found = matches(t.home, rest)
		}
	}
	return found
}

func isPattern(name string) bool { return strings.ContainsAny(name, "*?[") }

// matches returns the files in dir that a name or a pattern of glob(3) stands for.
func matches(dir, name string) []string {
	if !isPattern(name) {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return []string{path}
	}
	dir = strings.NewReplacer("[", "[[]", "*", "[*]", "?", "[?]").Replace(dir)
	paths, _ := filepath.Glob(filepath.Join(dir, strings.ReplaceAll(name, "[!", "[^"))) // a malformed pattern matches nothing
	isHidden := func(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }
	return slices.DeleteFunc(paths, func(path string) bool {
		info, err := os.Stat(path)
		return isHidden(path) && !isHidden(name) || err == nil && info.IsDir()
	})
}

func (t *fileTree) readFile(path string, f func(line) error) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	switch {
	case err != nil:
		return err
	case slices.ContainsFunc(t.open, func(o fs.FileInfo) bool { return os.SameFile(o, info) }):
		return fmt.Errorf("%q includes itself: remove or correct this line", path)
	case len(t.names) == maxFiles:
		return fmt.Errorf("more than %d files are included: combine them", maxFiles)
	}
	t.open = append(t.open, info)
	defer func() { t.open = t.open[:len(t.open)-1] }()
	return t.read(path, file, f)
}

func (t *fileTree) read(name string, in io.Reader, f func(line) error) error {
	content, err := io.ReadAll(io.LimitReader(in, maxFileBytes+1))
	if err != nil {
		return err
	}
	if len(content) > maxFileBytes {
		return fmt.Errorf("%s has more than %d MiB: pass a configuration file", name, maxFileBytes>>20)
	}
	t.names = append(t.names, name)
	_, err = textfile.EachLine(bytes.NewReader(content), func(number int, text []byte) error {
		l := line{name, number, string(text)}
		if bytes.IndexByte(text, 0) >= 0 {
			return l.wrap(errors.New("the line has a zero byte: pass a text file, saved as UTF-8"))
		}
		if err := f(l); err != nil {
			return l.wrap(err)
		}
		return nil
	})
	return err
}
