package origin

import (
	"encoding/json"
	"path"
	"strconv"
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
		stored{
			Place: Place{Dir: "/data", Machine: "uuid"}, Site: "uid", Volume: "claim", Claim: c, Copy: "why", WasPrimary: true,
			ReplacedIn: "s3://b", Primary: primaryID,
		},
		claimNotice{c, "s3://b", true},
		backup.Owner{Claim: c.ID, Replaces: c.Replaces, Renewed: 1},
	}
	golden.Read(t, "json", func(t *testing.T) []byte {
		content, err := json.MarshalIndent(want, "", "  ")
		require.NoError(t, err)
		return append(content, '\n')
	}, func(t *testing.T, content []byte) {
		var got records
		require.NoError(t, json.Unmarshal(content, &got))
		want := want
		if generation, _ := strconv.Atoi(path.Base(t.Name())); generation < 30 {
			want.Stored.Place.Machine, want.Stored.Volume, want.Notice.IsCopy = "", "", false
		}
		require.Equal(t, want, got)
	})
}
