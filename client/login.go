package client

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"sync"
)

// login supplies the client's credentials.
type login struct {
	// ask returns the user name and password. It is nil if the client has no credentials.
	ask func(ctx context.Context) (user, password string, err error)
	// changes is set if the credentials can change, so that a rejected request is worth retrying.
	changes bool

	turn chan struct{} // held while ask runs; a channel, so that waiting respects the context

	mu       sync.Mutex
	header   string // empty until ask has been called; guarded by mu
	refusals uint64 // the number of times header was invalidated; guarded by mu
}

func newLogin(o *Options) (*login, error) {
	l := &login{ask: o.Credentials, changes: o.Credentials != nil || o.Header != nil, turn: make(chan struct{}, 1)}
	switch {
	case o.Credentials != nil && (o.User != "" || o.Password != ""):
		return nil, errors.New("client: set either User and Password or Credentials, not both")
	case o.User != "" && o.Password == "":
		return nil, fmt.Errorf("client: missing password for user %q", o.User)
	case o.Password != "":
		l.ask = func(context.Context) (string, string, error) { return o.User, o.Password, nil }
	}
	return l, nil
}

// add sets the Authorization header, unless it is already set.
func (l *login) add(ctx context.Context, h http.Header) error {
	if l.ask == nil || h.Get("Authorization") != "" {
		return nil
	}
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	header, refusals := l.state()
	if header == "" {
		user, password, err := l.ask(ctx)
		if err != nil {
			return fmt.Errorf("get the credentials: %w", err)
		}
		header = "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
		l.mu.Lock()
		if l.refusals == refusals {
			l.header = header
		}
		l.mu.Unlock()
	}
	h.Set("Authorization", header)
	return nil
}

func (l *login) state() (header string, refusals uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.header, l.refusals
}

// attempt tracks the credentials of one call across retries.
type attempt struct {
	login    *login
	refusals uint64 // the value of login.refusals when the request was sent
	renewed  bool   // the credentials were refreshed, and no request has succeeded since
}

// begins must be called before each request.
func (a *attempt) begins() { _, a.refusals = a.login.state() }

// worked must be called when a request succeeds.
func (a *attempt) worked() { a.renewed = false }

// again reports whether to retry after err because the password may have been rotated. If so, it invalidates the
// rejected credentials.
func (a *attempt) again(err error) bool {
	if !errors.Is(err, ErrUnauthenticated) || !a.login.changes || a.renewed {
		return false
	}
	a.renewed = true
	a.login.mu.Lock()
	defer a.login.mu.Unlock()
	if a.login.refusals == a.refusals { // otherwise another call has already invalidated them
		a.login.header = ""
		a.login.refusals++
	}
	return true
}
