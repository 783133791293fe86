package store

import (
	"bytes"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestStoresShareLongScripts(t *testing.T) {
	name, text := t.Name(), bytes.Repeat([]byte("x"), minSharedBytes)
	first, second, restored := New(1), New(2), New(3)
	first.PutMetadata(Libraries, name, text)
	runtime.GC()
	second.PutMetadata(Libraries, name, text)
	var file bytes.Buffer
	snapshot := first.Snapshot()
	_, err := snapshot.WriteTo(&file)
	require.NoError(t, err)
	snapshot.Release()
	require.NoError(t, restored.Restore(&file))
	require.Same(t, &first.Metadata(Libraries, name)[0], &second.Metadata(Libraries, name)[0])
	require.Same(t, &first.Metadata(Libraries, name)[0], &restored.Metadata(Libraries, name)[0])

	text[0] = 'y'
	second.PutMetadata(Libraries, name, text)
	require.Equal(t, text, second.Metadata(Libraries, name))
	require.EqualValues(t, 'x', first.Metadata(Libraries, name)[0])

	second.PutMetadata(Libraries, name, nil)
	require.Eventually(t, func() bool {
		runtime.GC()
		_, kept := sharedValues.Load(metadataKey{Libraries, name})
		return !kept
	}, time.Minute, time.Millisecond)
	runtime.KeepAlive(second)
}
