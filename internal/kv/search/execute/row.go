package execute

import (
	"github.com/ringkv/ringkv/internal/kv/search/aggregate"
	"github.com/ringkv/ringkv/internal/kv/search/wire"
)

// Row is an encoded result of an aggregation, which a cursor can hold and send to another node. Each cell is its name, whether it is a
// list, and its texts.
type Row []byte

// Cell is a property of a Row. Texts has the elements of a list, nothing for a null, and one text otherwise.
type Cell struct {
	Name   []byte
	IsList bool
	Texts  [][]byte
}

// Cells decodes the row, which they alias.
func (row Row) Cells() (cells []Cell) {
	for r := wire.NewReader(row); r.More(); {
		cells = append(cells, Cell{Name: r.Bytes(), IsList: r.Bool(), Texts: r.List()})
	}
	return cells
}

// ReplyBytes returns about the size of the row in a reply, and no less than its own memory.
func (row Row) ReplyBytes() int {
	const rowBytes = 48
	size := rowBytes + cap(row)
	for r := wire.NewReader(row); r.More(); {
		r.Bytes()
		r.Bool()
		texts := r.Count()
		for range texts {
			r.Bytes()
		}
		size += (1 + texts) * textReplyBytes / 2
	}
	return size
}

// RowBytes returns about the memory of the rows of an aggregation, which is also the size of a reply with all of them.
func (r *Result) RowBytes() (bytes int64) {
	for _, row := range r.Rows {
		bytes += int64(row.ReplyBytes())
	}
	for _, fields := range r.TypedRows {
		bytes += aggregate.SizeOf(fields)
	}
	return bytes
}

func encodeRows(rows [][]aggregate.Field) []Row {
	encoded := make([]Row, len(rows))
	var text []byte
	for i, fields := range rows {
		w := wire.Writer{}
		for _, f := range fields {
			values := f.Value.List()
			if f.Value.Kind() != aggregate.KindList && f.Value.Exists() {
				values = []aggregate.Value{f.Value}
			}
			w.String(f.Name)
			w.Bool(f.Value.Kind() == aggregate.KindList)
			w.Int(len(values))
			for _, v := range values {
				text = v.AppendText(text[:0])
				w.Bytes(text)
			}
		}
		encoded[i], rows[i] = w.Buf, nil
	}
	return encoded
}
