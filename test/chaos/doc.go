// Package chaos runs a cluster of real processes, injects faults into their environment, and checks what clients
// observed. It runs kvnode and kvctl coordinate as users do, with real files, sockets and signals, and so covers the
// layers that the simulation replaces: the transport's connections, the servers, the operating system's file system and
// process supervision.
//
// # The sandbox
//
// The test re-executes itself in new network, mount and PID namespaces, and in a user namespace too unless it runs as
// root. Every node has its own network namespace, linked to a common bridge. However the test exits, the kernel removes
// all its processes, mounts and interfaces. If the kernel lacks a feature, the run reports which faults it skips, and
// with -complete it fails.
//
// # Volumes
//
// There are three kinds of volume: a plain directory; a small tmpfs, which can fill up; and a FUSE file system backed
// by crashfs, which can simulate a power loss by discarding some or all unsynced writes.
//
// # A run
//
// A run consists of rounds of faults under load. After each round the cluster must recover and all replicas must agree.
// At the end every key is read once more and every history must be linearizable. The seed determines the faults but not
// how processes are scheduled, so it reproduces the fault schedule and not the exact run.
package chaos
