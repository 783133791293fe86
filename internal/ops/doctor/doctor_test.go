package doctor

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

func TestHealthyClusterHasNoFindings(t *testing.T) {
	require.Empty(t, Examine(targettest.Observe(3, 16, 3), "kvctl"))
}

func TestALargeSharedDiskWithEnoughSpaceIsHealthy(t *testing.T) {
	o := targettest.Observe(3, 16, 3)
	s := o.Nodes[0].Status
	s.DiskFree, s.DiskTotal, s.DiskData, s.DiskDataLimit = 25<<30, 500<<30, 5<<20, 11<<30
	require.Empty(t, Examine(o, "kvctl"))
}

func TestWrongClockOfASingleNodeIsAProblem(t *testing.T) {
	o := targettest.Observe(1, 1, 1)
	o.Nodes[0].Status.Clock.Now = cluster.MillisOf(o.At.Add(-30 * time.Second))
	require.True(t, health.Healthy(Examine(o, "kvctl")))
	o.Nodes[0].Status.Clock.Now = cluster.MillisOf(o.At.Add(-time.Hour))
	findings := Examine(o, "kvctl")
	require.False(t, health.Healthy(findings))
	require.Contains(t, findings[0].Message, "but this machine has")
}

// reported returns the problems in the lines of a coordinator's status.
func reported(lines ...string) (findings []health.Finding) {
	for _, line := range lines {
		findings = append(findings, health.FromLine(line))
	}
	return findings
}

// report returns all the text of the findings.
func report(findings []health.Finding) (text string) {
	for _, f := range findings {
		text += f.Message + "\n" + f.Advice + "\n"
	}
	return text
}

func onAllNodes(change func(*cluster.NodeStatus)) func(*target.Observation) {
	return func(o *target.Observation) {
		for _, n := range o.Nodes {
			change(n.Status)
		}
	}
}

