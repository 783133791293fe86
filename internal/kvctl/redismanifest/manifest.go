// Package redismanifest translates the configuration of a Redis server into a KVCluster, its KVUsers and their Secrets.
package redismanifest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/kvctl/redisconf"
)

// Options name the KVCluster and its source.
type Options struct {
	Name      string
	Namespace string // optional
	// Source is the argument with which kvctl reads the configuration again. It must not contain a password.
	Source string
}

// Manifest is the translation of a configuration.
type Manifest struct {
	// Tasks are what remains to be done or checked by hand.
	Tasks []Note

	options Options
	config  *redisconf.Config
	spec    v1alpha1.KVClusterSpec
	secrets []any
	users   []any
	// carried says what has become of each setting that is not left out, by name.
	carried map[string]string
}

// New translates a configuration.
func New(c *redisconf.Config, o Options) *Manifest {
	m := &Manifest{options: o, config: c, spec: v1alpha1.KVClusterSpec{Nodes: 3}, carried: map[string]string{}}
	for _, warning := range c.Warnings {
		m.task(warning)
	}
	m.translateMemory()
	m.translateSync()
	m.translateFlags()
	m.translateTLS()
	m.translateDefaultUser()
	m.translateUsers()
	m.translateStoredSettings()
	m.checkProtections()
	return m
}

// YAML returns the objects, after comments that account for every setting. The Secrets come first, or the operator would generate them.
func (m *Manifest) YAML() ([]byte, error) {
	var out bytes.Buffer
	for line := range strings.Lines(m.report()) {
		fmt.Fprintln(&out, strings.TrimSpace("# "+line))
	}
	kvc := &v1alpha1.KVCluster{TypeMeta: kind("KVCluster"), ObjectMeta: m.named(m.options.Name), Spec: m.spec}
	for i, object := range slices.Concat(m.secrets, []any{kvc}, m.users) {
		encoded, err := json.Marshal(object)
		if err == nil {
			encoded, err = escape.YAML(encoded)
		}
		if err != nil {
			return nil, fmt.Errorf("encode the manifest: %w", err)
		}
		if i > 0 {
			out.WriteString("---\n")
		}
		out.Write(encoded)
	}
	return out.Bytes(), nil
}

func kind(name string) metav1.TypeMeta {
	return metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: name}
}

func (m *Manifest) named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: name, Namespace: m.options.Namespace}
}

func (m *Manifest) carry(to string, names ...string) {
	for _, name := range names {
		m.carried[name] = to
	}
}

func (m *Manifest) task(text string, commands ...string) {
	m.Tasks = append(m.Tasks, Note{text, commands})
}

// kubectl returns a shell command for the manifest's namespace.
func (m *Manifest) kubectl(verb string, args ...string) string {
	if m.options.Namespace != "" {
		args = slices.Concat([]string{"-n", m.options.Namespace}, args)
	}
	return "kubectl " + verb + " " + escape.ShellWords(args...)
}

// kvctl returns a shell command for the manifest's cluster.
func (m *Manifest) kvctl(args ...string) string {
	return m.kubectl("kv", slices.Concat([]string{"--cluster", m.options.Name}, args)...)
}
