package keyspace

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// TestAccessorsDoNotShareBuffers opens several accessors at once, saves them in turn, and keeps using them.
func TestAccessorsDoNotShareBuffers(t *testing.T) {
	st := store.New(1)
	open := func(key string) List {
		it, _ := st.Get([]byte(key))
		return OpenList(st, []byte(key), it)
	}
	elements := func(l *List) (all string) {
		l.Each(0, func(element []byte) bool {
			all += string(element)
			return true
		})
		return all
	}
	a, b := open("a"), open("b")
	a.Insert(0, []byte("1"))
	b.Insert(0, []byte("x"))
	a.Save()
	c := open("c")
	c.Insert(0, []byte("c"))
	require.Equal(t, "1 x c", elements(&a)+" "+elements(&b)+" "+elements(&c))

	a.Insert(1, []byte("2")) // modify again after saving
	b.Insert(1, []byte("y"))
	b.Save()
	c.Remove(0, 1)
	c.Save() // deletes the now empty key
	a.Save()
	require.Equal(t, "12 xy ", elements(&a)+" "+elements(&b)+" "+elements(&c))
	a, b, c = open("a"), open("b"), open("c")
	require.Equal(t, "12 xy ", elements(&a)+" "+elements(&b)+" "+elements(&c))
	require.False(t, c.Exists())
}