func TestExamineFindings(t *testing.T) {
	for name, test := range map[string]struct {
		inject  func(o *target.Observation)
		healthy bool
		want    []string // in order
	}{
		"a node is down": {
			inject: func(o *target.Observation) { targettest.SetDown(o, "n2"); targettest.ElectLeaders(o) },
			want: []string{"node n2 is down: dial tcp n2:7000: connect: connection refused",
				"fewer than 3 healthy replicas for partitions 0, 1, 2, 3, 4 and 11 more"},
		},
		"all nodes disagree with this machine's clock": {
			inject: func(o *target.Observation) {
				for _, n := range o.Nodes {
					n.Status.Clock.Now = cluster.MillisOf(o.At.Add(time.Hour))
				}
			},
			healthy: true, want: []string{"node n1 has the time"},
		},
		"two followers cannot reach each other": {
			inject: func(o *target.Observation) {
				o.Nodes[1].Status.Unreachable = []cluster.UnreachablePeer{{Node: o.Nodes[2].Status.Node, Error: "dial tcp n3:7000: i/o timeout"}}
			},
			want: []string{"may cost the quorum: n2 and n3; n2 reports: dial tcp n3:7000: i/o timeout"},
		},
		"the bucket ignores conditions": {
			inject: onAllNodes(func(s *cluster.NodeStatus) {
				s.Standby = &cluster.StandbyStatus{Role: cluster.Standby, Timeline: 1, LacksConditionalWrites: true}
			}),
			healthy: true, want: []string{"two standbys could be promoted at the same moment"},
		},
		"a copy has taken over": {
			inject: onAllNodes(func(s *cluster.NodeStatus) {
				s.Origin = &cluster.OriginStatus{Hold: &cluster.BackupProblem{Reason: cluster.BackupReplaced, Message: "by a copy"}}
			}),
			want: []string{"Replaced: by a copy"},
		},
		"election in progress": {
			inject: func(o *target.Observation) {
				for _, n := range o.Nodes {
					if r := targettest.Replica(o, n.Name, 7); r.Role == cluster.RoleLeader {
						r.Role, r.Progress = cluster.RoleCandidate, nil
					}
				}
			},
			want: []string{"1 partition without a leader, although a majority of replicas is up: partition 7"},
		},
		"quorum lost": {
			inject: func(o *target.Observation) { targettest.SetDown(o, "n2"); targettest.SetDown(o, "n3") },
			want: []string{"node n2 is down", "node n3 is down", "unavailable for reads and writes, because a majority of replicas is down",
				"only one healthy replica is left"},
		},
		"a replica is damaged": {
			inject: func(o *target.Observation) {
				r := targettest.Replica(o, "n1", 5)
				r.State, r.Reason, r.Role, r.Progress = cluster.ReplicaQuarantined, "segment 4 offset 96: checksum", "", nil
				targettest.ElectLeaders(o)
				o.Nodes[0].Status.Problems = []string{r.QuarantineProblem()}
			},
			want: []string{"the replica of partition 5 on n1 is damaged: segment 4 offset 96: checksum",
				"fewer than 3 healthy replicas for partition 5"},
		},
		"a disk is almost full": {
			inject: func(o *target.Observation) { s := o.Nodes[1].Status; s.DiskFree, s.DiskData = 5<<30, 2<<30 },
			want:   []string{"the disk of n2 is almost full: 5.0 GiB of 100.0 GiB free"},
		},
		"a small volume is almost full of other files": {
			inject: func(o *target.Observation) { s := o.Nodes[1].Status; s.DiskFree, s.DiskTotal = 700<<20, 8<<30 },
			want:   []string{"the disk of n2 is almost full"},
		},
		"the next snapshot barely fits": {
			inject: func(o *target.Observation) { s := o.Nodes[1].Status; s.DiskData, s.DiskDataLimit = 40<<30, 45<<30 },
			want:   []string{"the disk of n2 holds 40.0 GiB of data, and has snapshot space for 45.0 GiB"},
		},
		"a disk is filling up": {
			healthy: true,
			inject:  func(o *target.Observation) { s := o.Nodes[1].Status; s.DiskFree, s.DiskData = 12<<30, 20<<30 },
			want:    []string{"the disk of n2 is filling up: 12.0 GiB of 100.0 GiB free"},
		},
		"the last backup is old": {
			healthy: true,
			inject: func(o *target.Observation) {
				o.Backups = &targettest.NewBackups().Status
				o.At = o.At.Add(10 * 24 * time.Hour)
			},
			want: []string{"are not in any backup", "no backup has been verified since"},
		},
		"the location has no backup, and gets none": {
			inject: func(o *target.Observation) {
				o.Backups = &targettest.NewBackups().Status
				o.Backups.Backups, o.Backups.Next = nil, 0
			},
			want: []string{"file:///backups has no backup of this cluster, and none is scheduled"},
		},
		"the first backup is running": {
			healthy: true,
			inject: func(o *target.Observation) {
				o.Backups = &targettest.NewBackups().Status
				o.Backups.Backups, o.Backups.Running = []cluster.Backup{{Name: "first", Incomplete: true}}, &cluster.BackupProgress{Name: "first"}
			},
			want: []string{"has no backup of this cluster until the first one is complete"},
		},
		"the log between two backups has a gap": {
			healthy: true,
			inject: func(o *target.Observation) {
				o.Backups = &targettest.NewBackups().Status
				o.Backups.Backups[2].LogDamage = "the archived log has a gap"
			},
			want: []string{"cannot be restored: the archived log has a gap"},
		},
		"an eviction policy without a memory limit": {
			healthy: true,
			inject: func(o *target.Observation) {
				o.Nodes[0].Status.HasEvictionPolicy, o.Nodes[0].Status.MemoryLimit = true, 0
			},
			want: []string{"n1 has an eviction policy but no memory limit"},
		},
		"memory is almost full": {
			inject: func(o *target.Observation) { o.Nodes[0].Status.MemoryUsed = 900 << 20 },
			want:   []string{"n1 uses 900.0 MiB of its 1.0 GiB memory limit"},
		},
		"a node reports a problem": {
			inject: func(o *target.Observation) { o.Nodes[2].Status.Problems = []string{"it has a cold"} },
			want:   []string{"node n3: it has a cold"},
		},
		"a disk is full": {
			inject: func(o *target.Observation) {
				o.Nodes[2].Status.Problems = []string{cluster.DiskFullPrefix + ": writes are refused"}
				o.Nodes[2].Status.DiskFree = 5 << 30
			},
			want: []string{"node n3: the volume is almost full: writes are refused"},
		},
		"the value files are full, and therefore the memory": {
			inject: func(o *target.Observation) {
				for _, n := range o.Nodes[:2] {
					n.Status.MemoryUsed = n.Status.MemoryLimit
					n.Status.Tier = &cluster.TierStatus{Enabled: true, Full: true, ColdBytes: 9 << 30, FileBytes: 9 << 30, FileLimit: 9 << 30}
				}
				o.Nodes[0].Status.Problems = []string{cluster.DiskFullPrefix + ": writes are refused"}
			},
			want: []string{"DISKFULL, because the volume of n1, n2 has no space for more cold values", "node n1: the volume is almost full"},
		},
		"the value files are almost full": {
			inject: func(o *target.Observation) {
				o.Nodes[1].Status.Tier = &cluster.TierStatus{Enabled: true, ColdBytes: 9 << 30, FileBytes: 9 << 30, FileLimit: 10 << 30}
			},
			want: []string{"the disk of n2 holds 9.0 GiB of cold values"},
		},
		"the coordinator is blocked": {
			inject: func(o *target.Observation) { o.Blocked = reported("TooFewNodes: ask for more") },
			want:   []string{"TooFewNodes: ask for more"},
		},
		"the record is outdated": {
			inject: func(o *target.Observation) { o.Nodes[0].Status.Revision = 9 },
			want:   []string{"node n1 has map revision 9, but the cluster record has only revision 1"},
		},
		"a node of another cluster": {
			inject: func(o *target.Observation) { o.Nodes[0].Status.ClusterID = "c2" },
			want:   []string{"node n1 belongs to another cluster: c2"},
		},
		"a replica lags far behind": {
			inject: func(o *target.Observation) {
				for _, n := range o.Nodes {
					if r := targettest.Replica(o, n.Name, 0); r.Role == cluster.RoleLeader {
						r.LastIndex = 50_500
						r.Progress[0].Match, r.Progress[1].Match = 50_500, 50_500
					}
				}
			},
			want: []string{"lag by up to 50,000 log entries"},
		},
		"warnings are not problems": {
			healthy: true,
			inject: func(o *target.Observation) {
				*o = *targettest.Observe(3, 16, 1)
				o.Nodes[0].Restarts, o.Nodes[0].LastExit = 4, "exit status 2"
				o.Nodes[1].Status.Version = "v2"
				o.Progress = target.Progress{MovesDone: 1, MovesTotal: 3}
			},
			want: []string{
				"rebalancing: 1 of 3 replicas moved", "node n1 has restarted 4 times; last exit: exit status 2",
				"the replication factor is 1", "nodes run different versions: v1, v2",
			},
		},
		"the operator is down": {
			inject: func(o *target.Observation) { o.Stale = "the operator has not answered for 2 minutes" },
			want:   []string{"the operator has not answered for 2 minutes: changes are not applied"},
		},
		"the operator has several problems, of which one is visible from here": {
			inject: func(o *target.Observation) {
				o.Nodes[2].Status.Problems = []string{"it has a cold"}
				o.Blocked = reported("DataLost: all is gone; NotOurs: is no reason here", "NodeProblems: n3", "StorageRefused: cannot grow")
			},
			want: []string{"DataLost: all is gone; NotOurs: is no reason here", "StorageRefused: cannot grow", "node n3: it has a cold"},
		},
		"the operator is down, and has left a report": {
			inject: func(o *target.Observation) { o.Stale, o.Blocked = "the operator is away", reported("NodesDown: n2") },
			want:   []string{"the operator is away", "NodesDown: n2"},
		},
		"a newer operator has a reason that is unknown here": {
			inject: func(o *target.Observation) { o.Blocked = []health.Finding{health.Problemf("Haunted", "n2")} },
			want:   []string{"Haunted: n2"},
		},
		"the rebuild of the record waits": {
			inject: func(o *target.Observation) {
				o.Record, o.RecordErr = nil, errors.New("not found")
				o.Blocked = reported("RecordUnreadable: waiting for n2")
			},
			want: []string{"RecordUnreadable: waiting for n2", "the cluster record cannot be read"},
		},
		"memory is full": {
			inject: func(o *target.Observation) {
				o.Nodes[0].Status.MemoryUsed = o.Nodes[0].Status.MemoryLimit
				o.Blocked = reported("WritesRejected: n1")
			},
			want: []string{"writes fail with OOM, because the memory limit is reached on n1"},
		},
		"a drain that cannot finish": {
			inject: func(o *target.Observation) {
				for i, claim := range []string{"data-n1", "data-n2"} {
					o.Nodes[i].Volume = &target.Volume{Claim: claim, Machine: "worker2", Cordoned: true}
				}
				targettest.SetDown(o, "n2")
				targettest.ElectLeaders(o)
			},
			want: []string{"node n2 is down", "machine worker2 cannot be drained: the volumes of n1 (data-n1), n2 (data-n2) are local to it",
				"fewer than 3 healthy replicas"},
		},
		"a stopped cluster is healthy": {
			healthy: true,
			inject: func(o *target.Observation) {
				for _, n := range []string{"n1", "n2", "n3"} {
					targettest.SetDown(o, n)
				}
				o.Stopped = true
			},
			want: []string{"the cluster is stopped"},
		},
		"a new cluster waits for a volume": {
			inject: func(o *target.Observation) {
				for i := range o.Nodes {
					targettest.SetDown(o, o.Nodes[i].Name)
				}
				o.Nodes[0].Volume, o.Record = &target.Volume{Claim: "data-n1", Unbound: true}, nil
				o.Blocked = reported("Starting: the cluster is made when all of its nodes answer")
			},
			want: []string{"node n1 is down", "node n2 is down", "node n3 is down", "Starting: the cluster is made when all of its nodes answer"},
		},
		"authentication is off on nodes of 0.5.0": {
			healthy: true,
			inject:  onAllNodes(func(s *cluster.NodeStatus) { s.UsersRevision, s.AccessMode = 0, "" }),
			want:    []string{"authentication is disabled"},
		},
		"logins are optional": {
			healthy: true,
			inject:  onAllNodes(func(s *cluster.NodeStatus) { s.AccessMode = cluster.AccessOptional }),
			want:    []string{"authentication is disabled"},
		},
		"protected mode refuses other machines": {
			healthy: true,
			inject:  onAllNodes(func(s *cluster.NodeStatus) { s.AccessMode, s.ProtectedMode = cluster.AccessOpen, true }),
			want:    []string{"protected mode refuses clients on other machines"},
		},
		"a peer port defeats the password": {
			inject: func(o *target.Observation) { o.Nodes[1].Status.PeerTLS.Required = false },
			want:   []string{"the peer port of n2 requires no certificate"},
		},
		"everything is open on purpose": {
			healthy: true,
			inject:  onAllNodes(func(s *cluster.NodeStatus) { s.AccessMode, s.PeerTLS.Required = cluster.AccessOpen, false }),
			want:    []string{"authentication is disabled", "the peer port of n1, n2, n3 requires no certificate"},
		},
		"plaintext ports bypass client certificates": {
			healthy: true,
			inject: func(o *target.Observation) {
				o.Unprotected.Reason, o.Unprotected.Message = "PlainPortsOpen", "the plaintext ports serve clients"
			},
			want: []string{"the plaintext ports serve clients"},
		},
		"the peer port listens on loopback": {
			healthy: true,
			inject:  onAllNodes(func(s *cluster.NodeStatus) { s.HasLocalPeerPort, s.PeerTLS.Required = true, false }),
		},
		"all clients are locked out": {
			inject: func(o *target.Observation) { o.Nodes[1].Status.Lockout = cluster.NoLogin },
			want:   []string{"no client can log in"},
		},
		"there is no administrator": {
			healthy: true,
			inject:  func(o *target.Observation) { o.Nodes[1].Status.Lockout = cluster.NoAdministrator },
			want:    []string{"no client can manage users"},
		},
		"authentication was turned off": {
			healthy: true,
			inject:  onAllNodes(func(s *cluster.NodeStatus) { s.AccessMode = cluster.AccessOpen }),
			want:    []string{"authentication is disabled"},
		},
		"reachable on loopback only": {
			healthy: true,
			inject:  onAllNodes(func(s *cluster.NodeStatus) { s.RESPAddress, s.AccessMode = "127.0.0.1:7000", cluster.AccessOpen }),
		},
		"passwords are sent in plaintext": {
			healthy: true,
			inject: func(o *target.Observation) {
				for i := range o.Nodes {
					o.Nodes[i].Status.ClusterTLSAddress = ""
				}
			},
			want: []string{"passwords and data cross the network in plaintext"},
		},
		"a node has an outdated user list": {
			inject: func(o *target.Observation) { o.Nodes[1].Status.UsersRevision = 7 },
			want:   []string{"node n1 has an outdated user list (revision 1 instead of 7)", "node n3 has an outdated user list"},
		},
		"a certificate expires": {
			inject: func(o *target.Observation) {
				o.Nodes[0].Status.PeerTLS.Expires = cluster.MillisOf(o.At.Add(29 * 24 * time.Hour))
				o.Nodes[1].Status.PeerTLS.Expires = cluster.MillisOf(o.At.Add(31 * 24 * time.Hour))
			},
			want: []string{"the peer certificate of node n1 expires at 2026-01-31T03:04:05Z"},
		},
		"all replicas in one zone": {
			healthy: true,
			inject: func(o *target.Observation) {
				*o = *targettest.Observe(4, 16, 3)
				o.Nodes[0].Zone, o.Nodes[1].Zone, o.Nodes[2].Zone, o.Nodes[3].Zone = "a", "a", "a", "b"
			},
			want: []string{"the zones have different numbers of nodes (3 in a, 1 in b)", "all replicas are in one zone for ",
				"would be unavailable if zone a failed"},
		},
		"all nodes in one zone": {
			healthy: true,
			inject:  func(o *target.Observation) { o.Nodes[0].Zone, o.Nodes[1].Zone, o.Nodes[2].Zone = "a", "a", "a" },
			want:    []string{"all nodes are in zone a"},
		},
		"two replicas on one machine": {
			healthy: true,
			inject: func(o *target.Observation) {
				o.Nodes[0].Machine, o.Nodes[1].Machine, o.Nodes[2].Machine = "m1", "m1", "m2"
			},
			want: []string{"16 partitions would be unavailable if machine m1 failed"},
		},
		"two replicas on one machine, although there are others": {
			inject: func(o *target.Observation) {
				o.Nodes[0].Machine, o.Nodes[1].Machine = "m1", "m1"
				o.Blocked = reported("ReplicasColocated: machine m1")
			},
			want: []string{"ReplicasColocated: machine m1"},
		},
		"a short-lived certificate": {
			healthy: true,
			inject: func(o *target.Observation) {
				s := &o.Nodes[0].Status.PeerTLS
				s.Expires, s.RenewBy = cluster.MillisOf(o.At.Add(12*time.Hour)), cluster.MillisOf(o.At.Add(9*time.Hour))
			},
		},
		"an upgrade is not finalized": {
			healthy: true,
			inject: func(o *target.Observation) {
				o.Desired.HoldFormat, o.Record.Map.BatchFormat = true, 7
				for _, n := range o.Nodes {
					n.Status.BatchFormat = 8
				}
			},
			want: []string{"the upgrade is not finalized: the cluster still writes log format 7"},
		},
		"only kvctl cannot reach the nodes": {
			inject: func(o *target.Observation) {
				targettest.NewMaintainer(o, 3, true)
				for _, n := range o.Nodes {
					targettest.SetDown(o, n.Name)
				}
				o.Available = true
			},
			want: []string{"cannot reach 3 of 3 nodes from here"},
		},
		"only kvctl cannot reach a majority": {
			inject: func(o *target.Observation) {
				targettest.NewMaintainer(o, 3, true)
				for _, n := range o.Nodes[1:] {
					targettest.SetDown(o, n.Name)
				}
				o.Available = true
			},
			want: []string{"cannot reach 2 of 3 nodes from here"},
		},
		"reconciliation is paused": {
			healthy: true,
			inject:  func(o *target.Observation) { o.Paused = true },
			want:    []string{"spec.paused is set"},
		},
		"a pause prevents a repair": {
			inject: func(o *target.Observation) { o.Paused = true; targettest.SetDown(o, "n2"); targettest.ElectLeaders(o) },
			want:   []string{"spec.paused is set", "node n2 is down", "fewer than 3 healthy replicas"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := targettest.Observe(3, 16, 3)
			test.inject(o)
			findings := Examine(o, "kvctl")
			require.Equal(t, test.healthy, health.Healthy(findings))
			require.Len(t, findings, len(test.want), report(findings))
			for i, want := range test.want {
				require.Contains(t, findings[i].Message, want)
				if i > 0 {
					require.False(t, findings[i].Problem && !findings[i-1].Problem, "problems come first")
				}
			}
		})
	}
}

