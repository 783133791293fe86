package redisconf

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/settings"
)

// ReadFile reads a redis.conf with the files that it includes and its ACL file. The path - stands for stdin.
func ReadFile(path string, stdin io.Reader) (*Config, error) {
	if strings.EqualFold(filepath.Ext(path), ".acl") {
		return ReadACLFile(path, stdin)
	}
	p := new(parser)
	if err := p.files.readMain(path, stdin, p.configLine); err != nil || len(p.unknown) > 0 {
		return nil, errors.Join(append(p.unknown, err)...)
	}
	if name := p.config.Value("aclfile"); name != "" {
		if len(p.users) > 0 {
			return nil, p.users[0].wrap(errors.New("users cannot be declared together with aclfile: move this line to the ACL file"))
		}
		if err := p.files.include(name, p.aclLine); err != nil {
			return nil, p.aclFile.wrap(err)
		}
	}
	return p.finish()
}

// ReadACLFile reads an ACL file, or the output of ACL LIST. The path - stands for stdin.
func ReadACLFile(path string, stdin io.Reader) (*Config, error) {
	p := new(parser)
	if err := p.files.readMain(path, stdin, p.aclLine); err != nil {
		return nil, err
	}
	return p.finish()
}

// parser interprets the lines of a server's files.
type parser struct {
	config Config
	files  fileTree
	// users are interpreted last, because they depend on acl-pubsub-default.
	users   []userLine
	aclFile line
	// unknown has an error for each unknown setting, so that one run names them all.
	unknown []error
}

func (p *parser) finish() (*Config, error) {
	if len(p.config.Entries)+len(p.users) == 0 {
		return nil, fmt.Errorf("%s has no settings or users: check that it was copied completely, with the files it includes", p.files.names[0])
	}
	p.config.Sources, p.config.Warnings = p.files.names, p.files.warnings
	if err := p.config.addUsers(p.users); err != nil {
		return nil, err
	}
	return &p.config, nil
}

func (p *parser) configLine(l line) error {
	words := splitQuoted(l.text)
	if len(words) == 0 {
		return errors.New(`unbalanced quotes: close each quote before a space, and write "it's" for a word that contains one`)
	}
	name, args := strings.ToLower(words[0]), words[1:]
	switch name {
	case "include":
		if len(args) != 1 {
			return argumentsError(name, args)
		}
		return p.files.include(args[0], p.configLine)
	case "user":
		p.users = append(p.users, userLine{l, [][]string{words}})
		return nil
	case "sentinel":
		return errors.New("this file configures a Sentinel: pass the primary's file, and list the master name in spec.sentinel.masterNames")
	case "rename-command":
		if len(args) != 2 {
			return errors.New(`rename-command takes a command and its new name, or ""`)
		}
		args = args[:1] // the new name is a secret
	case "rename-commands": // ElastiCache lists all pairs in one setting
		var commands []string
		for pair := range slices.Chunk(strings.Fields(strings.Join(args, " ")), 2) {
			commands = append(commands, pair[0])
		}
		name, args = "rename-command", []string{strings.Join(commands, " ")}
	case "loadmodule":
		args = args[:min(len(args), 1)] // the module's arguments may be secrets
	case "aclfile":
		p.aclFile = l
	}
	err := p.setting(name, args)
	if errors.Is(err, errUnknownSetting) && len(p.unknown) < maxUnknown {
		p.unknown = append(p.unknown, l.wrap(err))
		return nil
	}
	return err
}

var errUnknownSetting = errors.New("unknown setting")

// maxUnknown ends the reading of something that is not a configuration.
const maxUnknown = 50

func (p *parser) setting(name string, args []string) error {
	for i, r := range name {
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_.", r) { // the rest may be a password
			return fmt.Errorf("unexpected %q after %.64q: write a setting, a space and its value", r, name[:i])
		}
	}
	s := settings.LookupAny(name)
	switch {
	case s == nil:
		return fmt.Errorf("%w %.64q: correct or remove the line", errUnknownSetting, name)
	case len(args) == 0 && name != "save", len(args) > 1 && !s.Syntax.IsList:
		return argumentsError(name, args)
	}
	value, err := s.Syntax.Parse(strings.Join(args, " "))
	if errors.Is(err, settings.ErrNotSize) {
		err = fmt.Errorf("%w: write a whole number with an optional unit, such as 1536mb", err)
	}
	if err != nil {
		return fmt.Errorf("invalid %s: %w", name, err)
	}
	if name == "dir" {
		p.files.dir = p.files.asInRedis(value)
	}
	p.config.set(s, value)
	return nil
}

func argumentsError(name string, args []string) error {
	switch {
	case len(args) == 0:
		return fmt.Errorf("%.64q has no value: add one or remove the line", name)
	case slices.ContainsFunc(args[1:], func(a string) bool { return strings.HasPrefix(a, "#") }):
		return fmt.Errorf("%s takes one value: move the comment to a line of its own", name)
	}
	return fmt.Errorf("%s takes one value: remove the spaces, or put it in quotes", name)
}

func (p *parser) aclLine(l line) error {
	text, quoted := l.text, splitQuoted(l.text)
	if len(quoted) == 2 && strings.TrimLeft(quoted[0], "0123456789") == ")" { // as redis-cli prints ACL LIST on a terminal
		text, quoted = quoted[1], nil
	}
	switch keyword := strings.ToLower(cmp.Or(strings.Fields(text)...)); {
	case keyword == "include" && len(quoted) == 2:
		return p.files.include(quoted[1], p.aclLine)
	case keyword != "user":
		return errors.New(`a line of an ACL file must start with "user". To read a redis.conf, add --config`)
	}
	// In an ACL file, Redis takes quotes and tabs literally. They separate words only in a line that is invalid otherwise.
	p.users = append(p.users, userLine{l, [][]string{splitAtSpaces(text), quoted}})
	return nil
}

// splitQuoted returns the words of a line of redis.conf, or nil if its quotes are unbalanced.
func splitQuoted(text string) (words []string) {
	if split, ok := command.SplitWords(nil, []byte(text)); ok {
		for _, w := range split {
			words = append(words, string(w))
		}
	}
	return words
}

// splitAtSpaces returns the words of a line of an ACL file.
func splitAtSpaces(text string) (words []string) {
	for w := range strings.SplitSeq(text, " ") {
		if w = strings.Trim(w, "\t\r"); w != "" {
			words = append(words, w)
		}
	}
	return words
}
