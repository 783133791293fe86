package command

import "github.com/ringkv/ringkv/internal/kv/storage/store"

// RemoteString is a long string of which a Workspace fetches only the bytes that commands read.
type RemoteString interface {
	// Len returns its length.
	Len() int
	// Read returns the bytes in [from, to), which must be within the string.
	Read(from, to int) []byte
	// Patch is like store.Store.PatchString. It keeps the patches.
	Patch(length int, patches []store.Patch)
}

// StringView is a string, which may be missing, for a command that uses only some of its bytes. It is valid until the key changes.
type StringView struct {
	value  []byte
	exists bool
	remote RemoteString
}

// StringView opens the string stored at key.
func (c *Context) StringView(key []byte, r *Reply) (v StringView, ok bool) {
	it, ok := c.String(key, r)
	if v = (StringView{value: it.Value, exists: it.Exists()}); v.exists && c.Workspace != nil {
		v.remote = c.Workspace.RemoteString(key)
	}
	return v, ok
}

// Exists reports whether the key exists.
func (v *StringView) Exists() bool { return v.exists }

// Len returns the length of the string.
func (v *StringView) Len() int {
	if v.remote != nil {
		return v.remote.Len()
	}
	return len(v.value)
}

// Bytes returns the bytes in [from, to) that the string has. The caller must not modify them.
func (v *StringView) Bytes(from, to int) []byte {
	switch to = min(to, v.Len()); {
	case from >= to:
		return nil
	case v.remote != nil:
		return v.remote.Read(from, to)
	}
	return v.value[from:to]
}

// PatchString pads the string that v shows with zeros to at least length bytes, and applies the patches.
func (c *Context) PatchString(key []byte, v *StringView, length int, patches ...store.Patch) {
	switch {
	case v.remote != nil:
		kept := make([]store.Patch, len(patches)) // passing patches on would move them to the heap for every caller
		for i, p := range patches {
			kept[i] = store.Patch{Offset: p.Offset, Bytes: append([]byte(nil), p.Bytes...)}
		}
		v.remote.Patch(length, kept)
	case v.exists:
		c.Store.PatchString(key, length, patches...)
	default:
		value := c.Buffer(length)
		clear(value)
		for _, p := range patches {
			copy(value[p.Offset:], p.Bytes)
		}
		c.Store.Set(key, value, 0)
	}
}

// OmittedBytes returns by how much the string at key is longer than its value in the store. That is 0 unless it is a RemoteString.
func (c *Context) OmittedBytes(key []byte) int {
	if c.Workspace != nil {
		if remote := c.Workspace.RemoteString(key); remote != nil {
			return remote.Len() - c.Store.ValueLen(key)
		}
	}
	return 0
}
