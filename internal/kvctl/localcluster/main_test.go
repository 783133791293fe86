package localcluster

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

// TestMain makes the test binary act as kvnode if fakeNode is set in the environment, so that the supervisor is tested
// with real processes.
const fakeNode = "RINGKV_TEST_FAKE_NODE"

func TestMain(m *testing.M) {
	switch os.Getenv(fakeNode) {
	case "":
		os.Exit(m.Run())
	case "polite":
		stop := make(chan os.Signal, 1)
		signal.Notify(stop, syscall.SIGTERM)
		fmt.Println("started", os.Args[1:])
		serveFake()
		<-stop
		fmt.Println("stopped")
	case "stubborn":
		signal.Ignore(syscall.SIGTERM)
		fmt.Println("started")
		time.Sleep(time.Hour) // the runtime would end an empty select as a deadlock
	case "broken":
		fmt.Println("cannot work like this")
		os.Exit(3)
	}
}

// serveFake serves the admin API and health checks on the ports given on the command line, if any.
func serveFake() {
	flags := flag.NewFlagSet("kvnode", flag.ExitOnError)
	flags.String("dir", "", "")
	flags.String("zone", "", "")
	flags.String("bind", "", "")
	flags.String("drain-timeout", "", "")
	flags.String("resp-port", "", "")
	flags.String("http-port", "", "")
	flags.String("cluster-port", "", "")
	name := flags.String("name", "", "")
	peer := flags.String("peer-port", "", "")
	metrics := flags.String("metrics-port", "", "")
	if err := flags.Parse(os.Args[1:]); err != nil || *peer == "" {
		return
	}
	serve := func(port string, handler http.Handler) {
		fmt.Println(http.ListenAndServe("127.0.0.1:"+port, handler)) // ends with the process
	}
	mux := http.NewServeMux()
	mux.Handle("/admin/", admin.NewHandler(fakeAdmin{name: *name}))
	mux.Handle("/admin/backups/", admin.NewBackupHandler(fakeBackups{}))
	go serve(*peer, mux)
	go serve(*metrics, httpapi.NewHealthHandler(fakeHealth{}, nil))
}

// fakeAdmin reports one replica of partition 0 with 7 keys; n1 leads it.
type fakeAdmin struct {
	cluster.Admin
	name string
}

func (f fakeAdmin) Status(context.Context) (*cluster.NodeStatus, error) {
	role := cluster.RoleFollower
	if f.name == "n1" {
		role = cluster.RoleLeader
	}
	return &cluster.NodeStatus{
		Node: cluster.NodeID("id-of-" + f.name), Name: f.name, ClusterID: "c1", LogBytes: 100,
		Replicas: []cluster.ReplicaStatus{{Partition: 0, ID: 1, Role: role, Term: 3, Keys: 7, Bytes: 70}},
	}, nil
}

// fakeBackups has one backup, called nightly.
type fakeBackups struct{ cluster.BackupAdmin }

func (fakeBackups) FindBackup(_ context.Context, r cluster.RestoreRequest) (*cluster.FoundBackup, error) {
	if r.IfExists {
		return &cluster.FoundBackup{None: true}, nil
	}
	if r.Backup != "nightly" {
		return nil, &cluster.BackupProblem{Reason: cluster.BackupNotFound, Message: "there is no backup " + r.Backup}
	}
	backup := cluster.Backup{Taken: cluster.MillisOf(time.Date(2026, 12, 20, 3, 0, 0, 0, time.UTC))}
	return &cluster.FoundBackup{Restore: cluster.Restore{Location: r.Location, Backup: "c0/nightly", Until: r.At}, Backup: backup}, nil
}

type fakeHealth struct{}

func (fakeHealth) Healthy() bool         { return true }
func (fakeHealth) Ready() (bool, string) { return true, "" }
