package scripts

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/lua"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// The libraries namespace maps each library name to its code, and functionPrefix plus each lowercase function name to
// the name of its library. The entry with the empty name holds the sequence number of the last change.
const (
	functionPrefix  = "function:" // not valid in a library name
	maxLibraryBytes = 16 << 20
)

// findFunction looks up a function. On failure it writes an error reply.
func findFunction(st *store.Store, loader loader, name string, r *command.Reply) (p program, ok bool) {
	library := libraryOf(st, name)
	if library == nil {
		r.Error("ERR Function not found")
		return p, false
	}
	code := st.Metadata(store.Libraries, string(library))
	for _, candidate := range storedLoaders[loader] {
		l, err := candidate.open(code)
		if err != nil {
			continue
		}
		if i := slices.IndexFunc(l.functions, func(f lua.Function) bool { return strings.EqualFold(f.Name, name) }); i >= 0 {
			f := &l.functions[i]
			return program{Program: l.Program, flags: f.Flags | lua.Declared, function: f.Name, name: f.Name}, true
		}
	}
	r.Error("ERR Function not found")
	return p, false
}

// libraryOf returns the name of the entry with the code of a function, or nil.
func libraryOf(st *store.Store, function string) []byte {
	return st.Metadata(store.Libraries, functionPrefix+strings.ToLower(function))
}

// IsReadOnlyFunction reports whether a stored function has the no-writes flag. The caller must hold the store's read
// lock.
func IsReadOnlyFunction(st *store.Store, function string) bool {
	p, ok := findFunction(st, latestLoader, function, new(command.Reply))
	return ok && p.flags&lua.NoWrites != 0
}

// libraries maps the names of a partition's libraries to their code.
type libraries map[string][]byte

func allLibraries(st *store.Store) libraries {
	all := libraries{}
	for name, code := range st.AllMetadata(store.Libraries) {
		if name != "" && !strings.HasPrefix(name, functionPrefix) {
			all[name] = code
		}
	}
	return all
}

// Libraries returns the code of a partition's function libraries by name. The caller must hold the store's read lock.
func Libraries(st *store.Store) map[string][]byte { return allLibraries(st) }

// CountFunctions returns the number of libraries in a store, and of the functions in them.
func CountFunctions(st *store.Store) (libraries, functions int) {
	for name := range st.AllMetadata(store.Libraries) {
		switch {
		case strings.HasPrefix(name, functionPrefix):
			functions++
		case name != "":
			libraries++
		}
	}
	return libraries, functions
}

// add adds a library and returns its name.
func (l libraries) add(loader loader, code []byte, replace bool) (name string, err error) {
	opened, err := loader.open(code)
	if err != nil {
		return "", err
	}
	name = opened.Name()
	if _, exists := l[name]; exists && !replace {
		return "", fmt.Errorf("ERR Library '%s' already exists", name)
	}
	for other, code := range l {
		if other == name {
			continue
		}
		o, err := loader.openStored(code)
		if err != nil {
			return "", err
		}
		for _, f := range opened.functions {
			if slices.ContainsFunc(o.functions, func(g lua.Function) bool { return strings.EqualFold(f.Name, g.Name) }) {
				return "", fmt.Errorf("ERR Function %s already exists", f.Name)
			}
		}
	}
	l[name] = code
	return name, nil
}

// save replaces the stored libraries with l and increments the change sequence number.
func (l libraries) save(st *store.Store, loader loader) error {
	number, _ := readCounters(st, store.Libraries)
	size := uint64(0)
	for _, code := range l {
		size += uint64(len(code))
	}
	if size > maxLibraryBytes {
		return fmt.Errorf("ERR all libraries together may have %d MiB", maxLibraryBytes>>20)
	}
	clearNamespace(st, store.Libraries)
	for _, name := range l.names() { // in a fixed order: in another dialect two libraries may register the same name
		st.PutMetadata(store.Libraries, name, l[name])
		opened, err := loader.openStored(l[name])
		if err != nil {
			return err
		}
		for _, f := range opened.functions {
			st.PutMetadata(store.Libraries, functionPrefix+strings.ToLower(f.Name), []byte(name))
		}
	}
	writeCounters(st, store.Libraries, number+1, size)
	return nil
}

// changeLibraries implements RINGKV.LIBRARY function change [arg ...], which runs a client's FUNCTION command in the
// partition that owns slot 0. It replies with the client's reply, followed by the name and value of each entry in the
// namespace, for the other partitions to install.
func changeLibraries(c *command.Context, args [][]byte, r *command.Reply) {
	all := allLibraries(c.Store)
	name, err := all.change(loaderOf(args), args[1:])
	if err == nil {
		err = all.save(c.Store, loaderOf(args))
	}
	if err != nil {
		r.Error(err.Error())
		return
	}
	r.Array(1 + 2*c.Store.MetadataCount(store.Libraries))
	if name != "" {
		r.BulkString(name)
	} else {
		r.OK()
	}
	for name, encoded := range c.Store.AllMetadata(store.Libraries) {
		r.BulkString(name)
		r.Bulk(encoded)
	}
}

// change applies FUNCTION LOAD, DELETE, FLUSH or RESTORE to l.
func (l libraries) change(loader loader, args [][]byte) (loaded string, err error) {
	switch change := args[1]; {
	case command.Is(change, "LOAD"):
		return l.load(loader, args)
	case command.Is(change, "DELETE"):
		if _, exists := l[string(args[2])]; !exists {
			return "", errText("Library not found")
		}
		delete(l, string(args[2]))
		return "", nil
	case command.Is(change, "FLUSH"):
		if !isValidFlush(args) {
			return "", errText("FUNCTION FLUSH only supports SYNC|ASYNC option")
		}
		clear(l)
		return "", nil
	}
	return "", l.restore(loader, args)
}