func TestAdviceExpandsCommands(t *testing.T) {
	for _, test := range []struct{ program, object, blocked, want string }{
		{"kubectl kv -n shop ", "kvcluster/demo", "StorageRefused: x",
			"revert spec.storage, or use another StorageClass: kubectl -n shop edit kvcluster/demo"},
		{"kubectl kv -n shop ", "kvcluster/demo", "Paused: x",
			"resume rebalancing: kubectl -n shop patch kvcluster/demo --type merge -p '{\"spec\":{\"rebalance\":{\"paused\":false}}}'"},
		{"kvctl --dir x ", "", "NotEnoughRoom: x", "run more nodes: kvctl --dir x addnode; or give them larger volumes or more memory"},
		{"", "", "NotEnoughRoom: x", "run more nodes: addnode; or give them larger volumes or more memory"},
		{"kvctl ", "", "Unavailable: x", health.Commands{}.Advice(health.Electing)},
		{"kvctl ", "", "FormatTooOld: x",
			"upgrade in two steps, or stop and start; see ringkv's docs/operate/versions.md#upgrade-from-an-older-release"},
	} {
		o := targettest.Observe(3, 16, 3)
		o.Namespace, o.Object = "shop", test.object
		o.Blocked = reported(test.blocked)
		require.Equal(t, test.want, Examine(o, test.program)[0].Advice)
	}
}

