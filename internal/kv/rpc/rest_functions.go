package rpc

import "net/http"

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
	l.Code, l.CodeBase64 = text(code)
	return l
}

// functions lists the libraries. A user who may list keys but not libraries is refused only if there are any, so that a dump
// fails only if it is incomplete.
func (h *rest) functions(w http.ResponseWriter, r *http.Request) {
	ctx, answer := r.Context(), LibrariesJSON{Libraries: []LibraryJSON{}}
	u, err := h.service.userOf(ctx)
	if err != nil {
		writeError(w, err)
		return
	}
	denied := may(u, "function", "list")
	if denied != nil && may(u, "scan", "0") != nil {
		writeError(w, h.service.refuse(ctx, denied))
		return
	}
	spec, args := redisCommand("ringkv.scripts", "function", "list", "WITHCODE")
	var reply []byte
	if t, ok := h.service.backend.Placement(); !ok || t.Databases() > 1 { // functions and databases need the same batch format
		reply, err = h.service.submit(ctx, spec, args, 0).wait()
	}
	for _, library := range elementsIn(reply) {
		fields := fieldsIn(library)
		answer.Libraries = append(answer.Libraries, NewLibraryJSON(textIn(fields["library_name"]), textIn(fields["library_code"])))
	}
	if len(answer.Libraries) > 0 {
		err = h.service.refuse(ctx, denied)
	}
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, answer)
}
