package replica

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func threeVoters() cluster.Config {
	return InitialConfig([]cluster.Replica{{ID: 1, Node: "a"}, {ID: 2, Node: "b"}, {ID: 3, Node: "c"}})
}

func TestConfChangeValidation(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*cluster.ChangeConfig)
		config  func(*cluster.Config)
		refused error
	}{
		"based on an older configuration": {change: func(r *cluster.ChangeConfig) { r.ExpectedIndex = 0 }, refused: cluster.ErrConflict},
		"another change in progress": {
			config:  func(c *cluster.Config) { c.Outgoing = c.Voters },
			refused: cluster.ErrConflict,
		},
		"reused replica ID": {
			change:  func(r *cluster.ChangeConfig) { r.AddLearners[0].ID = 3 },
			refused: cluster.ErrConflict,
		},
		"two replicas on one node": {change: func(r *cluster.ChangeConfig) { r.AddLearners[0].Node = "a" }, refused: cluster.ErrInvalid},
		"promoting a non-learner":  {change: func(r *cluster.ChangeConfig) { r.Promote = []uint64{2} }, refused: cluster.ErrInvalid},
		"removing a non-member":    {change: func(r *cluster.ChangeConfig) { r.Remove = []uint64{9} }, refused: cluster.ErrInvalid},
		"removing every voter":     {change: func(r *cluster.ChangeConfig) { r.Remove = []uint64{1, 2, 3} }, refused: cluster.ErrInvalid},
		"removing all voters and the promoted learner": {
			config: func(c *cluster.Config) { c.Learners, c.NextReplicaID = []cluster.Replica{{ID: 4, Node: "d"}}, 5 },
			change: func(r *cluster.ChangeConfig) {
				r.AddLearners, r.Promote, r.Remove = nil, []uint64{4}, []uint64{1, 2, 3, 4}
			},
			refused: cluster.ErrInvalid,
		},
		"empty change":                    {change: func(r *cluster.ChangeConfig) { r.AddLearners = nil }, refused: cluster.ErrInvalid},
		"a learner without a node":        {change: func(r *cluster.ChangeConfig) { r.AddLearners[0].Node = "" }, refused: cluster.ErrConflict},
		"valid change":                    {},
		"adding one and removing another": {change: func(r *cluster.ChangeConfig) { r.Remove = []uint64{1} }},
	} {
		t.Run(name, func(t *testing.T) {
			config := threeVoters()
			req := cluster.ChangeConfig{ExpectedIndex: config.Index, AddLearners: []cluster.Replica{{ID: 4, Node: "d"}}}
			if c.change != nil {
				c.change(&req)
			}
			if c.config != nil {
				c.config(&config)
			}
			_, err := confChange(&config, &req)
			if c.refused == nil {
				require.NoError(t, err)
			} else {
				require.ErrorIs(t, err, c.refused)
			}
		})
	}
}

func TestStaleCommittedChangeIsRejected(t *testing.T) {
	config := threeVoters()
	cc, err := confChange(&config, &cluster.ChangeConfig{ExpectedIndex: config.Index, Remove: []uint64{3}})
	require.NoError(t, err)
	_, err = checkCommittedChange(&config, cc)
	require.NoError(t, err)

	config.Index++
	_, err = checkCommittedChange(&config, cc)
	require.ErrorIs(t, err, cluster.ErrConflict)
}

func TestLeaveJointRequiresJointConfig(t *testing.T) {
	config := threeVoters()
	_, err := checkCommittedChange(&config, &raftpb.ConfChangeV2{})
	require.ErrorIs(t, err, cluster.ErrConflict)
	config.Outgoing = config.Voters
	_, err = checkCommittedChange(&config, &raftpb.ConfChangeV2{})
	require.NoError(t, err)
}

func TestConfStateRoundTrip(t *testing.T) {
	for name, c := range map[string]cluster.Config{
		"plain":    threeVoters(),
		"learners": {Index: 5, Voters: []cluster.Replica{{ID: 1, Node: "a"}}, Learners: []cluster.Replica{{ID: 2, Node: "b"}}, NextReplicaID: 3},
		"joint": {
			Index:  9,
			Voters: []cluster.Replica{{ID: 1, Node: "a"}, {ID: 4, Node: "d"}}, Outgoing: []cluster.Replica{{ID: 1, Node: "a"}, {ID: 2, Node: "b"}},
			NextReplicaID: 5,
		},
		"voter being demoted to learner": {
			Index: 9, Voters: []cluster.Replica{{ID: 1, Node: "a"}}, Outgoing: []cluster.Replica{{ID: 1, Node: "a"}, {ID: 2, Node: "b"}},
			Learners: []cluster.Replica{{ID: 2, Node: "b"}}, NextReplicaID: 5,
		},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c, configOf(confState(&c), c.Index, &c, nil))
		})
	}
}

func TestAddingReplicaAdvancesNextID(t *testing.T) {
	config := threeVoters()
	require.EqualValues(t, 4, config.NextReplicaID)
	cs := confState(&config)
	cs.Learners = []uint64{6}
	got := configOf(cs, 7, &config, []cluster.Replica{{ID: 6, Node: "d"}})
	require.EqualValues(t, 7, got.NextReplicaID)
	require.Equal(t, []cluster.Replica{{ID: 6, Node: "d"}}, got.Learners)
}

// The coordinator deletes replicas based on the reported configuration, so a power loss must not make their votes
// necessary again.
func TestConfigIsReportedAfterCommitIsDurable(t *testing.T) {
	s := newHarnessWithVoters(t, threeVoters().Voters[:1])
	_ = s.r.rn.Campaign()
	for range 4 {
		s.sync()
	}
	before := s.r.Status().Config
	require.NoError(t, s.r.ChangeConfig(&cluster.ChangeConfig{
		ExpectedIndex: before.Index, AddLearners: []cluster.Replica{{ID: 2, Node: "b"}},
	}))
	for range 4 {
		s.round()
		s.r.statusStale = true
		s.round()
		if len(s.r.config.Learners) == 1 {
			break
		}
		s.work()
	}
	require.Len(t, s.r.config.Learners, 1, "it is applied")
	require.Equal(t, before, s.r.Status().Config)
	s.sync()
	require.Len(t, s.r.Status().Config.Learners, 1)
	s.crash()
	s.round()
	require.Len(t, s.r.config.Learners, 1, "the change is reapplied from the log")
}
