package access

import (
	"encoding/json"
	"errors"
	"fmt"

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
	Users    []documentUser     `json:"users"`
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

// Encode returns the user list as deterministic JSON for Decode. It contains password hashes and must be kept secret.
func (u *Users) Encode() []byte {
	d := document{Version: documentVersion, Revision: u.revision, Mode: u.mode}
	for _, user := range u.All() {
		d.Users = append(d.Users, documentUser{user.name, user.owner, user.since, user.Rules(), user.setIn, user.inherited, user.formerOwner})
	}
	b, err := json.Marshal(d)
	if err != nil {
		panic(err) // cannot happen with only strings and numbers
	}
	return b
}

// Decode decodes a user list written by this or an earlier version.
func Decode(b []byte) (*Users, error) {
	if len(b) > maxDocument {
		return nil, fmt.Errorf("the user list has %d bytes, the limit is %d", len(b), maxDocument)
	}
	var d document
	if json.Unmarshal(b, &d) != nil {
		return nil, errors.New("the user list is corrupt: it is not JSON in the expected format") // the cause could quote secrets
	}
	if d.Version != documentVersion {
		return nil, fmt.Errorf("the user list has format version %d, but this binary supports version %d", d.Version, documentVersion)
	}
	u := &Users{revision: d.Revision, mode: d.Mode, byName: make(map[string]*User, len(d.Users))}
	for _, entry := range d.Users {
		user := newUser(entry.Name)
		user.owner, user.formerOwner, user.since = entry.Owner, entry.FormerOwner, entry.Since
		if err := user.applyRules(entry.Rules, true); err != nil {
			return nil, fmt.Errorf("the user list has an invalid user %.128q: %w", entry.Name, err)
		}
		user.setIn, user.inherited = entry.SetIn, min(max(entry.Inherited, 0), len(user.passwords))
		u.byName[entry.Name] = user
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
