package exposure

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"
)

// conversations are what an outsider says to a Redis port. Each ends in a command that must fail.
var conversations = []string{
	"PING", "GET secret", "SET planted 1", "INFO", "ACL LIST", "CONFIG GET *", "CLUSTER SLOTS", "SUBSCRIBE news", "MONITOR", "SYNC",
	"SENTINEL MASTERS", "HELLO 3", "AUTH guess", "AUTH default guess", "HELLO 3 AUTH default guess", "RESET\r\nGET secret",
}

// public matches the routes that need no login. They reveal no keys, values or settings, and change nothing.
var public = regexp.MustCompile(`^(GET /(|healthz|readyz|writable|metrics|openapi.yaml)|(GET|DELETE) /console/api/session|\w+ /console/)$`)

var refusal = regexp.MustCompile(`^-(NOAUTH|WRONGPASS|DENIED) `)

// routes returns every path in the servers' source. A new route is thus tried without anyone adding it here.
var routes = sync.OnceValues(func() ([]string, error) {
	literal := regexp.MustCompile(`"(?:[A-Z]+ )?(/(?:admin|peer|v1|debug|console|ringkv\.|grpc\.|openapi)[\w./{}-]*)["?]`)
	parameter := regexp.MustCompile(`\{[^}]*\}`)
	// The source puts these together from parts.
	paths := []string{
		"/", "/healthz", "/readyz", "/writable", "/metrics", "/v1/keys", "/v1/keys/secret", "/admin/backups/start", "/console/api/session",
		"/console/api/users", "/console/api/size", "/console/api/slow", "/console/api/watch",
	}
	collect := func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := os.ReadFile(name)
		for _, match := range literal.FindAllSubmatch(source, -1) {
			paths = append(paths, parameter.ReplaceAllString(string(match[1]), "secret"))
		}
		return err
	}
	servers := []string{"api/kv", "internal/kv/protocol", "internal/kv/replication/transport", "internal/kvnode", "internal/console"}
	for _, dir := range servers {
		if err := filepath.WalkDir(filepath.Join(repository, dir), collect); err != nil {
			return nil, err
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths), nil
})

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// dialTLS connects without a client certificate.
func (m *machine) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := m.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return tls.Client(conn, &tls.Config{InsecureSkipVerify: true}), nil
}

// openings returns what the machine is allowed to do on a server without credentials, such as "7000 GET /admin/status". It tries Redis
// commands and HTTP requests on each port, with and without TLS.
func (m *machine) openings(server *machine) (found []string) {
	ports := server.ports()
	require.NotEmpty(m.t, ports)
	for _, port := range ports {
		for _, what := range m.accepted(server.at(port)) {
			found = append(found, fmt.Sprint(port, " ", what))
		}
	}
	return found
}

func (m *machine) accepted(address string) (accepted []string) {
	conn, err := m.dial(m.t.Context(), "tcp", address)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return nil
	}
	require.NoError(m.t, err)
	_ = conn.Close()
	for _, dial := range []dialFunc{m.dial, m.dialTLS} {
		requests, speaksHTTP := m.acceptedRequests(dial, address)
		accepted = append(accepted, requests...)
		if speaksHTTP {
			continue
		}
		commands, speaksRedis := m.acceptedCommands(dial, address)
		if speaksRedis {
			return append(accepted, commands...) // it might wait for the end of a line in a TLS handshake
		}
	}
	return accepted
}

// ask sends lines, and returns the first line of the reply to the last, or "" if the connection ends before it.
func ask(conn net.Conn, lines string) (reply string) {
	_ = conn.SetDeadline(time.Now().Add(waitTimeout))
	_, _ = conn.Write([]byte(lines + "\r\n")) // the read fails too
	in := bufio.NewReader(conn)
	for range strings.Lines(lines) {
		reply, _ = in.ReadString('\n')
	}
	return reply
}

func (m *machine) acceptedCommands(dial dialFunc, address string) (accepted []string, speaksRedis bool) {
	for _, lines := range conversations {
		conn, err := dial(m.t.Context(), "tcp", address)
		require.NoError(m.t, err)
		reply := ask(conn, lines)
		_ = conn.Close()
		if reply == "" {
			continue
		}
		speaksRedis = true
		if !refusal.MatchString(reply) {
			accepted = append(accepted, lines)
		}
	}
	return accepted, speaksRedis
}

func (m *machine) acceptedRequests(dial dialFunc, address string) (accepted []string, speaksHTTP bool) {
	paths, err := routes()
	require.NoError(m.t, err)
	transport := &http.Transport{DialContext: dial}
	defer transport.CloseIdleConnections()
	for _, path := range paths {
		for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete} {
			request, err := http.NewRequestWithContext(m.t.Context(), method, "http://"+address+path, strings.NewReader("{}"))
			require.NoError(m.t, err)
			request.Header.Set("Content-Type", "application/json")
			response, err := transport.RoundTrip(request)
			if err != nil && !speaksHTTP {
				return nil, false
			}
			if err != nil {
				continue // a refusal can close the connection while the body is being sent
			}
			speaksHTTP = true
			_ = response.Body.Close()
			if response.StatusCode < http.StatusMultipleChoices && !public.MatchString(method+" "+path) {
				accepted = append(accepted, method+" "+path)
			}
		}
	}
	return accepted, speaksHTTP
}
