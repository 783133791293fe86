package nodeclient

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// UserResyncInterval is how often users are sent to the nodes again when nothing is known to have changed.
const UserResyncInterval = 5 * time.Minute

// DigestOf identifies a user change, so that it need not be sent again.
func DigestOf(change *cluster.ChangeUsers) [sha256.Size]byte {
	b, err := json.Marshal(change)
	if err != nil {
		panic(fmt.Sprintf("encode a user change: %v", err)) // strings always encode
	}
	return sha256.Sum256(b)
}

// KVUserOwner returns the owner that a KVUser's user has in the nodes' list.
func KVUserOwner(namespace, name string) string { return "KVUser " + namespace + "/" + name }

// UserOf returns the named user, or the zero value if it does not exist.
func UserOf(status *cluster.UsersStatus, name string) cluster.UserStatus {
	for _, u := range status.Users {
		if u.Name == name {
			return u
		}
	}
	return cluster.UserStatus{}
}

// HasInheritedPasswords reports whether the named user has passwords from another cluster that its Secret lacks.
func HasInheritedPasswords(status *cluster.UsersStatus, name string) bool {
	return UserOf(status, name).InheritedPasswords > 0
}
