package kvnode

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/ringkv/ringkv/internal/certificate"
	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/tcp"
)

// flags holds a node's startup configuration. Settings that can change at run time come from the cluster map.
type flags struct {
	dir, name, zone     string
	bind, advertiseHost string
	plainBind           string
	respPort, peerPort  int
	clusterPort         int
	httpPort            int
	announceCluster     string
	outsidePort         int
	announceOutside     string
	respTLSPort         int
	clusterTLSPort      int
	sentinel            sentinelFlags
	httpsPort           int
	tls                 certificate.Files
	peers               peerFlags
	backupCredentials   string
	restoreCredentials  string
	followCredentials   string
	followLogin         string
	awaitRestore        bool
	drill               bool
	requireLogin        bool
	protected           access.ProtectedMode
	initialPasswordFile string
	extraPasswordFile   string
	metricsLogin        bool
	metricsPort         int
	memoryLimit         int64
	tiering             bool
	tieringLimit        int64
	evictionPolicy      eviction.Policy
	evictionDatabases   eviction.Overrides
	maxConnections      int
	maxValueBytes       int
	idleTimeout         time.Duration
	enableDebug         bool
	auditLogins         bool
	pprof               bool
	otlpEndpoint        string
	watchHistory        int
	logSegmentBytes     int64
	commandTimeout      time.Duration
	drainTimeout        time.Duration
	logFormat, logLevel string

	databases ring.Layout // layout of a newly bootstrapped cluster
	single    bool        // bootstrap a cluster; validate sets the default
	singleSet func() bool // whether --single-node was set explicitly

	checkFormat int

	// These are set by validate.
	isBoundForOthers bool   // --bind was given, and other machines can reach that address
	initialPassword  string // empty if the user has chosen none
}

const (
	// defaultDir is the default data directory.
	defaultDir = "kvnode-data"
	// minMaxValueBytes is the smallest allowed --max-value-bytes. The largest is command.MaxValueBytes.
	minMaxValueBytes = 1 << 20
)