func TestAdviceNamesDeadMachine(t *testing.T) {
	for local, want := range map[bool]string{true: "kubectl kv emptymachine m2",
		false: "kubectl taint node m2 node.kubernetes.io/out-of-service"} {
		o := targettest.NewMaintainer(targettest.Observe(3, 16, 3), 3, local).Observation
		targettest.SetDown(o, "n2")
		o.Node("n2").MachineDown = true
		require.Regexp(t, "^its machine m2 is not ready.*"+want, Examine(o, "kubectl kv ")[0].Advice)
	}
}

func TestAdviceForADownNodeFollowsItsCause(t *testing.T) {
	for want, inject := range map[string]func(*target.Node){
		"kubectl -n shop describe pod n2; if its volume is lost: kv replacevolume n2": func(*target.Node) {},
		"kubectl -n shop logs n2 --previous":                                          func(n *target.Node) { n.LastExit = "exit status 2" },
		"kubectl -n shop describe pvc data-n2":                                        func(n *target.Node) { n.Volume.Unbound = true },
		"kubectl uncordon m2; if that machine is not coming back: kv emptymachine m2": func(n *target.Node) { n.Volume.Cordoned = true },
		"to do it now: kv emptymachine m2":                                            func(n *target.Node) { n.Volume.MachineDeleted = true },
		"not creating the pod: kubectl -n shop get events":                            func(n *target.Node) { n.PodUID = "" },
	} {
		o := targettest.Observe(3, 16, 3)
		o.Namespace, o.Object = "shop", "kvcluster/demo"
		targettest.SetDown(o, "n2")
		n := o.Node("n2")
		n.PodUID, n.Volume = "uid", &target.Volume{Claim: "data-n2", Machine: "m2"}
		inject(n)
		require.Contains(t, Examine(o, "kv ")[0].Advice, want)
	}
}

