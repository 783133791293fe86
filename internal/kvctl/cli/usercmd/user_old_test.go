package usercmd

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOldLoginThatSeveralNodesListCountsOnce(t *testing.T) {
	found := map[string]oldLogins{}
	for _, client := range []string{"id=1 addr=a:1 age=1", "id=1 addr=a:1 age=2", "id=2 addr=a:2 age=1"} {
		noteOldLogin(found, client+" name=worker user=app password=old")
	}
	require.Len(t, found["app"].clients, 2)
}
