package documents

import (
	"math"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

var errReplyTooLong = "ERR the reply would have more than " + strconv.Itoa(command.MaxReplyBytes>>20) + " MiB: use paths that match less"

const errReplyFormat = "ERR FORMAT is not supported: the reply is always JSON text"

// query is what JSON.GET and JSON.MGET read from a document.
type query struct {
	spellings [][]byte
	paths     []document.Path
	// isLegacy is set if all paths are. Each then yields its first match, and otherwise an array of all matches.
	isLegacy bool
	format   document.Format
}

// JSON.GET key [INDENT indent] [NEWLINE newline] [SPACE space] [path [path ...]]
func get(c *command.Context, args [][]byte, r *command.Reply) {
	if path := optionalPath(args, 2); len(args) <= 3 && isRoot(path) && getWhole(c, args[1], path[0] == '$', r) {
		return
	}
	var q query
	if !q.parseOptions(args[2:], r) || !q.parsePaths(r) {
		return
	}
	switch d, ok := c.Document(args[1], r); {
	case !ok:
	case !d.Exists():
		r.Null()
	case !q.format.IsCompact() && c.ShouldOffload(math.MaxInt):
	default:
		if text := d.Text(); !shouldOffload(c, text, 1, q.paths...) {
			if missing := q.reply(c, text, r); missing != nil {
				r.Error(errNoPath(missing))
			}
		}
	}
}

// getWhole replies with a small document, without allocating. It returns false if the document is large.
func getWhole(c *command.Context, key []byte, asArray bool, r *command.Reply) (replied bool) {
	d, ok := c.Document(key, r)
	if !ok {
		return true
	}
	if !d.Exists() {
		r.Null()
		return true
	}
	text, isWhole := d.Whole()
	if isWhole && asArray {
		r.BulkOf([]byte("["), text, []byte("]"))
	} else if isWhole {
		r.Bulk(text)
	}
	return isWhole
}

// JSON.MGET key [key ...] path
func mGet(c *command.Context, args [][]byte, r *command.Reply) {
	keys, q := args[1:len(args)-1], query{spellings: args[len(args)-1:]}
	if !q.parsePaths(r) {
		return
	}
	var wrongType command.Reply // a key of another type counts as missing
	texts := make([]*document.Text, len(keys))
	for i, key := range keys {
		if d, ok := c.Document(key, &wrongType); ok && d.Exists() {
			if texts[i] = d.Text(); shouldOffload(c, texts[i], len(keys), q.paths...) {
				return
			}
		}
		wrongType.Reset()
	}
	r.Array(len(keys))
	for _, text := range texts {
		if text == nil || q.reply(c, text, r) != nil {
			r.Null()
		}
	}
}

// parseOptions accepts options and paths in any order, as Redis does.
func (q *query) parseOptions(args [][]byte, r *command.Reply) (ok bool) {
	for i := 0; i < len(args); i++ {
		var value *[]byte
		switch arg := args[i]; {
		case command.Is(arg, "INDENT"):
			value = &q.format.Indent
		case command.Is(arg, "NEWLINE"):
			value = &q.format.Newline
		case command.Is(arg, "SPACE"):
			value = &q.format.Space
		case command.Is(arg, "NOESCAPE"): // characters outside ASCII are never escaped
			continue
		case command.Is(arg, "FORMAT") && i+1 < len(args) && isReplyFormat(args[i+1]):
			r.Error(errReplyFormat)
			return false
		default:
			q.spellings = append(q.spellings, arg)
			continue
		}
		if i++; i == len(args) {
			r.Error(command.ErrSyntax)
			return false
		}
		*value = args[i]
	}
	if q.spellings == nil {
		q.spellings = [][]byte{defaultPath}
	}
	return true
}

func isReplyFormat(arg []byte) bool {
	return slices.ContainsFunc([]string{"STRING", "STRINGS", "EXPAND", "EXPAND1"}, func(name string) bool { return command.Is(arg, name) })
}

func (q *query) parsePaths(r *command.Reply) (ok bool) {
	q.isLegacy, q.paths = true, make([]document.Path, len(q.spellings))
	for i, spelling := range q.spellings {
		var err error
		if q.paths[i], err = document.ParsePath(spelling); !succeeded(err, r) {
			return false
		}
		q.isLegacy = q.isLegacy && q.paths[i].IsLegacy
	}
	return true
}

// reply writes JSON text or an error. If a legacy path has no match, it instead returns that path.
func (q *query) reply(c *command.Context, text *document.Text, r *command.Reply) (missing []byte) {
	var json jsonParts
	search, seen := document.NewSearch(text), map[string]bool{}
	for i, path := range q.paths {
		if len(q.paths) > 1 && !json.beginMember(q.spellings[i], seen) {
			continue
		}
		matches, err := findCounting(c, search, path)
		switch {
		case !succeeded(err, r):
			return nil
		case q.isLegacy && len(matches) == 0:
			return q.spellings[i]
		case q.isLegacy:
			matches = matches[:1]
		}
		if json.size+sizeOf(matches) > command.MaxReplyBytes {
			r.Error(errReplyTooLong)
			return nil
		}
		json.addValues(matches, !q.isLegacy)
	}
	if len(q.paths) > 1 {
		json.add([]byte("}"))
	}
	json.reply(&q.format, r)
	return nil
}

// shown returns the matches that a read replies with.
func (t *target) shown() []document.Value {
	if t.path.IsLegacy {
		return t.matches[:min(len(t.matches), 1)]
	}
	return t.matches
}

func sizeOf(values []document.Value) (size int) {
	for _, v := range values {
		size += v.Size()
	}
	return size
}
