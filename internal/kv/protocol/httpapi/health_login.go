package httpapi

import (
	"context"
	"net/http"

	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
)

// RequirePermission passes a request to next only if its user may run the named command. It authenticates like the HTTP
// API. A cluster without users accepts every request.
func RequirePermission(next http.Handler, provider access.Provider, audit *access.Audit, name string) http.Handler {
	args := [][]byte{[]byte(name)}
	spec := catalog.Commands.Lookup(args[0])
	s := &service{access: provider, audit: audit}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		client, err := s.authenticate(r)
		if err != nil {
			writeError(w, err)
			return
		}
		user, err := s.currentUser(context.WithValue(r.Context(), callerKey{}, client))
		if err != nil {
			writeError(w, err)
			return
		}
		if err := user.Check(anyDatabase, spec, args); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}
