package runcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/passwordfile"
	"github.com/ringkv/ringkv/internal/units"
)

// addressesFlag adds the -o flag that selects how a ready cluster prints its addresses.
func addressesFlag(cmd *cobra.Command) *cmdline.Enum {
	out := &cmdline.Enum{Allowed: []string{"text", "json"}}
	cmd.Flags().VarP(out, "output", "o", "output format for the addresses: text or json (default: text on a terminal, otherwise json)")
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(out.Allowed, cobra.ShellCompDirectiveNoFileComp)))
	return out
}

// readyLine is the line of JSON printed when a cluster is ready.
type readyLine struct {
	Ready     bool        `json:"ready"`
	Dir       string      `json:"dir"`
	ClusterID string      `json:"clusterID"`
	Nodes     []readyNode `json:"nodes"`
	// PasswordFile is the file with the default user's password, if the cluster requires one.
	PasswordFile string `json:"passwordFile,omitempty"`
}

// passwordFile returns the path of the cluster's password file, or "" if it has none.
func passwordFile(dir string) string {
	stored, err := target.NewLocal(dir).Login(context.Background())
	if err != nil || !stored.IsSet() {
		return ""
	}
	return passwordfile.In(dir)
}

type readyNode struct {
	Name string `json:"name"`
	localcluster.Addresses
	PID int `json:"pid"`
}

// printReady announces that the cluster is ready and prints its addresses. form is "text", "json", or empty for text on
// a terminal and JSON otherwise.
func printReady(w io.Writer, form, dir string, s *localcluster.Status) error {
	if form == "text" || (form == "" && display.IsTerminal(w)) {
		return printWelcome(w, dir, s)
	}
	line := readyLine{Ready: true, Dir: dir, ClusterID: s.ClusterID, PasswordFile: passwordFile(dir)}
	for _, n := range s.Nodes {
		line.Nodes = append(line.Nodes, readyNode{Name: n.Name, Addresses: n.Addresses, PID: n.PID})
	}
	return json.NewEncoder(w).Encode(line)
}

// printWelcome prints the node addresses and suggests commands to try.
func printWelcome(w io.Writer, dir string, s *localcluster.Status) error {
	fmt.Fprintf(w, "The cluster in %s is ready: %s, %s per partition.\n\n",
		dir, units.Plural(len(s.Nodes), "node"), units.Plural(s.ReplicationFactor, "replica"))
	t := new(display.Table)
	t.Add("NODE", "REDIS", "REDIS CLUSTER", "HTTP", "METRICS")
	for _, n := range s.Nodes {
		t.Add(n.Name, n.RESP, n.Cluster, n.HTTP, n.Metrics)
	}
	if err := t.Print(w, display.ColumnsOf(w)); err != nil {
		return err
	}
	program := os.Args[0]
	if dir != session.DefaultDir {
		program += " --dir " + dir
	}
	login := ""
	if file := passwordFile(dir); file != "" {
		login = "REDISCLI_AUTH=$(cat " + file + ") "
	}
	_, err := fmt.Fprintf(w, "\nTry it in another terminal:\n  %sredis-cli %s set apple 123\n  %s shell\n\nWeb console: http://%s\n\n"+
		"Ctrl-C stops the cluster and keeps its data.\n",
		login, redisCLIFlags(s.Nodes[0].RESP), program, s.Nodes[0].HTTP)
	return err
}

// redisCLIFlags returns the redis-cli flags for connecting to address.
func redisCLIFlags(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil || strings.HasPrefix(host, "127.") {
		return "-p " + port
	}
	return "-h " + host + " -p " + port
}
