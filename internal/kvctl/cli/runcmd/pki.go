package runcmd

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/pki"
)

func newPKICommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "pki",
		Short: "Create certificates for nodes that you start yourself",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newPKIInitCommand())
	return cmd
}

func newPKIInitCommand() *cobra.Command {
	var (
		name string
		days int
	)
	cmd := &cobra.Command{
		Use:   "init DIR",
		Short: "Create a CA and a certificate for each role",
		Long: `
Create a certificate authority (CA) and certificates for nodes, the coordinator and viewers.

The command writes ca.crt and ca.key to DIR, along with a certificate and key for each role: node, operator (the coordinator) and
viewer (read-only access to node status). Copy ca.crt and the two files for its role to each machine. Keep ca.key secret: anyone
who has it can issue certificates.

Run the command again to issue new certificates from the existing CA, then replace the files on each machine. No restart is
needed.`,
		Example: `  kvctl pki init pki --name demo.shop
  kvnode --peer-cert-file pki/node.crt --peer-key-file pki/node.key \
    --peer-ca-file pki/ca.crt --peer-name demo.shop`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if days < 1 {
				return cmdline.Invalidf("--days %d: must be at least 1", days)
			}
			now := time.Now()
			n, err := pki.Init(args[0], name, time.Duration(days)*24*time.Hour, now)
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "%s contains certificates for cluster %s, valid until %s\n",
				args[0], n, now.AddDate(0, 0, days).Format(time.DateOnly))
			return nil
		},
	}
	cmd.Flags().StringVar(&name, "name", "",
		"cluster name in the certificates, as CLUSTER.NAMESPACE (default: the name already used in DIR, or ringkv.local)")
	cmd.Flags().IntVar(&days, "days", 3650, "validity of the certificates in days, limited by the ten-year validity of the CA")
	return cmd
}