func (f *flags) register(s *pflag.FlagSet) {
	s.StringVar(&f.dir, "dir", "", "data directory; an empty directory creates a new node (default \""+defaultDir+"\")")
	s.BoolVar(&f.single, "single-node", false, "start a new node as a single-node cluster, which can be expanded later (default: "+
		"true unless --dir, --name, --advertise-host or --zone is set)")
	f.singleSet = func() bool { return s.Changed("single-node") }
	s.Var(&f.databases, "databases",
		"database layout of a new single-node cluster: Spread (database 0 is sharded across all partitions; 1 to 15 use one each) "+
			"or Whole (database 0 also uses one partition, for faster transactions and scripts); change it with kvctl setdatabases")
	s.StringVar(&f.name, "name", "",
		"name of this node in the cluster, such as the pod name (default: the host name, or n1 for a standalone node)")
	s.StringVar(&f.zone, "zone", "", "failure zone of this node; replicas are spread across zones")
	s.StringVar(&f.bind, "bind", "", "address to listen on (default: all addresses, or 127.0.0.1 for a standalone node without --dir)")
	s.StringVar(&f.plainBind, "plain-bind", "",
		"listen address of the plaintext client ports (default: 127.0.0.1 with --tls-client-ca-file, and for a single server with "+
			"--tls-cert-file; otherwise same as --bind)")
	s.StringVar(&f.initialPasswordFile, "initial-password-file", "", "file with the password for a single server that has never had one "+
		"(default: "+initialPasswordVariable+", or a random password if the server is new and --bind is not a loopback address)")
	s.Var(&f.protected, "protected-mode", "refuse clients on other machines while the cluster has no password")
	s.StringVar(&f.advertiseHost, "advertise-host", "",
		"host name or IP address that other nodes and clients use to reach this node (default: same as --bind)")
	s.IntVar(&f.respPort, "resp-port", 6379, "port for Redis clients; every node serves every key")
	s.IntVar(&f.clusterPort, "cluster-port", 6380, "port for Redis Cluster clients, which are redirected to each key's leader")
	s.StringVar(&f.announceCluster, "announce-cluster", "",
		"host:port advertised to Redis Cluster clients for this node (default: the advertised host and the cluster port)")
	s.StringVar(&f.announceOutside, "announce-outside", "",
		"host or host:port advertised to Redis Cluster clients on the outside port; enables that port")
	s.IntVar(&f.outsidePort, "outside-port", 6381,
		"port for Redis Cluster clients that cannot reach the cluster port; uses TLS if a certificate is configured")
	s.StringVar(&f.tls.Cert, "tls-cert-file", "",
		"PEM file with the server certificate; enables the TLS ports and is reloaded when it changes")
	s.StringVar(&f.tls.Key, "tls-key-file", "", "PEM file with the private key for --tls-cert-file")
	s.StringVar(&f.tls.ClientCA, "tls-client-ca-file", "",
		"PEM file with the CA certificates for verifying client certificates (default: client certificates are not required)")
	s.IntVar(&f.respTLSPort, "resp-tls-port", 6389, "port for Redis clients with TLS")
	s.IntVar(&f.clusterTLSPort, "cluster-tls-port", 6390, "port for Redis Cluster clients with TLS")
	s.IntVar(&f.httpsPort, "https-port", 8443, "port for HTTP and gRPC clients with TLS")
	f.sentinel.register(s)
	s.IntVar(&f.httpPort, "http-port", 8080, "port for HTTP and gRPC clients; every node serves every key")
	s.IntVar(&f.peerPort, "peer-port", 7000, "port for other nodes and the coordinator")
	f.peers.register(s)
	s.StringVar(&f.backupCredentials, "backup-credentials", "",
		"directory with the credentials for the backup bucket, one file per key as in a mounted Secret; reloaded when they change "+
			"(default: from the environment, the pod's workload identity or the instance role)")
	s.BoolVar(&f.drill, "drill", false, "the data directory is a copy for a recovery drill: never write to the backup location, contact "+
		"a primary or standby, or connect to nodes without this flag")
	s.StringVar(&f.restoreCredentials, "restore-credentials", "",
		"directory with the credentials for the bucket that a new cluster is restored from")
	s.StringVar(&f.followCredentials, "follow-credentials", "",
		"directory with the credentials for the backup location of the primary that a standby follows (default: --backup-credentials)")
	s.StringVar(&f.followLogin, "follow-login", "", "directory with the files user, password and ca.crt for the HTTP port of that primary")
	s.BoolVar(&f.awaitRestore, "await-restore", false, "reply LOADING until the node has joined a cluster; for nodes started for a restore")
	s.BoolVar(&f.requireLogin, "require-login", false,
		"reject clients until the node has received the cluster's users; for new clusters that require authentication from the start")
	s.StringVar(&f.extraPasswordFile, "extra-password-file", "",
		"file with a further password of the default user, valid while the file exists; for a standby, whose users cannot be changed")
	s.BoolVar(&f.metricsLogin, "metrics-login", false, "require a password or token for /metrics, from a user who is allowed to run INFO")
	s.IntVar(&f.metricsPort, "metrics-port", 9090, "port for /metrics, /healthz and /readyz")
	sizeVar(s, &f.memoryLimit, "memory-limit", 0, "maximum memory for data, such as 6Gi; -1 means no limit (default: "+
		"75% of the container's or systemd unit's memory limit, if there is one)")
	s.BoolVar(&f.tiering, "tiering", false, "keep cold values on the volume, so that the data may exceed the memory limit")
	sizeVar(s, &f.tieringLimit, "tiering-limit", 0, "maximum size of the values on the volume, such as 100Gi (default: as much as the "+
		"volume has space for)")
	s.Var(&f.evictionPolicy, "maxmemory-policy", "which keys to evict when memory is full, such as allkeys-lfu; use the same value on all "+
		"nodes; can be changed with CONFIG SET maxmemory-policy")
	s.Var(&f.evictionDatabases, "maxmemory-policy-databases", "databases with an eviction policy of their own, such as 1=noeviction; use "+
		"the same value on all nodes; can be changed with CONFIG SET maxmemory-policy-databases")
	s.IntVar(&f.maxConnections, "max-connections", 10_000,
		"maximum number of Redis client connections; can be changed with CONFIG SET maxclients")
	sizeVar(s, &f.maxValueBytes, "max-value-bytes", command.MaxValueBytes,
		"maximum size of a Redis command argument, and therefore of a value; 1 MiB to 64 MiB")
	s.DurationVar(&f.idleTimeout, "idle-timeout", 0,
		"close Redis connections that are idle for this long, such as 5m; can be changed with CONFIG SET timeout (default: never)")
	s.BoolVar(&f.auditLogins, "audit-logins", false, "log successful logins as well as failed ones")
	s.BoolVar(&f.enableDebug, "enable-debug-command", false, "allow DEBUG ERROR, LOG, OBJECT, PROTOCOL, SLEEP and SPILL")
	s.BoolVar(&f.pprof, "pprof", false, "serve CPU, memory and lock profiles under /debug/pprof/ on the metrics port; "+
		"with authentication enabled, requires permission to run DEBUG")
	s.StringVar(&f.otlpEndpoint, "otlp-endpoint", "", "OTLP/HTTP collector for traces of HTTP and gRPC calls, "+
		"such as http://collector:4318 (default: OTEL_EXPORTER_OTLP_ENDPOINT; if unset, tracing is off)")
	sizeVar(s, &f.watchHistory, "watch-history", 256<<10, "memory per partition for recent changes, from which interrupted watches resume")
	// For tests that start many nodes: a new node first writes two segments, which are usually 64 MiB each.
	sizeVar(s, &f.logSegmentBytes, "log-segment-size", 0, "size of a log segment; 0 derives it from the size of the volume")
	s.Lookup("log-segment-size").Hidden = true
	s.DurationVar(&f.commandTimeout, "command-timeout", node.DefaultCallTimeout,
		"how long a command waits for its partition to have a leader; client timeouts should be longer than this")
	s.DurationVar(&f.drainTimeout, "drain-timeout", 20*time.Second,
		"how long to wait at shutdown for leadership transfer and for in-flight commands")
	s.IntVar(&f.checkFormat, "check-format", 0,
		"exit without starting a node: with status 0 if this version can join a cluster with that log format")
	s.StringVar(&f.logFormat, "log-format", "text", "log format: text or json")
	s.StringVar(&f.logLevel, "log-level", "",
		"log level: debug, info, warn or error (default: info; a standalone node omits per-partition events)")
}

