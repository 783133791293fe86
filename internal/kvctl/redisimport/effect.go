package redisimport

import (
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// keyRef identifies a key in a database.
type keyRef struct {
	db  int
	key string
}

// effect describes the data that a command in an append-only file or replication stream accesses.
type effect struct {
	written, read []keyRef
	// databases are flushed or swapped; allDatabases means that all are flushed.
	databases    []int
	allDatabases bool
	// undeclared is set if the command can use keys that are not among its arguments.
	undeclared bool
	libraries  bool
	// unknown is set if ringkv does not have the command, and so cannot tell its keys.
	unknown bool
	// index is set if the command changes a search index; see isIndexCommand.
	index bool
}

// noOpCommands are commands that change no data. TRIMSLOTS drops keys that have already moved to another node of a Redis Cluster.
var noOpCommands = wordSet("MULTI EXEC DISCARD PING ECHO PUBLISH SPUBLISH SCRIPT REPLCONF TRIMSLOTS SAVE BGSAVE BGREWRITEAOF QUIT")

func wordSet(words string) map[string]bool {
	set := map[string]bool{}
	for _, word := range strings.Fields(words) {
		set[word] = true
	}
	return set
}

func commandName(args [][]byte) string { return strings.ToUpper(string(args[0])) }

// effectOf returns the effect of a command. db is the selected database, which SELECT changes.
func effectOf(args [][]byte, db *int) (e effect) {
	name := commandName(args)
	if t, ok := parseTransfer(args, *db); ok {
		if t.move {
			return effect{written: []keyRef{t.from, t.to}}
		}
		return effect{written: []keyRef{t.to}, read: []keyRef{t.from}}
	}
	switch {
	case noOpCommands[name], name == "CLUSTER" && len(args) > 1 && command.Is(args[1], "SYNCSLOTS"): // the state of a slot migration
		return e
	case name == "SELECT" && len(args) == 2:
		*db = int(parseInt(args[1]))
		return e
	case name == "FLUSHALL":
		return effect{allDatabases: true}
	case name == "FLUSHDB":
		return effect{databases: []int{*db}}
	case name == "SWAPDB" && len(args) == 3:
		return effect{databases: []int{int(parseInt(args[1])), int(parseInt(args[2]))}}
	case name == "FUNCTION":
		return effect{libraries: true}
	case isIndexCommand(args):
		return effect{index: true}
	}
	spec := catalog.Commands.Resolve(args, new(command.Reply))
	if spec == nil || !spec.HasKeys() {
		return effect{unknown: true}
	}
	e.undeclared = spec.Group == "scripting" ||
		slices.ContainsFunc(spec.KeySpecs, func(k command.KeySpec) bool { return k.ReadsPatternKeys != nil && k.ReadsPatternKeys(args) })
	for _, k := range spec.KeyArgs(args) {
		if at := (keyRef{*db, string(args[k.Index])}); k.Flags&command.KeyRO == 0 || name == "PFCOUNT" { // it updates a cached count
			e.written = append(e.written, at)
		} else {
			e.read = append(e.read, at)
		}
	}
	return e
}

// transfer is a MOVE or COPY, the commands whose keys can be in two databases.
type transfer struct {
	from, to      keyRef
	move, replace bool
}

// parseTransfer returns false for other commands, and for invalid syntax.
func parseTransfer(args [][]byte, db int) (t transfer, ok bool) {
	if t.move = command.Is(args[0], "MOVE"); len(args) < 3 || !t.move && !command.Is(args[0], "COPY") {
		return t, false
	}
	t.from, t.to, ok = keyRef{db, string(args[1])}, keyRef{db, string(args[2])}, true
	if t.move {
		t.to.key = t.from.key
		t.to.db, ok = parseDatabase(args[2])
	}
	for options := args[3:]; len(options) > 0 && ok; options = options[1:] {
		switch {
		case command.Is(options[0], "REPLACE"):
			t.replace = true
		case command.Is(options[0], "DB") && len(options) > 1 && !t.move:
			options = options[1:]
			t.to.db, ok = parseDatabase(options[0])
		default:
			ok = false
		}
	}
	return t, ok && t.from != t.to
}

func parseDatabase(digits []byte) (int, bool) {
	n, ok := command.ParseInt(digits)
	return int(n), ok && n >= 0
}

func parseInt(digits []byte) int64 {
	n, _ := command.ParseInt(digits)
	return n
}

var (
	vectorSetCommands = wordSet("VADD VREM VSETATTR")
	arrayCommands     = wordSet("ARSET ARMSET ARINSERT ARRING ARDEL ARDELRANGE ARSEEK")
)

// searchKeyCommands are the commands of the search module that change keys.
var searchKeyCommands = wordSet("FT.ADD FT.SAFEADD FT.DEL FT.SUGADD FT.SUGDEL")

// isIndexCommand reports whether a command belongs to the search module and changes no key. Its first argument names an index, even if
// the server declares it as a key.
func isIndexCommand(args [][]byte) bool {
	name := strings.TrimPrefix(commandName(args), "_")
	return strings.HasPrefix(name, "FT.") && !searchKeyCommands[name] && !deletesIndexedKeys(args)
}

// deletesIndexedKeys reports whether a command deletes the keys of a search index, which it does not name.
func deletesIndexedKeys(args [][]byte) bool {
	name, options := indexCommandName(args), args[min(2, len(args)):]
	return name == "FT.DROPINDEX" && hasWord(options, "DD") || name == "FT.DROP" && !hasWord(options, "KEEPDOCS")
}

// foreignType returns the type that a command writes, if it is one that ringkv does not have.
func foreignType(name string) string {
	switch {
	case strings.Contains(name, "."), vectorSetCommands[name]:
		return "module"
	case arrayCommands[name]:
		return "array"
	}
	return ""
}
