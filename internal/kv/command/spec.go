package command

import (
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/store"
)

// Spec is what is known about a command. Specs are made once, for one Table, and
// never change.
type Spec struct {
	// Name is in lower case; that of a subcommand is its own part only.
	Name string
	// FullName is how Redis names it in messages: "get", "client|setname".
	FullName string
	// ID numbers the specs from 0, for tables by command. It may differ
	// between versions of the program, so it must not be stored.
	ID int
	// Arity is the number of arguments, the name included; negative: at least.
	Arity int
	// Format is that of the batches which may have the command, and says since when builds
	// know it; 0 stands for 1. See NeededFormat.
	Format int
	// LaterFormat, if set, returns the Format of a call with options that came later than the
	// command; 0: it has none. Builds that do not know an option answer an error, where others
	// execute it.
	LaterFormat func(args [][]byte) int
	Flags       Flags
	Scope       Scope
	// Category is what the command's group does not say; 0: nothing.
	Category Category
	// KeySpecs say which arguments are keys.
	KeySpecs []KeySpec
	// Channels say which arguments are names of channels.
	Channels Channels
	// FirstKey, LastKey and KeyStep follow from KeySpecs: the keys as one range.
	// FirstKey 0: there is none. A negative LastKey counts from the end, -1 being
	// the last argument.
	FirstKey, LastKey, KeyStep int
	// Together, if set, tells for Scope Keys whether the keys of a call depend on
	// each other, so that it is as if the scope were Key.
	Together func(args [][]byte) bool
	// Merge says how replies of several partitions become one.
	Merge Merge
	// Run executes the command on one partition; nil for Connection scope. The arity has been
	// checked.
	Run func(c *Context, args [][]byte, r *Reply)
	// Length, if set, returns the key and the length of the value that a write
	// makes which may be longer than its arguments. The store's lock is held.
	Length func(st *store.Store, args [][]byte) (key []byte, length int64)
	// Shorten, if set, leaves out of a call what the state that it will be applied to has already, so that the
	// log need not have it. takesAway: it may take such things away from others. The store's lock is held.
	Shorten func(st *store.Store, args [][]byte) (short [][]byte, takesAway bool)
	// WhenFull, if set, is for a command with DenyOOM that a full node executes all the same. It returns the
	// arguments that tell the command so, with the error reply of others.
	WhenFull func(args [][]byte, refusal string) [][]byte
	// Reaching: it may need keys that it does not name. If one lies elsewhere, it does nothing and replies
	// ErrElsewhere; whoever sees that can have it run where all of them are brought together.
	Reaching bool
	// ReachesOut, if set for a Reaching one, tells whether the arguments of a call say that it may.
	ReachesOut func(s *Spec, args [][]byte) bool
	// Undeclared, if set, reports whether a call may use keys that it does not declare, in any partition.
	Undeclared func(s *Spec, args [][]byte) bool
	// Naming: it is a program with commands that concern keys which they do not name, wherever these lie, and no
	// partition can execute it. A node leads it.
	Naming bool
	// Asked, if set, returns what the client has sent of which an internal command was made.
	Asked func(args [][]byte) [][]byte
	// Wait, if set, returns how long a call may wait until there is something to tell.
	// Only the leader answers such a command.
	Wait func(args [][]byte) time.Duration
	// Held, if set, says how such a read is held until there is something to tell.
	Held *Held
	// OfPartition, for a command of nodes, says that it is about the partition itself and not about keys. It is executed
	// only while who has routed it knows how often that was split.
	OfPartition bool
	// Pause, if set, is for a command that has its client wait with some arguments only: it returns for
	// how long a call may, or 0.
	Pause func(args [][]byte) time.Duration
	// Awaits, for a write with Wait, is the type of the keys that it may wait for: those that it
	// takes elements from. Run does not wait, but replies null.
	Awaits store.Kind
	// OtherDatabase, if set, returns the database that a call names for the second key, if it does.
	OtherDatabase func(args [][]byte) (database int, ok bool)
	// Apart, if set, says how to execute a call whose keys lie in several partitions without bringing
	// together what they hold.
	Apart func(args [][]byte) *Steps
	// Step is what a command of nodes does for a transaction over several partitions.
	Step Step
	// Hasty, for a write with Wait that moves elements to another key, returns the arguments of one that does
	// the same without waiting.
	Hasty func(args [][]byte) [][]byte
	// Program, if set, returns the commands that a call consists of, each with the protocol
	// version of its reply, a byte, as an argument before its name (see Transaction); false: the
	// arguments make no sense.
	Program func(args [][]byte) (commands Batch, ok bool)
	// Subcommands of a container, by name.
	Subcommands []*Spec

	// Syntax is what may follow the name, as the documentation of Redis writes
	// it (see Arguments); empty for no arguments.
	Syntax string
	// Complexity is what executing it takes on the leader; empty: O(1).
	Complexity string
	// Group, Since and Summary are for COMMAND DOCS; Tips for COMMAND INFO.
	Group, Since, Summary string
	Tips                  []string
	Deprecated            Deprecation // of what Redis has replaced
	// Difference says how the command differs from that of Redis 7.2, and why,
	// for the documentation. Empty: not at all.
	Difference string

	table *Table // that it is in
}

