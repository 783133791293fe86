// Package retrytest injects faults into single requests to an HTTP server.
package retrytest

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strconv"
	"time"
)

// Fault serves one request badly. server would serve it well.
type Fault func(w http.ResponseWriter, r *http.Request, server http.Handler)

// Faults returns all faults by name. A slow request is late by delay.
func Faults(delay time.Duration) map[string]Fault {
	return map[string]Fault{
		"hang": Hang, "slow": Slow(delay), "throttle": Throttle, "unanswered": Unanswered, "reset": Reset, "stall": Stall,
	}
}

// Hang neither executes nor answers the request.
func Hang(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
	_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice that the client has left
	<-r.Context().Done()
}

// Slow executes the request late, even if the client has left by then.
func Slow(delay time.Duration) Fault {
	return func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		time.Sleep(delay)
		r = r.WithContext(context.WithoutCancel(r.Context()))
		r.Body = io.NopCloser(bytes.NewReader(body))
		server.ServeHTTP(w, r)
	}
}

// Throttle rejects the request as S3 does under load.
func Throttle(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
	w.WriteHeader(http.StatusServiceUnavailable)
	_, _ = io.WriteString(w, "<Error><Code>SlowDown</Code></Error>")
}

// Unanswered executes the request, and never answers.
func Unanswered(w http.ResponseWriter, r *http.Request, server http.Handler) {
	server.ServeHTTP(httptest.NewRecorder(), r)
	Hang(w, r, server)
}

// Reset executes the request, and closes the connection.
func Reset(_ http.ResponseWriter, r *http.Request, server http.Handler) {
	server.ServeHTTP(httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

// Stall executes the request, and sends only half of the response.
func Stall(w http.ResponseWriter, r *http.Request, server http.Handler) {
	response := httptest.NewRecorder()
	server.ServeHTTP(response, r)
	if body := response.Body.Bytes(); len(body) > 0 {
		maps.Copy(w.Header(), response.Header())
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		w.WriteHeader(response.Code)
		_, _ = w.Write(body[:len(body)/2])
		_ = http.NewResponseController(w).Flush()
	}
	Hang(w, r, server)
}
