package main

import (
	"errors"
	"io"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/respclient"
)

// exportStats counts the contents of an exported file.
type exportStats struct {
	keys, bytes atomic.Int64
	libraries   atomic.Int64
	redis8      atomic.Int64 // streams with the state of XADD IDMP or XNACK
	fieldTTLs   atomic.Int64 // hashes with fields that expire
}

// receiveFile copies the reply to SYNC, converting it if it is for Valkey.
func receiveFile(conn *respclient.Conn, to io.Writer, valkey bool, reduced func()) error {
	if !valkey {
		return redisimport.Receive(conn.Stream(), to)
	}
	in, out := io.Pipe()
	defer in.Close()
	go func() { out.CloseWithError(redisimport.Receive(conn.Stream(), out)) }()
	return rdb.ConvertForValkey(to, in, reduced)
}

func (x *exportStats) read(in io.Reader) error {
	file, err := rdb.NewFile(in)
	for err == nil {
		var e *rdb.Entry
		if e, err = file.Next(); err == nil && e.Unsupported == rdb.Function {
			x.libraries.Add(1)
		} else if err == nil && !e.More {
			x.keys.Add(1)
			if e.HasRedis8State() {
				x.redis8.Add(1)
			}
			if e.HasFieldTTLs() {
				x.fieldTTLs.Add(1)
			}
		}
		x.bytes.Store(file.Offset())
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
