package client

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/nodehttp"
)

// Request calls the HTTP API, for what only that offers, such as "/v1/usage". The path may have a query. Request returns the body of a
// successful response, which the caller must close, or else one of this package's errors.
//
// It is retried like other calls, with an idempotency key unless the method is GET. But a body can take any time, so Options.Timeout
// only ends the retries: use ctx to cancel a request. Options.Interceptors do not apply.
func (c *Client) Request(ctx context.Context, method, path string, body []byte) (io.ReadCloser, error) {
	path, err := c.inDatabase(path)
	if err != nil {
		return nil, because(ErrInvalid, err)
	}
	read := method == http.MethodGet
	header := http.Header{}
	if !read {
		// With the canonical spelling, net/http would resend the request by itself, and then report only that it cannot connect.
		header["idempotency-key"] = []string{rand.Text()}
	}
	schedule := backoff
	if _, ok := ctx.Deadline(); !ok {
		schedule.Timeout = c.timeout
	}
	var response io.ReadCloser
	err = c.newFailover("", true).send(ctx, schedule, func(address string) (err error) {
		node := nodehttp.Caller{URL: c.scheme + "://" + address, Transport: c.rest.Transport, Header: header, Refusal: refusalOf}
		response, err = node.Open(ctx, method, path, body)
		return translate(err, read)
	})
	return response, err
}

// inDatabase adds the client's database to a path that names none.
func (c *Client) inDatabase(path string) (string, error) {
	u, err := url.ParseRequestURI(path)
	switch {
	case err != nil || !strings.HasPrefix(path, "/"):
		return "", fmt.Errorf("%q is not an escaped path that begins with a slash", path)
	case c.database == 0 || u.Query().Has("db"):
		return path, nil
	case strings.Contains(path, "?"):
		return path + "&db=" + strconv.Itoa(int(c.database)), nil
	}
	return path + "?db=" + strconv.Itoa(int(c.database)), nil
}

// refusalOf converts an error response to the error that the gRPC API has for it.
func refusalOf(response *http.Response, body []byte) error {
	var answer struct {
		Code            connect.Code
		Reason, Message string
		CurrentVersion  uint64
		Executed        bool
	}
	if json.Unmarshal(body, &answer) != nil || answer.Code == 0 {
		return connect.NewError(proxyCode(response.StatusCode), errors.New(response.Status))
	}
	refusal := connect.NewError(answer.Code, errors.New(answer.Message))
	if answer.Reason == "" {
		return refusal
	}
	reason := kvv1.Reason(kvv1.Reason_value["REASON_"+answer.Reason])
	detail, err := connect.NewErrorDetail(&kvv1.ErrorDetail{Reason: reason, CurrentVersion: answer.CurrentVersion, Executed: answer.Executed})
	if err != nil {
		return err
	}
	refusal.AddDetail(detail)
	return refusal
}

// proxyCode returns the code for an error response that is not from a node.
func proxyCode(status int) connect.Code {
	switch {
	case status == http.StatusUnauthorized:
		return connect.CodeUnauthenticated
	case status == http.StatusForbidden:
		return connect.CodePermissionDenied
	case status >= http.StatusInternalServerError:
		return connect.CodeUnavailable
	}
	return connect.CodeInvalidArgument
}
