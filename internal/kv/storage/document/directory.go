package document

import (
	"encoding/binary"
	"sort"
)

// A large document is cut into pieces. Each but the last ends with a comma outside of strings, so a piece holds whole strings and
// numbers, and a member's name is in the same piece as the start of its value. The directory has an entry for each piece, little endian:
//
//	+-----+-------+-------+--------+
//	| end | depth | least | commas |
//	+-----+-------+-------+--------+
//	   4      1       1        2
//
// end is the offset after the piece in the whole text. depth is the number of arrays and objects that are open at its start, least the
// lowest such number anywhere in it, and commas the number of its commas at that level. That is enough to skip nested values and to count
// elements without reading the piece. An edit replaces balanced text, so it changes only the ends of the other pieces.
type directory []byte

const (
	entryBytes = 8
	// maxPiece fits a tree leaf of 4 KiB. A piece is longer only if it has no comma before its end.
	maxPiece = 4<<10 - 16
	// An edited piece that is shorter than minPiece is joined with the next one, if they fit together.
	minPiece = maxPiece / 4
	// A document is cut when it exceeds maxSmall, and joined when it shrinks to half of that.
	maxSmall = 16 << 10
)

// summary is a decoded entry of a directory.
type summary struct{ end, depth, least, commas int }

func (d directory) len() int { return len(d) / entryBytes }

func (d directory) at(i int) summary {
	e := d[i*entryBytes:][:entryBytes]
	return summary{int(binary.LittleEndian.Uint32(e)), int(e[4]), int(e[5]), int(binary.LittleEndian.Uint16(e[6:]))}
}

func (d directory) end(i int) int { return int(binary.LittleEndian.Uint32(d[i*entryBytes:])) }

func (d directory) start(i int) int {
	if i == 0 {
		return 0
	}
	return d.end(i - 1)
}

// find returns the piece that holds an offset, or the last piece for the end of the text.
func (d directory) find(offset int) int {
	return sort.Search(d.len()-1, func(i int) bool { return d.end(i) > offset })
}

func (d directory) append(s summary) directory {
	d = append(binary.LittleEndian.AppendUint32(d, uint32(s.end)), byte(s.depth), byte(s.least))
	return binary.LittleEndian.AppendUint16(d, uint16(s.commas))
}

// appendMoved appends the entries from first up to end of another directory, and moves their offsets to the end of d.
func (d directory) appendMoved(other directory, first, end int) directory {
	from, shift := len(d), uint32(d.start(d.len())-other.start(first))
	d = append(d, other[first*entryBytes:end*entryBytes]...)
	for i := from; shift != 0 && i < len(d); i += entryBytes {
		binary.LittleEndian.PutUint32(d[i:], binary.LittleEndian.Uint32(d[i:])+shift)
	}
	return d
}

// appendCut cuts text that starts at the given depth, and appends the entries of its pieces. The pieces alias text.
func (d directory) appendCut(text []byte, depth int) (_ directory, pieces [][]byte) {
	for len(text) > 0 {
		limit := len(text)
		if limit > maxPiece {
			limit = min(maxPiece, limit*2/3) // leaves no tiny rest
		}
		var s summary
		s, depth = firstPiece(text, depth, limit)
		pieces, text = append(pieces, text[:s.end]), text[s.end:]
		s.end += d.start(d.len())
		d = d.append(s)
	}
	return d, pieces
}

// firstPiece returns the longest piece of at most limit bytes at the start of text, or else the shortest piece, and the depth after it.
func firstPiece(text []byte, depth, limit int) (piece summary, depthAfter int) {
	s := summary{depth: depth, least: depth}
	for i := 0; i < len(text) && (i < limit || piece.end == 0); i++ {
		switch text[i] {
		case '"':
			i = stringEnd(text, i) - 1
		case '[', '{':
			depth++
		case ']', '}':
			if depth--; depth < s.least {
				s.least, s.commas = depth, 0
			}
		case ',':
			if depth == s.least {
				s.commas++
			}
			s.end = i + 1
			piece, depthAfter = s, depth
		}
	}
	if len(text) <= limit || piece.end == 0 {
		s.end = len(text)
		return s, depth
	}
	return piece, depthAfter
}
