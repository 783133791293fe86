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

// OwnerOf returns the owner of the named user, or "" if the user has no owner or does not exist.
func OwnerOf(status *cluster.UsersStatus, name string) string {
	for _, u := range status.Users {
		if u.Name == name {
			return u.Owner
		}
	}
	return ""
}
