package resp

import (
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

type followingBackend struct {
	Backend
	isFollowing bool
}

func (followingBackend) IsStandby() bool     { return true }
func (b followingBackend) IsFollowing() bool { return b.isFollowing }

func TestStandbyReportsItsLink(t *testing.T) {
	for isFollowing, status := range map[bool]string{true: "up", false: "down"} {
		_, address := startServer(t, followingBackend{newFakeBackend(), isFollowing}, Options{})
		c := redis.NewClient(&redis.Options{Addr: address})
		require.Contains(t, c.Info(t.Context(), "replication").Val(), "master_port:0\r\nmaster_link_status:"+status)
		require.NoError(t, c.Close())
	}
}
