package origin

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

func TestGoldenRecordsAreRead(t *testing.T) {
	type records struct {
		Stored stored
		Notice claimNotice
		Owner  backup.Owner
	}
	c := claim{2, "new", []string{"old"}}
	want := records{
		stored{Place: Place{Dir: "/data"}, Site: "uid", Claim: c, Copy: "why", WasPrimary: true, ReplacedIn: "s3://b", Primary: primaryID},
		claimNotice{c, "s3://b"},
		backup.Owner{Claim: c.ID, Replaces: c.Replaces, Site: "uid", Node: "n1:7000", Renewed: 1},
	}
	golden.Read(t, "json", func(t *testing.T) []byte {
		content, err := json.MarshalIndent(want, "", "  ")
		require.NoError(t, err)
		return append(content, '\n')
	}, func(t *testing.T, content []byte) {
		var got records
		require.NoError(t, json.Unmarshal(content, &got))
		require.Equal(t, want, got)
	})
}