// fromEnvironment sets the flags that were not given from RINGKV_<NAME>.
func fromEnvironment(s *pflag.FlagSet) error {
	var err error
	s.VisitAll(func(f *pflag.Flag) {
		name := variableOf(f)
		if v, ok := os.LookupEnv(name); ok && !f.Changed && err == nil {
			if e := s.Set(f.Name, v); e != nil {
				err = fmt.Errorf("environment variable %s: %w", name, explainFlag(e))
			}
		}
	})
	return err
}

// reexecEnv is the environment variable that marks the process that relaxTimers has re-executed.
const reexecEnv = "RINGKV_STARTED_AGAIN"

func variableOf(f *pflag.Flag) string {
	return "RINGKV_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
}

// unknownVariables returns the names in environ that look like settings, but set nothing. It returns nil outside Kubernetes, where a
// node inherits variables that are meant for other programs.
func unknownVariables(s *pflag.FlagSet, environ []string) (unknown []string) {
	if !slices.ContainsFunc(environ, func(v string) bool { return strings.HasPrefix(v, "KUBERNETES_SERVICE_HOST=") }) {
		return nil
	}
	// The last two are for kvctl in the same container.
	known := []string{initialPasswordVariable, reexecEnv, "RINGKV_USER", "RINGKV_PASSWORD"}
	s.VisitAll(func(f *pflag.Flag) { known = append(known, variableOf(f)) })
	for _, v := range environ {
		name, _, _ := strings.Cut(v, "=")
		if strings.HasPrefix(name, "RINGKV_") && !slices.Contains(known, name) {
			unknown = append(unknown, name)
		}
	}
	return unknown
}

