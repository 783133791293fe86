package transport

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Streams and snapshots begin with the same handshake in HTTP headers:
//
//	GET /peer/stream HTTP/1.1           HTTP/1.1 101 Switching Protocols
//	Connection: Upgrade                 Connection: Upgrade
//	Upgrade: ringkv-peer                Upgrade: ringkv-peer
//	Ringkv-Protocol: 2,1                Ringkv-Protocol: 2
//	Ringkv-Cluster: 0123456789abcdef    Ringkv-From: <responding node>
//	Ringkv-From: <dialing node>         Ringkv-Session: <its process>
//	Ringkv-To: <expected node>          Ringkv-Hints: <node>=<IP address>,...
//	Ringkv-Session: <dialing process>
//	Ringkv-Attempt: 12
//	Ringkv-Address: <its host:port>
//
// A node ID has 40 hexadecimal digits. A session has 16, and each process chooses its own at random. The hints are the source addresses of
// the nodes that have connected most recently.
//
// Each process numbers its attempts, so that an abandoned attempt that is handled late does not replace a newer
// connection.
//
// These headers occur only in some requests:
//
//	Ringkv-Continues: 12       the connection is a spare path for the stream that began with this attempt; see out_path.go
//	Ringkv-Relay-To: <node>    with GET /peer/relay: the other end of the tunnel; see relay.go
//	Ringkv-Relayed: true       the request comes through a tunnel, so its source address is not the dialer's
//
// A rejection has one of these statuses and a one-line reason:
//
//	400  not a peer, or an invalid header
//	403  different cluster, or either node has no cluster yet
//	409  superseded by a later attempt, or the stream to continue has ended
//	410  the cluster has recovered without the dialing node
//	421  the address belongs to a different node
//	423  the dialing process is not the member that it claims to be; see duplicates.go
//	426  no common protocol version
//	429  too many concurrent snapshots
//	502  the relay does not reach the other node
//	503  too many connections, or shutting down
const (
	streamPath   = "/peer/stream"
	relayPath    = "/peer/relay"
	snapshotPath = "/peer/snapshot"
	upgradeName  = "ringkv-peer"

	headerProtocol  = "Ringkv-Protocol"
	headerCluster   = "Ringkv-Cluster"
	headerFrom      = "Ringkv-From"
	headerTo        = "Ringkv-To"
	headerSession   = "Ringkv-Session"
	headerAttempt   = "Ringkv-Attempt"
	headerAddress   = "Ringkv-Address"   // optional
	headerDuplicate = "Ringkv-Duplicate" // in a rejection; see refusal.isDuplicate
	headerHints     = "Ringkv-Hints"     // optional; see address.go
	headerContinues = "Ringkv-Continues"
	headerRelayTo   = "Ringkv-Relay-To"
	headerRelayed   = "Ringkv-Relayed"

	// protocolVersion is incremented when the frame or snapshot format changes. A dialer that supports several versions
	// lists them, separated by commas, and the responder chooses.
	protocolVersion = "2"
	// previousProtocolVersion belongs to the release from which an upgrade rolls. Its streams cannot move.
	previousProtocolVersion = "1"
	offeredVersions         = protocolVersion + "," + previousProtocolVersion
)

// refusal is a rejected handshake.
type refusal struct {
	status int
	reason string
	// isDuplicate tells the dialer that the other process with its ID is no predecessor that is about to exit.
	isDuplicate bool
}

func (r *refusal) Error() string { return r.reason }

func refuse(status int, format string, args ...any) *refusal {
	return &refusal{status: status, reason: fmt.Sprintf(format, args...)}
}

// setHandshakeHeaders sets the headers of a request to a peer.
func (t *Transport) setHandshakeHeaders(h http.Header, to cluster.NodeID) {
	h.Set(headerProtocol, offeredVersions)
	mark, address := t.ownMark()
	h.Set(headerCluster, strings.TrimSpace(t.config.ClusterID()+" "+mark))
	if address != "" {
		h.Set(headerAddress, address)
	}
	h.Set(headerFrom, string(t.config.Self))
	h.Set(headerTo, string(to))
	h.Set(headerSession, t.session)
	h.Set(headerAttempt, strconv.FormatUint(t.attempts.Add(1), 10))
}

