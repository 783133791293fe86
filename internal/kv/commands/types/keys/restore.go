package keys

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// restoreOptions are the options of RESTORE. IDLETIME and FREQ are validated but ignored, because uses are not replicated.
type restoreOptions struct{ replace, absolute bool }

func parseRestoreOptions(options [][]byte, r *command.Reply) (o restoreOptions, ok bool) {
	idle, freq := false, false
	for i := 0; i < len(options); i++ {
		more := i+1 < len(options)
		switch {
		case command.Is(options[i], "REPLACE"):
			o.replace = true
		case command.Is(options[i], "ABSTTL"):
			o.absolute = true
		case command.Is(options[i], "IDLETIME") && more && !freq:
			i++
			idle = true
			n, ok := command.IntArg(options[i], r)
			if !ok {
				return o, false
			}
			if n < 0 {
				r.Error("ERR Invalid IDLETIME value, must be >= 0")
				return o, false
			}
		case command.Is(options[i], "FREQ") && more && !idle:
			i++
			freq = true
			n, ok := command.IntArg(options[i], r)
			if !ok {
				return o, false
			}
			if n < 0 || n > 255 {
				r.Error("ERR Invalid FREQ value, must be >= 0 and <= 255")
				return o, false
			}
		default:
			r.Error(command.ErrSyntax)
			return o, false
		}
	}
	return o, true
}

// RESTORE key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME s] [FREQ frequency]
func restore(c *command.Context, args [][]byte, r *command.Reply) {
	o, ok := parseRestoreOptions(args[4:], r)
	if !ok {
		return
	}
	if !o.replace && c.Head(args[1]).Exists() {
		r.Error(command.ErrBusyKey)
		return
	}
	expireAt, ok := command.IntArg(args[2], r)
	if !ok {
		return
	}
	if expireAt < 0 {
		r.Error("ERR Invalid TTL value, must be >= 0")
		return
	}
	if !rdb.VerifyChecksum(args[3]) {
		r.Error("ERR DUMP payload version or checksum are wrong")
		return
	}
	if expireAt != 0 && !o.absolute {
		if expireAt += c.Now; expireAt < 0 {
			expireAt = 1 // Redis treats an overflow as a time in the past
		}
	}
	payload := args[3]
	if c.Allows(formats.CBORPayloads) {
		converted, err := rdb.ConvertPayload(payload)
		if err != nil {
			r.Error("ERR Bad data format: " + err.Error())
			return
		}
		if converted != nil {
			payload = converted
		}
	}
	if kind, ok := rdb.KindOf(payload); !ok || !valuetype.Of(kind).Restore(c, args[1], payload, expireAt) {
		r.Error("ERR Bad data format")
		return
	}
	r.OK()
}

func restoreCost(_ *store.Store, args [][]byte) command.Cost {
	return command.Cost{Memory: rdb.WorkingBytes(args[3])}
}

func restoreLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	decompressed := rdb.DecompressedBytes(args[3])
	if decompressed > 0 { // an exact answer would take the memory that the estimate is to protect
		return args[1], int64(len(args[3])) + decompressed
	}
	converted, _ := rdb.ConvertPayload(args[3])
	if converted != nil {
		return args[1], int64(len(converted))
	}
	return legacyRestoreLength(st, args)
}

// legacyRestoreLength is restoreLength before formats.CBORPayloads.
func legacyRestoreLength(_ *store.Store, args [][]byte) (key []byte, length int64) {
	rdb.Read(args[3], func(e rdb.Element) { length += int64(len(e.Name) + len(e.Value)) })
	return args[1], length
}

// restoreFormat returns the first batch format that supports the type of the RESTORE payload.
func restoreFormat(args [][]byte) int {
	kind, _ := rdb.KindOf(args[3])
	if kind == store.Stream && (&rdb.Entry{Kind: kind, Type: args[3][0], Value: args[3][1:]}).HasRedis8State() {
		return formats.Redis8
	}
	return valuetype.Of(kind).Format
}