// typeDescriptions describes the values that flags accept, by pflag type name.
var typeDescriptions = map[string]string{
	"int": "an integer", "int64": "an integer", "bool": "true or false", "duration": "a duration such as 500ms, 30s or 5m",
}

// redisFlags maps options of redis-server to their equivalents.
var redisFlags = map[string]string{"port": "resp-port", "maxmemory": "memory-limit", "maxclients": "max-connections"}

// explainFlag rewrites a pflag error so that it says how to fix the flag.
func explainFlag(err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		f := invalid.GetFlag()
		if typeDescriptions[f.Value.Type()] == "" {
			return fmt.Errorf("--%s %q: %w", f.Name, invalid.GetValue(), invalid.Unwrap())
		}
		return fmt.Errorf("--%s %q: must be %s", f.Name, invalid.GetValue(), typeDescriptions[f.Value.Type()])
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		if name := redisFlags[unknown.GetSpecifiedName()]; name != "" {
			return fmt.Errorf("%w; use --%s", err, name)
		}
		return fmt.Errorf("%w; see kvnode --help", err)
	}
	return err
}

// validate applies defaults and rejects invalid flags.
func (f *flags) validate() error {
	f.applyDefaults()
	if f.maxConnections < 1 {
		return fmt.Errorf("--max-connections is %d: use 1 or more", f.maxConnections)
	}
	if f.maxValueBytes < minMaxValueBytes || f.maxValueBytes > command.MaxValueBytes {
		return fmt.Errorf("--max-value-bytes is %d: use %d to %d", f.maxValueBytes, minMaxValueBytes, command.MaxValueBytes)
	}
	if f.tieringLimit < 0 || f.tieringLimit > 0 && !f.tiering {
		return fmt.Errorf("--tiering-limit is %d: use a positive size, together with --tiering", f.tieringLimit)
	}
	if f.idleTimeout < 0 {
		return fmt.Errorf("--idle-timeout is %s: use 0 or more", f.idleTimeout)
	}
	if f.commandTimeout <= 0 {
		return fmt.Errorf("--command-timeout is %s: use a positive duration, such as %s", f.commandTimeout, node.DefaultCallTimeout)
	}
	if f.logFormat != "text" && f.logFormat != "json" {
		return fmt.Errorf("--log-format is %q: use text or json", f.logFormat)
	}
	if _, err := f.level(); err != nil {
		return err
	}
	if f.watchHistory < 1 {
		return fmt.Errorf("--watch-history is %d: use 1 or more bytes", f.watchHistory)
	}
	if f.announceCluster != "" {
		if err := checkAnnounced("announce-cluster", f.announceCluster); err != nil {
			return err
		}
	}
	if f.announceOutside != "" {
		if err := checkAnnounced("announce-outside", withPort(f.announceOutside, 1)); err != nil {
			return err
		}
	}
	if (f.tls.Cert == "") != (f.tls.Key == "") || f.tls.ClientCA != "" && f.tls.Cert == "" {
		return errors.New("TLS requires both --tls-cert-file and --tls-key-file")
	}
	if err := f.sentinel.validate(f.tls.Cert != ""); err != nil {
		return err
	}
	if err := f.peers.validate(); err != nil {
		return err
	}
	if err := f.checkAdvertisedHost(); err != nil {
		return err
	}
	var err error
	if f.initialPassword, err = f.givenPassword(); err != nil {
		return err
	}
	if _, err := newCollector(f.otlpEndpoint, nil); err != nil {
		return err
	}
	for name, port := range map[string]int{"resp": f.respPort, "cluster": f.clusterPort, "http": f.httpPort, "peer": f.peerPort,
		"metrics": f.metricsPort,
		"outside": f.outsidePort, "resp-tls": f.respTLSPort, "cluster-tls": f.clusterTLSPort, "https": f.httpsPort, "sentinel": f.sentinel.port} {
		if port < 0 || port > math.MaxUint16 {
			return fmt.Errorf("--%s-port is %d: use a number from 0 to 65535 (0 picks a free port)", name, port)
		}
	}
	return nil
}