// dialerInfo identifies the connection attempt behind a stream or snapshot request.
type dialerInfo struct {
	node    cluster.NodeID
	session string
	attempt uint64
}

// checkHandshake validates the handshake headers and identifies the dialer.
func (t *Transport) checkHandshake(h http.Header) (dialerInfo, *refusal) {
	from, refused := t.checkIdentities(h)
	c := dialerInfo{node: from, session: h.Get(headerSession)}
	if refused != nil {
		return c, refused
	}
	var err error
	if c.attempt, err = strconv.ParseUint(h.Get(headerAttempt), 10, 64); err != nil || !isSession(c.session) {
		return c, refuse(http.StatusBadRequest, "%s must be 16 hexadecimal digits and %s a number", headerSession, headerAttempt)
	}
	return c, nil
}

func (t *Transport) checkIdentities(h http.Header) (cluster.NodeID, *refusal) {
	from, to := cluster.NodeID(h.Get(headerFrom)), cluster.NodeID(h.Get(headerTo))
	theirs, _, _ := strings.Cut(h.Get(headerCluster), " ") // a mark may follow
	ours := t.config.ClusterID()
	switch {
	case !offers(h.Get(headerProtocol), protocolVersion) && !offers(h.Get(headerProtocol), previousProtocolVersion):
		return "", refuse(http.StatusUpgradeRequired, "unsupported peer protocol %.16q: this node uses %s; upgrade the older of "+
			"the two nodes", h.Get(headerProtocol), offeredVersions)
	case !isNodeID(from) || !isNodeID(to):
		return "", refuse(http.StatusBadRequest, "%s and %s must be node IDs", headerFrom, headerTo)
	case to != t.config.Self:
		return from, refuse(http.StatusMisdirectedRequest, "expected node %s, but this is %s", to.Short(), t.config.Self.Short())
	case from == t.config.Self:
		return from, refuse(http.StatusMisdirectedRequest, "node %s dialed itself, or its volume was copied", from.Short())
	case ours == "":
		return from, refuse(http.StatusForbidden, "this node is not part of a cluster yet")
	case theirs != ours:
		return from, refuse(http.StatusForbidden, "this node belongs to cluster %s, not to %.32q", ours, theirs)
	case t.config.IsAbandoned != nil && t.config.IsAbandoned(from):
		return from, refuse(http.StatusGone, "node %s needs an empty volume: %s", from.Short(), cluster.AbandonedVolume)
	case t.ctx.Err() != nil:
		return from, refuse(http.StatusServiceUnavailable, "this node is stopping")
	}
	return from, nil
}

// writeRefusal sends a rejection to the dialer and logs it.
func (t *Transport) writeRefusal(w http.ResponseWriter, r *http.Request, from cluster.NodeID, refused *refusal) {
	t.refused.Add(1)
	if due, suppressed := t.logLimiter.allow(refused.reason); due && t.ctx.Err() == nil {
		t.config.Logger.Warn("rejected a peer connection", "path", r.URL.Path, "peer", from.Short(), "address", r.RemoteAddr,
			"status", refused.status, "reason", refused.reason, "unreported", suppressed)
	}
	w.Header().Set(headerFrom, string(t.config.Self)) // shows that no other server at this address has answered
	if refused.isDuplicate {
		w.Header().Set(headerDuplicate, "true")
	}
	http.Error(w, refused.reason, refused.status)
}

func offers(list, version string) bool {
	for v := range strings.SplitSeq(list, ",") {
		if strings.TrimSpace(v) == version {
			return true
		}
	}
	return false
}

func isNodeID(id cluster.NodeID) bool { return isLowerHex(string(id), 40) }

func isSession(s string) bool { return isLowerHex(s, 16) }

func isLowerHex(s string, n int) bool {
	if len(s) != n {
		return false
	}
	for _, c := range []byte(s) {
		if (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return false
		}
	}
	return true
}
