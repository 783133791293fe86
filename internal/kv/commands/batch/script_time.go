package batch

import (
	"bytes"
	"encoding/binary"
)

// Commands run at a time in milliseconds, but scripts use TIME to name things, and expect a different microsecond in each call.
// A batch with scripts therefore starts with
//
//	RINGKV.MICROS offset
//
// where offset, a uvarint, is the time of the first script in microseconds after the batch's timestamp. Each script that may write
// advances that time by one microsecond, and the leader starts its next batch after the last of them. Decode consumes the
// command. Without it, TIME returns the timestamp.
const microsPrefix = "\x02\x0dringkv.micros"

// AppendScriptTime appends the time of the first script to a batch that has only its header. It needs formats.ScriptMicroseconds.
func AppendScriptTime(batch []byte, nowMs, micros int64) []byte {
	var buf [binary.MaxVarintLen64]byte
	offset := binary.AppendUvarint(buf[:0], uint64(micros-nowMs*1000))
	return append(append(append(batch, microsPrefix...), byte(len(offset))), offset...)
}

// decodeScriptTime consumes RINGKV.MICROS, if the batch starts with it. The commands must have been validated.
func (b *Batch) decodeScriptTime() {
	if bytes.HasPrefix(b.rest, []byte(microsPrefix)) {
		var buf [2][]byte
		args, _ := b.Next(buf[:0])
		offset, _ := binary.Uvarint(args[1])
		b.Micros = b.Now*1000 + int64(offset)
	}
}
