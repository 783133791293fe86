package txn

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/wyhash"
)

// keyUserSlots is the size of the table in keyUsers. It is several times the number of keys that a busy sequencer has in progress.
const keyUserSlots = 1 << 16

// keyUsers remembers the latest submission that has used each key. It forgets a key when another takes its slot, and a conflict that it
// overlooks only makes a call miss an epoch. The zero value is ready for use.
type keyUsers struct {
	slots *[keyUserSlots]struct{ tag, number uint32 } // nil until the node has been a sequencer
	last  uint32
	live  map[uint32]*submission // by number
}

// add makes s the user of its keys, and sets s.after.
func (u *keyUsers) add(s *submission) {
	if u.slots == nil {
		u.slots, u.live = new([keyUserSlots]struct{ tag, number uint32 }), map[uint32]*submission{}
	}
	u.last++
	s.number = u.last
	for _, c := range s.calls {
		for _, share := range c.Shares {
			for _, key := range share.Keys {
				hash := wyhash.Sum64(key, 0)
				slot, tag := &u.slots[hash%keyUserSlots], uint32(hash>>32)
				if slot.tag == tag {
					if earlier := u.live[slot.number]; earlier != nil && !slices.Contains(s.after, earlier) {
						s.after = append(s.after, earlier)
					}
				}
				slot.tag, slot.number = tag, s.number
			}
		}
	}
	u.live[s.number] = s
}

// remove records that s no longer uses its keys.
func (u *keyUsers) remove(s *submission) {
	delete(u.live, s.number)
	s.isDone, s.after = true, nil
}