type errText string

func (e errText) Error() string { return "ERR " + string(e) }

// FUNCTION LOAD [REPLACE] function-code
func (l libraries) load(loader loader, args [][]byte) (name string, err error) {
	options, code := args[2:len(args)-1], args[len(args)-1]
	for _, o := range options {
		if !command.Is(o, "REPLACE") {
			return "", errText("Unknown option given: " + string(o))
		}
	}
	return l.add(loader, code, len(options) > 0)
}

// FUNCTION RESTORE serialized-value [FLUSH | APPEND | REPLACE]
func (l libraries) restore(loader loader, args [][]byte) error {
	policy := []byte("APPEND")
	if len(args) == 4 {
		policy = args[3]
	}
	isFlush, isReplace := command.Is(policy, "FLUSH"), command.Is(policy, "REPLACE")
	if !isFlush && !isReplace && !command.Is(policy, "APPEND") {
		return errText("Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
	}
	if !rdb.VerifyChecksum(args[2]) {
		return errText("DUMP payload version or checksum are wrong")
	}
	codes, ok := rdb.ReadLibraries(args[2])
	if !ok {
		return errText("given type is not a function")
	}
	if isFlush {
		clear(l)
	}
	var steps int64
	for _, code := range codes {
		o, err := loader.open(code)
		if err != nil {
			return err
		}
		if l[o.Name()] != nil && !isReplace {
			return errText("Library " + o.Name() + " already exists") // unquoted here, as in Redis
		}
		steps += o.steps
		if loader == latestLoader && steps > lua.LoadSteps {
			return errText("the libraries take too many steps to load in one command: use FUNCTION LOAD for each")
		}
		if _, err := l.add(loader, code, isReplace); err != nil {
			return err
		}
	}
	return nil
}

// installLibraries implements RINGKV.LIBRARIES [name entry ...], which installs the state returned by changeLibraries.
func installLibraries(c *command.Context, args [][]byte, r *command.Reply) {
	r.OK()
	docs := args[1:]
	if len(docs)%2 != 0 {
		return
	}
	before, _ := readCounters(c.Store, store.Libraries)
	for i := 0; i < len(docs); i += 2 {
		if len(docs[i]) == 0 && binary.LittleEndian.Uint64(docs[i+1]) <= before {
			return // this change or a later one is already installed
		}
	}
	clearNamespace(c.Store, store.Libraries)
	for i := 0; i < len(docs); i += 2 {
		c.Store.PutMetadata(store.Libraries, string(docs[i]), docs[i+1])
	}
}

// FUNCTION DUMP
func dumpFunctions(c *command.Context, _ [][]byte, r *command.Reply) {
	r.Bulk(rdb.AppendLibraries(nil, LibraryCodes(c.Store)))
}

// LibraryCodes returns the source of each function library, ordered by name. The caller must hold the store's read
// lock.
func LibraryCodes(st *store.Store) (codes [][]byte) {
	all := allLibraries(st)
	for _, name := range all.names() {
		codes = append(codes, all[name])
	}
	return codes
}

func (l libraries) names() []string {
	names := make([]string, 0, len(l))
	for name := range l {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// FUNCTION LIST [LIBRARYNAME library-name-pattern] [WITHCODE]
func listFunctions(c *command.Context, args [][]byte, r *command.Reply) {
	withCode, pattern := false, []byte(nil)
	for i := 2; i < len(args); i++ {
		switch {
		case !withCode && command.Is(args[i], "WITHCODE"):
			withCode = true
		case pattern == nil && command.Is(args[i], "LIBRARYNAME"):
			if i++; i == len(args) {
				r.Error("ERR library name argument was not given")
				return
			}
			pattern = args[i]
		default:
			r.Error("ERR Unknown argument " + string(args[i]))
			return
		}
	}
	all := allLibraries(c.Store)
	names := slices.DeleteFunc(all.names(), func(name string) bool {
		return pattern != nil && !command.GlobMatch(bytes.ToLower(pattern), []byte(strings.ToLower(name)))
	})
	r.Array(len(names))
	for _, name := range names {
		replyLibrary(name, all[name], withCode, r)
	}
}

func replyLibrary(name string, code []byte, withCode bool, r *command.Reply) {
	l, err := latestLoader.openStored(code)
	if err != nil { // it was compiled before it was stored
		l = &library{}
	}
	r.Map(3 + btoi(withCode))
	r.BulkString("library_name")
	r.BulkString(name)
	r.BulkString("engine")
	r.BulkString("LUA")
	r.BulkString("functions")
	r.Array(len(l.functions))
	for _, f := range l.functions {
		r.Map(3)
		r.BulkString("name")
		r.BulkString(f.Name)
		r.BulkString("description")
		if f.Description == "" {
			r.Null()
		} else {
			r.BulkString(f.Description)
		}
		r.BulkString("flags")
		flags := f.Flags.Names()
		r.Set(len(flags))
		for _, flag := range flags {
			r.Simple(flag)
		}
	}
	if withCode {
		r.BulkString("library_code")
		r.Bulk(code)
	}
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}

// FUNCTION STATS
func functionStats(c *command.Context, _ [][]byte, r *command.Reply) {
	libraries, functions := CountFunctions(c.Store)
	r.Map(2)
	r.BulkString("running_script")
	r.Null()
	r.BulkString("engines")
	r.Map(1)
	r.BulkString("LUA")
	r.Map(2)
	r.BulkString("libraries_count")
	r.Int(int64(libraries))
	r.BulkString("functions_count")
	r.Int(int64(functions))
}
