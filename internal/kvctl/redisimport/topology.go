package redisimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/respclient"
)

// serverInfo has the fields of a server's INFO.
type serverInfo map[string]string

func (i serverInfo) isCluster() bool { return i["cluster_enabled"] == "1" || i["mode"] == "cluster" }
func (i serverInfo) isReplica() bool { return i["role"] == "slave" || i["role"] == "replica" }

// replicas returns the addresses of the server's replicas, except tools such as kvctl, which have no port.
func (i serverInfo) replicas() (addresses []string) {
	for n := range parseInt([]byte(i["connected_slaves"])) {
		fields := map[string]string{}
		for field := range strings.SplitSeq(i[fmt.Sprint("slave", n)], ",") {
			name, value, _ := strings.Cut(field, "=")
			fields[name] = value
		}
		if parseInt([]byte(fields["port"])) > 0 {
			addresses = append(addresses, net.JoinHostPort(quoteUnlessPlain(fields["ip"]), fields["port"]))
		}
	}
	return addresses
}

func parseInfo(text []byte) serverInfo {
	info := serverInfo{}
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		info[name] = value
	}
	return info
}

// readInfo falls back to the fields of HELLO, which needs no permission. The result is empty if the server refuses both.
func readInfo(ctx context.Context, conn *respclient.Conn) (serverInfo, error) {
	reply, err := conn.Do(ctx, "INFO")
	if err == nil {
		return parseInfo(reply.Text), nil
	}
	if isServerError(err) {
		reply, err = conn.Do(ctx, "HELLO", "2")
	}
	if err != nil && !isServerError(err) {
		return nil, err
	}
	return fieldsOf(reply), nil
}

// fieldsOf converts a reply of alternating names and values.
func fieldsOf(reply *respclient.Reply) map[string]string {
	fields := map[string]string{}
	for i := 0; i+1 < len(reply.Elements); i += 2 {
		fields[string(reply.Elements[i].Text)] = string(reply.Elements[i+1].Text)
	}
	return fields
}

// withConn calls f with a new connection and a context that expires after connectTimeout.
func (o *Origin) withConn(ctx context.Context, f func(context.Context, *respclient.Conn) error) error {
	conn, _, err := o.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	return f(ctx, conn)
}

func (o *Origin) info(ctx context.Context) (info serverInfo, err error) {
	err = o.withConn(ctx, func(ctx context.Context, conn *respclient.Conn) error {
		info, err = readInfo(ctx, conn)
		return err
	})
	return info, err
}

// names returns what identifies a server's data: its address, and its current and previous replication IDs.
func (o *Origin) names(info serverInfo) []string {
	names := []string{o.address}
	for _, id := range []string{info["master_replid"], info["master_replid2"]} {
		if strings.Trim(id, "0") != "" {
			names = append(names, id)
		}
	}
	return names
}

// topology is the set of servers that together hold all keys of an origin.
type topology struct {
	servers []*Origin
	// slots has the address of each slot's primary. It is nil unless a whole Redis Cluster is imported.
	slots []string
	// seed is the INFO of the server that the user named.
	seed serverInfo
}

func (t *topology) addresses() []string {
	var all []string
	for _, server := range t.servers {
		all = append(all, server.address)
	}
	return all
}

// serverOf returns the server that has a key.
func (t *topology) serverOf(key []byte) *Origin {
	if t.slots == nil {
		return t.servers[0]
	}
	return t.servers[slices.IndexFunc(t.servers, func(s *Origin) bool { return s.address == t.slots[ring.Slot(key)] })]
}

func (o *Origin) topology(ctx context.Context) (*topology, error) {
	t := &topology{servers: []*Origin{o}}
	err := o.withConn(ctx, func(ctx context.Context, conn *respclient.Conn) (err error) {
		if t.seed, err = readInfo(ctx, conn); err != nil {
			return err
		}
		if cmp.Or(t.seed["redis_mode"], t.seed["server_mode"], t.seed["mode"]) == "sentinel" {
			return fmt.Errorf("%s is a Sentinel: specify the primary, which SENTINEL GET-MASTER-ADDR-BY-NAME shows", o)
		}
		if !t.seed.isCluster() || o.OnlyNode {
			return nil
		}
		reply, err := conn.Do(ctx, "CLUSTER", "SLOTS")
		if err == nil {
			err = t.readSlots(o, reply)
		}
		if err != nil {
			return fmt.Errorf("%s is a node of a Redis Cluster: %w. %s", o, err, onlyNodeAdvice)
		}
		return nil
	})
	return t, err
}

const onlyNodeAdvice = "To import the primaries one by one, use --only-node"

