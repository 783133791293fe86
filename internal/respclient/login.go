package respclient

import (
	"cmp"
	"context"
	"fmt"
)

// Login holds a connection's credentials. The zero value means no login, and the server decides what such a client may
// do.
type Login struct {
	User     string // "" means the default user
	Password string
}

// String returns the user name, so that the password is never printed by accident.
func (l Login) String() string { return cmp.Or(l.User, "default") }

// GoString returns the same as String.
func (l Login) GoString() string { return l.String() }

// IsSet reports whether l has credentials.
func (l Login) IsSet() bool { return l.Password != "" }

// Command returns the AUTH command for l.
func (l Login) Command() []string { return []string{"AUTH", l.String(), l.Password} }

// DialAs is like Dial, and also logs in if l has credentials.
func DialAs(ctx context.Context, address string, l Login) (*Conn, error) {
	c, err := Dial(ctx, address)
	if err != nil || !l.IsSet() {
		return c, err
	}
	if err := c.LogIn(ctx, l); err != nil {
		_ = c.Close() // only the login was sent
		return nil, err
	}
	return c, nil
}

// LogIn authenticates the connection.
func (c *Conn) LogIn(ctx context.Context, l Login) error {
	if _, err := c.Do(ctx, l.Command()...); err != nil {
		return fmt.Errorf("log in as %s: %w", l, err)
	}
	return nil
}
