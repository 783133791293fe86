package httpapi

import (
	"net/http"
	"strconv"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

const never = "never"

// setExpiry sets or removes the TTL of a key of any type. Repeating the request only restarts the TTL, so an
// idempotency key is accepted but ignored.
func (h *restHandler) setExpiry(w http.ResponseWriter, r *http.Request, key []byte) {
	millis, err := parseExpiry(r)
	if err == nil {
		err = checkKey(key)
	}
	command, permission := []string{"pexpire", strconv.FormatInt(millis, 10)}, []string{"expire", string(key), "1"}
	if millis == 0 {
		command, permission = []string{"persist"}, []string{"persist", string(key)}
	}
	if err == nil {
		err = h.service.authorizeCommand(r.Context(), h.database, permission...)
	}
	if err == nil {
		key, err = h.service.storageKey(h.database, key)
	}
	found := false
	if err == nil {
		found, err = h.runBoolCommand(r, key, command...)
	}
	if err == nil && !found && millis == 0 { // PERSIST also returns 0 if the key has no TTL
		found, err = h.runBoolCommand(r, key, "exists")
	}
	if err == nil && !found {
		err = noSuchKey()
	}
	if err != nil {
		writeError(w, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// parseExpiry returns the requested TTL in milliseconds, or 0 for no expiry.
func parseExpiry(r *http.Request) (int64, *connect.Error) {
	cond, err := parseCondition(r)
	ttl := r.URL.Query().Get("ttl")
	switch {
	case err != nil:
		return 0, err
	case r.URL.Query().Has("add"):
		return 0, invalid("add and ttl are mutually exclusive: send two requests")
	case cond.isSet():
		return 0, invalid("setting a TTL with POST does not support If-Match or If-None-Match")
	case ttl == never:
		return 0, nil
	}
	d, err := parseTTL(ttl)
	if err != nil {
		return 0, invalid("ttl is %q: use seconds, a duration such as 1h30m or 250ms, or never", ttl)
	}
	return ttlMillis(durationpb.New(d))
}

// runBoolCommand runs a Redis command on a key and reports whether the reply is 1.
func (h *restHandler) runBoolCommand(r *http.Request, key []byte, words ...string) (bool, *connect.Error) {
	args := [][]byte{[]byte(words[0]), key}
	for _, word := range words[1:] {
		args = append(args, []byte(word))
	}
	reply, err := h.service.submit(r.Context(), catalog.Commands.Lookup(args[0]), args, 0).wait()
	return command.IsInteger(reply, 1), err
}
