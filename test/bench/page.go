//go:build linux

package main

import "slices"

// rowName identifies a comparison.
type rowName struct{ group, work, peer string }

// sections are the tables of the page for users. It shows only rows that help to choose a store or a layout; the results file has all.
// Other pages link to the titles.
var sections = []struct {
	title, chart string
	rows         []rowName
}{
	{title: "One node", rows: []rowName{
		{"rf1", "SET, 50 connections, pipeline 1", redisAlways},
		{"rf1", "SET, 50 connections, pipeline 1", redisEverySec},
		{"rf1", "SET, 50 connections, pipeline 16", redisAlways},
		{"rf1", "GET, 50 connections, pipeline 1", redisAlways},
		{"rf1", "GET, 50 connections, pipeline 16", redisAlways},
		{commandsGroup, "SET of 64 KiB, 50 connections", redisAlways},
		{commandsGroup, "EVAL of a counter, 50 connections", redisAlways},
		{commandsGroup, queueWork, redisAlways},
	}},
	{title: "Three nodes with three replicas", rows: []rowName{
		{"rf3", plainSet.name, etcdCluster},
		{"rf3", plainSet.name + ", cluster port", etcdCluster},
		{"rf3", plainSet.name + p99Suffix, etcdCluster},
		{"rf3", plainGet.name, etcdCluster},
		{"rf3", plainSet.name, valkeyReplicated},
		{"rf3", pipelinedSet.name, redisAlways},
	}},
	{title: "Estimated capacity of nine nodes", chart: "![Estimated throughput by number of nodes](" + scalingChartFile + ")", rows: []rowName{
		{scalingSizes, "SET, 9 nodes", "3 nodes"},
		{scalingSizes, "GET, 9 nodes", "3 nodes"},
		{scalingSizes, "MSET, 9 nodes", "3 nodes"},
		{scalingSizes, "Mixed load, 9 nodes", "3 nodes"},
		{scalingGroup, routedSet, valkeyCluster},
	}},
	{title: "Sixteen partitions compared with one", rows: []rowName{
		{layouts, plainSet.name, onePartition},
		{layouts, pipelinedSet.name, onePartition},
	}},
	{title: "Commands that span partitions", rows: []rowName{
		{spanning, queueWork, oneTag},
		{spanning, msetWork, oneTag},
		{spanning, orderedWork, noOrder},
		{spanning, bullMQWork, databaseOne},
		{spanning, groupedWork, databaseOne},
	}},
	{title: "Failover after a leader crashes", rows: []rowName{
		{"kills", "Longest pause seen by any of 24 clients", etcdCluster},
	}},
	{title: "Graceful restart of a node", rows: []rowName{
		{"drain", shutdownAllClients + longestGap, ""},
		{"drain", shutdownAllClients + failedCommands, ""},
		{"drain", shutdownOtherClients + failedCommands, ""},
	}},
	{title: "Memory per key", rows: []rowName{
		{"memory", "10 million keys, 64-byte values", redisEverySec},
	}},
	{title: "Startup time", rows: []rowName{
		{"restart", "5 million keys, 64-byte values", redisEverySec},
	}},
	{title: "Data larger than memory", rows: []rowName{
		{tieringGroup, hotSetWork, withoutLimit},
		{tieringGroup, hotGetWork, withoutLimit},
		{tieringGroup, anyGetWork, withoutLimit},
		{tieringGroup, tieredMemoryWork, ""},
	}},
	{title: "One partition of 4 GiB", rows: []rowName{
		{bigPartition, "Restart of the leader after kill -9" + durationSuffix, ""},
		{bigPartition, "Moving it to a new node" + durationSuffix, ""},
		{bigPartition, "Restore" + durationSuffix, ""},
	}},
	{title: "A standby cluster", rows: []rowName{
		{standbyGroup, directLag, ""},
		{standbyGroup, bucketLag, ""},
		{standbyGroup, switchoverPause, ""},
	}},
}

// pageTables returns the sections that have results.
func (r *results) pageTables() string {
	var tables []table
	for _, s := range sections {
		t := table{title: s.title, chart: s.chart}
		for _, name := range s.rows {
			i := r.index(name)
			if i >= 0 {
				t.rows = append(t.rows, r.Comparisons[i])
			}
		}
		if len(t.rows) > 0 {
			tables = append(tables, t)
		}
	}
	return r.markdown(tables)
}

// index returns the position of a row in Comparisons, or -1.
func (r *results) index(name rowName) int {
	return slices.IndexFunc(r.Comparisons, func(c comparison) bool { return name == rowName{c.Group, c.Work, c.Peer} })
}
