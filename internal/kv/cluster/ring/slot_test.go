package ring

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSlotMatchesRedisCluster(t *testing.T) {
	require.Equal(t, uint16(0x31C3), crc16([]byte("123456789")), "the check value of CRC-16/XMODEM")
	for key, slot := range map[string]uint16{ // from CLUSTER KEYSLOT in Redis 7
		"":                     0,
		"foo":                  12182,
		"bar":                  5061,
		"hello":                866,
		"somekey":              11058,
		"foo{hash_tag}":        2515,
		"bar{hash_tag}":        2515,
		"hash_tag":             2515,
		"{user1000}.following": Slot([]byte("user1000")),
		"foo{}{bar}":           crc16([]byte("foo{}{bar}")) & 0x3fff, // an empty tag is ignored
		"foo{{bar}}zap":        Slot([]byte("{bar")),                 // first '{', first '}' after it
		"foo{bar}{zap}":        5061,
		"foo{bar":              crc16([]byte("foo{bar")) & 0x3fff,
		"foo}bar{":             crc16([]byte("foo}bar{")) & 0x3fff,
	} {
		require.Equal(t, slot, Slot([]byte(key)), "key %q", key)
	}
}

// TestCRCOfAnyLength compares the sliced implementation with a bitwise one.
func TestCRCOfAnyLength(t *testing.T) {
	b := make([]byte, 37)
	for i := range b {
		b[i] = byte(151*i + 7)
		var crc uint16
		for _, c := range b[:i+1] {
			crc ^= uint16(c) << 8
			for range 8 {
				crc = crc<<1 ^ crc>>15*0x1021
			}
		}
		require.Equal(t, crc, crc16(b[:i+1]), "%d bytes", i+1)
	}
}

func TestPartitionsAreEqualRunsOfSlots(t *testing.T) {
	for partitions := 1; partitions <= Slots; partitions *= 2 {
		count := make([]int, partitions)
		last := uint32(0)
		for slot := range Slots {
			p := Partition(uint16(slot), partitions)
			require.GreaterOrEqual(t, p, last)
			last = p
			count[p]++
		}
		for p, n := range count {
			require.Equal(t, Slots/partitions, n, "slots of partition %d of %d", p, partitions)
		}
	}
}

// tagged matches the text between the first '{' and the next '}'.
var tagged = regexp.MustCompile(`^[^{]*{([^}]+)}`)

func FuzzSlotStaysInRange(f *testing.F) {
	for _, key := range []string{"{a}b", "", "a{}b", "{}{a}", "a{b", "}{a}", "a{{b}}", "{\xff\n}"} {
		f.Add([]byte(key))
	}
	f.Fuzz(func(t *testing.T, key []byte) {
		require.Less(t, Slot(key), uint16(Slots))
		if m := tagged.FindSubmatch(key); m != nil {
			require.Equal(t, Slot(m[1]), Slot(key), "a key is in the slot of its tag")
		} else {
			require.Equal(t, crc16(key)%Slots, Slot(key), "a key without a tag is hashed as a whole")
		}
	})
}
