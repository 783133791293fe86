package redisimport

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// replay executes logged commands on scratch databases, and only the result is imported. This keeps transactions
// atomic, and the keys of a command need not share a slot.
type replay struct {
	now time.Time
	// live makes keys expire as on a running server. It is set for handwritten commands, as opposed to a server's log.
	live bool

	stores    map[int]*scratchDB
	functions *scratchDB
	db        int
	queued    [][][]byte // since MULTI
	multi     bool
	elements  int64 // elements added so far to the current multi-part collection

	// unknown holds the keys whose values the replay could not compute.
	unknown map[keyRef]unknownValue
	// failed counts the commands that could not be executed and whose keys are not known, by description.
	failed map[string]int
	// failedFunctions counts the same for FUNCTION.
	failedFunctions map[string]int
	indexes         indexSet
	// indexCommands holds the names of the search commands that were left out.
	indexCommands moduleData
}

// unknownValue says why a key's value is not known. One of the fields is set.
type unknownValue struct {
	// foreign is the key's type, if ringkv does not support it.
	foreign string
	// failure describes the command that could not be executed.
	failure string
}

func newReplay(live bool) *replay {
	return &replay{
		now: time.Now(), live: live, stores: map[int]*scratchDB{}, functions: newScratchDB(),
		unknown: map[keyRef]unknownValue{}, failed: map[string]int{}, failedFunctions: map[string]int{},
		indexCommands: moduleData{},
	}
}

func (rp *replay) database(db int) *scratchDB {
	if rp.stores[db] == nil {
		rp.stores[db] = newScratchDB()
	}
	return rp.stores[db]
}

func (rp *replay) execute(db int, args [][]byte) ([]byte, error) {
	s := rp.database(db)
	if !rp.live {
		return s.doLogged(args, rp.now)
	}
	s.Now = rp.now.UnixMilli()
	return s.do(args)
}

// describeFailure names a command and its error, without the arguments that an "unknown command" error quotes.
func describeFailure(args [][]byte, err error) string {
	reason, _, _ := strings.Cut(strings.TrimPrefix(err.Error(), "ERR "), " '")
	if reason != "unknown command" {
		reason = strings.TrimPrefix(err.Error(), "ERR ")
	}
	return strings.ToValidUTF8(strings.Map(printable, fmt.Sprintf("%.40s (%.200s)", commandName(args), reason)), "?")
}

// printableName returns the name of a command for messages.
func printableName(args [][]byte) string {
	return strings.Map(printable, fmt.Sprintf("%.40s", commandName(args)))
}

func printable(r rune) rune {
	if r < ' ' || r > '~' {
		return '?'
	}
	return r
}

// add stores a snapshot's key, or a part of one.
func (rp *replay) add(e *rdb.Entry) {
	at := keyRef{e.DB, string(e.Key)}
	switch {
	case e.Unsupported == rdb.Function:
		_ = rp.function(makeArgs("FUNCTION", "LOAD", "REPLACE", e.Code)) // recorded in failedFunctions
	case e.Unsupported != "":
		rp.unknown[at] = unknownValue{foreign: e.Unsupported}
	case !e.IsEmpty():
		if err := rp.restore(e); err != nil {
			rp.unknown[at] = unknownValue{failure: describeFailure(makeArgs("RESTORE"), err)}
		}
	}
	if !e.More {
		rp.elements = 0
	}
}

func (rp *replay) restore(e *rdb.Entry) error {
	if !isDecodable(e) {
		return errors.New(corruptReason)
	}
	parts := appendCommands(e.Key, e, &rp.elements)
	whole := rp.elements == 0 && !e.More
	if e.Kind == store.Stream {
		s, _ := rdb.DecodeStream(e.Type, e.Value)
		parts, whole = streamParts(e.Key, s), fitsRestore(e, s)
	}
	if whole {
		_, err := rp.execute(e.DB, makeArgs("RESTORE", e.Key, formatInt(e.ExpireAt), e.AppendPayload(nil), "ABSTTL"))
		return err
	}
	for part := range parts {
		for _, args := range part {
			if _, err := rp.execute(e.DB, args); err != nil {
				return err
			}
		}
	}
	_, err := rp.execute(e.DB, expiryCommand(e.Key, e.ExpireAt))
	return err
}

// run executes a command. On failure, it also records the affected data; see blockers.
func (rp *replay) run(args [][]byte) (err error) {
	t, isTransfer := parseTransfer(args, rp.db)
	switch name := commandName(args); {
	case name == "MULTI":
		rp.multi = true
	case name == "DISCARD":
		rp.multi, rp.queued = false, nil
	case name == "EXEC":
		queued := rp.queued
		rp.multi, rp.queued = false, nil
		for _, args := range queued {
			err = errors.Join(err, rp.run(args))
		}
	case rp.multi:
		rp.queued = append(rp.queued, cloned(args))
	case noOpCommands[name]:
	case name == "SELECT", name == "SWAPDB", name == "FLUSHDB", name == "FLUSHALL":
		return rp.applyDatabaseCommand(name, args)
	case name == "FUNCTION":
		return rp.function(args)
	case isIndexCommand(args):
		if !rp.indexes.apply(rp.db, args) {
			rp.indexCommands[printableName(args)] = true
		}
	case deletesIndexedKeys(args):
		return rp.fail(args, errors.New("it deletes the keys of a search index"))
	case isTransfer:
		return rp.transfer(t, args)
	default:
		return rp.applyKeyCommand(args)
	}
	return err
}

