package target

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/passwordfile"
	"github.com/ringkv/ringkv/internal/respclient"
)

// NewClient implements Target.
func (l *Local) NewClient(address string) *admin.Client { return l.poller.NewClient(address) }

// PasswordLocator is a Target that knows where the default user's password is stored.
type PasswordLocator interface {
	// PasswordCommand returns a shell command that prints the password, or "" if there is none.
	PasswordCommand(ctx context.Context) string
}

// PasswordCommand implements PasswordLocator.
func (l *Local) PasswordCommand(context.Context) string {
	file := passwordfile.In(l.dir)
	if _, err := os.Stat(file); err != nil {
		return ""
	}
	return "cat " + file
}

// Rotator is a Target whose passwords are stored and applied externally, as for a KVCluster with its Secrets.
type Rotator interface {
	// Rotate gives user a new password and keeps the current one valid. If password is empty, it revokes the previous
	// password instead. It returns where the change was stored, or "" if the user's password is not managed externally.
	//
	// Applications get the new password only after accepted has returned nil. It must block until the nodes accept the password.
	Rotate(ctx context.Context, user, password string, accepted func() error) (where string, err error)
}

// SavePassword replaces the stored password that Login returns. It does nothing if none is stored.
func (l *Local) SavePassword(password string) error {
	file := passwordfile.In(l.dir)
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return passwordfile.Write(file, password)
}

// Login implements Target.
func (l *Local) Login(context.Context) (respclient.Login, error) {
	password, err := passwordfile.Read(passwordfile.In(l.dir))
	if errors.Is(err, fs.ErrNotExist) {
		return respclient.Login{}, nil
	}
	if err != nil {
		return respclient.Login{}, fmt.Errorf("the password of %s: %w", l, err)
	}
	return respclient.Login{Password: password}, nil
}