func TestReplicationAdviceSuggestsAddingNodes(t *testing.T) {
	require.Equal(t, "add nodes until there are three, each with kvctl addnode; then kvctl setreplica 3",
		Examine(targettest.Observe(1, 1, 1), "kvctl ")[0].Advice)
	require.Equal(t, "kvctl setreplica 3", Examine(targettest.Observe(3, 1, 1), "kvctl ")[0].Advice)
}

func TestCommandsThatTheNextNodeWouldSlowDownAreNoted(t *testing.T) {
	examine := func(partitions int) []health.Finding {
		o := targettest.Observe(3, partitions, 3)
		o.Nodes[1].Status.MultiSlot = &cluster.MultiSlotTraffic{
			Commands: 1000, Spanning: []uint64{200, 100}, Undeclared: 50,
			Prefixes: []cluster.PrefixCount{{Prefix: []byte("queues:"), Commands: 300}},
		}
		return Examine(o, "kvctl ")
	}
	require.Empty(t, examine(16))
	findings := examine(1)
	require.Len(t, findings, 1)
	require.False(t, findings[0].Problem)
	require.Regexp(t, `with 4 partitions, 30% of recent commands would span partitions, and 5% .*"queues:"`, findings[0].Message)
	require.Regexp(t, `hash tag.* plan --nodes 4$`, findings[0].Advice)
}

