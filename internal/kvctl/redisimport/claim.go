package redisimport

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/tasks"
)

// ClaimsKey is the hash that records which run of the import may write the data of each source. Its fields are the names of
// servers: their addresses and their replication IDs, which a primary shares with its replicas. It never expires, because a
// follower that starts at any time after a cutover would overwrite live data.
//
// A run cannot be relied on to stop when it is told to: it may be suspended, or its writes may be delayed in the network. Each of
// its writes is therefore a transaction that watches this key, after the run has seen its own claim there. Once another run has
// replaced the claim, the cluster executes none of them.
//
// Any run can take over at any time. The previous run wrote only keys that changed after its last checkpoint, and the next one
// copies all of those again.
const ClaimsKey = KeyPrefix + "sources"

var (
	// ErrCutoverStarted means that a cutover has taken over from this run. Follower.AwaitCutover returns its outcome.
	ErrCutoverStarted = errors.New("a cutover of this source has started")
	// ErrCutOver means that the source has been cut over, so that clients may be writing to the cluster.
	ErrCutOver = errors.New("the cutover of this source was completed")

	errTakenOver = errors.New("another kvctl import has taken over this source")
	errClaimLost = errors.New("the key " + ClaimsKey + " was deleted from the cluster, so kvctl cannot tell whether a cutover has " +
		"taken place: if none has, run the command again")
	errClaimsChanged = errors.New("the key " + ClaimsKey + " keeps changing")
)

// claimState is what a run is doing with a source.
type claimState string

const (
	following     claimState = "following"
	cuttingOver   claimState = "cutover started"
	cutoverFailed claimState = "cutover failed"
	cutoverDone   claimState = "cutover completed"
)

// claimRecord is a field of ClaimsKey.
type claimRecord struct {
	Run string `json:"run"`
	// Server is the address that the run uses. Records with the same Run and Server are names of one server.
	Server string     `json:"server"`
	State  claimState `json:"state"`
	Since  time.Time  `json:"since"`
}

// err explains why the record does not allow another run to write.
func (r claimRecord) err() error {
	switch r.State {
	case cutoverDone:
		return fmt.Errorf("%w at %s", ErrCutOver, r.Since.UTC().Format(time.DateTime+" MST"))
	case cuttingOver, cutoverFailed:
		return ErrCutoverStarted
	case "":
		return errClaimLost
	}
	return errTakenOver
}

// claimRecords is the content of ClaimsKey.
type claimRecords map[string]claimRecord

func parseClaimRecords(reply *respclient.Reply) claimRecords {
	all := claimRecords{}
	for pair := range slices.Chunk(reply.Elements, 2) {
		var r claimRecord
		if len(pair) == 2 && json.Unmarshal(pair[1].Text, &r) == nil {
			all[string(pair[0].Text)] = r
		}
	}
	return all
}

// claim is one run's permission to write the data of its servers. Only verify is safe for concurrent use.
type claim struct {
	run   string
	state claimState
	link  *nodeLink

	mu   sync.Mutex
	held map[string]string // the address of the server, by name; replaced, never modified
}

func newClaim(to *Destination, state claimState) *claim {
	return &claim{run: rand.Text(), state: state, link: newNodeLink(to)}
}

func (c *claim) names() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.held
}

// verify returns an error unless the run may write.
func (c *claim) verify(all claimRecords) (lost error) {
	for name := range c.names() {
		switch r := all[name]; {
		case r.State == cutoverDone:
			return finalError{r.err()}
		case r.Run != c.run || r.State != c.state:
			lost = finalError{r.err()}
		}
	}
	return lost
}

func (c *claim) read(ctx context.Context) (claimRecords, error) {
	replies, err := c.link.read(ctx, 0, makeArgs("HGETALL", ClaimsKey))
	if err != nil {
		return nil, fmt.Errorf("read the key %s: %w", ClaimsKey, err)
	}
	return parseClaimRecords(&replies[0]), nil
}

// check is like verify, with the current records.
func (c *claim) check(ctx context.Context) error {
	all, err := c.read(ctx)
	if err != nil {
		return err
	}
	return c.verify(all)
}

