package main

import (
	"io"
	"strings"
	"unicode/utf8"
)

// table formats text in columns. Columns that do not fit the terminal continue in another table below, which repeats
// the first column.
type table struct {
	rows       [][]string // the first row is the header
	alignRight bool       // right-align all columns but the first
}

const columnGap = "  "

// add adds a row with a cell for each column.
func (t *table) add(cells ...string) { t.rows = append(t.rows, cells) }

// print writes the table, limiting lines to columns characters. 0 means no limit.
func (t *table) print(w io.Writer, columns int) error {
	var b strings.Builder
	widths := t.widths()
	for from := 1; from < len(widths) || from == 1; {
		to, width := from, widths[0]
		for to < len(widths) {
			width += len(columnGap) + widths[to]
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

func (t *table) widths() []int {
	widths := make([]int, len(t.rows[0]))
	for _, row := range t.rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	return widths
}

// write writes the first column and the columns in [from, to).
func (t *table) write(b *strings.Builder, widths []int, from, to int) {
	for _, row := range t.rows {
		var line strings.Builder
		line.WriteString(row[0])
		line.WriteString(strings.Repeat(" ", widths[0]-utf8.RuneCountInString(row[0])))
		for i := from; i < to; i++ {
			pad := strings.Repeat(" ", widths[i]-utf8.RuneCountInString(row[i]))
			if t.alignRight {
				line.WriteString(columnGap + pad + row[i])
			} else {
				line.WriteString(columnGap + row[i] + pad)
			}
		}
		b.WriteString(strings.TrimRight(line.String(), " "))
		b.WriteByte('\n')
	}
}
