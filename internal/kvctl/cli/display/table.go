package display

import (
	"io"
	"strings"
	"unicode/utf8"
)

// Table formats text in columns. Columns that do not fit the terminal continue in another table below, which repeats
// the first column.
type Table struct {
	Rows       [][]string // the first row is the header
	AlignRight bool       // right-align all columns but the first
}

// ColumnGap separates the columns of a table.
const ColumnGap = "  "

// Add adds a row with a cell for each column.
func (t *Table) Add(cells ...string) { t.Rows = append(t.Rows, cells) }

// Print writes the table, limiting lines to columns characters. 0 means no limit.
func (t *Table) Print(w io.Writer, columns int) error {
	var b strings.Builder
	widths := t.widths()
	for from := 1; from < len(widths) || from == 1; {
		to, width := from, widths[0]
		for to < len(widths) {
			width += len(ColumnGap) + widths[to]
			if columns > 0 && width > columns && to > from {
				break
			}
			to++
		}
		if from > 1 {
			b.WriteByte('\n')
		}
		t.write(&b, widths, from, to)
		from = max(to, from+1)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func (t *Table) widths() []int {
	widths := make([]int, len(t.Rows[0]))
	for _, row := range t.Rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	return widths
}

// write writes the first column and the columns in [from, to).
func (t *Table) write(b *strings.Builder, widths []int, from, to int) {
	for _, row := range t.Rows {
		var line strings.Builder
		line.WriteString(row[0])
		line.WriteString(strings.Repeat(" ", widths[0]-utf8.RuneCountInString(row[0])))
		for i := from; i < to; i++ {
			pad := strings.Repeat(" ", widths[i]-utf8.RuneCountInString(row[i]))
			if t.AlignRight {
				line.WriteString(ColumnGap + pad + row[i])
			} else {
				line.WriteString(ColumnGap + row[i] + pad)
			}
		}
		b.WriteString(strings.TrimRight(line.String(), " "))
		b.WriteByte('\n')
	}
}