// Deprecation says since which version of Redis a command is deprecated, and what is
// used instead. Both are empty for a command that is not.
type Deprecation struct{ Since, Instead string }

// Flags say what kind of command it is.
type Flags uint32

// The flags. Those with a Redis name are shown by COMMAND.
const (
	Write    Flags = 1 << iota // goes through the log
	ReadOnly                   // reads the store
	DenyOOM                    // may need more memory: refused when there is none
	Admin
	NoScript
	Loading
	Stale
	Fast
	NoAuth
	// MovableKeys follows from KeySpecs: FirstKey does not tell all.
	MovableKeys
	AllowBusy
	NoMulti // refused inside of a transaction
	NoAsyncLoading
	SkipSlowlog // not in the slow log
	// Internal commands are made by nodes and refused from clients.
	Internal
	// ClusterOnly commands are for cluster clients and refused from others.
	ClusterOnly
	// Debugging commands are refused unless the server is told to allow them.
	Debugging
	// Heavy commands may take long although they are about few keys, so that clients who share
	// a loop with theirs must not wait for them.
	Heavy
	// Looks commands reply with the values of their keys, or null: that is how hits and
	// misses are counted.
	Looks
	// Foreign ones are none: only another protocol has them.
	Foreign
	// Blocking commands may have their client wait for others.
	Blocking
	// MayWrite is Write for commands that are not known as writes: clients and rules for users see no flag.
	MayWrite
	SkipMonitor
	NoMandatoryKeys // there may be none
	// WholeDatabase commands are about all keys of the client's database: Context.Database.
	WholeDatabase
	// PubSub commands are about messages.
	PubSub
	// Whole commands write atomically across partitions, if all nodes support that. Their scope is Keys or Partitions.
	Whole
	// Inner commands are those of nodes that may be in programs which nodes make.
	Inner
	// Errand commands of nodes go ahead of writes that wait: these may wait for them.
	Errand
	// LegacyDenyOOM commands had DenyOOM before batch format 5. Scripts in log entries of those formats must replay with it.
	LegacyDenyOOM
)

var flagNames = []struct {
	flag Flags
	name string
}{
	{Write, "write"}, {ReadOnly, "readonly"}, {DenyOOM, "denyoom"}, {Admin, "admin"},
	{PubSub, "pubsub"}, {NoScript, "noscript"}, {Blocking, "blocking"}, {Loading, "loading"}, {Stale, "stale"}, {SkipMonitor, "skip_monitor"}, {Fast, "fast"},
	{NoAuth, "no_auth"}, {NoMandatoryKeys, "no_mandatory_keys"}, {NoAsyncLoading, "no_async_loading"}, {MovableKeys, "movablekeys"}, {NoMulti, "no_multi"}, {SkipSlowlog, "skip_slowlog"},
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

// Scope says what a command concerns.
type Scope uint8

// The scopes.
const (
	// Connection: answered by the server, from what it knows.
	Connection Scope = iota
	// Key: the keys belong together. Those of cluster clients lie in one slot, or the answer is CROSSSLOT; for
	// others see together.go.
	Key
	// Keys: each key stands for itself; the call is split by partition.
	Keys
	// Partitions: all partitions.
	Partitions
	// OnePartition: the cursor in argument 1 names the partition.
	OnePartition
	// Slot: argument 2 names the slot.
	Slot
)

// Merge says how the replies of several partitions become one.
type Merge uint8

// The ways to merge.
const (
	MergeNone   Merge = iota
	MergeSum          // integers are added up
	MergeOK           // OK if all are
	MergeByKey        // one array element per key, in the order of the keys
	MergeConcat       // arrays are put one after the other
	MergeMin          // the smallest integer
	MergeSame         // all say the same
	MergeRandom       // one of the keys, with the chance of a partition by its size
	MergeFound        // what those keys have that have something, in the order of the keys
	MergeTokens       // see RINGKV.WATCH
)

// IsWrite tells whether the command goes through the log.
func (s *Spec) IsWrite() bool { return s.Flags&(Write|MayWrite) != 0 }

// AwaitsElements tells whether a call may wait until there is something to take.
func (s *Spec) AwaitsElements() bool { return s.Wait != nil && s.IsWrite() }

// Pauses tells whether a call may have its client wait until there is something for it.
func (s *Spec) Pauses(args [][]byte) bool {
	if s.Pause != nil {
		return s.Pause(args) > 0
	}
	return s.AwaitsElements()
}

// ArityOK tells whether n arguments, the name included, are acceptable.
func (s *Spec) ArityOK(n int) bool {
	return n == s.Arity || s.Arity < 0 && n >= -s.Arity
}

// Subcommand returns the subcommand of that name in any case, or nil.
func (s *Spec) Subcommand(name []byte) *Spec {
	for _, sub := range s.Subcommands {
		if len(name) == len(sub.Name) && strings.EqualFold(sub.Name, string(name)) {
			return sub
		}
	}
	return nil
}

// Differences that commands of several types have.
const (
	AcrossSlots   = "Atomic across slots. On the cluster port, keys in different slots fail with CROSSSLOT, as in Redis Cluster."
	EachPartition = "Keys can be in any slots. Atomic within each partition, but across partitions only inside MULTI."
)