// refuse returns an error if any of the names is in one of the states.
func (all claimRecords) refuse(names map[string]string, states []claimState) error {
	for _, state := range states {
		for name := range names {
			if all[name].State == state {
				return finalError{all[name].err()}
			}
		}
	}
	return nil
}

// acquire takes over names, which map to the addresses of their servers, and all other names that earlier runs knew for those
// servers. It fails if one of them is in a protected state.
func (c *claim) acquire(ctx context.Context, names map[string]string, protected ...claimState) error {
	var held map[string]string
	err := c.update(ctx, c.state, func(all claimRecords) (map[string]string, error) {
		if err := c.verify(all); err != nil {
			return nil, err
		}
		held = maps.Clone(names)
		for name, server := range names {
			for alias, r := range all {
				if previous, ok := all[name]; ok && r.Run == previous.Run && r.Server == previous.Server {
					held[alias] = server
				}
			}
		}
		maps.Copy(held, c.names())
		return held, all.refuse(held, protected)
	})
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.held = held
	}
	return err
}

// complete records that the cutover has succeeded. No run can write afterwards, not even this one.
func (c *claim) complete(ctx context.Context) error {
	return c.update(ctx, cutoverDone, func(all claimRecords) (map[string]string, error) {
		if own := c.remaining(all); len(own) == len(c.names()) {
			return own, nil
		}
		return nil, c.verify(all)
	})
}

// abandon records that the cutover has failed, so that a waiting follower continues.
func (c *claim) abandon(ctx context.Context) error {
	return c.update(ctx, cutoverFailed, func(all claimRecords) (map[string]string, error) { return c.remaining(all), nil })
}

// remaining returns the names that no other run has taken over.
func (c *claim) remaining(all claimRecords) map[string]string {
	own := maps.Clone(c.names())
	maps.DeleteFunc(own, func(name, _ string) bool { return all[name].Run != c.run })
	return own
}

// update atomically gives the names that choose returns to this run, in the given state.
func (c *claim) update(ctx context.Context, state claimState, choose func(claimRecords) (map[string]string, error)) error {
	return withRetries(ctx, func() error {
		_, err := transact(ctx, c.link, func(all claimRecords) (*pipeline, error) {
			names, err := choose(all)
			p := new(pipeline)
			for name, server := range names {
				text, _ := json.Marshal(claimRecord{c.run, server, state, time.Now().Truncate(time.Second)}) // all fields can be encoded
				p.add(makeArgs("HSET", ClaimsKey, name, text))
			}
			return p, err
		})
		return err
	})
}

// awaitCutover waits until the cutover that has taken over has ended. It returns nil if the cutover failed.
func (c *claim) awaitCutover(ctx context.Context) error {
	for {
		all, err := c.read(ctx)
		if err != nil {
			return err
		}
		if err := c.verify(all); !errors.Is(err, ErrCutoverStarted) {
			return err
		}
		if all.refuse(c.names(), []claimState{cuttingOver}) == nil {
			return nil
		}
		if tasks.Sleep(ctx, retryDelay) != nil {
			return ctx.Err()
		}
	}
}

// transact executes the commands that plan derives from the records, unless those change in the meantime. It makes one attempt, and
// returns the reply to each command.
func transact(ctx context.Context, link *nodeLink, plan func(claimRecords) (*pipeline, error)) ([]respclient.Reply, error) {
	var watch pipeline
	watch.add(makeArgs("WATCH", ClaimsKey))
	watch.add(makeArgs("HGETALL", ClaimsKey))
	replies, err := link.exchange(ctx, watch.encoded, watch.count)
	if err != nil {
		return nil, err
	}
	p, err := plan(parseClaimRecords(&replies[1]))
	if err != nil {
		link.close() // unwatches the key
		return nil, err
	}
	out := append(respclient.AppendCommand(nil, "MULTI"), p.encoded...)
	if replies, err = link.exchange(ctx, respclient.AppendCommand(out, "EXEC"), p.count+2); err != nil {
		return nil, err
	}
	switch result := &replies[p.count+1]; {
	case result.Null:
		return nil, errClaimsChanged
	case len(result.Elements) != p.count:
		return nil, finalError{respclient.ErrProtocol}
	default:
		return result.Elements, nil
	}
}
