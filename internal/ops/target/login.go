package target

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/rpc"
	"github.com/ringkv/ringkv/internal/respclient"
)

// secureDir is where kvctl local --secure keeps password and certificates, in the folder of
// the cluster.
const secureDir = "secure"

// NewClient implements Target.
func (l *Local) NewClient(address string) *rpc.Client { return l.asker.NewClient(address) }

// PasswordKeeper is a Target that knows where people find the password of the user default.
type PasswordKeeper interface {
	// PasswordCommand prints it; "" if there is none.
	PasswordCommand(ctx context.Context) string
}

// PasswordCommand implements PasswordKeeper.
func (l *Local) PasswordCommand(context.Context) string {
	file := filepath.Join(l.dir, secureDir, "password")
	if _, err := os.Stat(file); err != nil {
		return ""
	}
	return "cat " + file
}

// Rotator is a Target of which somebody else keeps the passwords, and brings them into force:
// a KVCluster with its Secrets.
type Rotator interface {
	// Rotate gives a user a new password beside the one that he has or, without one, ends the
	// one of before. It returns where that was noted; "" if nobody keeps this user's password.
	Rotate(ctx context.Context, user, password string) (where string, err error)
}

// KeepPassword replaces what Login returns, if there is something.
func (l *Local) KeepPassword(password string) error {
	file := filepath.Join(l.dir, secureDir, "password")
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := os.WriteFile(file+".new", []byte(password+"\n"), 0o600); err != nil {
		return err
	}
	return os.Rename(file+".new", file)
}

// Login implements Target.
func (l *Local) Login(context.Context) (respclient.Login, error) {
	b, err := os.ReadFile(filepath.Join(l.dir, secureDir, "password"))
	if errors.Is(err, fs.ErrNotExist) {
		return respclient.Login{}, nil
	}
	if err != nil {
		return respclient.Login{}, fmt.Errorf("the password of %s: %w", l, err)
	}
	return respclient.Login{Password: strings.TrimRight(string(b), "\r\n")}, nil
}
