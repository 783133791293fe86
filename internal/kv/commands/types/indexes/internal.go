package indexes

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/search/wire"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Internal lists the commands with which nodes read and change a command.IndexCatalog. Where they take a partition, it is a scan cursor.
var Internal = []*command.Spec{probeSpec, changeSpec, copySpec}

var (
	// RINGKV.PROBEINDEXES partition database tag transactions [prefix ...]
	probeSpec = &command.Spec{
		Name: "ringkv.probeindexes", Arity: -5, Format: format, Flags: command.ReadOnly | command.Internal,
		Scope: command.OnePartition, TargetsPartition: true, Run: runProbe,
	}
	// RINGKV.CHANGEINDEXES partition database tag catalog
	changeSpec = &command.Spec{
		Name: "ringkv.changeindexes", Arity: 5, Format: format, Flags: command.Write | command.Internal,
		Scope: command.OnePartition, TargetsPartition: true, Run: runChange,
	}
	// RINGKV.COPYINDEXES database catalog
	copySpec = &command.Spec{
		Name: "ringkv.copyindexes", Arity: 3, Format: format, Flags: command.Write | command.Internal,
		Scope: command.Partitions, Merge: command.MergeOK, Run: runCopy,
	}
)

func partitionCall(spec *command.Spec, partition uint32, database int, rest ...[]byte) *command.Call {
	cursor := strconv.AppendUint(nil, uint64(partition)<<command.CursorBits, 10)
	return command.NewCall(spec, append([][]byte{[]byte(spec.Name), cursor, []byte(strconv.Itoa(database))}, rest...), 2)
}

// Probe is a linearizable read of a partition. Once it has returned without Transactions, the leader's store has every write under the
// prefixes that was acknowledged before the first probe.
type Probe struct {
	Partition uint32
	Database  int
	Prefixes  []string
	// Tag identifies the catalog that the caller has.
	Tag []byte
	// Transactions is ProbeResult.Transactions of an earlier probe, for which this one waits. Waiting for whichever transactions have
	// locks might never end.
	Transactions []byte
}

// ProbeResult is the reply to a Probe.
type ProbeResult struct {
	// Store identifies the store that has answered, as in store.Stamp, and Now is its time in Unix milliseconds.
	Store uint64
	Now   int64
	// IsHome is set if the partition is the database's home.
	IsHome bool
	// IsCurrent is set if the partition's catalog has the probe's tag. Otherwise Catalog is that catalog.
	IsCurrent bool
	Catalog   command.IndexCatalog
	// Transactions has the IDs of those that have locked keys under the prefixes, and may have committed in another partition.
	Transactions []byte
}

// Call returns the call that makes the probe.
func (p *Probe) Call() *command.Call {
	rest := [][]byte{p.Tag, p.Transactions}
	for _, prefix := range p.Prefixes {
		rest = append(rest, []byte(prefix))
	}
	c := partitionCall(probeSpec, p.Partition, p.Database, rest...)
	c.Observer = new(command.RevisionRecorder) // only the leader answers a call with an observer
	return c
}

func runProbe(c *command.Context, args [][]byte, r *command.Reply) {
	database, ok := command.DatabaseArg(args[2], "", r)
	if !ok || c.ShouldOffload(c.Store.MetadataCount(store.Transactions)) {
		return
	}
	catalog, w := command.IndexCatalogOf(c.Store, database), wire.Writer{}
	isCurrent := bytes.Equal(catalog.Tag(), args[3])
	if isCurrent {
		catalog = nil
	}
	w.Uint64(c.Store.Stamps.Now().Store)
	w.Uint64(uint64(c.Now))
	w.Bool(command.IsHomeOf(c.Store, database))
	w.Bool(isCurrent)
	w.Bytes(catalog)
	w.Bytes(undecidedTransactions(c, database, args[4], args[5:]))
	r.Bulk(w.Buf)
}

// undecidedTransactions returns ProbeResult.Transactions. If there are awaited ones, it instead makes the read wait for them.
func undecidedTransactions(c *command.Context, database int, awaited []byte, prefixes [][]byte) []byte {
	if c.Store.MetadataCount(store.Transactions) == 0 {
		return nil
	}
	const idBytes = 8
	known := map[string]bool{}
	for id := range slices.Chunk(awaited, idBytes) {
		known[string(id)] = true
	}
	var ids []byte
	for name, encoded := range c.Store.AllMetadata(store.Transactions) {
		lock, _ := command.ParseLock(encoded)
		key := []byte(name)
		switch {
		case lock.Primary == c.Partition: // the decision and the writes are one entry here
		case len(awaited) > 0:
			if known[string(lock.ID)] {
				c.CanAccess(key)
			}
		case !known[string(lock.ID)] && (ring.IsWholePartitionKey(key) || hasPrefix(key, database, prefixes)):
			known[string(lock.ID)], ids = true, append(ids, lock.ID...)
		}
	}
	return ids
}

func hasPrefix(stored []byte, database int, prefixes [][]byte) bool {
	own, name := ring.ParseStoredKey(stored)
	return own == database && slices.ContainsFunc(prefixes, func(prefix []byte) bool { return bytes.HasPrefix(name, prefix) })
}

// DecodeProbe reads the reply to a probe, which it aliases. It returns false for an error.
func DecodeProbe(reply []byte) (ProbeResult, bool) {
	text, _ := command.Text(reply)
	r := wire.NewReader(text)
	result := ProbeResult{
		Store: r.Uint64(), Now: int64(r.Uint64()), IsHome: r.Bool(), IsCurrent: r.Bool(), Catalog: r.Bytes(), Transactions: r.Bytes(),
	}
	return result, reply[0] == '$' && r.IsDone()
}

// Change returns the call that replaces a catalog in its home. The reply is 1, or 0 if that is not the partition's present catalog or the
// partition is not the home.
func Change(partition uint32, database int, from command.IndexCatalog, content []byte) *command.Call {
	return partitionCall(changeSpec, partition, database, from.Tag(), from.Next(content))
}

func runChange(c *command.Context, args [][]byte, r *command.Reply) {
	database, ok := command.DatabaseArg(args[2], "", r)
	switch {
	case !ok:
	case !command.IsHomeOf(c.Store, database) || !bytes.Equal(command.IndexCatalogOf(c.Store, database).Tag(), args[3]):
		r.Int(0)
	default:
		command.IndexCatalog(args[4]).SaveTo(c.Store, database)
		r.Int(1)
	}
}

// Copy returns the call that gives the catalog of a home to the partitions that have an older one.
func Copy(database int, catalog command.IndexCatalog) *command.Call {
	return command.NewCall(copySpec, [][]byte{[]byte(copySpec.Name), []byte(strconv.Itoa(database)), catalog}, 2)
}

func runCopy(c *command.Context, args [][]byte, r *command.Reply) {
	database, ok := command.DatabaseArg(args[1], "", r)
	if !ok {
		return
	}
	if bytes.Compare(args[2], command.IndexCatalogOf(c.Store, database)) > 0 {
		command.IndexCatalog(args[2]).SaveTo(c.Store, database)
	}
	r.OK()
}
