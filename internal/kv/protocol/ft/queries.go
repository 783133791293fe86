package ft

import (
	"math"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
)

// query runs a job whose command starts with the name of its index.
func (s *Session) query(kind execute.Kind, args [][]byte, reply func(*indexapi.Answer)) error {
	if err := s.Service.Run(&s.Caller, kind, string(args[1]), args[2:], reply); err != nil {
		return ifNoIndex(err, arguments.Shown(args[1])+": no such index")
	}
	return nil
}

// Search is FT.SEARCH index query [option ...].
func Search(s *Session, args [][]byte, r *command.Reply) error {
	return s.query(execute.Search, args, func(a *indexapi.Answer) {
		r.Buf = slices.Grow(r.Buf, replySize(a.Documents))
		parts := 1
		if a.Request.WithScores {
			parts++
		}
		if !a.Request.NoContent {
			parts++
		}
		if r.Proto >= 3 {
			addResults(r, a.Total, len(a.Documents), func(i int) {
				r.Map(parts + 1)
				addDocument(r, a, &a.Documents[i], r.Simple)
				r.Simple("values")
				r.Array(0)
			})
			return
		}
		r.Array(1 + parts*len(a.Documents))
		r.Int(int64(a.Total))
		for i := range a.Documents {
			addDocument(r, a, &a.Documents[i], func(string) {})
		}
	})
}

// replySize estimates the size of a search's reply. A buffer that grew step by step would leave several times that as garbage.
func replySize(documents []execute.Document) (size int) {
	const perDocument, perField = 96, 24
	for _, d := range documents {
		size += perDocument + len(d.Key)
		for _, f := range d.Fields {
			size += perField + len(f.Name) + len(f.Value)
		}
	}
	return size
}

// addDocument adds the parts of a document, each after a call of label with its name in RESP3.
func addDocument(r *command.Reply, a *indexapi.Answer, d *execute.Document, label func(string)) {
	label("id")
	if r.Bulk(d.Key); a.Request.WithScores {
		label("score")
		r.Double(d.Score)
	}
	if a.Request.NoContent {
		return
	}
	label("extra_attributes")
	r.Map(len(d.Fields))
	for _, f := range d.Fields {
		r.Bulk(f.Name)
		r.Bulk(f.Value)
	}
}

// addResults adds the RESP3 reply of a search or an aggregation.
func addResults(r *command.Reply, total, count int, addResult func(i int)) {
	r.Map(5)
	r.Simple("attributes")
	r.Array(0)
	r.Simple("format")
	r.Simple("STRING")
	r.Simple("results")
	r.Array(count)
	for i := range count {
		addResult(i)
	}
	r.Simple("total_results")
	r.Int(int64(total))
	r.Simple("warning")
	r.Array(0)
}

// Aggregate is FT.AGGREGATE index query [step or option ...].
func Aggregate(s *Session, args [][]byte, r *command.Reply) error {
	return s.query(execute.Aggregate, args, func(a *indexapi.Answer) {
		if a.Request.Cursor == nil {
			addRows(r, a.Total, a.Rows)
		} else {
			addPage(r, a.Rows, a.Cursor)
		}
	})
}

func addPage(r *command.Reply, rows []execute.Row, cursor uint64) {
	r.Array(2)
	addRows(r, len(rows), rows)
	r.Int(int64(cursor))
}

func addRows(r *command.Reply, total int, rows []execute.Row) {
	size := 0
	for _, row := range rows {
		size += row.ReplyBytes()
	}
	r.Buf = slices.Grow(r.Buf, size)
	if r.Proto >= 3 {
		addResults(r, total, len(rows), func(i int) {
			r.Map(2)
			r.Simple("extra_attributes")
			addRow(r, rows[i])
			r.Simple("values")
			r.Array(0)
		})
		return
	}
	r.Array(1 + len(rows))
	r.Int(int64(total))
	for _, row := range rows {
		addRow(r, row)
	}
}

func addRow(r *command.Reply, row execute.Row) {
	cells := row.Cells()
	r.Map(len(cells))
	for _, c := range cells {
		if r.Bulk(c.Name); c.IsList {
			r.Array(len(c.Texts))
		} else if len(c.Texts) == 0 {
			r.Null()
		}
		for _, text := range c.Texts {
			r.Bulk(text)
		}
	}
}

// CursorRead is FT.CURSOR READ index id [COUNT count].
func CursorRead(s *Session, args [][]byte, r *command.Reply) error {
	var read indexapi.CursorRead
	list := arguments.NewReader(args[4:])
	if list.Accept("COUNT") {
		read.Count = list.Int(0, math.MaxInt32)
	}
	if list.More() {
		list.Failf("Unknown argument `%s`", list.Keyword())
	}
	if list.Err() != nil {
		return list.Err()
	}
	rows, next, err := s.useCursor(args, read)
	if err == nil {
		addPage(r, rows, next)
	}
	return err
}

// CursorDel is FT.CURSOR DEL index id.
func CursorDel(s *Session, args [][]byte, r *command.Reply) error {
	_, _, err := s.useCursor(args, indexapi.CursorRead{Frees: true})
	if err == nil {
		r.OK()
	}
	return err
}

func (s *Session) useCursor(args [][]byte, read indexapi.CursorRead) (rows []execute.Row, next uint64, err error) {
	if read.ID, err = strconv.ParseUint(string(args[3]), 10, 64); err != nil {
		return nil, 0, verbatimError("Bad cursor ID")
	}
	rows, hasMore, err := s.Service.ReadCursor(&s.Caller, string(args[2]), read)
	if hasMore {
		next = read.ID
	}
	return rows, next, ifNoIndex(err, arguments.Shown(args[2])+": no such index")
}

// TagVals is FT.TAGVALS index field.
func TagVals(s *Session, args [][]byte, r *command.Reply) error {
	return s.query(execute.ListTags, args, func(a *indexapi.Answer) {
		r.Set(len(a.Tags))
		for _, tag := range a.Tags {
			r.BulkString(tag)
		}
	})
}