func (rp *replay) fail(args [][]byte, err error) error {
	failure := describeFailure(args, err)
	rp.failed[failure]++
	return errors.New(failure)
}

func (rp *replay) function(args [][]byte) error {
	if _, err := rp.functions.function(args); err != nil {
		rp.failedFunctions[describeFailure(args, err)]++
		return errors.New(describeFailure(args, err))
	}
	return nil
}

func (rp *replay) applyDatabaseCommand(name string, args [][]byte) error {
	var numbers []int
	for _, arg := range args[1:] {
		if n, ok := parseDatabase(arg); ok {
			numbers = append(numbers, n)
		}
	}
	switch {
	case name == "FLUSHALL":
		clear(rp.stores)
		clear(rp.unknown)
		rp.indexes = indexSet{}
	case name == "FLUSHDB":
		delete(rp.stores, rp.db)
		rp.indexes.all = slices.DeleteFunc(rp.indexes.all, func(x sourceIndex) bool { return x.Database == rp.db })
		maps.DeleteFunc(rp.unknown, func(at keyRef, _ unknownValue) bool { return at.db == rp.db })
	case name == "SELECT" && len(args) == 2 && len(numbers) == 1:
		rp.db = numbers[0]
	case name == "SWAPDB" && len(args) == 3 && len(numbers) == 2:
		a, b := numbers[0], numbers[1]
		rp.stores[a], rp.stores[b] = rp.database(b), rp.database(a)
		swapped := map[keyRef]unknownValue{}
		for at, value := range rp.unknown {
			if at.db == a || at.db == b {
				at.db = a + b - at.db
			}
			swapped[at] = value
		}
		rp.unknown = swapped
	default:
		return rp.fail(args, errors.New("invalid database number"))
	}
	return nil
}

// transfer executes MOVE or COPY.
func (rp *replay) transfer(t transfer, args [][]byte) error {
	_, toUnknown := rp.unknown[t.to]
	if _, exists := rp.database(t.to.db).Store.Get([]byte(t.to.key)); (exists || toUnknown) && !t.replace {
		return nil
	}
	if value, isUnknown := rp.unknown[t.from]; isUnknown {
		rp.unknown[t.to] = value
	} else {
		payload, err := rp.execute(t.from.db, makeArgs("DUMP", t.from.key))
		if err == nil && bulk(payload) == nil {
			return nil
		}
		if err == nil {
			item, _ := rp.database(t.from.db).Store.Get([]byte(t.from.key))
			_, err = rp.execute(t.to.db, makeArgs("RESTORE", t.to.key, formatInt(item.ExpireAt), bulk(payload), "ABSTTL", "REPLACE"))
		}
		if err != nil {
			return rp.fail(args, err)
		}
		delete(rp.unknown, t.to)
	}
	if t.move {
		rp.forget(t.from)
	}
	return nil
}

func (rp *replay) forget(at keyRef) {
	delete(rp.unknown, at)
	rp.database(at.db).Store.Delete([]byte(at.key))
}

// applyKeyCommand executes a command on keys of the selected database.
func (rp *replay) applyKeyCommand(args [][]byte) error {
	var errReply command.Reply
	spec := catalog.Commands.Resolve(args, &errReply)
	if spec == nil {
		return rp.applyUnsupported(args, replyError(&errReply))
	}
	// A server need not log an item that its filter seemed to have. With another hash function, that item would be missing.
	if spec.Group == "bf" && !rp.live {
		return rp.applyUnsupported(args, errors.New("it depends on the server's hash function"))
	}
	var written []keyRef
	var cause *unknownValue
	for _, k := range spec.KeyArgs(args) {
		at := keyRef{rp.db, string(args[k.Index])}
		if k.Flags&command.KeyRO == 0 {
			written = append(written, at)
		}
		if value, isUnknown := rp.unknown[at]; isUnknown && !overwrites(spec, args, k) {
			cause = &value
		}
	}
	if cause != nil {
		rp.propagateUnknown(spec, args, written, *cause)
		return nil
	}
	for _, at := range written {
		if _, isUnknown := rp.unknown[at]; isUnknown {
			rp.forget(at)
		}
	}
	_, err := rp.execute(rp.db, args)
	switch {
	case err == nil:
		return nil
	case len(written) == 0 || spec.Group == "scripting":
		return rp.fail(args, err)
	}
	failure := describeFailure(args, err)
	for _, at := range written {
		rp.unknown[at] = unknownValue{failure: failure}
	}
	return errors.New(failure)
}

