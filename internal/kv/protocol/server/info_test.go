package server_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/nodetest"
)

func TestInfoCountsFunctions(t *testing.T) {
	t.Parallel()
	c := dial(t, nodetest.Start(t, nodetest.Options{Partitions: 4})[0])
	c.do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() end) redis.register_function('g', function() end)")
	require.Equal(t, "1", c.info("number_of_libraries"))
	require.Equal(t, "2", c.info("number_of_functions"))
}

// Replicas of earlier releases, and replays of their logs, must compute the same result.
func TestScriptsSeeAFixedVersion(t *testing.T) {
	t.Parallel()
	c := dial(t, nodetest.Start(t, nodetest.Options{})[0])
	require.Contains(t, c.do("EVAL", "return redis.REDIS_VERSION", "0"), "7.2.0")
	require.Equal(t, 0x070200, c.number("EVAL", "return redis.REDIS_VERSION_NUM", "0"))
}

func TestInfoCountsHashesWithExpiringFields(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, nodetest.Options{Partitions: 4})[0]
	c := dial(t, n, "HSETEX a EX 99 FIELDS 2 f v g v", "HSETEX b EX 99 FIELDS 1 f v", "HSET c f v", "COPY a a DB 3")
	require.Equal(t, "keys=3,expires=0,avg_ttl=0,subexpiry=2", c.info("db0"))
	c.do("HPERSIST", "a", "FIELDS", "2", "f", "g")
	require.Equal(t, "keys=3,expires=0,avg_ttl=0,subexpiry=1", c.info("db0"))
	require.Equal(t, "keys=1,expires=0,avg_ttl=0,subexpiry=1", c.info("db3"))
}
