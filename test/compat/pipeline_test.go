package compat

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"
)

// TestPipelinedScriptsRunInOrder uses scripts that access an undeclared key in another partition, as job queues do.
func TestPipelinedScriptsRunInOrder(t *testing.T) {
	c := redis.NewClient(&redis.Options{Addr: plain.addresses()[0]})
	defer c.Close()
	queue, want := fmt.Sprintf("queue%x:", rand.Uint32()), []string(nil)
	var last *redis.StringSliceCmd
	_, err := c.Pipelined(t.Context(), func(p redis.Pipeliner) error {
		for i := range 30 {
			want = append(want, strconv.Itoa(i))
			p.Eval(t.Context(), "redis.call('INCR', KEYS[1]) return redis.call('RPUSH', KEYS[1] .. 'jobs', ARGV[1])", []string{queue}, i)
		}
		last = p.LRange(t.Context(), queue+"jobs", 0, -1)
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, want, last.Val())
}
