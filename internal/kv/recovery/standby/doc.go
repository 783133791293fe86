// Package standby replicates a cluster to a standby cluster, and exchanges their roles. docs/inside/standby.md explains the design.
//
// Every node has a Manager, but only the one on the leader of partition 0 has a session, which does the work. A session keeps its
// durable state in one record in partition 0, and changes partitions through the log commands of package standbysteps. It begins by
// incrementing the record's version, which fences off its predecessor, and then continues the record's phase:
//
//	primary ──> closing ──> handedOver ──> demoting ──> standby ──> promoting ──> primary
//	   ^───────────┘             └───────────── failover ───────────────^
//
//	any phase ──> superseded, on learning of a later timeline that does not continue from its last consistent point
//
//	primary.go, handover.go   logs consistent points, answers the standby's requests, and hands over in a switchover
//	follower.go               moves the standby from one consistent point to the next
//	copy.go                   gives it a new copy of the primary if it cannot use the log
//	promotion.go              changes the role
//	succession.go             keeps a second standby from taking over too
//	messenger.go, mailbox.go  exchanges reports and timelines with the other cluster, directly or through the bucket
//	reports.go, series.go     keeps the reports in the bucket
//	actions.go                serves wait, verify, switchover and failover
//	find.go, seed.go          create a standby
package standby
