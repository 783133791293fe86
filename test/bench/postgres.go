//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	postgresUser = "postgres"
	// unprivilegedID is the user and the group that own no files.
	unprivilegedID = 65534
)

// postgresServer is a PostgreSQL server with disposable data. It is used through its own clients, psql and pgbench.
type postgresServer struct {
	*process
	bin     string              // the directory of the programs
	dir     string              // temporary
	account *syscall.Credential // nil for the current user
	address string
}

// startPostgres starts a server that keeps all data in memory and runs each query in one process, and waits until it is ready.
func (r *run) startPostgres(ctx context.Context) (_ *postgresServer, err error) {
	if r.postgres == "" {
		return nil, errors.New("pass the directory of PostgreSQL's programs with -postgres")
	}
	s := &postgresServer{bin: r.postgres}
	if s.address, err = freeAddress(); err != nil {
		return nil, err
	}
	if s.dir, err = os.MkdirTemp("", "ringkv-postgres-"); err != nil {
		return nil, err
	}
	fmt.Println("        starting PostgreSQL")
	if err := s.start(ctx, filepath.Join(r.dir, "postgres.log")); err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

func (s *postgresServer) start(ctx context.Context, log string) error {
	if os.Geteuid() == 0 { // PostgreSQL does not run as root
		s.account = &syscall.Credential{Uid: unprivilegedID, Gid: unprivilegedID}
		if err := os.Chown(s.dir, unprivilegedID, unprivilegedID); err != nil {
			return err
		}
	}
	if _, err := outputOf(s.command(ctx, "initdb", "-D", "data", "-U", postgresUser, "--auth=trust", "--no-locale", "--no-sync")); err != nil {
		return err
	}
	host, port, err := net.SplitHostPort(s.address)
	if err != nil {
		return err
	}
	s.process, err = startLogged(log, s.command(context.WithoutCancel(ctx), "postgres", "-D", "data", "-h", host, "-p", port, "-k", "",
		"--shared_buffers=1GB", "--max_parallel_workers_per_gather=0", "--jit=off", "--autovacuum=off", "--fsync=off"))
	if err != nil {
		return err
	}
	err = await(ctx, func(ctx context.Context) error {
		_, err := s.execute(ctx, strings.NewReader("SELECT 1"))
		return err
	})
	if err != nil {
		return fmt.Errorf("postgres did not start, see %s: %w", log, err)
	}
	return nil
}

func (s *postgresServer) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(s.bin, program), args...)
	cmd.Dir, cmd.SysProcAttr = s.dir, &syscall.SysProcAttr{Credential: s.account}
	cmd.Env = []string{"HOME=" + s.dir} // the user's PG variables must not select another server
	return cmd
}

// runClient passes a script to psql or pgbench, and returns the output.
func (s *postgresServer) runClient(ctx context.Context, script io.Reader, program string, args ...string) (string, error) {
	cmd := s.command(ctx, program, append(args, "--file=-", "postgresql://"+postgresUser+"@"+s.address)...)
	cmd.Stdin = script
	out, err := outputOf(cmd)
	return string(out), err
}

// execute runs statements on one connection, and returns a line for each row.
func (s *postgresServer) execute(ctx context.Context, script io.Reader) (string, error) {
	return s.runClient(ctx, script, "psql", "--quiet", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1")
}

// cpuTime is a cpuClock for the connections that have ended. Each had a process of its own.
func (s *postgresServer) cpuTime() (time.Duration, error) { return exitedChildrenCPUTime(s.pid()) }

// scriptTrial repeats a pgbench script on several connections. The protocol is simple or prepared.
func (s *postgresServer) scriptTrial(system, script, protocol string, connections int, duration time.Duration) trial {
	return trial{system: system, clock: s.cpuTime, run: func(ctx context.Context) (int, error) {
		out, err := s.runClient(ctx, strings.NewReader(script), "pgbench", "--no-vacuum", "--protocol", protocol,
			"--client", strconv.Itoa(connections), "--time", strconv.Itoa(max(int(duration.Seconds()), 1)))
		if err != nil {
			return 0, err
		}
		var count int
		_, rest, _ := strings.Cut(out, "actually processed:")
		if _, err := fmt.Sscan(rest, &count); err != nil {
			return 0, fmt.Errorf("pgbench printed no number of transactions: %q", out)
		}
		return count, nil
	}}
}

func (s *postgresServer) stop() {
	if s.process != nil {
		s.process.stop()
	}
	if err := os.RemoveAll(s.dir); err != nil {
		fmt.Fprintln(os.Stderr, "bench: stop PostgreSQL:", err)
	}
}
