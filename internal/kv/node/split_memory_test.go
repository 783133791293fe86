package node

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestASplitDoesNotInflateUsedMemory(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	value := strings.Repeat("v", 1000)
	require.Empty(t, s.pipeline(8000, func(i int) []string { return []string{"SET", "k" + strconv.Itoa(i), value} }))
	before := s.node.admission.ledger.Usage().Live
	split(t, 0, s)
	require.Less(t, s.node.admission.ledger.Usage().Peak, before+before/4)
}
