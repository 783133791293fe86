package capacity

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
)

// Report describes a node's capacity to its peers.
type Report struct {
	Name        string
	MemoryLimit int64 // 0: none
	Disk        Disk
	Replicas    []Replica
	// Claim identifies the node's claim, or is 0. SeenClaims acknowledges the claims of its peers. See claim.go.
	Claim      int64
	SeenClaims []int64
	// Held is the memory that the node has set aside. See hold.go.
	Held int64
	// Ticket is the node's position in the queue of large commits, or 0. LastTicket is the highest that it has seen. See commits.go.
	Ticket, LastTicket int64
	// CacheMargin is the additional memory that eviction keeps free. See cache_space.go.
	CacheMargin int64
	// OwnLimit is the memory limit from the node's flags or container. Unlike MemoryLimit, clients cannot change it.
	OwnLimit int64
	// Absent lists the peers that have stopped reporting. See absent.go.
	Absent []AbsentNode
	Tier   Tier
	// Wanted is the memory that the node's transactions wait for. See wanted.go.
	Wanted []Wanted
}

// Replica is the size of one replica, in bytes.
type Replica struct {
	Partition uint32
	// Member is false for a replica that no longer receives writes. Leader is set on the partition's leader.
	Member, Leader bool
	// Data is about the size of a snapshot; Live is the memory in use, without garbage.
	Data, Live int64
	// Cold is the size of the data in value files, which Data and Live exclude.
	Cold int64
	// Reserved is the size of the writes that the leader has admitted and not yet applied.
	Reserved int64
	// Due is the earliest time, in milliseconds since the Unix epoch, at which the replica may shrink without a write.
	Due int64
	// Extent tells which slots the replica has. The sizes of two replicas are comparable only if it is the same.
	Extent int
	// Estimated is set shortly after a split, while Data and Live may be too high.
	Estimated bool
	// Eviction is set by Ledger.SetEviction, and ignored by Ledger.Update.
	Eviction Eviction
}

// The encoding is the magic, the length of the name, the name, and varints: memory limit, disk flags, data limit, log
// headroom, number of replicas, and six for each replica. If there are claims, claimsTag follows, then the claim and the number
// and IDs of the seen claims. If eviction is enabled, evictionTag follows, then two varints for each replica.
// If memory is held, heldTag and its size follow.
// Once a ticket has been drawn, ticketsTag follows, then Ticket and LastTicket.
// If there is a cache margin, marginTag and its size follow.
// If the node has a limit of its own, ownLimitTag and that limit follow. If peers are absent, absentTag and their number follow,
// then the ID, name and limit of each. With tiering or cold data, tierTag follows, then its flags, the spillable memory, the cold
// limit and the cold size of each replica. If memory is wanted, wantedTag and the number of partitions follow, then the number and
// size of each. If a replica has an outlook for eviction, outlookTag follows, then three varints for each replica.
// Later versions may append fields.
const (
	reportMagic = "RKVROOM1"
	claimsTag   = 1
	evictionTag = 2
	heldTag     = 3
	ticketsTag  = 4
	marginTag   = 5
	ownLimitTag = 6
	absentTag   = 7
	tierTag     = 8
	wantedTag   = 9
	outlookTag  = 10
)

// The flags of a replica are Member, Leader and Estimated, from the lowest bit up, and then Extent.
const estimatedBit, extentShift = 1 << 2, 3

// maxReportedSize bounds the sizes in a report, so that sums cannot overflow.
const maxReportedSize = 1 << 50

