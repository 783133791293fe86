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
	execution
	spellings [][]byte
	// first is the first path. The others are parsed again when they are used, because a path takes many times its length.
	first document.Path
	// slowest is a path that is not linear, if there is one.
	slowest document.Path
	// isLegacy is set if all paths are. Each then yields its first match, and otherwise an array of all matches.
	isLegacy bool
	format   document.Format
}

// JSON.GET key [INDENT indent] [NEWLINE newline] [SPACE space] [path [path ...]]
func get(c *command.Context, args [][]byte, r *command.Reply) {
	if path := optionalPath(args, 2); len(args) <= 3 && isRoot(path) && getWhole(c, args[1], path[0] == '$', r) {
		return
	}
	q := query{execution: begin(c)}
	if !q.parseOptions(args[2:], r) || !q.parsePaths(r) {
		return
	}
	switch d, ok := c.Document(args[1], r); {
	case !ok:
	case !d.Exists():
		r.Null()
	case !q.format.IsCompact() && c.ShouldOffload(math.MaxInt):
	default:
		text := q.textOf(&d)
		if shouldOffload(c, text, len(q.spellings), q.slowest) {
			return
		}
		missing := q.reply(text, r)
		if missing != nil {
			r.Error(errNoPath(missing))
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
	keys, q := args[1:len(args)-1], query{execution: begin(c), spellings: args[len(args)-1:]}
	if !q.parsePaths(r) {
		return
	}
	var wrongType command.Reply // a key of another type counts as missing
	texts := make([]*document.Text, len(keys))
	for i, key := range keys {
		if d, ok := c.Document(key, &wrongType); ok && d.Exists() {
			texts[i] = q.textOf(&d)
			if shouldOffload(c, texts[i], len(keys), q.first) {
				return
			}
		}
		wrongType.Reset()
	}
	from := len(r.Buf)
	r.Array(len(keys))
	for _, text := range texts {
		if text == nil || q.reply(text, r) != nil {
			r.Null()
		}
		if err := q.work.Err(); err != nil {
			failFrom(from, err, r)
			return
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

// parsePaths returns false if it has written an error, or the command must be offloaded.
func (q *query) parsePaths(r *command.Reply) (ok bool) {
	q.isLegacy = true
	for i, spelling := range q.spellings {
		if q.ShouldOffload(max(parsingCost(spelling), len(spelling)*len(q.spellings))) {
			return false
		}
		path, err := q.work.ParsePath(spelling)
		if !succeeded(err, r) {
			return false
		}
		if i == 0 {
			q.first = path
		}
		if !path.IsLinear() {
			q.slowest = path
		}
		q.isLegacy = q.isLegacy && path.IsLegacy
	}
	return true
}

// find returns the matches of path i.
func (q *query) find(search *document.Search, i int) (_ document.Matches, err error) {
	path := q.first
	if i > 0 {
		path, err = q.work.ParsePath(q.spellings[i])
	}
	if err != nil {
		return document.Matches{}, err
	}
	return q.search(search, path)
}

// reply writes JSON text or an error. If a legacy path has no match, it instead returns that path.
func (q *query) reply(text *document.Text, r *command.Reply) (missing []byte) {
	json := jsonReply{isObject: len(q.spellings) > 1}
	defer json.release(r)
	search, seen := document.NewSearch(text), map[string]bool{}
	for i, spelling := range q.spellings {
		if json.isObject {
			if seen[string(spelling)] {
				continue
			}
			seen[string(spelling)] = true
		}
		matches, err := q.find(search, i)
		switch {
		case !succeeded(err, r):
			return nil
		case q.isLegacy && matches.Len() == 0:
			return spelling
		case q.isLegacy:
			matches.KeepFirst()
		}
		if !json.add(spelling, selection{matches: matches, asArray: !q.isLegacy}, r) {
			return nil
		}
	}
	json.write(&q.format, q.work, r)
	return nil
}

// shownSize returns the size of the matches that a read replies with.
func (t *target) shownSize() int {
	if t.path.IsLegacy && t.matches.Len() > 0 {
		return t.matches.First().Size()
	}
	return t.matches.Size()
}
