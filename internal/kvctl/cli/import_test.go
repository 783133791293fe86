package cli

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
)

const redisDumpFile = "../../kv/commands/rdb/testdata/redis74.rdb"

func TestImportValidatesSourceBeforeConnecting(t *testing.T) {
	dir := t.TempDir()
	empty := filepath.Join(dir, "empty")
	require.NoError(t, os.WriteFile(empty, nil, 0o600))
	dump := filepath.Join(dir, "dump")
	require.NoError(t, os.WriteFile(dump, []byte(`{"key":"a","value":"1"}`), 0o600))
	module, damaged := filepath.Join(dir, "module"), filepath.Join(dir, "damaged")
	require.NoError(t, os.WriteFile(module, []byte("SET a 1\nTS.ADD series 1 1\n"), 0o600))
	require.NoError(t, os.WriteFile(damaged, []byte("REDIS0004\x0b\x01k\x03bad\xff"), 0o600))
	for _, test := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{module}, exitFailed, "some data cannot be imported"},
		{[]string{damaged, "--dry-run"}, exitFailed, cmdline.ErrReported.Error()},
		{[]string{redisDumpFile, "--db", "one=x"}, exitUsage, "must be a database number and a prefix"},
		{[]string{redisDumpFile, "--skip-types", "streams"}, exitUsage, "must be one of string, hash"},
		{[]string{redisDumpFile, "--follow"}, exitUsage, "require a server as the source: redis://HOST:PORT"},
		{[]string{"redis://"}, exitUsage, "expected redis://HOST:PORT"},
		{[]string{"redis://:p@ss/w#rd@127.0.0.1:1"}, exitUsage, "percent-encode"},
		{[]string{"redis://:ab/cd@127.0.0.1:1"}, exitUsage, "percent-encode"},
		{[]string{"redis://:100%@127.0.0.1:1"}, exitUsage, "percent-encode"},
		{[]string{"redis://:a?b@127.0.0.1:1"}, exitUsage, "percent-encode"},
		{[]string{"redis://h:1/3"}, exitUsage, "expected redis://HOST:PORT without a database number"},
		{[]string{"redis://h:1", "--cacert", redisDumpFile}, exitUsage, "use rediss:// instead"},
		{[]string{"redis://127.0.0.1:1"}, exitFailed, "connection refused"},
		{[]string{dump}, exitFailed, "load a dump with kvctl restore"},
		{[]string{empty}, exitFailed, "not a Redis or Valkey file"},
		{[]string{"../redismanifest/testdata/redis.conf"}, exitFailed, "add --config"},
		{[]string{"--config", empty, "--cluster", "My_Shop"}, exitUsage, "lower-case letters"},
		{[]string{dir}, exitFailed, "specify the directory of one append-only file"},
		{[]string{redisDumpFile, "--db", "3=", "--skip-types", "stream,function"}, exitUnreachable, "no cluster is running in"},
	} {
		_, err := runKvctl(t, append([]string{"--dir", filepath.Join(dir, "none"), "import"}, test.args...)...)
		require.ErrorContains(t, err, test.want, "%v", test.args)
		require.Equal(t, test.code, exitCode(err), "%v: %v", test.args, err)
	}
	out, err := runKvctl(t, "import", redisDumpFile, "--dry-run", "--db", "3=", "--skip-types", "stream,function")
	require.NoError(t, err)
	require.Contains(t, out, "24 keys, 45.2 KiB, can be imported; 2 skipped as requested.")
}
