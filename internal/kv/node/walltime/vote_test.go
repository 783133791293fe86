package walltime

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestChoiceOfClock(t *testing.T) {
	const second, hour = time.Second, time.Hour
	type peers = []time.Duration
	running, starting := choice{isEstablished: true}, func(system time.Duration) choice { return choice{offset: system} }
	for _, c := range []struct {
		name   string
		before choice
		evidence
		want choice
	}{
		{"all agree", running, evidence{system: second, peers: peers{0, second}}, choice{second, fromSystem, true}},
		{"a peer is wrong", running, evidence{peers: peers{0, hour}}, running},
		{"the only peer is wrong", running, evidence{peers: peers{-hour}}, running},
		{"two against two", running, evidence{peers: peers{-hour, -hour, 0}}, running},
		{"a step, outvoted", running, evidence{system: hour, hasStepped: true, peers: peers{0, second}}, choice{0, fromPeers, true}},
		{"a step, with one peer", running, evidence{system: -hour, hasStepped: true, peers: peers{second}}, choice{second, fromPeers, true}},
		{"a step, alone", running, evidence{system: hour, hasStepped: true}, choice{0, held, true}},
		{"a step that has lasted", choice{0, held, true}, evidence{system: hour}, choice{hour, fromSystem, true}},
		{"a step that is undone", choice{0, held, true}, evidence{hasStepped: true}, running},
		{"a step that a peer confirms", running, evidence{system: hour, hasStepped: true, peers: peers{hour}}, choice{hour, fromSystem, true}},
		{"outvoted, and the peers are gone", choice{0, fromPeers, true}, evidence{system: hour}, choice{0, fromPeers, true}},
		{"outvoted, at the edge", choice{0, fromPeers, true}, evidence{system: Tolerance, peers: peers{0, 0}}, choice{0, fromPeers, true}},
		{"outvoted, and corrected", choice{0, fromPeers, true}, evidence{hasStepped: true, peers: peers{0, 0}}, running},
		{"a start, outvoted", starting(hour), evidence{system: hour, peers: peers{0, 0}}, choice{0, fromPeers, true}},
		{"a start, ahead of the only peer", starting(hour), evidence{system: hour, peers: peers{0}}, choice{source: fromPeers}},
		{"a start, behind the only peer", starting(0), evidence{peers: peers{hour}}, choice{}},
		{"a start, behind the log", starting(-hour), evidence{system: -hour, peers: peers{0}}, choice{source: fromPeers}},
		{"a start, and the peer is behind the log", starting(0), evidence{peers: peers{-hour}}, choice{}},
	} {
		t.Run(c.name, func(t *testing.T) { require.Equal(t, c.want, c.before.choose(c.evidence)) })
	}
}