// applyDefaults sets the node's directory, addresses and name, and decides whether it bootstraps a cluster. By default
// only a node without --dir, --name, --advertise-host and --zone does. Those flags indicate a node that is meant to
// join a cluster, which it could no longer do after bootstrapping its own.
func (f *flags) applyDefaults() {
	standalone := f.dir == "" && f.name == "" && f.advertiseHost == "" && f.zone == ""
	if !f.singleSet() {
		f.single = standalone
	}
	f.isBoundForOthers = f.bind != "" && !tcp.IsLoopback(f.bind)
	if standalone && f.single {
		f.bind = cmp.Or(f.bind, "127.0.0.1")
	}
	f.dir = cmp.Or(f.dir, defaultDir)
	f.bind = cmp.Or(f.bind, "0.0.0.0")
	if f.closesPlainPorts() {
		f.plainBind = cmp.Or(f.plainBind, loopbackOr(f.bind))
	}
	f.plainBind = cmp.Or(f.plainBind, f.bind)
	f.protected.TrustsTLS = f.tls.ClientCA != ""
	f.advertiseHost = cmp.Or(f.advertiseHost, f.bind)
	if founder := newSingleNodeCluster(f.dir).founder(); founder != nil {
		f.name = cmp.Or(f.name, founder.Name) // a container's host name changes on every start
	}
	if f.name == "" && !f.single {
		f.name = hostName()
	}
	f.name = cmp.Or(f.name, singleName)
}

// hostName returns the host name as a node name that kvctl accepts, or "" if it is unknown.
func hostName() string {
	host, _ := os.Hostname() // the caller falls back to another name
	host = strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '-'
	}, strings.ToLower(host))
	return strings.Trim(host[:min(len(host), 42)], "-")
}

// checkAnnounced rejects an address that clients could not use. They receive it in MOVED errors and split it at the
// last colon.
func checkAnnounced(flag, address string) error {
	host, port, err := net.SplitHostPort(address)
	if err == nil && host != "" && !strings.ContainsAny(host, " \r\n\t,@") {
		if n, err := strconv.ParseUint(port, 10, 16); err == nil && n > 0 {
			return nil
		}
	}
	return fmt.Errorf("--%s is %q: use host:port, such as kv-0.example.com:6380", flag, address)
}

// withPort adds a port to an address that has none.
func withPort(address string, port int) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(strings.Trim(address, "[]"), strconv.Itoa(port))
}

func (f *flags) level() (slog.Level, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(cmp.Or(f.logLevel, "info"))); err != nil {
		return l, fmt.Errorf("--log-level is %q: use debug, info, warn or error", f.logLevel)
	}
	return l, nil
}

// logger returns a logger whose level is the higher of minLevel and --log-level.
func (f *flags) logger(minLevel slog.Level) *slog.Logger {
	level, _ := f.level() // already validated
	o := &slog.HandlerOptions{Level: max(level, minLevel)}
	out := &logWriter{out: os.Stderr}
	if f.logFormat == "json" {
		return slog.New(slog.NewJSONHandler(out, o))
	}
	return slog.New(slog.NewTextHandler(out, o))
}

// loggers returns the loggers for the program and for the node. The node logs per-partition events, which are noise to
// a standalone user, so there it logs only warnings by default.
func (f *flags) loggers() (program, nodeLogger *slog.Logger) {
	program = f.logger(slog.LevelDebug)
	if f.single && f.logLevel == "" {
		return program, f.logger(slog.LevelWarn)
	}
	return program, program
}
