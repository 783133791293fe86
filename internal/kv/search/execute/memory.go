package execute

import "github.com/ringkv/ringkv/internal/kv/search/wire"

// Memory is the memory that the result of a job needs besides its parts, in bytes.
type Memory struct {
	// Result is for the Result of Merge. For an aggregation, it is a guess.
	Result int64
	// Reply is for one copy of its encoding for a client.
	Reply int64
}

// The memory of a document, a field and a tag in a Result, and what a reply adds to their text.
const (
	documentBytes, fieldBytes, tagBytes = rowOverhead + 64, 64, 64
	documentReplyBytes, textReplyBytes  = 96, 12
	// groupExpansion is about how much larger the groups of an aggregation are than their encoding.
	groupExpansion = 16
	// minCountedBytes is the size of the parts from which it is worth counting what they hold.
	minCountedBytes = 4 << 10
)

// MemoryFor returns what a merge of the parts needs.
func (j *Job) MemoryFor(parts [][]byte) (m Memory) {
	for _, part := range parts {
		m.Reply += int64(len(part))
	}
	switch {
	case m.Reply < minCountedBytes:
	case j.Kind == Aggregate:
		m.Result = groupExpansion * m.Reply
	case j.Kind == ListTags:
		m.Result = m.Reply
		for _, part := range parts {
			tags := countTexts(wire.NewReader(part))
			m.Result += tags * tagBytes
			m.Reply += tags * textReplyBytes
		}
	case j.Kind == Search:
		for _, part := range parts {
			j.addDocuments(&m, part)
		}
	}
	return m
}

func (j *Job) addDocuments(m *Memory, part []byte) {
	names := int64(0)
	for _, o := range j.Request.Outputs {
		names += int64(len(o.Name))
	}
	r := wire.NewReader(part)
	for r.Int(); r.More(); {
		next := readRow(r)
		m.Result += documentBytes
		if !next.isLoaded {
			continue
		}
		content := wire.NewReader(next.content)
		for range j.Request.Outputs {
			readValue(content)
		}
		fields := int64(len(j.Request.Outputs)) + countTexts(content)/2
		m.Result += fields*fieldBytes + names
		m.Reply += documentReplyBytes + fields*2*textReplyBytes + names
	}
}

func countTexts(r *wire.Reader) (n int64) {
	for ; r.More(); n++ {
		r.Bytes()
	}
	return n
}
