package display

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWideTableIsSplit(t *testing.T) {
	table := &Table{AlignRight: true}
	table.Add("NODE", "READS", "WRITES", "DATA")
	table.Add("n1", "1,234", "5", "1.5 MiB")
	for columns, want := range map[int]string{
		0:  "NODE  READS  WRITES     DATA\nn1    1,234       5  1.5 MiB\n",
		28: "NODE  READS  WRITES     DATA\nn1    1,234       5  1.5 MiB\n",
		27: "NODE  READS  WRITES\nn1    1,234       5\n\nNODE     DATA\nn1    1.5 MiB\n",
		5:  "NODE  READS\nn1    1,234\n\nNODE  WRITES\nn1         5\n\nNODE     DATA\nn1    1.5 MiB\n",
	} {
		var b strings.Builder
		require.NoError(t, table.Print(&b, columns))
		require.Equal(t, want, b.String(), columns)
	}
}
