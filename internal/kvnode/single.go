package kvnode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/passwordfile"
	"github.com/ringkv/ringkv/internal/tasks"
	"github.com/ringkv/ringkv/internal/tcp"
)

const (
	singleName = "n1" // default name of a node that bootstraps a cluster

	// bootstrapTimeout bounds the creation of a cluster, allowing for a slow disk.
	bootstrapTimeout = time.Minute

	formatPollInterval = 250 * time.Millisecond
)

// singleNodeCluster manages the coordinator record of a cluster that a node bootstrapped itself. The record is in the
// node's coordinator subdirectory, where kvctl coordinate --dir can take it over to add nodes.
type singleNodeCluster struct {
	dir   string
	store coordinator.Store
}

func newSingleNodeCluster(dir string) singleNodeCluster {
	dir = filepath.Join(dir, "coordinator")
	return singleNodeCluster{dir, coordinator.NewFileStore(filepath.Join(dir, "coordinator.json"))}
}

// founder returns the member that bootstrapped the cluster, or nil if the record is missing or unreadable.
func (s singleNodeCluster) founder() *cluster.Member {
	record, err := s.store.Load(context.Background())
	if err != nil || record.Map == nil || len(record.Map.Initial) == 0 || len(record.Map.Initial[0]) == 0 {
		return nil
	}
	return record.Map.Member(record.Map.Initial[0][0].Node)
}

