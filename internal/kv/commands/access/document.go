package access

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// documentVersion must be raised when older versions would misinterpret the document. New command or category names do
// not require that: an older version preserves them, and they have no effect there because it cannot execute those
// commands.
const documentVersion = 1

// maxDocument limits the size of the encoded user list, which every node stores and every change broadcasts.
const maxDocument = 1 << 20

type document struct {
	Version  int                `json:"version"`
	Revision uint64             `json:"revision"`
	Mode     cluster.AccessMode `json:"mode"`
	Users    []json.RawMessage  `json:"users"` // of documentUser
}

type documentUser struct {
	Name  string   `json:"name"`
	Owner string   `json:"owner,omitempty"`
	Since uint64   `json:"since,omitempty"` // see User
	Rules []string `json:"rules"`           // includes password hashes

	SetIn       string `json:"setIn,omitempty"`
	Inherited   int    `json:"inherited,omitempty"`
	FormerOwner string `json:"formerOwner,omitempty"`
}

// seal must be called after the last change of a user, before it becomes part of a list. It returns u.
func (u *User) seal() *User {
	u.encoded = string(mustMarshal(documentUser{u.name, u.owner, u.since, u.Rules(), u.setIn, u.inherited, u.formerOwner}))
	u.shownRules = strings.Join(u.rules(false), " ")
	u.scriptPermissions = new(atomic.Pointer[[]byte])
	return u
}

func mustMarshal(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // cannot happen with only strings and numbers
	}
	return b
}

// Encode returns the user list as deterministic JSON for Decode. It contains password hashes and must be kept secret.
func (u *Users) Encode() []byte {
	d := document{Version: documentVersion, Revision: u.revision, Mode: u.mode}
	for _, user := range u.All() {
		d.Users = append(d.Users, json.RawMessage(user.encoded))
	}
	return mustMarshal(d)
}

// errNotJSON omits the cause, which could quote secrets.
var errNotJSON = errors.New("the user list is corrupt: it is not JSON in the expected format")

// Decode decodes a user list written by this or an earlier version.
func Decode(b []byte) (*Users, error) { return DecodeAfter(closed, b) }

// DecodeAfter is Decode for a list that has most of its users in common with an earlier one. It parses only the rules of the others.
func DecodeAfter(earlier *Users, b []byte) (*Users, error) {
	if len(b) > maxDocument {
		return nil, fmt.Errorf("the user list has %d bytes, the limit is %d", len(b), maxDocument)
	}
	var d document
	if json.Unmarshal(b, &d) != nil {
		return nil, errNotJSON
	}
	if d.Version != documentVersion {
		return nil, fmt.Errorf("the user list has format version %d, but this binary supports version %d", d.Version, documentVersion)
	}
	u := &Users{revision: d.Revision, mode: d.Mode, byName: make(map[string]*User, len(d.Users))}
	known := make(map[string]*User, len(earlier.byName))
	for _, user := range earlier.byName {
		known[user.encoded] = user
	}
	for _, encoded := range d.Users {
		user := known[string(encoded)]
		if user == nil {
			var err error
			if user, err = decodeUser(encoded); err != nil {
				return nil, err
			}
		}
		u.byName[user.name] = user
	}
	if u.byName[DefaultName] == nil {
		return nil, errors.New("the user list is corrupt: the default user is missing")
	}
	switch u.mode {
	case cluster.AccessOpen, cluster.AccessOptional, cluster.AccessRequired:
		return u.resolveAnonymous(), nil
	}
	return nil, fmt.Errorf("the user list has an access mode that this version does not support: %.20q", d.Mode)
}

func decodeUser(encoded []byte) (*User, error) {
	var entry documentUser
	if json.Unmarshal(encoded, &entry) != nil {
		return nil, errNotJSON
	}
	user := newUser(entry.Name)
	user.owner, user.formerOwner = entry.Owner, entry.FormerOwner
	user.since = entry.Since
	if err := user.applyRules(entry.Rules, true); err != nil {
		return nil, fmt.Errorf("the user list has an invalid user %.128q: %w", entry.Name, err)
	}
	user.setIn, user.inherited = entry.SetIn, min(max(entry.Inherited, 0), len(user.passwords))
	return user.seal(), nil
}
