package resp

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/test/extremes"
)

// documentPayload returns what DUMP returns for a document in an encoding of Redis.
func documentPayload(encoding byte, content string) string {
	head := append([]byte("\x07\x81\x45\xe2\x52\x38\xdf\x91\x2c"), encoding, 5)
	return string(rdb.End(append(rdb.AppendString(head, []byte(content)), 0), 0))
}

func TestRestoreReadsDocumentsOfRedis88(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	p, c := pair{t: t}, dial(t, address)
	payload := documentPayload(4, "\xa2\x61z\x01\x61a\xd8\x55\x44\x9a\x99\x99\x3e")
	require.Contains(t, p.ask(c, "RESTORE", "plain", "0", payload), "+OK")
	p.ask(c, "MULTI")
	p.ask(c, "RESTORE", "queued", "0", payload)
	require.Contains(t, p.ask(c, "EXEC"), "+OK")
	require.Contains(t, p.ask(c, "EVAL", "return redis.call('RESTORE', KEYS[1], 0, ARGV[1])", "1", "scripted", payload), "+OK")
	for _, key := range []string{"plain", "queued", "scripted"} {
		require.Contains(t, p.ask(c, "JSON.GET", key), `{"z":1,"a":[0.3]}`)
	}
	require.Contains(t, p.ask(c, "RESTORE", "k", "0", documentPayload(4, "\xa1")), "corrupt")
	require.Contains(t, p.ask(c, "RESTORE", "k", "0", documentPayload(5, "[]")), "encoding 5")
}

func TestAConvertedDocumentCountsTowardTheLimits(t *testing.T) {
	controls := func(n int) string { // each takes six bytes as text
		return documentPayload(4, string(binary.BigEndian.AppendUint32([]byte{0x7a}, uint32(n)))+strings.Repeat("\x01", n))
	}
	b, address := startWithBudget(t, Options{MaxBulkBytes: 20 * mib})
	p, c := pair{t: t}, dial(t, address)
	require.Contains(t, p.ask(c, "RESTORE", "fits", "0", controls(mib/4)), "+OK")
	require.Contains(t, p.ask(c, "RESTORE", "k", "0", controls(3*mib)), "-OOM")
	require.Contains(t, p.ask(c, "RESTORE", "k", "0", controls(4*mib)), "as text")
	b.requireReleased(t)
}

func TestPayloadsAreDecompressedWithinTheBudget(t *testing.T) {
	const cborDocument, library = "\x07\x81\x45\xe2\x52\x38\xdf\x91\x2c\x04\x05", "\xf5"
	document := func(n int) string {
		return extremes.CompressedPayload(cborDocument, string(binary.BigEndian.AppendUint32([]byte{0x7a}, uint32(n))), n, "\x00")
	}
	b, address := startWithBudget(t, Options{})
	p, c := pair{t: t}, dial(t, address)
	require.Contains(t, p.ask(c, "RESTORE", "fits", "0", document(1000)), "+OK")
	require.Contains(t, p.ask(c, "RESTORE", "k", "0", document(4*mib)), "-OOM")
	require.Contains(t, p.ask(c, "FUNCTION", "RESTORE", extremes.CompressedPayload(library, "#!lua name=l\n--", 1000, "")), "No functions")
	require.Contains(t, p.ask(c, "FUNCTION", "RESTORE", extremes.CompressedPayload(library, "#!lua name=l\n--", 60*mib, "")), "-OOM")
	b.requireReleased(t)
}
