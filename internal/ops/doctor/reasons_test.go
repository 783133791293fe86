package doctor

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// benignReasons are the reasons of healthy or progressing conditions. They need no advice.
var benignReasons = []string{
	"AllPartitionsAvailable", "AsExpected", "Balanced", "Complete", "Moving", "PodsStarting", "ReplacingVolume",
	"ResizingVolumes", "Restarting", "Restorable", "Running", "ScalingIn", "ScalingOut", "Splitting", "Stopping",
	"Applying", "CheckingImage", "ExposingNodes", "Merging", "ChangingDatabases", "WarmingUp",
}

func TestEveryReasonHasAdvice(t *testing.T) {
	known := 0
	for _, file := range []string{
		"../../controller/kvcluster/conditions.go", "../../controller/condition/condition.go", "../../controller/kvbackup/reconciler.go",
		"../../kv/cluster/coordinator/decision.go", "../../kv/cluster/backup.go",
	} {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
		require.NoError(t, err)
		ast.Inspect(parsed, func(n ast.Node) bool {
			spec, ok := n.(*ast.ValueSpec)
			if !ok || len(spec.Values) != 1 {
				return true
			}
			kind, _ := spec.Type.(*ast.Ident)
			if !strings.HasPrefix(strings.ToLower(spec.Names[0].Name), "reason") && (kind == nil || kind.Name != "BackupReason") {
				return true
			}
			if literal, ok := spec.Values[0].(*ast.BasicLit); ok && literal.Kind == token.STRING {
				reason, err := strconv.Unquote(literal.Value)
				require.NoError(t, err)
				if !slices.Contains(benignReasons, reason) {
					require.Contains(t, advice, reason, "of %s", file)
				}
				known++
			}
			return true
		})
	}
	require.Greater(t, known, 30, "too few reasons found: have they moved?")
}
