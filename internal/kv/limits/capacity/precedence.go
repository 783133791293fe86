package capacity

import "github.com/ringkv/ringkv/internal/kv/cluster/eviction"

// Shares alone would make a busy partition evict keys that are seconds old while another keeps keys that have been idle for days. So
// leaders report what they would evict next. A partition is spared while another on the same node has clearly better victims, and the
// partitions that are not spared make all the room.
const (
	// A partition with less than 1/minorShare of the average size spares no other, because it could free too little.
	minorShare = 8
	// While others are spared, a partition evicts at most 1/stepShare of its keys at a time. Its outlook says nothing about the rest.
	stepShare = 16
	// No partition is spared once the others have failed to shrink for maxStalledTicks. Their leaders may be unable to evict.
	maxStalledTicks = 10
)

// cachePart is the size of one or more partitions with evictable keys.
type cachePart struct{ bytes, weight, cold int64 }

// precedence decides which of a node's partitions are spared.
type precedence struct {
	parts    []cachePart
	outlooks []eviction.Outlook // parallel to parts
	first    eviction.Outlook   // precedes the outlooks of the spared partitions
	spared   cachePart

	stalledTicks int
	yielding     int64 // the size of the other partitions at the last tick
}

func (p *precedence) reset() { p.parts, p.outlooks = p.parts[:0], p.outlooks[:0] }

func (p *precedence) add(r *Replica) {
	if e := r.Eviction; e.Bytes > 0 {
		p.parts, p.outlooks = append(p.parts, cachePart{e.Bytes, e.weight(), r.Cold}), append(p.outlooks, e.Outlook)
	}
}

// decide compares the partitions that have been added, which have that many evictable bytes.
func (p *precedence) decide(evictable int64) {
	p.first, p.spared = eviction.Outlook{}, cachePart{}
	minor := evictable / int64(minorShare*max(len(p.parts), 1))
	for i, part := range p.parts {
		if part.bytes >= minor {
			p.first = p.first.Join(p.outlooks[i])
		}
	}
	for i, part := range p.parts {
		if p.first.Precedes(p.outlooks[i]) {
			p.spared = cachePart{p.spared.bytes + part.bytes, p.spared.weight + part.weight, p.spared.cold + part.cold}
		}
	}
}

// spares returns the total size of the spared partitions, and whether one with the given outlook is among them.
func (p *precedence) spares(o eviction.Outlook) (all cachePart, isSpared bool) {
	if p.stalledTicks >= maxStalledTicks {
		return cachePart{}, false
	}
	return p.spared, p.first.Precedes(o)
}

// tick checks that the partitions which are not spared shrink while the node needs room.
func (p *precedence) tick(evictable int64, needsRoom bool) {
	yielding := evictable - p.spared.bytes
	if p.spared.bytes == 0 || yielding < p.yielding {
		p.stalledTicks = 0
	} else if needsRoom {
		p.stalledTicks++
	}
	p.yielding = yielding
}
