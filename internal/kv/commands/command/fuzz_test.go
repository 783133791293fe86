package command_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// oneReply skips the first reply in b and returns the rest, or false if it is malformed.
func oneReply(b []byte) (rest []byte, ok bool) {
	end := bytes.Index(b, []byte("\r\n"))
	if end < 1 {
		return nil, false
	}
	line, rest := b[:end], b[end+2:]
	switch line[0] {
	case '+', '-', ':', '_', '#', ',':
		return rest, !bytes.ContainsAny(line, "\r\n")
	case '$':
		if string(line) == "$-1" {
			return rest, true
		}
		n, ok := command.ParseInt(line[1:])
		if !ok || n < 0 || int(n)+2 > len(rest) || string(rest[n:n+2]) != "\r\n" {
			return nil, false
		}
		return rest[n+2:], true
	case '*', '%', '~':
		n, ok := command.ParseInt(line[1:])
		if line[0] == '%' {
			n *= 2
		}
		for ; ok && n > 0; n-- {
			rest, ok = oneReply(rest)
		}
		return rest, ok
	}
	return nil, false
}

// mayTakeMegabytes reports whether a command addresses a large offset in a value.
func mayTakeMegabytes(spec *command.Spec, args [][]byte) bool {
	switch spec.Name {
	case "setrange", "setbit":
		return len(args[2]) > 5
	case "bitfield":
		return slices.ContainsFunc(args[2:], func(arg []byte) bool { return len(arg) > 5 })
	}
	return false
}

// FuzzCommands runs commands whose lines and words are separated by 0xff and 0xfe. Each command must produce one
// well-formed reply, and a store with a different history that applies the writes from a batch must end up with the
// same contents.
func FuzzCommands(f *testing.F) {
	for _, line := range []string{
		"SET\xffk\xffv\xffEX\xff10\xfeGET\xffk\xfeGETEX\xffk\xffPERSIST", "INCRBYFLOAT\xffk\xff1e10\xfeAPPEND\xffk\xffx\xfeKEYS\xff[*",
		"MSET\xffa\xff1\xffb\xff2\xfeMGET\xffa\xffb\xfeSCAN\xff0\xffCOUNT\xff5\xfeDEL\xffa",
		"SETRANGE\xffk\xff5\xffx\xfeGETRANGE\xffk\xff0\xff-1",
		"SETBIT\xffk\xff7\xff1\xfeGETBIT\xffk\xff7\xfeBITCOUNT\xffk\xff0\xff-1\xffBIT\xfeBITPOS\xffk\xff1\xfeBITOP\xffNOT\xffj\xffk",
		"BITFIELD\xffk\xffOVERFLOW\xffSAT\xffINCRBY\xffi5\xff#1\xff100\xffSET\xffu63\xff3\xff-1\xffGET\xffu8\xff0\xfeBITFIELD_RO\xffk\xffGET\xffi64\xff1",
		"MSETNX\xffa\xff1\xfeMSETEX\xff1\xffa\xff2\xffXX\xffKEEPTTL\xfeSET\xffa\xff3\xffIFEQ\xff2\xfeDELIFEQ\xffa\xff3",
		"RENAME\xffa\xffb\xfeRENAMENX\xffb\xffa\xfeCOPY\xffa\xffb\xffREPLACE\xfeLCS\xffa\xffb\xffIDX\xffMINMATCHLEN\xff1\xffWITHMATCHLEN",
		"OBJECT\xffENCODING\xffk\xfeMEMORY\xffUSAGE\xffk\xfeRANDOMKEY\xfeDUMP\xffk\xfeRESTORE\xffk\xff0\xff\x00\xc0\x05\x0b\x00\x87\x0d\xffREPLACE",
		"BF.RESERVE\xffk\xff0.1\xff1\xfeBF.INSERT\xffk\xffEXPANSION\xff3\xffITEMS\xffa\xffb\xfeBF.MEXISTS\xffk\xffa\xfeBF.INFO\xffk\xffSIZE",
		"EXPIRE\xffk\xff10\xffNX\xfeTTL\xffk\xfeFLUSHALL\xfeCLIENT\xffx\xfenope\xff\r\n",
	} {
		f.Add([]byte(line), uint8(2))
		f.Add([]byte(line), uint8(3))
	}
	f.Fuzz(func(t *testing.T, script []byte, proto uint8) {
		leader := catalogtest.NewContext()
		payload := batch.AppendHeader(nil, 1, 1, catalogtest.Now)
		var replies []string
		for line := range bytes.SplitSeq(script, []byte{0xfe}) {
			args := bytes.Split(line, []byte{0xff})
			r := command.Reply{Proto: proto}
			spec := catalog.Commands.Resolve(args, &r)
			if spec != nil && spec.Run == nil {
				continue // answered by the server
			}
			if spec != nil && mayTakeMegabytes(spec, args) {
				continue
			}
			if spec != nil {
				spec.Run(leader, args, &r)
			}
			rest, ok := oneReply(r.Buf)
			require.True(t, ok && len(rest) == 0, "%q must produce exactly one reply, got %q", args, r.Buf)
			if spec != nil && spec.IsWrite() {
				payload = batch.AppendCommand(payload, args)
				replies = append(replies, string(r.Buf))
			}
		}

		follower := &command.Context{Store: store.New(1), Now: 5, Partitions: 1}
		b, err := batch.Decode(payload)
		require.NoError(t, err)
		follower.Now = b.Now
		r := command.Reply{Proto: proto}
		for args, ok := b.Next(nil); ok; args, ok = b.Next(args) {
			r.Reset()
			require.NoError(t, catalog.Commands.Apply(follower, args, &r))
			require.Equal(t, replies[0], string(r.Buf))
			replies = replies[1:]
		}
		require.Empty(t, replies)
		require.Equal(t, leader.Store.Hash(), follower.Store.Hash())
	})
}

