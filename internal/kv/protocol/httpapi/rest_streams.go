package httpapi

import (
	"bytes"
	"context"
	"strconv"
	"strings"
	"time"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

// StreamJSON is a stream's state apart from its entries.
type StreamJSON struct {
	LastID       string      `json:"lastId,omitempty"`
	MaxDeletedID string      `json:"maxDeletedId,omitempty"`
	EntriesAdded uint64      `json:"entriesAdded,omitempty"`
	Groups       []GroupJSON `json:"groups,omitempty"`
	// Idempotency is nil for a stream that has not used XADD IDMP.
	Idempotency *IdempotencyJSON `json:"idempotency,omitempty"`
}

// IdempotencyJSON is the state of XADD IDMP.
type IdempotencyJSON struct {
	Seconds     uint64        `json:"seconds"`
	MaxMessages uint64        `json:"maxMessages"`
	Added       uint64        `json:"added,omitempty"`
	Duplicates  uint64        `json:"duplicates,omitempty"`
	Messages    []MessageJSON `json:"messages,omitempty"`
}

// MessageJSON links a producer's ID for a message to the entry that it added.
type MessageJSON struct {
	Producer []byte `json:"producerBase64"`
	ID       []byte `json:"idBase64"`
	Entry    string `json:"entry"`
}

// GroupJSON is a consumer group or, in a continued line, a page of its pending entries.
type GroupJSON struct {
	Name            *string        `json:"name,omitempty"`
	NameBase64      []byte         `json:"nameBase64,omitempty"`
	LastDeliveredID string         `json:"lastDeliveredId,omitempty"`
	EntriesRead     *int64         `json:"entriesRead,omitempty"`
	Consumers       []ConsumerJSON `json:"consumers,omitempty"`
	Pending         []PendingJSON  `json:"pending,omitempty"`
}

// ConsumerJSON is a consumer of a group.
type ConsumerJSON struct {
	Name       *string   `json:"name,omitempty"`
	NameBase64 []byte    `json:"nameBase64,omitempty"`
	Seen       time.Time `json:"seen,omitzero"`
	// Active is when the consumer last read or claimed an entry. If neither it nor NeverActive is set, it equals Seen.
	Active      time.Time `json:"active,omitzero"`
	NeverActive bool      `json:"neverActive,omitempty"`
}

// PendingJSON is an entry that was delivered and not acknowledged.
type PendingJSON struct {
	ID             string    `json:"id"`
	Consumer       *string   `json:"consumer,omitempty"`
	ConsumerBase64 []byte    `json:"consumerBase64,omitempty"`
	Delivered      time.Time `json:"delivered,omitzero"`
	Deliveries     uint64    `json:"deliveries"`
	// Released is set for an entry that XNACK has released. It has no consumer and no delivery time.
	Released bool `json:"released,omitempty"`
}

// listStream writes the first line of a stream with its state, and then its pending entries. It leaves both out if the user may
// not read them.
func (h *restHandler) listStream(ctx context.Context, out lineWriter, line listLine, name []byte, consistency kvv1.Consistency) error {
	u, err := h.service.currentUser(ctx)
	if err != nil {
		return err
	}
	if checkCommand(u, h.database, "xinfo", "stream", string(name)) != nil ||
		checkCommand(u, h.database, "xpending", string(name), "") != nil {
		return out.encode(line)
	}
	key, err := h.service.storageKey(h.database, name)
	if err != nil {
		return err
	}
	reader := streamReader{service: h.service, key: string(key), consistency: consistency}
	info, err := reader.read(ctx, "xinfo", "stream", reader.key, "FULL", "COUNT", "1")
	if err != nil {
		return err
	}
	state := replyMap(info)
	line.Stream = &StreamJSON{
		LastID: string(replyBytes(state["last-generated-id"])), MaxDeletedID: string(replyBytes(state["max-deleted-entry-id"])),
		EntriesAdded: uint64(replyInt(state["entries-added"])),
	}
	if line.Stream.Idempotency, err = reader.idempotency(ctx, state); err != nil {
		return err
	}
	var withPending [][]byte
	for _, reply := range replyArray(state["groups"]) {
		group := replyMap(reply)
		line.Stream.Groups = append(line.Stream.Groups, groupOf(group))
		if replyInt(group["pel-count"]) > 0 {
			withPending = append(withPending, bytes.Clone(replyBytes(group["name"])))
		}
	}
	if err := out.encode(line); err != nil {
		return err
	}
	line.Elements, line.Continued = nil, true
	for _, group := range withPending {
		err := reader.eachPending(ctx, group, func(page GroupJSON) error {
			line.Stream = &StreamJSON{Groups: []GroupJSON{page}}
			return out.encode(line)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func groupOf(info map[string][]byte) GroupJSON {
	g := GroupJSON{LastDeliveredID: string(replyBytes(info["last-delivered-id"]))}
	g.Name, g.NameBase64 = textOrBase64(replyBytes(info["name"]))
	if read, _, known := command.ReplyHeader(info["entries-read"], ':'); known {
		g.EntriesRead = &read
	}
	for _, reply := range replyArray(info["consumers"]) {
		consumer := replyMap(reply)
		c := ConsumerJSON{Seen: time.UnixMilli(replyInt(consumer["seen-time"])).UTC()}
		c.Name, c.NameBase64 = textOrBase64(replyBytes(consumer["name"]))
		active := replyInt(consumer["active-time"])
		if c.NeverActive = active < 0; active > 0 {
			c.Active = time.UnixMilli(active).UTC()
		}
		g.Consumers = append(g.Consumers, c)
	}
	return g
}

// streamReader reads one stream with Redis commands, which all nodes of a mixed-version cluster support.
type streamReader struct {
	service     *service
	key         string // the storage key
	consistency kvv1.Consistency
}

// read returns the reply to a command, or nil if the stream or group has been deleted since it was listed.
func (r streamReader) read(ctx context.Context, words ...string) ([]byte, *connect.Error) {
	spec, args := redisCommand(words...)
	reply, err := r.service.readDetail(ctx, spec, args, r.consistency).wait()
	if err != nil {
		if message := strings.ToLower(err.Message()); strings.HasPrefix(message, "no such key") || strings.Contains(message, "wrong kind") {
			return nil, nil
		}
	}
	return reply, err
}

// idempotency returns the state of XADD IDMP, or nil if the stream's XINFO has none.
func (r streamReader) idempotency(ctx context.Context, info map[string][]byte) (*IdempotencyJSON, *connect.Error) {
	if info["idmp-duration"] == nil {
		return nil, nil
	}
	number := func(name string) uint64 { return uint64(replyInt(info[name])) }
	x := &IdempotencyJSON{
		Seconds: number("idmp-duration"), MaxMessages: number("idmp-maxsize"), Added: number("iids-added"), Duplicates: number("iids-duplicates"),
	}
	reply, err := r.read(ctx, "ringkv.stream.messages", r.key)
	for words := replyArray(reply); len(words) >= 3; words = words[3:] {
		x.Messages = append(x.Messages, MessageJSON{replyBytes(words[0]), replyBytes(words[1]), string(replyBytes(words[2]))})
	}
	return x, err
}

// eachPending calls f for each page of a group's pending entries.
func (r streamReader) eachPending(ctx context.Context, group []byte, f func(GroupJSON) error) error {
	for from := "-"; ; {
		reply, err := r.read(ctx, "xpending", r.key, string(group), from, "+", strconv.Itoa(operations.PageElements))
		if err != nil {
			return err
		}
		now, page := r.service.now().UnixMilli(), GroupJSON{}
		page.Name, page.NameBase64 = textOrBase64(group)
		for _, entry := range replyArray(reply) {
			parts := replyArray(entry) // ID, consumer, idle time, deliveries
			if len(parts) != 4 {
				return malformedResponse(nil)
			}
			p := PendingJSON{
				ID: string(replyBytes(parts[0])), Delivered: time.UnixMilli(now - replyInt(parts[2])).UTC(),
				Deliveries: uint64(replyInt(parts[3])),
			}
			if p.Released = replyInt(parts[2]) < 0; p.Released {
				p.Delivered = time.Time{}
			} else {
				p.Consumer, p.ConsumerBase64 = textOrBase64(replyBytes(parts[1]))
			}
			page.Pending, from = append(page.Pending, p), "("+p.ID
		}
		if len(page.Pending) == 0 {
			return nil
		}
		if err := f(page); err != nil || len(page.Pending) < operations.PageElements {
			return err
		}
	}
}

// redisCommand looks up a command of the catalog.
func redisCommand(words ...string) (*command.Spec, [][]byte) {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	spec := catalog.Commands.Lookup(args[0])
	if len(spec.Subcommands) > 0 {
		spec = spec.Subcommand(args[1])
	}
	return spec, args
}

// The functions below decode RESP2 replies. They return the zero value for a missing one.

func replyArray(reply []byte) [][]byte {
	elements, _ := command.Elements(reply)
	return elements
}

func replyMap(reply []byte) map[string][]byte {
	fields, elements := map[string][]byte{}, replyArray(reply)
	for i := 0; i+1 < len(elements); i += 2 {
		fields[string(replyBytes(elements[i]))] = elements[i+1]
	}
	return fields
}

func replyBytes(reply []byte) []byte {
	if n, _, ok := command.ReplyHeader(reply, '$'); !ok || n < 0 {
		return nil
	}
	return command.BulkText(reply)
}

func replyInt(reply []byte) int64 {
	n, _, _ := command.ReplyHeader(reply, ':')
	return n
}