// bootstrap creates a single-node cluster from a new node.
func (s singleNodeCluster) bootstrap(ctx context.Context, n *node.Node, name string, databases ring.Layout) error {
	if err := os.MkdirAll(s.dir, 0o755); err != nil {
		return fmt.Errorf("create the directory for the cluster record: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, bootstrapTimeout)
	defer cancel()
	if err := s.coordinate(ctx, n, name, databases); err != nil {
		return fmt.Errorf("create a single-node cluster: %w", err)
	}
	return nil
}

// maintain records the node's current addresses, and raises the log format after an upgrade. It stops once the cluster has other nodes
// or another coordinator.
func (s singleNodeCluster) maintain(ctx context.Context, n *node.Node, name string, logger *slog.Logger) {
	for {
		m, err := s.update(ctx, n, name, logger)
		if err != nil && ctx.Err() == nil && !errors.Is(err, errCoordinated) {
			logger.Warn("cannot update the cluster map", "error", err)
		}
		if err != nil || m == nil || m.Format() >= formats.Latest {
			return
		}
		switch saved, err := s.savedOptions(); {
		case err != nil:
			logger.Warn("the log format is not raised", "format", m.Format(), "error", err)
			return
		case saved.HoldFormat:
			logger.Info("the log format is held: run kvctl upgrade finalize when you no longer need to roll back", "format", m.Format())
			return
		}
		if awaitFormatAbove(ctx, n, m.Format()) != nil {
			return
		}
	}
}

// update runs the coordinator if the cluster still has only this node, and returns the new map. Otherwise it returns nil.
func (s singleNodeCluster) update(ctx context.Context, n *node.Node, name string, logger *slog.Logger) (*cluster.Map, error) {
	record, err := s.store.Load(ctx)
	if err != nil || record.Map == nil || len(record.Map.Members) != 1 || record.Map.Members[0].ID != n.ID() {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, bootstrapTimeout)
	defer cancel()
	if err := s.coordinate(ctx, n, name, record.Map.Databases); err != nil && ctx.Err() == nil { // a large replica may still be loading
		return nil, err
	}
	m, _ := n.Cluster()
	if m.Format() > record.Map.Format() {
		logger.Info("raised the log format: older versions can no longer read this data", "format", m.Format())
	}
	return m, nil
}

// awaitFormatAbove waits until the node knows that no standby depends on the given log format.
func awaitFormatAbove(ctx context.Context, n *node.Node, format int) error {
	for {
		if err := tasks.Sleep(ctx, formatPollInterval); err != nil {
			return err
		}
		if status, err := n.Status(ctx); err != nil || status.FormatLimit == 0 || status.FormatLimit > format {
			return err
		}
	}
}

// savedOptions is what kvctl coordinate has stored beside the record, as far as it applies while that is not running.
type savedOptions struct {
	HoldFormat bool `json:"holdFormat"`
	// Backups is as in package localcluster.
	Backups struct {
		Complete bool `json:"complete"`
	} `json:"backups"`
}

// savedOptions reads the options. If they are unreadable, the result asks for no change.
func (s singleNodeCluster) savedOptions() (o savedOptions, err error) {
	name := filepath.Join(s.dir, "cluster.json")
	content, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return o, nil
	}
	if err == nil {
		err = json.Unmarshal(content, &o)
	}
	if err != nil {
		o.HoldFormat, o.Backups.Complete = true, true
		return o, fmt.Errorf("find out from %s whether the log format is held: %w", name, err)
	}
	return o, nil
}

// initCluster bootstraps a cluster if the node is new and standalone. Any other new node waits for a coordinator. A
// node that has belonged to a cluster never bootstraps another.
func (f *flags) initCluster(ctx context.Context, n *node.Node, logger *slog.Logger) error {
	if f.awaitRestore {
		n.AwaitRestore()
	}
	if err := f.checkMembers(n.Map(), n.ID()); err != nil {
		return err
	}
	own := newSingleNodeCluster(f.dir)
	switch _, joined := n.Placement(); {
	case joined:
		if f.databases != ring.Spread && f.databases != n.Layout() {
			logger.Warn("--databases is ignored: it applies only to a new cluster", "databases", n.Layout())
		}
		go own.maintain(ctx, n, f.name, logger)
	case f.single:
		if err := f.generatePassword(); err != nil {
			return err
		}
		return own.bootstrap(ctx, n, f.name, f.databases)
	case f.databases != ring.Spread:
		return errors.New("--databases applies only to a single-node cluster: add --single-node, or pass it to kvctl coordinate")
	default:
		logger.Info("waiting for a coordinator to add this node to a cluster; to run standalone, start it with --single-node")
	}
	return nil
}

// printBanner prints a standalone node's data directory, an example command, how to add nodes, and the console's URL.
func (f *flags) printBanner(w io.Writer, n *node.Node, l *listeners) {
	own := newSingleNodeCluster(f.dir)
	if t, joined := n.Placement(); !joined || len(t.Map.Members) != 1 || own.founder() == nil {
		return
	}
	port := func(l net.Listener) int { return l.Addr().(*net.TCPAddr).Port }
	fmt.Fprintf(w, "Data:      %s\n", absolute(f.dir))
	host, certificate := "", ""
	if !tcp.IsThisMachine(f.plainBind) {
		host = " -h " + f.plainBind
	}
	if f.peers.files.Cert != "" {
		certificate = " --peer-cert-file operator.crt --peer-key-file operator.key --peer-ca-file " + absolute(f.peers.files.CA) +
			" --peer-name " + f.peers.name
	}
	fmt.Fprintf(w, "Try it:    %sredis-cli%s -p %d set apple 1\n", f.loginHint(n), host, port(l.resp))
	fmt.Fprintf(w, "Add nodes: kvctl coordinate --dir %[1]s --seeds %s=%s%s, then kvctl --dir %[1]s addnode\n",
		absolute(own.dir), f.name, net.JoinHostPort(f.localPeerHost(), strconv.Itoa(port(l.peer))), certificate)
	fmt.Fprintf(w, "Console:   http://localhost:%d\n", port(l.http))
}

// loginHint returns what precedes redis-cli in a command that logs in, or "" if no login is needed.
func (f *flags) loginHint(n *node.Node) string {
	if n.Users().Anonymous() != nil {
		return ""
	}
	file := absolute(f.generatedPasswordFile())
	password, _ := passwordfile.Read(file) // usually, there is none
	if _, ok := n.Users().Login(access.DefaultName, password); ok {
		return "REDISCLI_AUTH=$(cat " + file + ") "
	}
	return "REDISCLI_AUTH=PASSWORD "
}

// localPeerHost returns the host at which this machine reaches the peer port.
func (f *flags) localPeerHost() string {
	if ip, err := netip.ParseAddr(f.peerBind()); err == nil && !ip.IsUnspecified() {
		return f.peerBind()
	}
	return "127.0.0.1"
}

func absolute(dir string) string {
	if full, err := filepath.Abs(dir); err == nil {
		return full
	}
	return dir
}

// errCoordinated means that kvctl coordinate holds the record and will make any changes.
var errCoordinated = errors.New("another process is coordinating the cluster")

// coordinate runs an in-process coordinator until the cluster has converged.
func (s singleNodeCluster) coordinate(ctx context.Context, n *node.Node, name string, databases ring.Layout) error {
	lock, err := vfs.OS{}.Lock(filepath.Join(s.dir, "lock"))
	if err != nil {
		return fmt.Errorf("%w: %w", errCoordinated, err)
	}
	defer lock.Close()
	record, err := s.store.Load(ctx)
	if err != nil {
		return err
	}
	spec := coordinator.Spec{
		MemberSlots:       []coordinator.MemberSlot{{Name: name, Wanted: true}},
		ReplicationFactor: 1, Partitions: 1, Databases: databases, VirtualNodes: coordinator.DefaultVirtualNodes,
		Settings: cluster.DefaultSettings(),
	}
	saved, _ := s.savedOptions() // maintain reports the error
	spec.HoldFormat = saved.HoldFormat
	if m := record.Map; m != nil {
		spec.Partitions, spec.VirtualNodes, spec.Settings = m.Partitions, m.VirtualNodes, m.Settings
	}
	if !saved.Backups.Complete {
		spec.Settings.Backups = spec.Settings.Backups.WithDefaults()
	}
	c := coordinator.New(coordinator.Config{
		Store: s.store, Dial: func(coordinator.MemberSlot) cluster.Admin { return n },
		HeartbeatInterval: 20 * time.Millisecond, PassInterval: 20 * time.Millisecond,
	})
	c.SetSpec(spec)
	for {
		result, err := c.Tick(ctx)
		if err != nil || result.Converged {
			return err
		}
		var blocked []string
		for _, b := range result.Blocked {
			switch b.Reason {
			case coordinator.ReasonDataLost, coordinator.ReasonForeignData, coordinator.ReasonStaleRecord, coordinator.ReasonRecordUnreadable,
				coordinator.ReasonFormatTooOld:
				return errors.New(b.Message) // retrying cannot help
			}
			blocked = append(blocked, b.Message)
		}
		if err := tasks.Sleep(ctx, result.RequeueAfter); err != nil {
			return fmt.Errorf("%w: %s", err, strings.Join(blocked, "; "))
		}
	}
}
