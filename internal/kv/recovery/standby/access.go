package standby

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/recovery/retry"
	"github.com/ringkv/ringkv/internal/nodehttp"
)

// Opener opens a backup location.
type Opener func(cluster.BackupLocation) (bucket.Bucket, error)

// Access holds the credentials with which a node reaches the other cluster.
type Access struct {
	// OpenFollow opens cluster.Follow.Location, and OpenBackups the cluster's own backup location. Either may be nil.
	OpenFollow, OpenBackups Opener
	// Login is a directory with the files user, password and ca.crt for cluster.Follow.Address. It and each file are optional.
	Login string
	// Transport, if not nil, replaces the network in a simulation.
	Transport http.RoundTripper
	// Hold, if not nil, returns why the cluster must have no contact with the other one, as a copy of the volumes must not, or nil.
	Hold func() *cluster.BackupProblem
}

// lazyBucket keeps a backup location open for as long as its settings stay the same. It is not safe for concurrent use.
type lazyBucket struct {
	location cluster.BackupLocation
	bucket   bucket.Bucket
}

// open returns nil if the location is not set.
func (l *lazyBucket) open(open Opener, location cluster.BackupLocation) (bucket.Bucket, error) {
	switch {
	case location.URL == "":
		return nil, nil
	case open == nil:
		return nil, errors.New("this node is not configured to access a backup location")
	case l.bucket == nil || l.location != location:
		b, err := open(location)
		if err != nil {
			return nil, err
		}
		l.location, l.bucket = location, b
	}
	return l.bucket, nil
}

// PublicPath is the prefix of the calls that a cluster serves to the other one on its HTTP port.
const PublicPath = "/v1/replication/"

const dialTimeout = 2 * time.Second

// link is a client for the HTTP port of the other cluster. It reads its credentials when it needs them, so they can be rotated.
type link struct {
	address, login string
	checkHold      func(call string) error
	caller         nodehttp.Caller // without the login
	policy         *retry.Policy   // nil if each call is sent once
}

func newLink(address string, access Access) *link {
	l := &link{address: strings.TrimSuffix(address, "/"), login: access.Login, checkHold: access.checkHold}
	l.caller = nodehttp.Caller{
		URL: l.address + PublicPath, Header: http.Header{"Content-Type": {"application/json"}},
		Transport: cmp.Or[http.RoundTripper](access.Transport, &http.Transport{
			DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, DialTLSContext: l.dialTLS, IdleConnTimeout: 30 * time.Second,
		}),
	}
	// A cluster that is down should fail quickly, because the caller may have the bucket to fall back on.
	l.policy = &retry.Policy{IsTemporary: isTemporary, MaxFailures: 2, Timeout: seedIdleTimeout, OnSilence: l.close}
	return l
}

// refusalError is a response that would be the same for another attempt.
type refusalError struct{ error }

func isRefusal(err error) bool   { return errors.As(err, new(refusalError)) }
func isTemporary(err error) bool { return !isRefusal(err) && !retry.IsMisconfigured(err) }

func (l *link) close() { l.caller.Close() }

// credential returns the content of a file in the login directory, or "" if it is missing.
func (l *link) credential(name string) (string, error) {
	if l.login == "" {
		return "", nil
	}
	content, err := os.ReadFile(filepath.Join(l.login, name))
	if errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	return strings.TrimRight(string(content), "\r\n"), err
}

func (l *link) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	authority, err := l.credential("ca.crt")
	if err != nil {
		return nil, err
	}
	if authority != "" {
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM([]byte(authority)) {
			return nil, errors.New("ca.crt in the login for the primary has no PEM certificate")
		}
	}
	return (&tls.Dialer{NetDialer: &net.Dialer{Timeout: 2 * dialTimeout}, Config: config}).DialContext(ctx, network, address)
}

// Call implements Peer. All calls between clusters can be repeated.
func (l *link) Call(ctx context.Context, name string, body []byte) (io.ReadCloser, error) {
	if l.policy == nil {
		return l.send(ctx, name, body)
	}
	return retry.Do(ctx, l.policy, func(ctx context.Context) (io.ReadCloser, error) {
		r, err := l.send(ctx, name, body)
		if err != nil {
			return nil, err
		}
		defer r.Close()
		content, err := io.ReadAll(retry.Track(ctx, r))
		return bufferedReply{bytes.NewBuffer(content)}, err
	})
}

// send makes one attempt at a call.
func (l *link) send(ctx context.Context, name string, body []byte) (io.ReadCloser, error) {
	if err := l.checkHold(name); err != nil {
		return nil, err
	}
	user, userErr := l.credential("user")
	password, err := l.credential("password")
	if err = errors.Join(userErr, err); err != nil {
		return nil, err
	}
	caller := l.caller
	caller.User, caller.Password = user, password
	caller.Refusal = func(resp *http.Response, body []byte) error { return l.refusal(resp, body, password != "") }
	reply, err := caller.Open(ctx, http.MethodPost, name, body)
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		return nil, fmt.Errorf("%w: add the CA certificate of that cluster to the login as ca.crt", err)
	}
	return reply, err
}

// refusal returns the error for a response that reports a failure.
func (l *link) refusal(resp *http.Response, body []byte, sentLogin bool) error {
	err := fmt.Errorf("%s %s", l.address, describeFailure(resp, body, sentLogin))
	if resp.Header.Get(RefusalHeader) != "" || !retry.IsTemporaryStatus(resp.StatusCode) {
		return refusalError{err}
	}
	return err
}

// RefusalHeader marks the responses whose body is the reason for which a cluster has refused a call. Any server may respond at an
// address, so no other body is quoted.
const RefusalHeader = "Ringkv-Replication-Refusal"

func describeFailure(resp *http.Response, body []byte, sentLogin bool) string {
	isRefused := resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusForbidden
	switch {
	case isRefused && !sentLogin:
		return "requires a login: give that cluster a password if it has none, and pass it in --follow-login or spec.follow.loginSecretName"
	case resp.StatusCode == http.StatusUnauthorized:
		return "refuses the login: check its user and password"
	case resp.StatusCode == http.StatusForbidden:
		return "denies the user access: it needs the permissions ~* +psync +acl, and a cluster in protected mode needs a password"
	case resp.Header.Get(RefusalHeader) != "":
		text := body[:min(len(body), 1024)]
		return "responds: " + strings.Join(strings.Fields(string(text)), " ")
	}
	return fmt.Sprintf("responds with status %d: check that it is the HTTP port of a ringkv cluster that supports standbys", resp.StatusCode)
}
