package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFormatsHaveRoomForAllKinds(t *testing.T) {
	require.LessOrEqual(t, NumKinds, maxKinds)
	key, h := []byte("key"), &history{limit: 1 << 20}
	for kind := range Kind(maxKinds) {
		for _, stored := range []Kind{kind, kind | coldKind} {
			r := make(record, 64)
			r.put(key, []byte("value"), stored, 5, versionMask)
			require.Equal(t, []any{stored, kind, stored != kind}, []any{r.storedKind(), r.kind(), r.isCold()})
			require.Equal(t, []any{key, "value", int64(5)}, []any{r.key(), string(r.storedValue()), r.expireAt()})
			require.EqualValues(t, uint64(versionMask), r.version())

			header := appendItemHeader(nil, key, Item{Kind: stored, Version: versionMask})
			require.Equal(t, stored, kindOf(header[3], header[15]))
			require.EqualValues(t, len(key), binary.LittleEndian.Uint32(header)&^keyKindMask)
		}
		h.add(ChangeSet, kind, uint64(kind)+1, key, nil, 5)
	}

	received, ok := decodeHistory(h.encodeEnd(1 << 20))
	require.True(t, ok)
	next := Kind(0)
	received.each(0, maxKinds, func(c Change) bool {
		want := Change{Kind: ChangeSet, Type: next, Key: key, Value: []byte{}, ExpireAt: 5, Omitted: next != String, Revision: uint64(next) + 1}
		require.Equal(t, want, c)
		next++
		return true
	})
	require.EqualValues(t, maxKinds, next)
}

func TestOriginalKindsKeepTheirBits(t *testing.T) {
	for kind := range Kind(originalKinds) {
		keyLen, version := kind.bits()
		require.Equal(t, []uint64{0, uint64(kind) << 60}, []uint64{uint64(keyLen), version})
		_, version = (kind | coldKind).bits()
		require.Equal(t, uint64(kind|8)<<60, version)
	}
}

func TestSnapshotWithAnUnknownKindIsNewerAndNotCorrupt(t *testing.T) {
	b := snapshotBytes(t, New(1))
	binary.LittleEndian.PutUint16(b[10:], NumKinds-originalKinds+1)
	b = binary.LittleEndian.AppendUint32(b[:len(b)-4], crc32.Checksum(b[:len(b)-4], castagnoli))
	err := New(1).Restore(bytes.NewReader(b))
	require.ErrorIs(t, err, ErrNewerFormat)
	require.ErrorContains(t, err, fmt.Sprintf("values of type %d", NumKinds))
	require.NotErrorIs(t, err, ErrCorrupt)
}