func (t *topology) readSlots(seed *Origin, reply *respclient.Reply) error {
	t.servers, t.slots = nil, make([]string, ring.Slots)
	for _, r := range reply.Elements {
		if len(r.Elements) < 3 || len(r.Elements[2].Elements) < 2 {
			return respclient.ErrProtocol
		}
		primary := seed.at(string(r.Elements[2].Elements[0].Text), string(r.Elements[2].Elements[1].Text))
		if !slices.Contains(t.addresses(), primary.address) {
			t.servers = append(t.servers, primary)
		}
		for slot := max(parseInt(r.Elements[0].Text), 0); slot <= min(parseInt(r.Elements[1].Text), ring.Slots-1); slot++ {
			t.slots[slot] = primary.address
		}
	}
	slices.SortFunc(t.servers, func(a, b *Origin) int { return strings.Compare(a.address, b.address) })
	if slot := slices.Index(t.slots, ""); slot >= 0 {
		return fmt.Errorf("no primary serves slot %d", slot)
	}
	return nil
}

// stableTopology is like topology, but fails during a slot migration. It is for one-time copies, which would miss a key
// that moves.
func (o *Origin) stableTopology(ctx context.Context) (*topology, error) {
	t, err := o.topology(ctx)
	if err != nil || t.slots == nil {
		return t, err
	}
	return t, inParallel(ctx, len(t.servers), func(ctx context.Context, i int) error {
		return t.servers[i].withConn(ctx, func(ctx context.Context, conn *respclient.Conn) error {
			reply, err := conn.Do(ctx, "CLUSTER", "NODES")
			if err == nil && (strings.Contains(string(reply.Text), "->-") || strings.Contains(string(reply.Text), "-<-")) {
				err = fmt.Errorf("%w: run the command again when the Redis Cluster is stable", errResharded)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", t.servers[i], err)
			}
			return nil
		})
	})
}

func (o *Origin) checkUnchanged(ctx context.Context, before *topology) error {
	if before.slots == nil {
		return nil
	}
	after, err := o.stableTopology(ctx)
	if err == nil && !slices.Equal(before.slots, after.slots) {
		return fmt.Errorf("%w: run the command again when the Redis Cluster is stable", errResharded)
	}
	return err
}

// Inspect checks that all servers of the origin can be reached and, for a cutover, that they are primaries. It returns what
// the user should know before the import starts.
func (o *Origin) Inspect(ctx context.Context, cutover bool) (warnings []string, err error) {
	t, err := o.topology(ctx)
	switch {
	case err != nil:
		return nil, err
	case t.slots != nil:
		warnings = append(warnings, "Importing the whole Redis Cluster, from its primaries "+strings.Join(t.addresses(), ", ")+".")
	case t.seed.isCluster():
		warnings = append(warnings, fmt.Sprintf("Importing only the slots of %s. The other primaries of its Redis Cluster are skipped.", o))
	}
	for _, server := range t.servers {
		info, err := server.info(ctx)
		if err != nil && t.slots != nil {
			err = fmt.Errorf("a primary of the Redis Cluster cannot be reached: %w. %s", err, onlyNodeAdvice)
		}
		if err == nil && cutover {
			err = server.checkPrimary(info)
		}
		if err != nil {
			return nil, err
		}
		if err := server.checkCurrent(info); err != nil {
			return nil, err
		}
		switch {
		case info["min_slaves_good_slaves"] == "":
		case server.isSealed(ctx):
			warnings = append(warnings, fmt.Sprintf("%s rejects writes since an earlier cutover. To undo that, run: %s", server,
				server.redisCLI("config set "+minReplicas+" 0")))
		default:
			warnings = append(warnings, fmt.Sprintf("%s counts kvctl as a replica: raise min-replicas-to-write by one during the import.", server))
		}
	}
	return warnings, nil
}

// checkCurrent returns an error if the server is a replica that receives no changes.
func (o *Origin) checkCurrent(info serverInfo) error {
	if !info.isReplica() || info["master_link_status"] != "down" {
		return nil
	}
	return fmt.Errorf("%s is a disconnected replica, so its data may be stale: wait until it reconnects, or import from its primary, %s. "+
		"If the primary is gone for good, promote the replica first, with REPLICAOF NO ONE or CLUSTER FAILOVER TAKEOVER",
		o, printableAddress(info["master_host"], info["master_port"]))
}

// checkPrimary returns an error if pausing the server would not stop writes, or if it does not report its replication
// offset.
func (o *Origin) checkPrimary(info serverInfo) error {
	switch {
	case info.isReplica():
		primary := net.JoinHostPort(info["master_host"], info["master_port"])
		return fmt.Errorf("%s is a replica, and pausing it does not stop writes: run --cutover against its primary, %s", o, primary)
	case info["master_repl_offset"] == "":
		return errors.New(o.address + " does not report its replication offset: allow the user to run INFO")
	}
	return nil
}
