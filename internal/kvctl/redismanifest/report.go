package redismanifest

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/settings"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/kvctl/redisconf"
)

// Note is an item of a list in the report.
type Note struct {
	text    string
	details []string // settings or commands, one per line
}

const noteColumns = 116

// String returns the note as lines that are safe in a terminal and in a YAML comment.
func (n Note) String() string {
	var out strings.Builder
	line := "-"
	for word := range strings.FieldsSeq(escape.Text(n.text)) {
		if len(line) > 1 && len(line)+len(word) >= noteColumns {
			out.WriteString(line + "\n")
			line = " "
		}
		line += " " + word
	}
	out.WriteString(line + "\n")
	for _, detail := range n.details {
		out.WriteString("      " + escape.Quoted(detail) + "\n")
	}
	return out.String()
}

// section is a list of notes with distinct texts.
type section []Note

func (s *section) add(text string, e redisconf.Entry) {
	i := slices.IndexFunc(*s, func(n Note) bool { return n.text == text })
	if i < 0 {
		i, *s = len(*s), append(*s, Note{text: text})
	}
	detail := e.Name
	if !e.Secret {
		detail += " " + cmp.Or(escape.Quoted(e.Value), `""`)
	}
	(*s)[i].details = append((*s)[i].details, detail)
}

func (s section) format(title string) (text string) {
	if len(s) > 0 {
		text = "\n" + title + ":\n"
	}
	for _, n := range s {
		text += n.String()
	}
	return text
}

// report returns the tasks, and what has become of each setting.
func (m *Manifest) report() string {
	var carried, different, needless section
	for _, e := range m.config.Entries {
		switch to := m.carried[e.Name]; {
		case to != "":
			carried.add(to, e)
		case e.Treatment == settings.Ignored:
			needless.add(e.Reason, e)
		case e.Value == e.Shown && e.Name != "proto-max-bulk-len" && e.Name != "client-query-buffer-limit": // nodes have lower limits
			needless.add("ringkv has the same value", e)
		case e.Treatment == settings.Node:
			different.add("a KVCluster has no such field. CONFIG SET changes it on one node, until that restarts", e)
		default:
			different.add(e.Reason, e)
		}
	}
	text := "Translated from " + escape.Quoted(strings.Join(m.config.Sources, ", ")) + "\n"
	if len(m.secrets) > 0 {
		text += "The Secrets below contain passwords and their hashes. Keep them out of version control.\n"
	}
	return text + section(m.Tasks).format("To do") + carried.format("Carried over") +
		different.format("Left out, and different in ringkv") + needless.format("Left out, and not needed")
}