func TestProposedKeyGroupIsQuotedUnchanged(t *testing.T) {
	o := targettest.Observe(3, 16, 3)
	o.Nodes[0].Status.MultiSlot = &cluster.MultiSlotTraffic{Commands: 1000, Rules: []cluster.RuleTraffic{
		{Rule: "OBJECT:*", Commands: 500, Largest: &cluster.GroupSize{}},
	}}
	require.Regexp(t, `kvctl setkeygroups .?OBJECT:\*`, report(Examine(o, "kvctl ")))
}

func TestStandbyReasonDoesNotHideTheOperators(t *testing.T) {
	o := targettest.Observe(3, 16, 3)
	o.Nodes[0].Status.Standby = &cluster.StandbyStatus{Reason: cluster.StandbyNotEnoughRoom, Message: "the standby is full"}
	o.Blocked = reported("NotEnoughRoom: n3 cannot leave")
	require.Regexp(t, "(?s)n3 cannot leave.*the standby is full\nrun more nodes", report(Examine(o, "kvctl ")))
}

func TestPartitionsThatHaveNotMergedAreNoted(t *testing.T) {
	o := targettest.Observe(3, 16, 3)
	o.Merges = "16 partitions where 1 would do for 3 nodes: at least 16 are requested (spec.partitions)"
	findings := Examine(o, "kvctl ")
	require.Len(t, findings, 1)
	require.False(t, findings[0].Problem)
	require.Contains(t, findings[0].Message, o.Merges)
}

func TestStandbyThatCannotBeBalanced(t *testing.T) {
	examine := func(partitions int, isWritable bool) []health.Finding {
		o := targettest.Observe(4, partitions, 3)
		o.Nodes[0].Status.Standby = &cluster.StandbyStatus{Writable: isWritable}
		return Examine(o, "kvctl")
	}
	require.Empty(t, examine(16, false))
	require.Empty(t, examine(2, true))
	require.Contains(t, examine(2, false)[0].Message, "a node holds 100% of the slots where 75% would be even")
}
