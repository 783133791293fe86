// Package redisconf reads the settings and users of a Redis or Valkey server, from its files or from the running server.
//
// A file that Redis accepts has the same meaning here, except that a password is never dropped; see Config.User. Some files that Redis
// rejects are accepted if their meaning is clear, such as those with a byte order mark. Errors name the line and omit passwords.
package redisconf

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/settings"
)

// Config is the configuration of a server. Its strings are not escaped.
type Config struct {
	// Sources are the files that were read, or the server's address.
	Sources []string
	// Entries are the settings of the files, or those in which the server differs from the defaults.
	Entries []Entry
	// Users includes the default user only if it is declared or has a password.
	Users []*access.User
	// Warnings describe what may not have been read as intended.
	Warnings []string
}

// Entry is a setting with its value, in the form of CONFIG GET.
type Entry struct {
	*settings.Setting
	Value string
}

// Value returns the value of one of settings.All, or else its default.
func (c *Config) Value(name string) string {
	if i := c.find(name); i >= 0 {
		return c.Entries[i].Value
	}
	return settings.Lookup(name).Default
}

// User returns a user, or nil. A default user that is not declared has the password of requirepass, even if there is an ACL file. Redis
// then requires no password, which is rarely intended.
func (c *Config) User(name string) *access.User {
	if i := slices.IndexFunc(c.Users, func(u *access.User) bool { return u.Name() == name }); i >= 0 {
		return c.Users[i]
	}
	return nil
}

func (c *Config) find(name string) int {
	return slices.IndexFunc(c.Entries, func(e Entry) bool { return e.Name == name })
}

// cumulative lists the settings whose lines add up. Otherwise, the last line counts.
var cumulative = []string{"client-output-buffer-limit", "loadmodule", "rename-command", "save"}

func (c *Config) set(s *settings.Setting, value string) {
	switch i := c.find(s.Name); {
	case i < 0:
		c.Entries = append(c.Entries, Entry{s, value})
	case slices.Contains(cumulative, s.Name) && value != "" && c.Entries[i].Value != "":
		c.Entries[i].Value += " " + value
	default:
		c.Entries[i].Value = value
	}
}

func (c *Config) warnf(format string, args ...any) {
	c.Warnings = append(c.Warnings, fmt.Sprintf(format, args...))
}
