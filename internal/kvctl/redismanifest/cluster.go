package redismanifest

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/commands/settings"
)

// The bounds of the generated sizes, in MiB.
const (
	minMemory = 128
	minVolume = 1024
	maxData   = 1 << 40 // prevents an overflow
)

// translateMemory sizes the nodes as docs/operate/size.md describes. Each of the three holds all the data.
func (m *Manifest) translateMemory() {
	limit, _ := settings.ParseBytes(m.config.Value("maxmemory")) // it has been validated
	switch policy := m.config.Value("maxmemory-policy"); {
	case policy == "noeviction":
	case limit == 0:
		m.task("Without maxmemory, the source evicts no keys, and neither does the KVCluster. To make it a cache, set " +
			"spec.eviction.policy to " + policy + ".")
		m.carry("no spec.eviction, because the source has no maxmemory", "maxmemory-policy")
	default:
		m.spec.Eviction = &v1alpha1.EvictionSpec{Policy: v1alpha1.EvictionPolicy(policy)}
		m.carry("spec.eviction.policy", "maxmemory-policy")
	}
	if m.config.Value("cluster-enabled") == "yes" {
		m.task("The source is one shard of a Redis Cluster. Size the KVCluster for all shards, and point cluster clients at port 6380.")
	}
	if limit == 0 {
		m.task("The source has no maxmemory. Set spec.resources.limits.memory to a third more than the data, and spec.storage.size to " +
			"three times the data; see ringkv's docs/operate/size.md.")
		return
	}
	data := min((limit-1)>>20+1, maxData)
	memory := corev1.ResourceList{corev1.ResourceMemory: mebibytes(max((data*4+2)/3, minMemory))}
	m.spec.Resources = corev1.ResourceRequirements{Requests: memory, Limits: memory}
	m.spec.Storage.Size = mebibytes(max(3*data, minVolume))
	m.carry("spec.resources, of whose memory the data can use three quarters, and spec.storage.size", "maxmemory")
}

func mebibytes(n int64) resource.Quantity { return *resource.NewQuantity(n<<20, resource.BinarySI) }

func (m *Manifest) translateSync() {
	m.spec.Sync = v1alpha1.SyncAlways
	m.carry("spec.sync: Always, which flushes the log before each reply, however often the source does", "appendfsync")
}

// translateFlags carries over the settings for which kvnode has a flag.
func (m *Manifest) translateFlags() {
	set := func(name, variable, value string) {
		if m.config.Value(name) != settings.Lookup(name).Default && value != "" {
			m.spec.Pod.Env = append(m.spec.Pod.Env, corev1.EnvVar{Name: variable, Value: value})
			m.carry("spec.pod.env", name)
		}
	}
	set("maxclients", "RINGKV_MAX_CONNECTIONS", m.config.Value("maxclients"))
	set("timeout", "RINGKV_IDLE_TIMEOUT", m.config.Value("timeout")+"s")
	levels := map[string]string{"debug": "debug", "verbose": "info", "warning": "warn", "nothing": "error"}
	set("loglevel", "RINGKV_LOG_LEVEL", levels[m.config.Value("loglevel")])
	if m.config.Value("enable-debug-command") == "yes" {
		set("enable-debug-command", "RINGKV_ENABLE_DEBUG_COMMAND", "true")
	}
	if n, _ := settings.ParseBytes(m.config.Value("proto-max-bulk-len")); n >= 1<<20 && n <= command.MaxValueBytes {
		set("proto-max-bulk-len", "RINGKV_MAX_VALUE_BYTES", strconv.FormatInt(n, 10))
	}
}

func (m *Manifest) translateTLS() {
	if m.config.Value("tls-port") == "0" {
		return
	}
	tls := &v1alpha1.TLSSpec{SecretName: m.options.Name + "-tls", Plain: v1alpha1.PlainAllowed}
	m.spec.TLS = tls
	m.carry("spec.tls", "tls-port", "tls-cert-file", "tls-key-file", "tls-ca-cert-file", "tls-auth-clients")
	if m.config.Value("port") == "0" {
		tls.Plain = v1alpha1.PlainRefused
		m.carry("spec.tls", "port")
	} else {
		m.task("Like the source, the KVCluster also serves clients without TLS or certificates. When all clients use TLS, set " +
			"spec.tls.plain to Refused.")
	}
	switch m.config.Value("tls-auth-clients") {
	case "yes":
		tls.ClientAuth = v1alpha1.ClientAuthRequire
	case "optional":
		m.task("Client certificates cannot be optional, so they are not checked. To require them, set spec.tls.clientAuth to Require.")
	}
	file := func(key, name string) string { return "--from-file=" + key + "=" + cmp.Or(m.config.Value(name), key) }
	args := []string{tls.SecretName, file("tls.crt", "tls-cert-file"), file("tls.key", "tls-key-file")}
	if tls.ClientAuth != "" || m.config.Value("tls-ca-cert-file") != "" {
		args = append(args, file("ca.crt", "tls-ca-cert-file"))
	}
	m.task("Point TLS clients at port 6389. Store a certificate that is valid for the new host name, or set spec.tls.generate:",
		m.kubectl("create secret generic", args...))
}

// protections are the settings that restrict a server in a way that a KVCluster has no field for.
var protections = []string{"tls-protocols", "tls-ciphers", "tls-ciphersuites", "hide-user-data-from-log"}

// checkProtections adds a task for each protection that the source has, so that it is not overlooked among the other comments.
func (m *Manifest) checkProtections() {
	for _, e := range m.config.Entries {
		if slices.Contains(protections, e.Name) && e.Value != e.Default {
			m.task(e.Name + " is not carried over: " + e.Reason + ".")
		}
	}
}

// translateStoredSettings adds a command for the remaining settings that the cluster stores with its data.
func (m *Manifest) translateStoredSettings() {
	var args []string
	for _, e := range m.config.Entries {
		if e.Treatment != settings.Cluster || m.carried[e.Name] != "" || e.Value == e.Default {
			continue
		}
		if e.Name == notify.Setting {
			e.Value = m.supportedEvents(e.Value)
		}
		args = append(args, e.Name, e.Value)
		m.carry("the CONFIG SET command above", e.Name)
	}
	if len(args) > 0 {
		m.task("When the cluster is ready, run this command once. The cluster stores these settings with its data:",
			m.kvctl(append([]string{"redis", "CONFIG", "SET"}, args...)...))
	}
}

func (m *Manifest) supportedEvents(classes string) (supported string) {
	var others []string
	for class := range strings.SplitSeq(classes, "") {
		if _, ok := notify.Parse(class); ok {
			supported += class
		} else {
			others = append(others, class)
		}
	}
	if len(others) > 0 {
		m.task("Check that no application needs these classes of keyspace events, which ringkv lacks: " + strings.Join(others, ", ") + ".")
	}
	return supported
}
