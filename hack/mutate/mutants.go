package main

import "slices"

// mutants lists all mutants in table order.
var mutants = slices.Concat(logMutants, replicaMutants, splitMutants, typesMutants, recoveryMutants, nodeMutants, clusterMutants, usersMutants, accessMutants, operatorMutants, txnMutants, httpMutants, backupMutants, trackingMutants)

// The test packages that detect most mutants.
const (
	walTests     = "./internal/kv/wal"
	storeTests   = "./internal/kv/store"
	replicaTests = "./internal/kv/replica"
	nodeTests    = "./internal/kv/node"
	simTests     = "./test/sim"
)

// fixedSeedSimulation selects the simulation tests that use fixed seeds.
var fixedSeedSimulation = killer{simTests, "TestLeaderPausedDuringReadServesNoStaleData|TestSeedIsDeterministic|TestOldFailuresDoNotRecur"}
