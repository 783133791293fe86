package kvnode

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

func TestCheckAnnouncedRejectsUnusableAddresses(t *testing.T) {
	for _, good := range []string{"kv-0.example.com:6380", "127.0.0.1:1", "[::1]:65535"} {
		require.NoError(t, checkAnnounced("announce-cluster", good), good)
	}
	for _, bad := range []string{
		":6380", "kv-0", "kv-0:", "kv-0:0", "kv-0:65536", "kv 0:1", "kv-0:6380 x", "kv-0,kv-1:1", "a@b:1", "::1:6380",
	} {
		require.ErrorContains(t, checkAnnounced("announce-cluster", bad), "use host:port", bad)
	}
}

func TestOutsideAddressDefaultsToListenerPort(t *testing.T) {
	for given, want := range map[string]string{
		"kv-0.example.com": "kv-0.example.com:6381", "kv-0.example.com:443": "kv-0.example.com:443", "10.0.0.1": "10.0.0.1:6381",
		"::1": "[::1]:6381", "[::1]": "[::1]:6381", "[::1]:443": "[::1]:443",
	} {
		require.Equal(t, want, withPort(given, 6381))
		require.NoError(t, checkAnnounced("announce-outside", want))
	}
}

func TestTLSFlagValidation(t *testing.T) {
	for given, message := range map[string]string{
		"":                                   "",
		"--tls-cert-file=a --tls-key-file=b": "",
		"--tls-cert-file=a":                  "TLS requires both",
		"--tls-key-file=b":                   "TLS requires both",
		"--tls-client-ca-file=c":             "TLS requires both",
		"--announce-outside=kv-0:x":          "--announce-outside is",
		"--require-peer-tls":                 "peer TLS requires --peer-cert-file, --peer-key-file and --peer-ca-file",
		"--peer-cert-file=a":                 "peer TLS requires --peer-cert-file, --peer-key-file and --peer-ca-file",
		"--peer-cert-file=a --peer-key-file=b --peer-ca-file=c":                  "peer TLS requires --peer-name",
		"--peer-cert-file=a --peer-key-file=b --peer-ca-file=c --peer-name=demo": "use CLUSTER.NAMESPACE",
		"--announce-outside=kv-0 --outside-port=-1":                              "--outside-port is -1",
		"--announce-outside=kv-0 --resp-tls-port=1e9":                            "invalid argument",
	} {
		var f flags
		s := pflag.NewFlagSet("kvnode", pflag.ContinueOnError)
		f.register(s)
		err := s.Parse(append([]string{"--dir=d"}, strings.Fields(given)...))
		if err == nil {
			err = f.validate()
		}
		if message == "" {
			require.NoError(t, err, given)
		} else {
			require.ErrorContains(t, err, message, given)
		}
	}
}

func TestInvalidFlagErrorsDescribeExpectedValue(t *testing.T) {
	for given, message := range map[string]string{
		"--memory-limit=2X":  `--memory-limit "2X": must be a size such as 512Mi or 2Gi, or a number of bytes`,
		"--resp-port=x":      `--resp-port "x": must be an integer`,
		"--databases=split":  `--databases "split": must be Spread or Whole`,
		"--drain-timeout=20": `--drain-timeout "20": must be a duration such as 500ms, 30s or 5m`,
		"--pprof=maybe":      `--pprof "maybe": must be true or false`,
		"--maxmemory=1gb":    "unknown flag: --maxmemory; use --memory-limit",
		"--dirr=x":           "unknown flag: --dirr; see kvnode --help",

		"--maxmemory-policy-databases=16=noeviction": `--maxmemory-policy-databases "16=noeviction": must be a list such as ` +
			"1=noeviction,2=volatile-ttl, with databases from 0 to 15",
	} {
		cmd := rootCommand()
		cmd.SetArgs([]string{given})
		require.EqualError(t, cmd.Execute(), message)
	}
	t.Setenv("RINGKV_MEMORY_LIMIT", "all")
	cmd := rootCommand()
	cmd.SetArgs([]string{"--dir=" + t.TempDir()})
	require.EqualError(t, cmd.Execute(),
		`environment variable RINGKV_MEMORY_LIMIT: --memory-limit "all": must be a size such as 512Mi or 2Gi, or a number of bytes`)
}

func TestSizeFlagAcceptsUnits(t *testing.T) {
	for given, want := range map[string]int64{
		"2147483648": 2 << 30, "2Gi": 2 << 30, "2GiB": 2 << 30, "512mi": 512 << 20, "1.5G": 1_500_000_000, "1 GB": 1e9, "0": 0, "-1": -1,
		"0x40000000": 1 << 30, "1_000_000": 1e6,
	} {
		var f flags
		s := pflag.NewFlagSet("kvnode", pflag.ContinueOnError)
		f.register(s)
		require.NoError(t, s.Parse([]string{"--memory-limit=" + given}), given)
		require.Equal(t, want, f.memoryLimit, given)
	}
}

func TestMisspelledVariablesAreNamedInAPod(t *testing.T) {
	s := pflag.NewFlagSet("kvnode", pflag.ContinueOnError)
	new(flags).register(s)
	environ := []string{"RINGKV_MAX_CONECTIONS=1", "RINGKV_MAX_CONNECTIONS=1", "RINGKV_INITIAL_PASSWORD=x", "HOME=/"}
	require.Empty(t, unknownVariables(s, environ))
	require.Equal(t, []string{"RINGKV_MAX_CONECTIONS"}, unknownVariables(s, append(environ, "KUBERNETES_SERVICE_HOST=192.0.2.1")))
}
