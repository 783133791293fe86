package cli

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
	"github.com/ringkv/ringkv/internal/respclient"
)

// authServer is a fake node that requires authentication. Each user's password is the user name followed by "!".
type authServer struct {
	mu       sync.Mutex
	logins   []string // user names of all login attempts
	commands [][]string
}

func (s *authServer) start(t *testing.T) (address string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go s.serve(conn)
		}
	}()
	return l.Addr().String()
}

func (s *authServer) serve(conn net.Conn) {
	defer conn.Close()
	in, user := bufio.NewReader(conn), ""
	var command respclient.Reply
	for command.Read(in) == nil {
		var words []string
		for _, w := range command.Elements {
			words = append(words, string(w.Text))
		}
		answer := "+OK"
		switch {
		case words[0] == "AUTH":
			s.mu.Lock()
			s.logins = append(s.logins, words[1])
			s.mu.Unlock()
			if user = words[1]; words[2] != user+"!" {
				user, answer = "", "-WRONGPASS invalid username-password pair or user is disabled."
			}
		case user == "":
			answer = "-NOAUTH Authentication required."
		default:
			s.mu.Lock()
			s.commands = append(s.commands, words)
			s.mu.Unlock()
			if strings.Join(words, " ") == "ACL LIST" {
				answer = "*1\r\n+user joe on sanitize-payload #" + strings.Repeat("ab", 32) + " ~joe:* resetchannels -@all +get"
			}
		}
		fmt.Fprintf(conn, "%s\r\n", answer)
	}
}

func TestLoginPrecedence(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	require.NoError(t, os.WriteFile(file, []byte("joe!\n"), 0o600))
	stored := respclient.Login{Password: "default!"}
	for _, test := range []struct {
		args, env []string
		own       respclient.Login
		logins    string // expected user of login attempts
		want      string // expected error, if any
	}{
		{nil, nil, stored, "default", ""},
		{[]string{"--user", "joe", "--password-file", file}, nil, stored, "joe", ""},
		{nil, []string{"joe", "joe!"}, stored, "joe", ""},
		{[]string{"--user", "default"}, nil, stored, "default", ""},
		{[]string{"--user", "joe"}, nil, stored, "", "pass --user and --password-file"},
		{nil, nil, respclient.Login{}, "", "pass --user and --password-file"},
		{nil, []string{"joe", "secret"}, stored, "joe", "log in as joe: WRONGPASS"},
		{[]string{"--password-file", "/no/such/file"}, nil, stored, "", "--password-file: open /no/such/file"},
	} {
		for _, command := range [][]string{
			{"redis", "SET", "k", "v"}, {"put", "k", "v"}, {"bench", "--count", "10", "--keys", "10", "--keep", "-q"},
		} {
			t.Run(strings.Join(append(test.args, command[0]), " "), func(t *testing.T) {
				t.Setenv("RINGKV_USER", "")
				t.Setenv("RINGKV_PASSWORD", "")
				if test.env != nil {
					t.Setenv("RINGKV_USER", test.env[0])
					t.Setenv("RINGKV_PASSWORD", test.env[1])
				}
				server := new(authServer)
				o := targettest.Observe(1, 1, 1)
				o.Nodes[0].Addresses[target.RESP], o.Nodes[0].Addresses[target.Peer] = server.start(t), "127.0.0.1:1"
				var out bytes.Buffer
				cmd := newCommand(&session.Session{Target: &targettest.Target{Observation: o, StoredLogin: test.own}})
				cmd.SetOut(&out)
				cmd.SetErr(&out)
				cmd.SetArgs(append(test.args, command...))
				err := cmd.ExecuteContext(t.Context())
				if test.want == "" {
					require.NoError(t, err, "%s", &out)
				} else {
					require.ErrorContains(t, err, test.want)
				}
				require.NotContains(t, fmt.Sprint(out.String(), err), "secret")
				server.mu.Lock()
				defer server.mu.Unlock()
				for _, name := range server.logins {
					require.Equal(t, test.logins, name)
				}
				require.Equal(t, test.logins == "", len(server.logins) == 0)
			})
		}
	}
}

func TestUserCommandsDoNotExposePasswords(t *testing.T) {
	server := new(authServer)
	o := targettest.Observe(1, 1, 1)
	o.Nodes[0].Addresses[target.RESP] = server.start(t)
	run := func(args ...string) (string, error) {
		var out bytes.Buffer
		cmd := newCommand(&session.Session{Target: &targettest.Target{Observation: o, StoredLogin: respclient.Login{Password: "default!"}}})
		cmd.SetOut(&out)
		cmd.SetErr(&out)
		cmd.SetArgs(args)
		err := cmd.ExecuteContext(t.Context())
		return out.String(), err
	}
	for _, rule := range []string{">x", "<x", "#x", "!x"} {
		for _, command := range []string{"add", "set"} {
			_, err := run("user", command, "joe", rule)
			require.Equal(t, exitUsage, exitCode(err))
		}
	}
	require.Empty(t, server.commands)
	out, err := run("user", "list")
	require.NoError(t, err)
	require.Equal(t, "USER  STATE  PASSWORDS  RULES\njoe   on     1          ~joe:* -@all +get\n", out)
	_, err = run("user", "set", "joe", "~x:*", "off")
	require.NoError(t, err)
	require.Contains(t, server.commands, []string{"ACL", "SETUSER", "joe", "~x:*", "off"})
}
