package main

import "slices"

// mutants lists all mutants in table order.
var mutants = slices.Concat(
	logMutants, replicaMutants, splitMutants, mergeMutants, setMutants, typesMutants, recoveryMutants, nodeMutants, clusterMutants,
	usersMutants, accessMutants, layoutMutants, standbyMutants, dnsMutants, clockMutants, operatorMutants,
	txnMutants, readMutants, epochMutants, httpMutants, backupMutants, trackingMutants, capacityMutants, tieringMutants, feedMutants,
	searchMutants, abandonedMutants, diskMutants, linkMutants, repairMutants,
)

// The test packages that detect most mutants.
const (
	walTests     = "./internal/kv/storage/wal"
	storeTests   = "./internal/kv/storage/store"
	replicaTests = "./internal/kv/replication/replica"
	waitersTests = "./internal/kv/replication/leader/waiters"
	nodeTests    = "./internal/kv/node"
	simTests     = "./test/sim"
)

// fixedSeedSimulation selects the simulation tests that use fixed seeds.
var fixedSeedSimulation = killer{simTests, "TestLeaderPausedDuringReadServesNoStaleData|TestSeedIsDeterministic|TestOldFailuresDoNotRecur"}
