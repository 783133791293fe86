package httpapi

import (
	"net/http"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

const functionsResource = "/v1/functions"

// LibraryJSON is a function library.
type LibraryJSON struct {
	Library    string  `json:"library"`
	Code       *string `json:"code,omitempty"`
	CodeBase64 []byte  `json:"codeBase64,omitempty"`
}

// LibrariesJSON is the body of GET /v1/functions.
type LibrariesJSON struct {
	Libraries []LibraryJSON `json:"libraries"`
}

// NewLibraryJSON encodes a library.
func NewLibraryJSON(name, code []byte) LibraryJSON {
	l := LibraryJSON{Library: string(name)}
	l.Code, l.CodeBase64 = textOrBase64(code)
	return l
}

func mayScanAnyDatabase(u *access.User) bool {
	for database := range uint32(ring.Databases) {
		if checkCommand(u, database, "scan", "0") == nil {
			return true
		}
	}
	return false
}

// functions lists the libraries. A user who may list keys but not libraries is refused only if there are any, so that a dump
// fails only if it is incomplete.
func (h *restHandler) functions(w http.ResponseWriter, r *http.Request) {
	ctx, response := r.Context(), LibrariesJSON{Libraries: []LibraryJSON{}}
	u, err := h.service.currentUser(ctx)
	if err != nil {
		writeError(w, err)
		return
	}
	consistency, err := consistencyOf(r)
	if err != nil {
		writeError(w, err)
		return
	}
	denied := checkCommand(u, anyDatabase, "function", "list")
	if denied != nil && !mayScanAnyDatabase(u) {
		writeError(w, h.service.permissionError(ctx, denied))
		return
	}
	spec, args := redisCommand("ringkv.scripts", "function", "list", "WITHCODE")
	reply, err := h.service.submit(ctx, spec, args, consistency).wait()
	for _, library := range replyArray(reply) {
		fields := replyMap(library)
		response.Libraries = append(response.Libraries, NewLibraryJSON(replyBytes(fields["library_name"]), replyBytes(fields["library_code"])))
	}
	if len(response.Libraries) > 0 {
		err = h.service.permissionError(ctx, denied)
	}
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, response)
}
