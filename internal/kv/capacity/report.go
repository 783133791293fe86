package capacity

import (
	"bytes"
	"encoding/binary"
)

// Report describes a node's capacity to its peers.
type Report struct {
	Name        string
	MemoryLimit int64 // 0: none
	Disk        Disk
	Replicas    []Replica
}

// Replica is the size of one replica, in bytes.
type Replica struct {
	Partition uint32
	// Member is false for a replica that no longer receives writes. Leader is set on the partition's leader.
	Member, Leader bool
	// Data is about the size of a snapshot; Live is the memory in use, without garbage.
	Data, Live int64
	// Reserved is the size of the writes that the leader has admitted and not yet applied.
	Reserved int64
	// Due is the earliest time, in milliseconds since the Unix epoch, at which the replica may shrink without a write.
	Due int64
	// Splits is how often the replica has been split. The sizes of two replicas are comparable only if it is the same.
	Splits int
	// Estimated is set shortly after a split, while Data and Live may be too high.
	Estimated bool
}

// The encoding is the magic, the length of the name, the name, and varints: memory limit, disk flags, data limit, log
// room, number of replicas, and six for each replica. Later versions may append fields.
const reportMagic = "RKVROOM1"

// The flags of a replica are Member, Leader and Estimated, from the lowest bit up, and then Splits.
const estimatedBit, splitsShift = 1 << 2, 3

// maxReportedSize bounds the sizes in a report, so that sums cannot overflow.
const maxReportedSize = 1 << 50

// Encode returns the wire form of the report.
func (r *Report) Encode() []byte {
	b := append(binary.AppendVarint([]byte(reportMagic), int64(len(r.Name))), r.Name...)
	put := func(values ...int64) {
		for _, v := range values {
			b = binary.AppendVarint(b, v)
		}
	}
	put(r.MemoryLimit, flags(r.Disk.Known, r.Disk.Tight), r.Disk.DataLimit, r.Disk.LogHeadroom, int64(len(r.Replicas)))
	for _, p := range r.Replicas {
		bits := flags(p.Member, p.Leader) | int64(p.Splits)<<splitsShift
		if p.Estimated {
			bits |= estimatedBit
		}
		put(int64(p.Partition), bits, p.Data, p.Live, p.Reserved, p.Due)
	}
	return b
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
	length := size()
	if !ok || length > int64(len(b)) {
		return Report{}, false
	}
	r.Name, b = string(b[:length]), b[length:]
	r.MemoryLimit = size()
	bits := next()
	r.Disk = Disk{Known: bits&1 != 0, Tight: bits&2 != 0, DataLimit: min(max(next(), -maxReportedSize), maxReportedSize), LogHeadroom: size()}
	for n := size(); n > 0 && ok; n-- {
		partition, bits := uint32(next()), next()
		r.Replicas = append(r.Replicas, Replica{
			Partition: partition, Member: bits&1 != 0, Leader: bits&2 != 0, Data: size(), Live: size(), Reserved: size(), Due: next(),
			Splits: int(bits >> splitsShift), Estimated: bits&estimatedBit != 0,
		})
	}
	return r, ok
}
