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
