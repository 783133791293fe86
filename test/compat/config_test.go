package compat

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/settings"
)

// Each setting that Redis lists is tried with values of every syntax. ringkv reads back what Redis does, or says what to use instead.
func TestEverySettingOfRedisIsAppliedIgnoredOrExplained(t *testing.T) {
	t.Parallel()
	ctx, ours, theirs := t.Context(), startDedicatedCluster(t), redis88.start(t)
	defaults, err := theirs.ConfigGet(ctx, "*").Result()
	require.NoError(t, err)
	shown := ours.ConfigGet(ctx, "*").Val()
	for _, s := range settings.All() {
		assert.Contains(t, defaults, s.Name)
	}
	setByTest := []string{"bind", "dir", "logfile", "maxclients", "port", "repl-diskless-sync-delay", "save"}
	for _, name := range slices.Sorted(maps.Keys(defaults)) {
		value, known := shown[name]
		if !assert.True(t, known, "CONFIG GET lacks %s", name) {
			continue
		}
		s := settings.Lookup(name)
		if !slices.Contains(setByTest, name) {
			assert.Equal(t, defaults[name], s.Default, name)
		}
		switch {
		case s.Treatment == settings.Fixed:
			assert.Regexp(t, `immutable config: .+\. (Use|Set|Add|Apply|Send|Schedule|For) .+`, ours.ConfigSet(ctx, name, "77").Err(), name)
		case !s.Secret:
			assert.NoError(t, ours.ConfigSet(ctx, name, defaults[name]).Err(), name)
			compareValues(t, ours, theirs, name)
			theirs.ConfigSet(ctx, name, defaults[name]) // it fails if Redis cannot change the setting
		}
		assert.NoError(t, ours.ConfigSet(ctx, name, value).Err(), name)
	}
}

func compareValues(t *testing.T, ours *dedicatedCluster, theirs *realServer, name string) {
	ctx, s := t.Context(), settings.Lookup(name)
	values := []string{"7", "48MB", "5%", "no"}
	if err := theirs.ConfigSet(ctx, name, "?").Err(); err != nil && !s.Syntax.IsList {
		if _, choices, found := strings.Cut(err.Error(), "one of the following: "); found {
			values = strings.Split(strings.ToUpper(choices), ", ")
		}
		if strings.Contains(err.Error(), "- argument") {
			assert.Error(t, ours.ConfigSet(ctx, name, "?").Err(), name)
		}
	}
	switch name {
	case "maxmemory", "maxmemory-clients", "repl-backlog-size": // Redis cannot work with 7 bytes
		values = values[1:]
	case "notify-keyspace-events":
		values = []string{"Ex"}
	}
	for _, value := range values {
		if theirs.ConfigSet(ctx, name, value).Err() == nil {
			assert.NoError(t, ours.ConfigSet(ctx, name, value).Err(), "%s %s", name, value)
			assert.Equal(t, theirs.ConfigGet(ctx, s.Name).Val(), ours.ConfigGet(ctx, s.Name).Val(), "%s %s", name, value)
		}
	}
}
