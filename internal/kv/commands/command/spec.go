package command

import (
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Spec describes a command. Each Spec belongs to one Table and is immutable once the table is built.
type Spec struct {
	// Name is the lower-case command name. For a subcommand, it excludes the parent's name.
	Name string
	// FullName is the name that Redis uses in messages, such as "get" or "client|setname".
	FullName string
	// ID is a dense index, starting at 0, for per-command tables. It may differ between versions and must not be
	// persisted.
	ID int
	// Arity is the number of arguments, including the name. A negative value -n means at least n.
	Arity int
	// Format is the first batch format that may contain the command, and thus determines which versions support it.
	// Zero means 1. See NeededFormat. With Connection scope, it only hides the command from scripts of earlier formats.
	Format int
	// OptionFormat, if set, returns the format needed by options that were added after the command, or 0 if the call
	// uses none. Without it, older versions would reject a call that newer ones execute.
	OptionFormat func(args [][]byte) int
	// NodeChoosesOptions is set if those options never come from a client, but only from a node whose cluster map allows them. See
	// LoggedFormat.
	NodeChoosesOptions bool
	Flags              Flags
	Scope              Scope
	// Group is the command's group in COMMAND DOCS. It implies an ACL category.
	Group string
	// Category, if nonzero, overrides the ACL category implied by the command's group.
	Category Category
	// KeySpecs describes which arguments are keys.
	KeySpecs []KeySpec
	// Channels describes which arguments are channel names.
	Channels Channels
	// FirstKey, LastKey and KeyStep describe the keys as a single range and are derived from KeySpecs. FirstKey is 0 if
	// there is no such range. A negative LastKey counts from the end, -1 being the last argument.
	FirstKey, LastKey, KeyStep int
	// Merge specifies how the replies of several partitions are merged.
	Merge Merge
	// Run executes the command on one partition; nil for Connection scope. The arity has been
	// checked.
	Run func(c *Context, args [][]byte, r *Reply)
	// Length, if set, returns the key and the resulting value length of a write whose value may be longer than its
	// arguments. It is called with the store's lock held.
	Length func(st *store.Store, args [][]byte) (key []byte, length int64)
	// LegacyLength, if set, replaces Length in log entries before formats.NegatedEquality and formats.CBORPayloads. An estimate can
	// decide whether a write runs, so it must not change for them.
	LegacyLength func(st *store.Store, args [][]byte) (key []byte, length int64)
	// Multiplies is set along with Length for a write that can add its arguments at many places of a value. It reports whether a call
	// may do so; any other has no Growth. Earlier writes can raise the number of places at will, so a GrowthLimit applies to the call.
	// That can decide whether a write runs, so the answer for a batch format must not change.
	Multiplies func(args [][]byte, format int) bool
	// Allocation is set along with Length for a write that allocates the value of its first key piece by piece. Length cannot know which
	// pieces the call needs after earlier writes, so Call.Growth uses these bounds instead: bytes for this call, and limit for all
	// such calls on the key together. It is called with the store's lock held.
	Allocation func(st *store.Store, args [][]byte) (bytes, limit int64)
	// Cost, if set, estimates what a call takes while it runs. It is for a command that collects elements, or can visit the same ones many
	// times. It is called with the store's lock held.
	Cost func(st *store.Store, args [][]byte) Cost
	// Shorten, if set, removes from a call the data that the state already contains, so that it need not be written to
	// the log. invalidates reports that the call may remove such data, on which other shortened calls rely. It is called
	// with the store's lock held.
	Shorten func(st *store.Store, args [][]byte) (short [][]byte, invalidates bool)
	// WhenFull, if set, lets a node that is out of memory execute a DenyOOM command anyway. It returns arguments that
	// pass this condition to the command, along with the error that other commands get.
	WhenFull func(args [][]byte, refusal string) [][]byte
	// StoresArguments, if set, reports whether a call of a command without DenyOOM may store its arguments. Such a call works on
	// a full node, because queue consumers depend on it, but is refused once a node is well above its memory limit.
	StoresArguments func(args [][]byte) bool
	// ClientArgs, if set, returns the client's original arguments for an internal command.
	ClientArgs func(args [][]byte) [][]byte
	// TargetsPartition marks an internal command that addresses a partition rather than keys. It is executed only if the
	// router's split count for the partition is current.
	TargetsPartition bool
	// OtherDatabase, if set, returns the database that a call specifies for its second key, if any.
	OtherDatabase func(args [][]byte) (database int, ok bool)
	// Program, if set, returns the commands that a call consists of, or false if the arguments are malformed. Each
	// command is preceded by a one-byte argument with the protocol version of its reply; see Transaction.
	Program func(args [][]byte) (commands batch.Batch, ok bool)
	// Subcommands lists the subcommands of a container command.
	Subcommands []*Spec

	BlockingHooks
	CrossPartitionHooks
	LayoutHooks
	Docs

	usesKeys      bool   // the command counts as a use of its keys, for eviction
	ignoresValues bool   // see IgnoresValues
	isCostly      bool   // see costlyCommands
	countsLookups bool   // see Lookups
	table         *Table // the table that the spec belongs to
}

// BlockingHooks describes how a command waits for data. It is zero for a command that never waits.
type BlockingHooks struct {
	// Wait, if set, returns how long a call may wait for results. Only the leader serves such a command.
	Wait func(args [][]byte) time.Duration
	// BlockTimeout is set for a command that blocks only with certain arguments. It returns the timeout of a call, or 0 if the
	// call does not block.
	BlockTimeout func(args [][]byte) time.Duration
	// Awaits is the type of the keys from which a write with Wait takes elements. Run itself never blocks; it replies null.
	Awaits store.Kind
	// NonBlockingArgs is set for a blocking write that moves elements to another key. It returns the arguments of the
	// non-blocking equivalent.
	NonBlockingArgs func(args [][]byte) [][]byte
	// LongPoll, if set, describes how a read with Wait is held until it has results.
	LongPoll *LongPoll
}

// CrossPartitionHooks describes how a command runs if its keys are in several partitions. With the zero value, Scope alone decides:
// the call is split by partition, or runs in a workspace.
type CrossPartitionHooks struct {
	// KeysInterdependent, if set, reports whether the keys of a call with Scope Keys depend on each other, in which case the call
	// is routed as if its scope were Key.
	KeysInterdependent func(args [][]byte) bool
	// ChecksAllKeys marks a write with Scope Keys that has no effect if any key causes an error. It runs in a workspace if it can, and
	// is split by partition otherwise.
	ChecksAllKeys bool
	// Selects, if set along with MergeFound, reports whether the argument paired with a key can have produced an encoded result for
	// that key. It tells the occurrences of a repeated key apart.
	Selects func(arg, result []byte) bool
	// AlwaysFinds, if set along with MergeFound, reports whether the argument paired with a key always produces a result. Among the
	// other occurrences of a repeated key, those with a result must come first.
	AlwaysFinds func(arg []byte) bool
	// MayAccessUndeclared is set if the command may access undeclared keys. If one is in another partition, the command has no
	// effect and replies ErrNonLocalKey, and the caller can retry it in a workspace.
	MayAccessUndeclared bool
	// AccessesUndeclared, if set along with MayAccessUndeclared, reports whether the arguments of a call indicate such an access.
	AccessesUndeclared func(s *Spec, args [][]byte) bool
	// Inconclusive, if set along with AccessesUndeclared, reports whether a call may need other partitions although that returns false.
	Inconclusive func(args [][]byte) bool
	// Undeclared, if set, reports whether a call may use keys that it does not declare, in any partition.
	Undeclared func(s *Spec, args [][]byte) bool
	// NodeCoordinated marks a program whose commands use undeclared keys in any partition. No single partition can execute it,
	// so a node coordinates it.
	NodeCoordinated bool
	// Phases, if set, describes how to execute a cross-partition call without a workspace.
	Phases func(args [][]byte) *Phases
	// Step is the role of an internal command in a cross-partition transaction.
	Step Step
	// NoWait makes a step fail with ErrLocked instead of waiting for a lock.
	NoWait bool
	// LocksFreeKeys marks a lock request that leaves out the keys of other transactions, where any other would fail.
	LocksFreeKeys bool
	// AwaitsReservations makes a read with the flag Nestable wait for reserved keys, as a client's read does.
	AwaitsReservations bool
	// WaitsFor, if set, reports whether a fetch waits for a lock on one of its keys.
	WaitsFor func(args [][]byte, holder Lock) bool
}

// Docs describes a command for COMMAND DOCS, COMMAND INFO and the manual. It has no effect on execution.
type Docs struct {
	// Syntax describes the arguments in the notation of the Redis documentation (see Spec.Arguments). It is empty without any.
	Syntax string
	// Since is the Redis or Valkey version that introduced the command.
	Since string
	// Complexity is the time complexity on the leader. Empty means O(1).
	Complexity string
	Deprecated Deprecation // set if Redis has deprecated the command
	Summary    string
	Tips       []string // for COMMAND INFO
	// Difference documents how and why the command differs from Redis 7.2. It is empty if it does not.
	Difference string
}

// Deprecation holds the Redis version that deprecated a command, and its replacement. Both are empty if the command is
// not deprecated.
type Deprecation struct{ Since, Instead string }

// Flags is a set of command properties.
type Flags uint32

// The flags. Those with a Redis name are shown by COMMAND.
const (
	Write    Flags = 1 << iota // goes through the log
	ReadOnly                   // reads the store
	DenyOOM                    // may allocate memory, so it is rejected when none is left
	Admin
	NoScript
	Loading
	Stale
	Fast
	NoAuth
	// MovableKeys is derived from KeySpecs. It means that FirstKey, LastKey and KeyStep do not cover all keys.
	MovableKeys
	AllowBusy
	NoMulti // rejected inside a transaction
	NoAsyncLoading
	SkipSlowlog // not in the slow log
	// Internal commands are issued by nodes and rejected from clients.
	Internal
	// ClusterOnly commands are accepted only from cluster clients.
	ClusterOnly
	// Debugging commands are rejected unless the server is configured to allow them.
	Debugging
	// CountsHits marks commands that reply with the values of their keys, or null, from which keyspace hits and misses are
	// counted.
	CountsHits
	// Foreign marks words of other protocols, such as POST, that are not Redis commands.
	Foreign
	// Blocking commands may block their client.
	Blocking
	// MayWrite is like Write, but is not visible to clients or ACL rules.
	MayWrite
	SkipMonitor
	NoMandatoryKeys // the command may have no keys
	// DatabaseWide commands operate on all keys of the client's database, Context.Database.
	DatabaseWide
	// PubSub marks pub/sub commands.
	PubSub
	// Atomic commands write atomically across partitions. Their scope is Keys or Partitions.
	Atomic
	// Nestable marks internal commands that may appear in programs built by nodes.
	Nestable
	// Priority marks internal commands that bypass waiting writes, because those writes may be waiting for them.
	Priority
	// LegacyDenyOOM commands had DenyOOM before batch format 5. Scripts in log entries of those formats must replay with it.
	LegacyDenyOOM
)

var flagNames = []struct {
	flag Flags
	name string
}{
	{Write, "write"}, {ReadOnly, "readonly"}, {DenyOOM, "denyoom"}, {Admin, "admin"},
	{PubSub, "pubsub"}, {NoScript, "noscript"}, {Blocking, "blocking"}, {Loading, "loading"}, {Stale, "stale"},
	{SkipMonitor, "skip_monitor"}, {Fast, "fast"}, {NoAuth, "no_auth"}, {NoMandatoryKeys, "no_mandatory_keys"},
	{NoAsyncLoading, "no_async_loading"}, {MovableKeys, "movablekeys"}, {NoMulti, "no_multi"}, {SkipSlowlog, "skip_slowlog"},
	{AllowBusy, "allow_busy"},
}

// Names returns the flags as COMMAND INFO names them.
func (f Flags) Names() []string {
	var out []string
	for _, n := range flagNames {
		if f&n.flag != 0 {
			out = append(out, n.name)
		}
	}
	return out
}

// Scope determines how a command is routed.
type Scope uint8

// The scopes.
const (
	// Connection commands are answered by the server from its own state.
	Connection Scope = iota
	// Key commands have interdependent keys. For cluster clients the keys must be in one slot, or the reply is
	// CROSSSLOT; for other clients see package twophase.
	Key
	// Keys commands treat each key independently, so a call is split by partition.
	Keys
	// Partitions commands are sent to all partitions.
	Partitions
	// OnePartition commands are sent to the partition named by the cursor in argument 1.
	OnePartition
	// Slot commands are sent to the owner of the slot in argument 2.
	Slot
)

// Merge specifies how the replies of several partitions are merged.
type Merge uint8

// The merge strategies.
const (
	MergeNone   Merge = iota
	MergeSum          // integers are added up
	MergeOK           // OK if all are
	MergeByKey        // one array element per key, in the order of the keys
	MergeConcat       // arrays are concatenated
	MergeMin          // the smallest integer
	MergeSame         // all replies are identical
	MergeRandom       // one of the keys, weighted by partition size
	MergeFound        // the results of the keys that have any, in key order
	MergeTokens       // see RINGKV.WATCH
)

// IsWrite reports whether the command goes through the log.
func (s *Spec) IsWrite() bool { return s.Flags&(Write|MayWrite) != 0 }

// IsBlockingWrite reports whether the command is a write that may block until elements are available.
func (s *Spec) IsBlockingWrite() bool { return s.Wait != nil && s.IsWrite() }

// MayBlock reports whether a call with these arguments may block its client.
func (s *Spec) MayBlock(args [][]byte) bool {
	if s.BlockTimeout != nil {
		return s.BlockTimeout(args) > 0
	}
	return s.IsBlockingWrite()
}

// ArityOK reports whether the command accepts n arguments, including the name.
func (s *Spec) ArityOK(n int) bool {
	return n == s.Arity || s.Arity < 0 && n >= -s.Arity
}

// Subcommand returns the subcommand with the given name, ignoring case, or nil.
func (s *Spec) Subcommand(name []byte) *Spec {
	for _, sub := range s.Subcommands {
		if len(name) == len(sub.Name) && strings.EqualFold(sub.Name, string(name)) {
			return sub
		}
	}
	return nil
}

// Values of Spec.Difference shared by commands of several types.
const (
	AcrossSlots   = "Atomic across slots."
	EachPartition = "Keys can be in any slots. Atomic across partitions, unless the client has sent CLIENT NO-ORDER ON."
)
