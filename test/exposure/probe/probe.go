// Package probe tries Redis commands and HTTP requests on a server under test, without credentials.
package probe

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// conversations are what an outsider says to a Redis port. Each ends in a command that must fail.
var conversations = []string{
	"PING", "GET secret", "SET planted 1", "INFO", "ACL LIST", "CONFIG GET *", "CLUSTER SLOTS", "SUBSCRIBE news", "MONITOR", "SYNC",
	"SENTINEL MASTERS", "HELLO 3", "AUTH guess", "AUTH default guess", "HELLO 3 AUTH default guess", "RESET\r\nGET secret",
}

// public matches the routes that need no login. They reveal no keys, values or settings, and change nothing.
var public = regexp.MustCompile(`^(GET /(|healthz|readyz|writable|metrics|openapi.yaml)|(GET|DELETE) /console/api/session|\w+ /console/)$`)

var refusal = regexp.MustCompile(`^-(NOAUTH|WRONGPASS|DENIED) `)

// Routes returns every path in the servers' source. A new route is thus tried without anyone adding it here.
func Routes(repository string) ([]string, error) {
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
}

// ListeningPorts returns the ports that listen according to the lines of /proc/net/tcp and /proc/net/tcp6.
func ListeningPorts(tables string) (ports []uint16) {
	const listening = "0A"
	for line := range strings.Lines(tables) {
		fields := strings.Fields(line)
		if len(fields) < 4 || fields[3] != listening {
			continue
		}
		_, digits, _ := strings.Cut(fields[1], ":")
		port, _ := strconv.ParseUint(digits, 16, 16) // the kernel writes four hexadecimal digits
		ports = append(ports, uint16(port))
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// Client connects without credentials.
type Client struct {
	Dial   func(ctx context.Context, network, address string) (net.Conn, error)
	Routes []string
}

// Result is what a Client has found on one port.
type Result struct {
	// Responds is true if the port speaks HTTP or the Redis protocol, if only to refuse.
	Responds bool
	// Accepted lists what should have been refused, such as "GET /admin/status".
	Accepted []string
}

// Try tries all commands and routes on an address, with and without TLS.
func (c Client) Try(ctx context.Context, address string) (Result, error) {
	conn, err := c.Dial(ctx, "tcp", address)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return Result{}, nil
	}
	if err != nil {
		return Result{}, err
	}
	_ = conn.Close()
	var all Result
	for _, client := range []Client{c, {c.dialTLS, c.Routes}} {
		requests, err := client.tryRequests(ctx, address)
		if err != nil {
			return all, err
		}
		all = Result{all.Responds || requests.Responds, append(all.Accepted, requests.Accepted...)}
		if requests.Responds {
			continue
		}
		commands, err := client.tryCommands(ctx, address)
		if err != nil || commands.Responds { // it might wait for the end of a line in a TLS handshake
			return Result{true, append(all.Accepted, commands.Accepted...)}, err
		}
	}
	return all, nil
}

// dialTLS connects without a client certificate.
func (c Client) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := c.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return tls.Client(conn, &tls.Config{InsecureSkipVerify: true}), nil //nolint:gosec // only the server's checks are under test
}

// Ask sends lines, and returns the first line of the reply to the last, or "" if the connection ends before it.
func Ask(conn net.Conn, lines string) (reply string) {
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	_, _ = conn.Write([]byte(lines + "\r\n")) // the read fails too
	in := bufio.NewReader(conn)
	for range strings.Lines(lines) {
		reply, _ = in.ReadString('\n')
	}
	return reply
}

func (c Client) tryCommands(ctx context.Context, address string) (r Result, _ error) {
	for _, lines := range conversations {
		conn, err := c.Dial(ctx, "tcp", address)
		if err != nil {
			return r, err
		}
		reply := Ask(conn, lines)
		_ = conn.Close()
		if reply == "" {
			continue
		}
		r.Responds = true
		if !refusal.MatchString(reply) {
			r.Accepted = append(r.Accepted, lines)
		}
	}
	return r, nil
}

func (c Client) tryRequests(ctx context.Context, address string) (r Result, _ error) {
	transport := &http.Transport{DialContext: c.Dial}
	defer transport.CloseIdleConnections()
	for _, path := range c.Routes {
		for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete} {
			request, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, strings.NewReader("{}"))
			if err != nil {
				return r, err
			}
			request.Header.Set("Content-Type", "application/json")
			response, err := transport.RoundTrip(request)
			if err != nil && !r.Responds {
				return r, nil //nolint:nilerr // the port does not speak HTTP
			}
			if err != nil {
				continue // a refusal can close the connection while the body is being sent
			}
			r.Responds = true
			_ = response.Body.Close()
			if response.StatusCode < http.StatusMultipleChoices && !public.MatchString(method+" "+path) {
				r.Accepted = append(r.Accepted, method+" "+path)
			}
		}
	}
	return r, nil
}
