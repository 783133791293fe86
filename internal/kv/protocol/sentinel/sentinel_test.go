package sentinel

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
)

// groupOf returns the group that node a sees. The first ID is the primary's.
func groupOf(ids ...string) *topology.Group {
	g := &topology.Group{Self: "a"}
	for _, id := range ids {
		at := func(port int) topology.Address { return topology.Address{Host: id, Port: port} }
		g.Servers = append(g.Servers, topology.Server{ID: cluster.NodeID(id), Plain: at(6379), TLS: at(6389), Sentinel: at(26379)})
	}
	if len(ids) > 0 {
		g.Primary = &g.Servers[0]
	}
	return g
}

var lengths = regexp.MustCompile(`\$\d+\r\n`)

// ask returns a RESP2 reply on one line, without the lengths of strings.
func ask(answer func(Client, string, *command.Reply), c Client, name string) string {
	r := command.Reply{Proto: 2}
	answer(c, name, &r)
	return strings.Join(strings.Fields(lengths.ReplaceAllString(string(r.Buf), "")), " ")
}

func TestAddressesMatchTheClientsConnection(t *testing.T) {
	g := groupOf("a", "b")
	s := New(Config{Group: func() *topology.Group { return g }, Map: func() *cluster.Map { return nil }})
	for c, ports := range map[Client][2]string{
		{}:                              {"6379", "6379"},
		{TLS: true}:                     {"6389", "6389"},
		{SentinelPort: true}:            {"6379", "26379"},
		{SentinelPort: true, TLS: true}: {"6389", "26379"},
	} {
		require.Equal(t, "*2 a "+ports[0], ask(s.MasterAddress, c, "any"))
		require.Regexp(t, "^.40 name any ip a port "+ports[0]+" runid a flags master .* num-slaves 1 num-other-sentinels 1 ",
			ask(s.Master, c, "any"))
		require.Regexp(t, "^.1 .42 name b:"+ports[0]+" ip b port "+ports[0]+" runid b flags slave ", ask(s.Replicas, c, "any"))
		require.Regexp(t, "^.1 .28 name b ip b port "+ports[1]+" runid b flags sentinel ", ask(s.Sentinels, c, "any"))
	}
	g.Servers[1].Sentinel = topology.Address{}
	require.Equal(t, "*0", ask(s.Sentinels, Client{SentinelPort: true}, "any"))
	g.Primary.Plain.Host = "0.0.0.0"
	require.Equal(t, "*2 192.0.2.1 6379", ask(s.MasterAddress, Client{LocalHost: "192.0.2.1"}, "any"))

	g = groupOf()
	require.Equal(t, "*-1", ask(s.MasterAddress, Client{}, "any"))
	require.Equal(t, "*0", ask(s.Replicas, Client{}, "any"))
	require.Regexp(t, "^-ERR No such master", ask(s.Master, Client{}, "any"))
	require.Regexp(t, "^-NOQUORUM", ask(s.CheckQuorum, Client{}, "any"))
}

func TestMemberThatIsDownStaysListed(t *testing.T) {
	m := &cluster.Map{Members: []cluster.Member{
		{ID: "a", RESPAddress: "a:6379"}, {ID: "b", RESPAddress: "b:6379"}, {ID: "c", RESPAddress: "c:6379"},
		{ID: "earlier-c", RESPAddress: "c:6379", State: cluster.MemberLost},
	}}
	s := New(Config{Group: func() *topology.Group { return groupOf("a", "c") }, Map: func() *cluster.Map { return m }})
	require.Contains(t, ask(s.Master, Client{}, "any"), " num-slaves 2 num-other-sentinels 2 ")
	require.Regexp(t, "^.2 .* runid c flags slave .* runid b flags s_down,slave,disconnected ", ask(s.Replicas, Client{}, "any"))
	require.Regexp(t, "^.2 .* runid c flags sentinel .* runid b flags s_down,sentinel,disconnected ", ask(s.Sentinels, Client{}, "any"))
	require.Regexp(t, "^.OK 2 usable", ask(s.CheckQuorum, Client{}, "any"))
}

func TestRequestedNamesAreRememberedWithinLimits(t *testing.T) {
	s := New(Config{Group: func() *topology.Group { return groupOf("a") }, Names: []string{"shop"}})
	for _, invalid := range []string{"", "two words", "a\r\nb", strings.Repeat("n", MaxNameBytes+1)} {
		require.Regexp(t, "^-ERR No such master with that name: a master name has", ask(s.MasterAddress, Client{}, invalid))
	}
	require.Equal(t, []string{"shop"}, s.Names())
	for i := range 2 * maxLearnedNames {
		for _, name := range []string{"shop", fmt.Sprint(i), "busy"} {
			ask(s.MasterAddress, Client{}, name)
		}
	}
	require.Len(t, s.Names(), 1+maxLearnedNames)
	require.Subset(t, s.Names(), []string{"shop", "busy", fmt.Sprint(2*maxLearnedNames - 1)})
}

func TestEventsDescribeEachChange(t *testing.T) {
	g := groupOf()
	w := New(Config{Group: func() *topology.Group { return g }, Names: []string{"m"}}).Watch()
	for _, step := range []struct {
		nodes []string
		want  []Event
	}{
		{[]string{"b", "a", "c"}, nil},
		{nil, nil},
		{[]string{"a", "c"}, []Event{{"+sdown", "master m b 6379"}, {"+switch-master", "m b 6379 a 6379"}}},
		{[]string{"a", "b", "c"}, []Event{{"+slave", "slave b:6379 b 6379 @ m a 6379"}, {"-sdown", "slave b:6379 b 6379 @ m a 6379"}}},
		{[]string{"a", "b"}, []Event{{"+sdown", "slave c:6379 c 6379 @ m a 6379"}}},
		{[]string{"b", "a"}, []Event{{"+switch-master", "m a 6379 b 6379"}, {"+slave", "slave a:6379 a 6379 @ m b 6379"}}},
		{[]string{"b", "a"}, nil},
	} {
		g.Next.Store(groupOf(step.nodes...))
		g = g.Next.Load()
		plain, tls := w.Poll()
		require.Equal(t, step.want, plain, step.nodes)
		require.Equal(t, strings.ReplaceAll(fmt.Sprint(step.want), "6379", "6389"), fmt.Sprint(tls))
	}
}
