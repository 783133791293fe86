//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Placeholders in a typed command, which are expanded for each command.
const (
	elementWord  = "ELEMENT" // a key of the load
	newWord      = "NEW"     // a random, fresh value of 16 bytes
	valueWord    = "VALUE"   // the load's value, of any length
	anyKeySuffix = "#"       // at the end of a word: a random number below keys
)

// If unorderedCommand precedes a typedCommand, the connection sends CLIENT NO-ORDER ON.
const unorderedCommand = "unordered"

// typedCommand is a command template that a load sends instead of GET and SET.
type typedCommand []string

// dial implements loadgen.Dial.
func (t typedCommand) dial(ctx context.Context, address string) (loadgen.Connection, error) {
	conn, err := respclient.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	if t[0] == unorderedCommand {
		if _, err := conn.Do(ctx, "CLIENT", "NO-ORDER", "ON"); err != nil {
			conn.Close()
			return nil, err
		}
		t = t[1:]
	}
	confirmed := t[0] == confirmedCommand
	if confirmed {
		t = t[1:]
	}
	return &typedConnection{Conn: conn, command: t, confirmed: confirmed}, nil
}

// appendTo appends the command, expanded for one key of the load.
func (t typedCommand) appendTo(dst, key, value []byte) []byte {
	dst = fmt.Appendf(dst, "*%d\r\n", len(t))
	for _, word := range t {
		switch word {
		case elementWord:
			dst = respclient.AppendBulk(dst, key)
		case newWord:
			dst = fmt.Appendf(dst, "$16\r\n%016x\r\n", rand.Uint64())
		case valueWord:
			dst = respclient.AppendBulk(dst, value)
		default:
			if prefix, found := strings.CutSuffix(word, anyKeySuffix); found {
				word = prefix + strconv.Itoa(rand.IntN(keys))
			}
			dst = respclient.AppendBulk(dst, word)
		}
	}
	return dst
}

// typedConnection sends a typed command for every key that the load chooses.
type typedConnection struct {
	*respclient.Conn
	command   typedCommand
	confirmed bool // see confirmedCommand
	out       []byte
	reply     respclient.Reply
}

// Exchange fails on the first error reply, which would make the throughput meaningless.
func (c *typedConnection) Exchange(deadline time.Time, commands []*loadgen.Command, answered func(i int, missing bool)) error {
	c.out = c.out[:0]
	for i := range commands {
		c.out = c.command.appendTo(c.out, commands[i].Key, commands[i].Value)
		if c.confirmed {
			c.out = append(c.out, confirmation...)
		}
	}
	if err := c.SetDeadline(deadline); err != nil {
		return err
	}
	if err := c.Write(c.out); err != nil {
		return err
	}
	for i := range commands {
		if err := c.Read(&c.reply); err != nil {
			return err
		}
		if err := c.reply.Err(); err != nil {
			return err
		}
		missing := c.reply.Null || c.reply.Kind == respclient.Array && len(c.reply.Elements) == 0
		if c.confirmed {
			if err := c.Read(&c.reply); err != nil {
				return err
			}
			if err := checkWaitAOF(&c.reply, 1); err != nil {
				return err
			}
		}
		answered(i, missing)
	}
	return nil
}
