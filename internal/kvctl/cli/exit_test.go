package cli

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/ops/target"
)

func TestSimplifyCanceled(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	broken := fmt.Errorf("%w: GET /v1/keys: %w", target.ErrNoNode, context.Canceled)
	require.Equal(t, broken, simplifyCanceled(ctx, broken), "the context was not canceled")
	stop()
	require.EqualError(t, simplifyCanceled(ctx, broken), "stopped")
	unknown := fmt.Errorf("%w (%w)", target.ErrOutcomeUnknown, context.Canceled)
	require.Equal(t, unknown, simplifyCanceled(ctx, unknown))
	refused := errors.New("refused")
	require.Equal(t, refused, simplifyCanceled(ctx, refused))
	require.NoError(t, simplifyCanceled(ctx, nil))
}

func TestExplainUnknownCommand(t *testing.T) {
	for word, want := range map[string]string{
		"set":   `unknown command "set": did you mean put?`,
		"staus": `unknown command "staus": did you mean start or stats or status?`,
		"bogus": `unknown command "bogus": see kvctl --help`,
	} {
		_, err := runKvctl(t, word)
		require.EqualError(t, explainUnknownCommand(err), want)
		require.Equal(t, exitUsage, exitCode(explainUnknownCommand(err)))
	}
}
