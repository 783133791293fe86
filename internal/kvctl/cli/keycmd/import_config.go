package keycmd

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"regexp"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/redisconf"
	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/kvctl/redismanifest"
)

// validClusterName matches the names that the CRD of KVCluster accepts.
var validClusterName = regexp.MustCompile(`^[a-z]([-a-z0-9]{0,50}[a-z0-9])?$`)

// printEquivalentCluster implements import --config. It contacts no ringkv cluster.
func printEquivalentCluster(cmd *cobra.Command, s *session.Session, from string, files redisimport.TLSFiles) error {
	o := redismanifest.Options{Name: cmp.Or(s.Kube.Name, "imported"), Namespace: s.Kube.Namespace, Source: from}
	if !validClusterName.MatchString(o.Name) {
		return cmdline.Invalidf("--cluster %q: use at most 52 lower-case letters, digits and dashes, starting with a letter", o.Name)
	}
	config, err := ReadRedisConfig(cmd, from, files, true)
	if err != nil {
		return err
	}
	if u, err := url.Parse(from); err == nil && u.User != nil {
		o.Source = u.Scheme + "://USER:PASSWORD@" + u.Host
	}
	manifest := redismanifest.New(config, o)
	text, err := manifest.YAML()
	if err != nil {
		return err
	}
	if _, err := cmd.OutOrStdout().Write(text); err != nil {
		return err
	}
	if len(manifest.Tasks) > 0 { // repeated, because the comments are lost in a pipe to kubectl
		fmt.Fprintln(cmd.ErrOrStderr(), "To do:")
	}
	for _, task := range manifest.Tasks {
		fmt.Fprint(cmd.ErrOrStderr(), task)
	}
	return nil
}

// ReadRedisConfig reads a file or a running server. A file is a redis.conf if withSettings is set, and an ACL file otherwise.
func ReadRedisConfig(cmd *cobra.Command, from string, files redisimport.TLSFiles, withSettings bool) (*redisconf.Config, error) {
	readFile, readServer := redisconf.ReadACLFile, redisconf.ReadServerUsers
	if withSettings {
		readFile, readServer = redisconf.ReadFile, redisconf.ReadServer
	}
	if !IsServerURL(from) {
		return readFile(from, cmd.InOrStdin())
	}
	origin, err := redisimport.ParseOrigin(from, files)
	if err != nil {
		return nil, cmdline.Invalid(err)
	}
	conn, err := origin.Dial(cmd.Context())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(cmd.Context(), session.RedisTimeout)
	defer cancel()
	return readServer(ctx, conn, origin.String())
}
