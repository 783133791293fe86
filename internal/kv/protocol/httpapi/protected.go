package httpapi

import (
	"net/http"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// GuardProtectedMode applies protected mode to every request for next.
func GuardProtectedMode(next http.Handler, mode access.ProtectedMode, provider access.Provider) http.Handler {
	errorWriter := connect.NewErrorWriter()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if provider.Users().Anonymous() == nil || !mode.AppliesTo(r.RemoteAddr, r.TLS != nil) {
			next.ServeHTTP(w, r)
			return
		}
		refusal := apiError(connect.CodePermissionDenied, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_NOPERM}, access.ProtectedModeRefusal)
		rpc, _ := rpcOf(r)
		if rpc != nil && errorWriter.IsSupported(r) {
			_ = errorWriter.Write(w, r, refusal) // fails only if the client has disconnected
			return
		}
		writeError(w, refusal)
	})
}