// overwrites reports whether a command's result is independent of the key's previous value.
func overwrites(spec *command.Spec, args [][]byte, k command.KeyArg) bool {
	switch spec.Name {
	case "set":
		return !hasWord(args[3:], "NX", "XX", "GET", "KEEPTTL", "IFEQ", "IFNE", "IFDEQ", "IFDNE")
	case "setnx", "msetnx", "msetex", "renamenx":
		return false
	}
	return k.Flags&(command.KeyOW|command.KeyRM) != 0 && k.Flags&command.KeyAccess == 0
}

// propagateUnknown marks the keys written by a command that depends on an unknown value.
func (rp *replay) propagateUnknown(spec *command.Spec, args [][]byte, written []keyRef, cause unknownValue) {
	// Generic commands preserve a key's type, and so do JSON commands on a document in an old encoding.
	if cause.foreign != "" && spec.Group != "generic" && (spec.Group != "json" || len(written) > 1) {
		cause = unknownValue{failure: describeFailure(args, fmt.Errorf("it uses a key of type %s", cause.foreign))}
	}
	for _, at := range written {
		rp.unknown[at] = cause
	}
	if spec.Name == "rename" && written[0] != written[1] {
		rp.forget(written[0])
	}
}

// applyUnsupported handles a command that ringkv does not have.
func (rp *replay) applyUnsupported(args [][]byte, err error) error {
	name := commandName(args)
	kind := foreignType(name)
	if len(args) < 2 || kind == "" {
		return rp.fail(args, err)
	}
	at := keyRef{rp.db, string(args[1])}
	_, isUnknown := rp.unknown[at]
	if _, isNative := rp.database(rp.db).Store.Get(args[1]); isUnknown || !isNative {
		if !isUnknown {
			rp.unknown[at] = unknownValue{foreign: kind}
		}
		return nil
	}
	rp.unknown[at] = unknownValue{failure: describeFailure(args, err)}
	return errors.New(rp.unknown[at].failure)
}

// blockers describes the data affected by failed commands, unless the rules skip it.
func (rp *replay) blockers(r *Rules) []string {
	const advice = "Import a snapshot instead: the dump.rdb that SAVE writes, or the running server"
	keys := map[string]*Sample{}
	for _, at := range slices.SortedFunc(maps.Keys(rp.unknown), compareKeyRefs) {
		failure := rp.unknown[at].failure
		item, exists := rp.database(at.db).Store.Get([]byte(at.key))
		if failure == "" || r.SkipDatabases[at.db] || exists && r.SkipTypes[TypeName(item.Kind)] {
			continue
		}
		sampleIn(keys, failure).add(func() string { return describe(at.db, []byte(at.key)) })
	}
	var all []string
	for _, failure := range slices.Sorted(maps.Keys(keys)) {
		all = append(all, fmt.Sprintf("%s cannot be replayed, and affects %s. %s", failure, keys[failure], advice))
	}
	for _, failure := range slices.Sorted(maps.Keys(rp.failed)) {
		all = append(all, fmt.Sprintf("%s cannot be replayed, and may affect any key. %s", failure, advice))
	}
	if !r.SkipTypes[rdb.Function] {
		for _, failure := range slices.Sorted(maps.Keys(rp.failedFunctions)) {
			all = append(all, failure+" cannot be replayed. Skip functions with --skip-types function")
		}
	}
	return append(all, rp.indexCommands.blockers(r)...)
}

// warnings describes what the replay has left out. rp may be nil.
func (rp *replay) warnings() []string {
	if rp == nil {
		return nil
	}
	return rp.indexCommands.warnings()
}

func compareKeyRefs(a, b keyRef) int {
	if a.db != b.db {
		return a.db - b.db
	}
	return strings.Compare(a.key, b.key)
}

// each calls f for the resulting libraries and keys.
func (rp *replay) each(f func(*rdb.Entry) error) error {
	all, err := rp.functions.libraries()
	if err == nil {
		err = all.each(f)
	}
	if err != nil {
		return err
	}
	for _, db := range slices.Sorted(maps.Keys(rp.stores)) {
		err := eachOf(rp.stores[db].Store, func(e *rdb.Entry) error {
			e.DB = db
			if _, isUnknown := rp.unknown[keyRef{db, string(e.Key)}]; isUnknown {
				return nil
			}
			return f(e)
		})
		if err != nil {
			return err
		}
	}
	for _, at := range slices.SortedFunc(maps.Keys(rp.unknown), compareKeyRefs) {
		if kind := rp.unknown[at].foreign; kind != "" {
			if err := f(&rdb.Entry{DB: at.db, Key: []byte(at.key), Unsupported: kind}); err != nil {
				return err
			}
		}
	}
	return nil
}

func cloned(args [][]byte) [][]byte {
	out := make([][]byte, len(args))
	for i, a := range args {
		out[i] = bytes.Clone(a)
	}
	return out
}
