package kvnode

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/passwordfile"
)

// initialPasswordVariable has no flag, because every user of a machine can read a command line.
const initialPasswordVariable = "RINGKV_INITIAL_PASSWORD"

// passwordRetryInterval is the time between attempts to set the initial password.
const passwordRetryInterval = 100 * time.Millisecond

// givenPassword returns the initial password that the user has chosen, or "".
func (f *flags) givenPassword() (string, error) {
	if f.initialPasswordFile == "" {
		return strings.TrimSpace(os.Getenv(initialPasswordVariable)), nil
	}
	password, err := passwordfile.Read(f.initialPasswordFile)
	if err != nil {
		return "", fmt.Errorf("--initial-password-file: %w", err)
	}
	return password, nil
}

// generatedPasswordFile is where kvctl also looks, once kvctl coordinate manages the server.
func (f *flags) generatedPasswordFile() string {
	return passwordfile.In(newSingleNodeCluster(f.dir).dir)
}

// generatePassword stores a password for a new single server that is meant for other machines, which protected mode would refuse
// otherwise. It runs before the cluster is created, so that a start that is interrupted leaves the next one to set the password.
func (f *flags) generatePassword() error {
	if !f.isBoundForOthers || f.protected.Off || f.protected.TrustsTLS || f.initialPassword != "" {
		return nil
	}
	if err := passwordfile.Write(f.generatedPasswordFile(), rand.Text()); err != nil {
		return fmt.Errorf("store the server's password: %w", err)
	}
	return nil
}

// setInitialPassword gives the default user the given or generated password, unless users have ever been configured. A password that
// was revoked therefore never returns.
func (f *flags) setInitialPassword(ctx context.Context, n *node.Node, logger *slog.Logger) error {
	if n.Users().Revision() > 0 {
		_, isValid := n.Users().Login(access.DefaultName, f.initialPassword)
		if f.initialPassword != "" && !isValid {
			logger.Warn("the initial password is ignored, because the server already has users: use CONFIG SET requirepass to change one")
		}
		return nil
	}
	password, source := f.initialPassword, "given"
	if password == "" {
		var err error
		source = f.generatedPasswordFile()
		password, err = passwordfile.Read(source)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	m := n.Map()
	if m == nil || len(m.Members) > 1 {
		return errors.New("an initial password applies only to a single server: add --single-node for a new one. Otherwise remove " +
			"--initial-password-file and " + initialPasswordVariable + ": kvctl coordinate gives a new cluster its password, and " +
			"kvctl user recover default gives an existing cluster one")
	}
	if err := requirePassword(ctx, n, password); err != nil {
		return fmt.Errorf("set the initial password: %w", err)
	}
	logger.Info("clients must log in with the initial password", "source", source)
	return nil
}

// requirePassword retries until the replica has loaded and the cluster's log format supports users.
func requirePassword(ctx context.Context, n *node.Node, password string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, bootstrapTimeout)
	defer cancel()
	for range (retry.Schedule{Delay: passwordRetryInterval}).Attempts(ctx) {
		// The list on the volume may be unreadable. An empty change returns the one in the log.
		var users *cluster.UsersStatus
		users, err = n.ChangeUsers(ctx, cluster.ChangeUsers{})
		if err == nil && users.Revision == 0 {
			_, err = n.ChangeUsers(ctx, cluster.ChangeUsers{
				By: Name, Mode: cluster.AccessRequired,
				Set: []cluster.SetUser{{Name: access.DefaultName, Rules: []string{"resetpass", ">" + password}}},
			})
		}
		if err == nil {
			break
		}
	}
	return err
}
