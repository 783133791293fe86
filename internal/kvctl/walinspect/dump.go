package walinspect

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// entryNormal is the kind of entries that carry commands: raftpb.EntryNormal.
const entryNormal = 0

// DumpOptions add details to a dump.
type DumpOptions struct {
	Places bool // prefix each line with its position in the log
	All    bool // also describe the records without commands
}

// Dump prints the commands in the log, one per line, and reports whether any of it is corrupt.
func (l *Log) Dump(out io.Writer, o DumpOptions) (damaged bool, _ error) {
	for item, err := range wal.Dump(vfs.OS{}, l.dir) {
		if err != nil {
			return damaged, err
		}
		if item.Damage != nil {
			damaged = damaged || !item.Torn
			fmt.Fprintf(out, "# %s\n", regionOf(item.Damage).describe(item.Torn))
			continue
		}
		r := &item.Record
		l.reached(r.Segment)
		prefix := ""
		if o.Places {
			prefix = recordPosition(r) + " "
		}
		lines, err := commandLines(r)
		if err != nil {
			damaged = true
			fmt.Fprintf(out, "# %s: %v\n", recordPosition(r), err)
			continue
		}
		if lines == nil && o.All {
			fmt.Fprintf(out, "# %s\n", describeRecord(r))
		}
		for _, line := range lines {
			fmt.Fprintf(out, "%s%s\n", prefix, line)
		}
	}
	return damaged, nil
}

// commandLines returns one line per change in a record, or nil if the record has no commands.
func commandLines(r *wal.Record) ([]string, error) {
	if r.Type != wal.TypeEntry || r.Kind != entryNormal || len(r.Payload) == 0 {
		return nil, nil
	}
	b, err := batch.Decode(r.Payload)
	if err != nil {
		return nil, err
	}
	var lines []string
	var args [][]byte
	for {
		var more bool
		args, more = b.Next(args)
		if !more {
			return lines, nil
		}
		lines = appendCommandLines(lines, args)
	}
}

// appendCommandLines appends the lines for one command. SET and MSET become one PUT per key. DEL, UNLINK and
// expirations become one DEL per key.
func appendCommandLines(lines []string, args [][]byte) []string {
	switch name := strings.ToUpper(string(args[0])); {
	case name == "SET" && len(args) >= 3:
		return append(lines, line("PUT", args[1:]))
	case name == "MSET" && len(args)%2 == 1:
		for i := 1; i < len(args); i += 2 {
			lines = append(lines, line("PUT", args[i:i+2]))
		}
		return lines
	case name == "DEL" || name == "UNLINK" || name == "RINGKV.EXPIRE":
		for i := range args[1:] {
			lines = append(lines, line("DEL", args[i+1:i+2]))
		}
		return lines
	default:
		return append(lines, line(name, command.Redacted(args)[1:]))
	}
}

func line(name string, args [][]byte) string {
	var b strings.Builder
	b.WriteString(name)
	for _, a := range args {
		b.WriteByte(' ')
		database, word := ring.ParseStoredKey(a)
		b.WriteString(quoted(word))
		if database > 0 {
			fmt.Fprintf(&b, " (database %d)", database)
		}
	}
	return b.String()
}

// quoted returns word, quoted if it is empty or contains spaces or special characters.
func quoted(word []byte) string {
	for _, c := range word {
		if c <= ' ' || c >= 0x7f || c == '"' || c == '\\' {
			return strconv.Quote(string(word))
		}
	}
	if len(word) == 0 {
		return `""`
	}
	return string(word)
}

func recordPosition(r *wal.Record) string {
	location := fmt.Sprintf("segment %d offset %d", r.Segment, r.Offset)
	if r.Partition != wal.NodePartition {
		location += fmt.Sprintf(" partition %d", r.Partition)
	}
	if r.Type == wal.TypeEntry {
		location += fmt.Sprintf(" term %d index %d", r.Term, r.Index)
	}
	return location
}

// describeRecord describes a record that has no commands.
func describeRecord(r *wal.Record) string {
	text := recordPosition(r) + ": " + r.Type.String()
	if r.Type == wal.TypeEntry && r.Kind != entryNormal {
		text += " that changes the membership"
	}
	if ref, err := r.DumpSnapshot(); err == nil && ref != nil {
		text += fmt.Sprintf(", snapshot %s up to index %d (term %d)", ref.File, ref.Index, ref.Term)
	}
	if hard, err := r.DumpHardState(); err == nil && hard != nil {
		text += fmt.Sprintf(", term %d, vote %d, commit %d", hard.Term, hard.Vote, hard.Commit)
	}
	return text
}
