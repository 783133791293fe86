package redisimport

import (
	"bytes"
	"io"
	"math"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/commands/types/streams"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/respclient"
)

// scratchDB is an in-process database on which commands are executed before their result is imported.
type scratchDB struct{ command.Context }

// frozenTime is a clock value at which no key has expired.
const frozenTime = 1

func newScratchDB() *scratchDB {
	noSubscribers := func(command.Message) int64 { return 0 }
	return &scratchDB{command.Context{Store: store.New(1), Now: frozenTime, Partitions: 1, CountReceivers: noSubscribers}}
}

// do executes a command and returns the encoded reply.
func (s *scratchDB) do(args [][]byte) ([]byte, error) {
	var errReply command.Reply
	spec := catalog.Commands.Resolve(args, &errReply)
	if spec == nil {
		return nil, replyError(&errReply)
	}
	return s.run(spec, args)
}

func (s *scratchDB) run(spec *command.Spec, args [][]byte) ([]byte, error) {
	if spec.Run == nil {
		return nil, respclient.ServerError("ERR this command does not act on keys")
	}
	if scripts.IsScriptCall(spec) && spec.Flags&command.Internal == 0 { // use the newest Lua dialect, since no log entry is written
		spec, args = scripts.Command(spec, args, &scripts.Caller{Format: formats.Latest})
	}
	call := command.NewCall(spec, args, 2)
	call.Run(&s.Context)
	s.Messages, s.Served = nil, nil
	return call.Out.Buf, replyError(&call.Out)
}

func replyError(r *command.Reply) error {
	if !r.IsError() {
		return nil
	}
	return respclient.ServerError(bytes.TrimSpace(r.Buf[1:]))
}

// doLogged executes a command as Redis does when it loads an append-only file. Relative times count from now, but nothing
// expires: the file has a DEL for each key that did, and a later command may extend a deadline that has passed by now.
func (s *scratchDB) doLogged(args [][]byte, now time.Time) ([]byte, error) {
	spec := catalog.Commands.Resolve(args, new(command.Reply))
	if spec == nil || !readsClock(spec, args) {
		return s.do(args)
	}
	const suspended = math.MaxInt64 / 4
	s.Now = now.UnixMilli()
	defer func() { s.Now = frozenTime }()
	for _, k := range spec.KeyArgs(args) {
		key := args[k.Index]
		if item, exists := s.Store.Get(key); exists && item.ExpireAt != 0 && item.ExpireAt <= s.Now {
			s.Store.SetExpiry(key, suspended)
			defer func(deadline int64) {
				if item, exists := s.Store.Get(key); exists && item.ExpireAt == suspended {
					s.Store.SetExpiry(key, deadline)
				}
			}(item.ExpireAt)
		}
	}
	if reply := new(command.Reply); spec.Name == "xadd" && streams.ReplayLoggedAdd(&s.Context, args, reply) {
		return reply.Buf, replyError(reply)
	}
	return s.run(spec, args)
}

// readsClock reports whether the current time can end up in what a command stores.
func readsClock(spec *command.Spec, args [][]byte) bool {
	var options [][]byte
	switch spec.Name {
	case "setex", "psetex", "expire", "pexpire", "hexpire", "hpexpire":
		return true
	case "restore", "restore-asking":
		return string(args[2]) != "0" && !hasWord(args[4:], "ABSTTL")
	case "set":
		options = args[3:]
	case "getex", "increx":
		options = args[2:]
	case "msetex":
		options = args[min(int64(len(args)), 2+2*min(max(parseInt(args[1]), 0), int64(len(args)))):]
	case "hsetex", "hgetex":
		for i := 2; i < len(args) && !command.Is(args[i], "FIELDS"); i++ {
			options = args[2 : i+1]
		}
	default:
		return spec.Group == "stream" || spec.Group == "scripting"
	}
	return hasWord(options, "EX", "PX")
}

func hasWord(args [][]byte, words ...string) bool {
	for _, arg := range args {
		for _, word := range words {
			if command.Is(arg, word) {
				return true
			}
		}
	}
	return false
}

// bulk returns the content of an encoded bulk string, or nil.
func bulk(reply []byte) []byte {
	_, content, _ := bytes.Cut(reply, []byte("\r\n"))
	if len(content) < 2 {
		return nil
	}
	return content[:len(content)-2]
}

// eachOf calls f for each key of a store, splitting large collections into parts as for an RDB file.
func eachOf(st *store.Store, f func(*rdb.Entry) error) error {
	snapshot := st.Snapshot()
	defer snapshot.Release()
	state, toState := io.Pipe()
	file, toFile := io.Pipe()
	written := make(chan struct{})
	go func() {
		_, err := snapshot.WriteTo(toState)
		_ = toState.CloseWithError(err) // never fails
	}()
	go func() {
		defer close(written)
		w := rdb.NewWriter(toFile)
		err := store.EachRecord(state, w.Add)
		if err == nil {
			err = w.Close()
		}
		_ = state.CloseWithError(err) // CloseWithError never fails
		_ = toFile.CloseWithError(err)
	}()
	defer func() {
		file.Close()
		<-written
	}()
	entries, err := rdb.NewFile(file)
	if err != nil {
		return err
	}
	return eachEntry(entries, f)
}
