package transport

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

func TestRequestRoundTrip(t *testing.T) {
	request := rapid.Custom(func(t *rapid.T) ForwardRequest {
		r := ForwardRequest{
			ID: rapid.Uint64().Draw(t, "id"), Partition: rapid.Uint32().Draw(t, "partition"),
			Write: rapid.Bool().Draw(t, "write"), ReadAny: rapid.Bool().Draw(t, "readAny"),
			Revisions: rapid.Bool().Draw(t, "revisions"),
			First:     rapid.Bool().Draw(t, "first"), Proto: rapid.ByteRange(0, 3).Draw(t, "proto"),
			NoTouch: rapid.Bool().Draw(t, "noTouch"), LayoutChanges: rapid.Uint32().Draw(t, "layoutChanges"),
			Extent:    ring.Extent(rapid.OneOf(rapid.IntRange(0, 16), rapid.IntRange(0, 1<<19)).Draw(t, "extent")),
			TimeoutMs: rapid.Uint32().Draw(t, "timeout"),
			Args:      rapid.SliceOfN(rapid.SliceOfN(rapid.Byte(), 0, 200), 1, 20).Draw(t, "args"),
			Term:      rapid.Uint64().Draw(t, "term"), RetryOf: rapid.Uint64().Draw(t, "again"),
		}
		if r.RetryOf != 0 {
			r.AgeMs = rapid.Uint64().Draw(t, "age")
		}
		return r
	})
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.SliceOf(request).Draw(t, "requests")
		var payload []byte
		for i := range want {
			before := len(payload)
			payload = appendRequest(payload, &want[i])
			require.LessOrEqual(t, len(payload)-before, requestSize(&want[i]), "requestSize must be an upper bound")
		}
		got, err := decodeRequests(payload, len(want))
		require.NoError(t, err)
		require.Equal(t, want, got)
	})
}

func TestReplyRoundTrip(t *testing.T) {
	reply := rapid.Custom(func(t *rapid.T) ForwardReply {
		r := ForwardReply{
			ID:     rapid.Uint64().Draw(t, "id"),
			Status: ForwardStatus(rapid.Uint8Range(1, 4).Draw(t, "status")),
			Hint:   cluster.NodeID(rapid.SampledFrom([]string{"", string(nodeID(7))}).Draw(t, "hint")),
			Reply:  rapid.SliceOfN(rapid.Byte(), 0, 200).Draw(t, "reply"),
		}
		if rapid.Bool().Draw(t, "revisions") {
			r.Before, r.Seen, r.After = rapid.Uint64().Draw(t, "before"), rapid.Uint64().Draw(t, "seen"), rapid.Uint64Min(1).Draw(t, "after")
		}
		for _, optional := range []*[]byte{&r.ReadSet, &r.Denials} {
			if rapid.Bool().Draw(t, "present") {
				*optional = rapid.SliceOfN(rapid.Byte(), 1, 200).Draw(t, "optional field")
			}
		}
		return r
	})
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.SliceOf(reply).Draw(t, "replies")
		var payload []byte
		for i := range want {
			before := len(payload)
			payload = appendReply(payload, &want[i])
			require.LessOrEqual(t, len(payload)-before, replySize(&want[i]), "replySize must be an upper bound")
		}
		got, err := decodeReplies(payload, len(want))
		require.NoError(t, err)
		require.Equal(t, want, got)
	})
}

func TestInvalidForwardPayloads(t *testing.T) {
	request := appendRequest(nil, &ForwardRequest{ID: 1, Args: [][]byte{[]byte("PING")}})
	reply := appendReply(nil, &ForwardReply{ID: 1, Status: ForwardOK})
	orderedRead := append([]byte(nil), request...)
	orderedRead[9] = flagOrdered
	for name, payload := range map[string][]byte{
		"cut":          request[:len(request)-1],
		"too long":     append(request[:len(request):len(request)], 0),
		"no arguments": appendRequest(nil, &ForwardRequest{ID: 1, Proto: 2}),
		"ordered read": orderedRead,
		"nothing":      nil,
	} {
		t.Run("request "+name, func(t *testing.T) {
			_, err := decodeRequests(payload, 1)
			require.ErrorIs(t, err, errMalformed)
		})
	}
	for name, payload := range map[string][]byte{
		"cut":            reply[:len(reply)-1],
		"too long":       append(reply[:len(reply):len(reply)], 0),
		"of status 0":    appendReply(nil, &ForwardReply{ID: 1}),
		"of status 9":    appendReply(nil, &ForwardReply{ID: 1, Status: 9}),
		"with long hint": appendReply(nil, &ForwardReply{ID: 1, Status: ForwardNotLeader, Hint: cluster.NodeID(make([]byte, 65))}),
	} {
		t.Run("reply "+name, func(t *testing.T) {
			_, err := decodeReplies(payload, 1)
			require.ErrorIs(t, err, errMalformed)
		})
	}
}

func FuzzForwardDecoders(f *testing.F) {
	f.Add(appendRequest(nil, &ForwardRequest{ID: 1, Write: true, Proto: 3, Args: [][]byte{[]byte("SET"), []byte("k"), {}}}), 1)
	f.Add(appendReply(nil, &ForwardReply{ID: 1, Status: ForwardNotLeader, Hint: nodeID(3), Reply: []byte("+OK\r\n")}), 1)
	f.Add([]byte("\x03[{}\x05[{},{}]"), 2)
	f.Fuzz(func(t *testing.T, payload []byte, count int) {
		if count < 0 || count > maxFrameRecords {
			return // rejected by the frame header check
		}
		if requests, err := decodeRequests(payload, count); err == nil {
			var b []byte
			for i := range requests {
				require.NotEmpty(t, requests[i].Args)
				b = appendRequest(b, &requests[i])
			}
			again, err := decodeRequests(b, count)
			require.NoError(t, err)
			require.Equal(t, requests, again)
		}
		if replies, err := decodeReplies(payload, count); err == nil {
			var b []byte
			for i := range replies {
				b = appendReply(b, &replies[i])
			}
			again, err := decodeReplies(b, count)
			require.NoError(t, err)
			require.Equal(t, replies, again)
		}
		_, _ = decodeLeaderships(payload, count)
	})
}