// Encode returns the wire form of the report.
func (r *Report) Encode() []byte {
	b := appendText([]byte(reportMagic), r.Name)
	put := func(values ...int64) {
		for _, v := range values {
			b = binary.AppendVarint(b, v)
		}
	}
	put(r.MemoryLimit, flags(r.Disk.Known, r.Disk.Tight), r.Disk.DataLimit, r.Disk.LogHeadroom, int64(len(r.Replicas)))
	for _, p := range r.Replicas {
		bits := flags(p.Member, p.Leader) | int64(p.Extent)<<extentShift
		if p.Estimated {
			bits |= estimatedBit
		}
		put(int64(p.Partition), bits, p.Data, p.Live, p.Reserved, p.Due)
	}
	if r.Claim != 0 || len(r.SeenClaims) > 0 {
		put(claimsTag, r.Claim, int64(len(r.SeenClaims)))
		put(r.SeenClaims...)
	}
	if slices.ContainsFunc(r.Replicas, func(p Replica) bool { return p.Eviction.Enabled }) {
		put(evictionTag)
		for _, p := range r.Replicas {
			put(p.Eviction.Bytes, p.Eviction.Turnover)
		}
	}
	if r.Held > 0 {
		put(heldTag, r.Held)
	}
	if r.LastTicket != 0 {
		put(ticketsTag, r.Ticket, r.LastTicket)
	}
	if r.CacheMargin > 0 {
		put(marginTag, r.CacheMargin)
	}
	if r.OwnLimit > 0 {
		put(ownLimitTag, r.OwnLimit)
	}
	if len(r.Absent) > 0 {
		put(absentTag, int64(len(r.Absent)))
		for _, a := range r.Absent {
			b = binary.AppendVarint(appendText(appendText(b, a.ID), a.Name), a.OwnLimit)
		}
	}
	if r.Tier.Enabled || slices.ContainsFunc(r.Replicas, func(p Replica) bool { return p.Cold > 0 }) {
		put(tierTag, flags(r.Tier.Enabled, r.Tier.Full), r.Tier.Spillable, r.Tier.ColdLimit)
		for _, p := range r.Replicas {
			put(p.Cold)
		}
	}
	if len(r.Wanted) > 0 {
		put(wantedTag, int64(len(r.Wanted)))
		for _, w := range r.Wanted {
			put(int64(w.Partition), w.Bytes)
		}
	}
	if slices.ContainsFunc(r.Replicas, func(p Replica) bool { return p.Eviction.Outlook != eviction.Outlook{} }) {
		put(outlookTag)
		for _, p := range r.Replicas {
			put(p.Eviction.Outlook.MinIdle, p.Eviction.Outlook.MaxIdle, p.Eviction.Outlook.TTL)
		}
	}
	return b
}

func appendText(b []byte, text string) []byte {
	return append(binary.AppendVarint(b, int64(len(text))), text...)
}

func flags(first, second bool) (bits int64) {
	if first {
		bits |= 1
	}
	if second {
		bits |= 2
	}
	return bits
}

// Decode reads an encoded report. It returns false if b is not a report.
func Decode(b []byte) (r Report, ok bool) {
	b, ok = bytes.CutPrefix(b, []byte(reportMagic))
	next := func() int64 {
		v, n := binary.Varint(b)
		b, ok = b[max(n, 0):], ok && n > 0
		return v
	}
	size := func() int64 { return min(max(next(), 0), maxReportedSize) }
	text := func() (s string) {
		length := size()
		if ok = ok && length <= int64(len(b)); ok {
			s, b = string(b[:length]), b[length:]
		}
		return s
	}
	if r.Name = text(); !ok {
		return Report{}, false
	}
	r.MemoryLimit = size()
	bits := next()
	r.Disk = Disk{Known: bits&1 != 0, Tight: bits&2 != 0, DataLimit: min(max(next(), -maxReportedSize), maxReportedSize), LogHeadroom: size()}
	for n := size(); n > 0 && ok; n-- {
		partition, bits := uint32(next()), next()
		r.Replicas = append(r.Replicas, Replica{
			Partition: partition, Member: bits&1 != 0, Leader: bits&2 != 0, Data: size(), Live: size(), Reserved: size(), Due: next(),
			Extent: int(bits >> extentShift), Estimated: bits&estimatedBit != 0,
		})
	}
	has := func(tag int64) (found bool) {
		b, found = bytes.CutPrefix(b, binary.AppendVarint(nil, tag))
		return found
	}
	if has(claimsTag) {
		r.Claim = next()
		for n := size(); n > 0 && ok; n-- {
			r.SeenClaims = append(r.SeenClaims, next())
		}
	}
	if has(evictionTag) {
		for i := range r.Replicas {
			r.Replicas[i].Eviction = Eviction{Enabled: true, Bytes: size(), Turnover: size()}
		}
	}
	if has(heldTag) {
		r.Held = size()
	}
	if has(ticketsTag) {
		r.Ticket, r.LastTicket = size(), size()
	}
	if has(marginTag) {
		r.CacheMargin = size()
	}
	if has(ownLimitTag) {
		r.OwnLimit = size()
	}
	if has(absentTag) {
		for n := size(); n > 0 && ok; n-- {
			r.Absent = append(r.Absent, AbsentNode{ID: text(), Name: text(), OwnLimit: size()})
		}
	}
	if has(tierTag) {
		bits := next()
		r.Tier = Tier{Enabled: bits&1 != 0, Full: bits&2 != 0, Spillable: size(), ColdLimit: size()}
		for i := range r.Replicas {
			r.Replicas[i].Cold = size()
		}
	}
	if has(wantedTag) {
		for n := size(); n > 0 && ok; n-- {
			r.Wanted = append(r.Wanted, Wanted{uint32(next()), size()})
		}
	}
	if has(outlookTag) {
		for i := range r.Replicas {
			r.Replicas[i].Eviction.Outlook = eviction.Outlook{MinIdle: size(), MaxIdle: size(), TTL: size()}
		}
	}
	return r, ok
}
