package httpapi

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
)

// usersResource is the path for managing users.
const usersResource = "/v1/users"

const (
	// changeUsersTimeout bounds a change of users. It is long enough to outlast an election.
	changeUsersTimeout = 15 * time.Second
	maxAdminBody       = 64 << 10
	// maxUserListBody has room for the largest user list that a cluster can store.
	maxUserListBody = 4 << 20
)

// userChange is the request body for creating or updating a user.
type userChange struct {
	// Rules are ACL SETUSER rules, applied in order to the existing user. A new user starts enabled.
	Rules []string `json:"rules"`
	// NewPassword adds a random password to the user's existing ones.
	NewPassword bool `json:"newPassword"`
}

// changedUser is the response to a change. It is the only response that ever contains the password.
type changedUser struct {
	Name     string `json:"name"`
	Password string `json:"password,omitempty"`
}

// UserList is the request body for creating or replacing several users in one atomic change.
type UserList struct {
	// Users has the complete rules of each user, as in an ACL file.
	Users map[string][]string `json:"users"`
	// Force allows a change that access.Users.Hazard warns of.
	Force bool `json:"force,omitempty"`
}

func (h *restHandler) users(w http.ResponseWriter, r *http.Request) {
	if err := h.service.authorizeCommand(r.Context(), anyDatabase, "acl", "list"); err != nil {
		writeError(w, err)
		return
	}
	users := access.Open()
	if h.service.access != nil {
		users = h.service.access.Users()
	}
	writeJSON(w, http.StatusOK, users.Status())
}

// changeUser creates or updates a user.
func (h *restHandler) changeUser(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	cond, err := parseCondition(r)
	if err == nil && cond.hasIfMatch {
		err = invalid("users have no versions: omit If-Match")
	}
	if err == nil {
		err = h.service.authorizeCommand(r.Context(), anyDatabase, "acl", "setuser", name)
	}
	var change userChange
	if err == nil {
		err = readAdminBody(r, maxAdminBody, &change, `{"rules": ["~cart:*", "+@read"], "newPassword": true}`)
	}
	if err != nil {
		writeError(w, err)
		return
	}
	response, status, rules := changedUser{Name: name}, http.StatusOK, change.Rules
	switch provider := h.service.access; {
	case provider == nil: // changeUsers reports the error
	case provider.Users().User(name) == nil:
		status, rules = http.StatusCreated, append([]string{"on"}, rules...)
	case cond.absent:
		writeError(w, apiError(connect.CodeFailedPrecondition, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_INVALID},
			"user %s already exists", name))
		return
	}
	if change.NewPassword {
		response.Password = rand.Text()
		rules = append(rules, ">"+response.Password)
	}
	if err := h.changeUsers(r.Context(), cluster.ChangeUsers{Set: []cluster.SetUser{{Name: name, Rules: rules}}}); err != nil {
		writeError(w, err)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	writeJSON(w, status, response)
}

// replaceUsers creates or replaces all the users of a UserList, or none.
func (h *restHandler) replaceUsers(w http.ResponseWriter, r *http.Request) {
	var list UserList
	err := h.service.authorizeCommand(r.Context(), anyDatabase, "acl", "setuser", "any")
	if err == nil {
		err = readAdminBody(r, maxUserListBody, &list, `{"users": {"shop": ["on", ">password", "~cart:*", "+@read"]}}`)
	}
	var change cluster.ChangeUsers
	for _, name := range slices.Sorted(maps.Keys(list.Users)) {
		change.Set = append(change.Set, cluster.SetUser{Name: name, Rules: append([]string{"reset"}, list.Users[name]...)})
	}
	if provider := h.service.access; err == nil && provider != nil && !list.Force {
		if hazard := provider.Users().Hazard(change); hazard != "" {
			err = apiError(connect.CodeFailedPrecondition, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_INVALID}, "%s, or force the change", hazard)
		}
	}
	if err == nil {
		err = h.changeUsers(r.Context(), change)
	}
	if err != nil {
		writeError(w, err)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (h *restHandler) deleteUser(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	err := h.service.authorizeCommand(r.Context(), anyDatabase, "acl", "deluser", name)
	existed := h.service.access != nil && h.service.access.Users().User(name) != nil
	if err == nil {
		err = h.changeUsers(r.Context(), cluster.ChangeUsers{Delete: []string{name}})
	}
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, map[string]bool{"deleted": existed})
}

// changeUsers applies a change and returns once it is in effect on all nodes.
func (h *restHandler) changeUsers(ctx context.Context, change cluster.ChangeUsers) *connect.Error {
	s := h.service
	if s.access == nil {
		return invalid("users cannot be changed: this server has only the default user, with all permissions")
	}
	user, err := s.currentUser(ctx)
	if err != nil {
		return err
	}
	change.By = user.Name()
	client, _ := ctx.Value(callerKey{}).(caller)
	if client.inConsole && locksOut(s.access.Users(), change) {
		return apiError(connect.CodeFailedPrecondition, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_INVALID},
			"Not saved: no user could manage users afterwards. Add another administrator first.")
	}
	ctx, cancel := context.WithTimeout(ctx, changeUsersTimeout)
	defer cancel()
	status, cerr := s.access.ChangeUsers(ctx, change)
	if cerr != nil {
		return adminError(cerr)
	}
	for _, u := range change.Set {
		s.audit.Changed("a user was changed", change.By, status.Revision, "user", u.Name, "rules", access.RedactedRulesString(u.Rules), "address",
			client.address)
	}
	if len(change.Delete) > 0 {
		s.audit.Changed("users were deleted", change.By, status.Revision, "users", change.Delete, "address", client.address)
	}
	return nil
}

// locksOut reports whether a valid change would leave no user who can log in and manage users.
func locksOut(users *access.Users, change cluster.ChangeUsers) bool {
	next, err := users.Apply(change)
	return err == nil && next.Lockout() != ""
}

// readAdminBody decodes a JSON object from the body. example is a valid body to show in errors.
func readAdminBody(r *http.Request, maxBytes int64, into any, example string) *connect.Error {
	in := json.NewDecoder(admin.SkipBOM(http.MaxBytesReader(nil, r.Body, maxBytes)))
	in.DisallowUnknownFields()
	err := in.Decode(into)
	if err == nil && in.More() {
		err = errors.New("unexpected data after the JSON object")
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("it is empty")
	}
	if err != nil {
		return invalid("invalid request body: %v: expected JSON such as %s", err, example)
	}
	return nil
}

// adminError converts an error from a cluster.UserAdmin or cluster.BackupAdmin to an API error.
func adminError(err error) *connect.Error {
	text := admin.ErrorText(err)
	problem, isProblem := errors.AsType[*cluster.BackupProblem](err)
	switch {
	case errors.Is(err, cluster.ErrInvalid):
		return invalid("%s", text)
	case errors.Is(err, cluster.ErrConflict):
		return apiError(connect.CodeFailedPrecondition, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_INVALID}, "%s", text)
	case isProblem:
		return notExecuted(problem.Message)
	}
	return unknownOutcome(text)
}
