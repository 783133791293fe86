package transport

import (
	"bufio"
	"bytes"
	"io"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

// The golden records cover every record type and set every field at least once.
var (
	goldenMessages = []Message{
		heartbeat(3),
		{
			Partition: 9, Echo: 77, Raft: &raftpb.Message{
				Type: raftpb.MsgHeartbeatResp.Enum(), To: new(uint64(1)), From: new(uint64(2)), Term: new(uint64(7)),
			},
		},
		appendMessage(4, 3, 5),
		{Partition: 16383,
			Raft: &raftpb.Message{Type: raftpb.MsgAppResp.Enum(), To: new(uint64(1)), From: new(uint64(2)), Term: new(uint64(math.MaxUint64)),
				Index: new(uint64(8)), LogTerm: new(uint64(5)), Reject: new(true), RejectHint: new(uint64(6)), Context: []byte("context")}},
		{Partition: 2,
			Raft: &raftpb.Message{Type: raftpb.MsgVote.Enum(), To: new(uint64(1)), From: new(uint64(2)), Term: new(uint64(8)), Vote: new(uint64(2)),
				Entries: []*raftpb.Entry{
					{Term: new(uint64(8)), Index: new(uint64(1)), Type: raftpb.EntryConfChangeV2.Enum(), Data: []byte("change")},
				}}},
		{
			Partition: 3, Raft: &raftpb.Message{
				Type: raftpb.MsgSnap.Enum(), To: new(uint64(4)), Snapshot: &raftpb.Snapshot{Data: []byte("as protobuf")},
			},
		},
	}
	goldenRequests = []ForwardRequest{
		{ID: 1, Partition: 2, Write: true, First: true, Proto: 3, TimeoutMs: 5000, Args: [][]byte{[]byte("SET"), []byte("key"), {}}},
		{ID: math.MaxUint64, Partition: 16383, ReadAny: true, Proto: 2, Args: [][]byte{[]byte("GET"), []byte("key")}},
	}
	goldenAnswers = []ForwardReply{
		{ID: 1, Status: ForwardOK, Reply: []byte("+OK\r\n")},
		{ID: 2, Status: ForwardNotLeader, Hint: nodeID(3), Reply: []byte{}},
		{ID: 3, Status: ForwardNotExecuted, Reply: []byte{}}, {ID: 4, Status: ForwardUnknown, Reply: []byte{}},
	}
	goldenLeaderships = []cluster.Leadership{{Partition: 5, Term: 6, ConfIndex: 7, Leader: cluster.Replica{ID: 2, Node: nodeID(1)},
		Voters: []cluster.Replica{{ID: 2, Node: nodeID(1)}, {ID: 3, Node: nodeID(2)}}}}
)

// goldenFrames returns a stream of all golden records.
func goldenFrames(t *testing.T) []byte {
	var requests, answers []byte
	for i := range goldenRequests {
		requests = appendRequest(requests, &goldenRequests[i])
	}
	for i := range goldenAnswers {
		answers = appendReply(answers, &goldenAnswers[i])
	}
	leaderships, err := appendLeaderships(nil, goldenLeaderships)
	require.NoError(t, err)
	return bytes.Join([][]byte{
		sealed(frameHeartbeat, 0, nil), sealed(frameRaft, len(goldenMessages), encodeAll(t, goldenMessages)),
		sealed(frameRequests, len(goldenRequests), requests), sealed(frameReplies, len(goldenAnswers), answers),
		sealed(frameLeaderships, 1, leaderships),
	}, nil)
}

// TestFramesOfThisProtocolMatchGolden checks that all builds with the same protocolVersion are compatible. Version 2 sends the frames of
// version 1. A version with other frames gets a new golden file, and older files stay for as long as their version is supported.
func TestFramesOfThisProtocolMatchGolden(t *testing.T) {
	golden.Read(t, "frames-of-protocol-"+previousProtocolVersion, goldenFrames, func(t *testing.T, content []byte) {
		require.Equal(t, content, goldenFrames(t), "frames must stay readable by earlier versions")
		r := newFrameReader(bufio.NewReader(bytes.NewReader(content)))
		seen := map[frameType]bool{}
		for {
			f, payload, err := r.next()
			if err == io.EOF { //nolint:errorlint // the end is never wrapped
				break
			}
			require.NoError(t, err)
			seen[f.typ] = true
			switch f.typ {
			case frameRaft:
				var d raftDecoder
				got, _, err := d.decode(payload, f.count)
				require.NoError(t, err)
				requireSame(t, goldenMessages, got)
			case frameRequests:
				got, err := decodeRequests(payload, f.count)
				require.NoError(t, err)
				require.Equal(t, goldenRequests, got)
			case frameReplies:
				got, err := decodeReplies(payload, f.count)
				require.NoError(t, err)
				require.Equal(t, goldenAnswers, got)
			case frameLeaderships:
				got, err := decodeLeaderships(payload, f.count)
				require.NoError(t, err)
				require.Equal(t, goldenLeaderships, got)
			}
		}
		require.Len(t, seen, frameTypes-1, "every frame type must be covered")
	})
}

func TestSnapshotStreamsOfThisProtocolMatchGolden(t *testing.T) {
	body := bytes.Repeat([]byte("state"), 14_000)
	write := func(t *testing.T) []byte { return encodeSnapshot(t, testHeader, body) }
	golden.Read(t, "snapshot-of-protocol-"+previousProtocolVersion, write, func(t *testing.T, content []byte) {
		require.True(t, bytes.Equal(content, write(t)), "snapshot streams must stay readable by earlier versions")
		h, got, err := decodeSnapshot(bytes.NewReader(content))
		require.NoError(t, err)
		require.Equal(t, testHeader, h)
		require.True(t, bytes.Equal(body, got))
	})
}

func TestDenialsOfAllGenerations(t *testing.T) {
	want := ForwardReply{ID: 1, Status: ForwardOK, Reply: []byte(":1\r\n"), Denials: []byte("\x03\x03key\x03set\x01k")}
	golden.Read(t, "denials", func(*testing.T) []byte { return appendReply(nil, &want) }, func(t *testing.T, content []byte) {
		got, err := decodeReplies(content, 1)
		require.NoError(t, err)
		require.Equal(t, []ForwardReply{want}, got)
	})
}

func TestLongExtentsOfAllGenerations(t *testing.T) {
	want := ForwardRequest{ID: 1, Partition: 2, Proto: 2, Extent: 5462<<4 | 14, LayoutChanges: 1, Args: [][]byte{[]byte("GET"), []byte("k")}}
	golden.Read(t, "extent", func(*testing.T) []byte { return appendRequest(nil, &want) }, func(t *testing.T, content []byte) {
		got, err := decodeRequests(content, 1)
		require.NoError(t, err)
		require.Equal(t, []ForwardRequest{want}, got)
	})
}