func TestCommandTableIsValid(t *testing.T) {
	for id := range catalog.Commands.NumSpecs() {
		s := catalog.Commands.ByID(id)
		require.Equal(t, id, s.ID)
		require.NotEmpty(t, s.FullName)
		require.NotZero(t, s.Arity, s.FullName)
		require.Equal(t, s.Scope == command.Connection, s.Run == nil, "%s: only connection commands lack Run", s.FullName)
		require.Equal(t, s.Scope == command.Key || s.Scope == command.Keys || s.Name == "watch" || s.Name == "move" || s.Name == "migrate" ||
			strings.HasPrefix(s.Name, "ringkv.swapdb"),
			s.HasKeys() || s.Scope == command.Key && (s.Group == "scripting" || s.Name == "ringkv.settings"), "%s: keys", s.FullName)
		if s.Scope != command.Connection {
			require.True(t, s.IsWrite() != (s.Flags&command.ReadOnly != 0), "%s must be either a write or read-only", s.FullName)
		}
		require.Equal(t, s.Scope == command.Keys || s.Scope == command.Partitions, s.Merge != command.MergeNone,
			"%s: exactly the multi-partition commands need Merge", s.FullName)
		require.False(t, s.Flags&command.DenyOOM != 0 && !s.IsWrite(), s.FullName)
		require.False(t, s.Length != nil && s.Flags&command.DenyOOM == 0, "%s can grow a value, so it needs DenyOOM", s.FullName)
		if s.Flags&command.Internal == 0 {
			if len(s.Subcommands) == 0 {
				require.Equal(t, max(s.Arity, -s.Arity), requiredArguments(s), "%s: arity must match the required arguments", s.FullName)
			}
			require.NotEmpty(t, s.Summary, s.FullName)
			require.NotEmpty(t, s.Since, s.FullName)
		}
	}
}

func BenchmarkLookup(b *testing.B) {
	name := []byte("PEXPIREAT")
	b.ReportAllocs()
	for b.Loop() {
		if catalog.Commands.Lookup(name) == nil {
			b.Fatal("not found")
		}
	}
}

func BenchmarkApplySet(b *testing.B) {
	c := catalogtest.NewContext()
	payload := batch.AppendHeader(nil, 1, 1, catalogtest.Now)
	for range 16 {
		payload = batch.AppendCommand(payload, [][]byte{[]byte("SET"), []byte("key:000000000001"), make([]byte, 64)})
	}
	var args [][]byte
	var r command.Reply
	b.ReportAllocs()
	for b.Loop() {
		decoded, err := batch.Decode(payload)
		if err != nil {
			b.Fatal(err)
		}
		for {
			var ok bool
			if args, ok = decoded.Next(args); !ok {
				break
			}
			r.Reset()
			if err := catalog.Commands.Apply(c, args, &r); err != nil {
				b.Fatal(err)
			}
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/16, "ns/command")
}
