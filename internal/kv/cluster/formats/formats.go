// Package formats lists the batch formats, and names the changes on which the code depends.
//
// Every log entry and every node status carries a batch format. The coordinator raises the format in the cluster map once
// all members support it, and a node uses a feature that is newer than Minimum only when the map allows it. The older
// constants are for package commands, which must replay the entries of every format with their original results.
//
// The numbers are stored and must never change. docs/inside/log-format.md describes how to add a format.
// Files, such as snapshots and backup manifests, have version numbers of their own next to their codecs.
package formats

// Latest is the highest format that this version reads.
const Latest = 8

// Minimum is the lowest format that this version writes, and so the lowest from which an upgrade can roll. A node whose map has an
// older one opens its data and follows leaders, but serves no clients until the coordinator has raised the format.
const Minimum = 7

// MinimumRelease is the release that introduced Minimum. It can roll from all earlier formats.
const MinimumRelease = "0.5.0"

// Base has strings, expiry and the key commands.
const Base = 1

// Users adds the commands that read and replace the cluster's users.
const Users = 2

// Collections adds hashes, lists, sets and sorted sets, with the geospatial, HyperLogLog, sorting and blocking commands.
const Collections = 3

// Format 4.
const (
	// Scripts adds Lua scripts and functions.
	Scripts = 4
	// Streams adds the stream type.
	Streams = 4
	// Databases adds databases 1 to 15 and single-partition databases.
	Databases = 4
	// Transactions adds two-phase commit across partitions.
	Transactions = 4
	// Splits lets partitions split.
	Splits = 4
	// RequestIDs logs the IDs of forwarded writes, so that they can be retried safely after a leader change.
	RequestIDs = 4
	// Settings adds cluster settings that clients change with CONFIG SET.
	Settings = 4
)

// Format 5.
const (
	// StandardLua runs scripts with lua.Standard.
	StandardLua = 5
	// SettingsList adds the command that reads all settings.
	SettingsList = 5
)

// Format 6.
const (
	// Merges lets partitions merge.
	Merges = 6
	// GrowthLimits lets a leader limit the data that the scripts of an entry add.
	GrowthLimits = 6
	// Redis8 adds the commands and options of Redis 8.2 to 8.8 and Valkey 9.1, in scripts too, and the stream state that they need.
	Redis8 = 6
	// Workspaces lets a coordinator fetch parts of keys, lock keys as it discovers them, and log commands instead of values.
	// It also gives a client that is blocked on keys in several partitions a ticket.
	Workspaces = 6
	// ErrorTexts rewords some error replies that can be stored.
	ErrorTexts = 6
	// CompressedBatches lets a leader compress the commands of a batch.
	CompressedBatches = 6
	// Eviction adds the eviction of keys, and lets a forwarded read say that it does not count as a use.
	Eviction = 6
	// DatabaseRules limits users to databases, in the user list and in the permissions of scripts.
	DatabaseRules = 6
	// OrderedListings gives KEYS and SCAN in scripts the same order and pages on every replica.
	OrderedListings = 6
	// LayoutChanges lets the layout of database 0 change, and adds the number of changes to forwarded commands.
	LayoutChanges = 6
	// ExactKeepTTL makes SET with KEEPTTL keep a key in the millisecond of its expiry. Entries of earlier formats delete it.
	ExactKeepTTL = 6
	// NoOpWrites makes LTRIM, and GETEX with an expiry time, count as writes even if they change nothing.
	NoOpWrites = 6
	// TentativeTransactions lets a partition roll back a transaction whose script needs another partition.
	TentativeTransactions = 6
	// ProportionalSteps charges a script for the elements that a command visits, instead of for all elements of its keys.
	ProportionalSteps = 6
	// CheckedOptions is the first format whose new options have no effect in a batch of an earlier format.
	CheckedOptions = 6
	// ConnectionCommands makes SENTINEL, CLIENT CAPA, CLIENT NO-ORDER and DEBUG SPILL known to scripts. Clients can always use them.
	ConnectionCommands = 6
	// ScriptMicroseconds gives each script of a batch a time of its own, in microseconds.
	ScriptMicroseconds = 6
	// ScriptDenials adds the commands that a script was denied to the reply of a forwarded command.
	ScriptDenials = 6
	// Redis8Scripts lets scripts list the keys that their user may read, and call WAITAOF and stream reads with BLOCK. It checks
	// permissions before it rejects a write in a read-only script.
	Redis8Scripts = 6
	// Standby adds the commands that replicate a cluster to a standby cluster.
	Standby = 6
)

// Format 7.
const (
	// TimeReset adds the command that takes a partition's time back from the future.
	TimeReset = 7
	// Recovery adds the command that skips the revisions of lost writes, and marks nodes that reject abandoned peers.
	Recovery = 7
	// Ranges lets a partition split at any slot, and absorb the next partition wherever that came from.
	Ranges = 7
	// StampedReads lets a read across partitions take one round, and share its requests with others.
	StampedReads = 7
	// Epochs lets the calls of many nodes share a transaction.
	Epochs = 7
	// KeyGroups adds layouts with key group rules, and the change of layout that moves only the keys that they affect.
	KeyGroups = 7
	// Documents adds JSON documents, in scripts too, and the definitions of search indexes.
	Documents = 7
	// BloomFilters adds Bloom filters, in scripts too.
	BloomFilters = 7
	// MeteredCopies applies the growth limit to commands such as COPY that follow a script in a transaction.
	MeteredCopies = 7
)

// Format 8.
const (
	// NegatedEquality makes != in the filter of a JSON path the negation of ==. Before, it needs a value on each side.
	NegatedEquality = 8
	// IntegerOverflow makes JSON arithmetic fail if the result of two integers does not fit. Before, it stores a float.
	IntegerOverflow = 8
	// CBORPayloads lets a RESTORE in the log, which only a script can put there, load the JSON documents of Redis 8.8.
	CBORPayloads = 8
	// ScriptReplies gives scripts that may write the true replies to PUBLISH and OBJECT IDLETIME. Before, both are 0.
	ScriptReplies = 8
	// UserRecords marks nodes that store each change of users in the backup location.
	UserRecords = 8
	// RequestsByTime remembers a write with an idempotency key for a minimum time, even after its reply has been dropped.
	RequestsByTime = 8
	// BorrowedTimes marks the keys that a transaction writes at another partition's time in the future, so that a reset can find them.
	BorrowedTimes = 8
	// BoundedWork gives a JSON command one limit for all its work, and limits the memory of its filters. Before, each path and document has
	// a limit of its own. It also limits the work of glob patterns, and applies command.Cost to the commands of scripts.
	// It counts a script's messages and rollback copies toward the growth limit, and a stored result by its own size. The scripts and JSON
	// commands of a transaction share a command.WorkLimit. That and a script's steps include the work of set operations and other costly
	// commands.
	BoundedWork = 8
	// ScriptCosts makes a script's limits follow its actual work and memory; see lua.Env.CountsAll.
	ScriptCosts = 8
	// NumberedReports changes nothing in the log. A primary that writes it reads only the numbered reports of its standby.
	NumberedReports = 8
)
