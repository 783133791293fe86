package indexes

import (
	"bytes"
	"errors"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	ftcommands "github.com/ringkv/ringkv/internal/kv/commands/types/indexes"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/node/router"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// catalog is a stored catalog and its content.
type catalog struct {
	schema.Catalog
	stored command.IndexCatalog
}

// decoded returns the catalog that has a stored form. That is c itself if it has not changed.
func (c *catalog) decoded(stored command.IndexCatalog) (*catalog, error) {
	if bytes.Equal(stored.Tag(), c.stored.Tag()) {
		return c, nil
	}
	content, err := schema.DecodeCatalog(stored.Content(), c.Catalog)
	return &catalog{content, stored}, err
}

// catalogs reads and changes the catalogs in their homes, and copies them from there to the other partitions.
type catalogs struct {
	config *Config
	seen   [ring.Databases]atomic.Pointer[catalog]
	copies [ring.Databases]copyState
}

// copyState is what this node knows of the copies of a catalog whose home it leads.
type copyState struct {
	copied    atomic.Pointer[command.IndexCatalog] // to all partitions
	isRunning atomic.Bool
	notBefore atomic.Int64 // monotonic
}

// lastSeen returns the catalog that this node has read last. It may be out of date.
func (cs *catalogs) lastSeen(database int) *catalog {
	if c := cs.seen[database].Load(); c != nil {
		return c
	}
	return &catalog{}
}

func homeOf(v *router.View, database int) uint32 {
	return v.Keys.Partition(ring.Slot(ring.Anchor(database)))
}

// read returns the catalog as of an instant during the call, and its home.
func (cs *catalogs) read(caller *indexapi.Caller) (c *catalog, home uint32, err error) {
	err = cs.config.retry(func() error {
		v, err := cs.config.view()
		if err != nil {
			return err
		}
		c, home = cs.lastSeen(caller.Database), homeOf(v, caller.Database)
		p := &probe{Probe: ftcommands.Probe{Partition: home, Database: caller.Database, Tag: c.stored.Tag()}, onStandby: caller.OnStandby}
		p.start(cs.config)
		result, err := p.await(cs.config, noDeadline)
		switch {
		case err != nil:
			return err
		case !result.IsHome:
			return errRetry
		case !result.IsCurrent:
			if c, err = c.decoded(result.Catalog); err == nil {
				cs.seen[caller.Database].Store(c)
			}
		}
		return err
	})
	return c, home, err
}

// Catalog implements indexapi.Service.
func (s *Service) Catalog(caller *indexapi.Caller) (schema.Catalog, error) {
	c, _, err := s.catalogs.read(caller)
	if err != nil {
		return schema.Catalog{}, err
	}
	return c.Catalog, nil
}

// Change implements indexapi.Service.
func (s *Service) Change(caller *indexapi.Caller, edit func(schema.Catalog) (schema.Catalog, error)) error {
	defer s.config.Runtime.WakeHousekeeping() // which starts the builds
	return s.config.retry(func() error {
		old, home, err := s.catalogs.read(caller)
		if err != nil {
			return err
		}
		edited, err := edit(old.Catalog)
		if err != nil {
			return err
		}
		content, err := edited.Encode()
		if err == nil {
			err = s.admission.checkChange(old.Catalog, edited)
		}
		if err != nil {
			return err
		}
		reply, err := s.config.write(ftcommands.Change(home, caller.Database, old.stored, content))
		if string(reply) == ":0\r\n" {
			return errRetry
		}
		return err
	})
}

// copyRetryInterval is the pause after a copy has failed.
const copyRetryInterval = time.Second

// copyFromHomes gives the other partitions the catalogs whose homes this node leads. No result depends on those copies: they let replicas
// build their indexes before a query needs them, and go with the slots when partitions split and merge.
func (cs *catalogs) copyFromHomes(now int64) {
	for _, r := range cs.config.Replicas.All() {
		var catalogs [ring.Databases]command.IndexCatalog
		hasAny := false
		r.State().TryView(func(st *store.Store) {
			hasAny = st.MetadataCount(store.Indexes) > 0 && st.Access() == store.Writable && !st.Slots.OwnsAll()
			for database := 0; hasAny && database < ring.Databases; database++ {
				if c := command.IndexCatalogOf(st, database); len(c) > 0 && command.IsHomeOf(st, database) {
					catalogs[database] = c
				}
			}
		})
		if !hasAny || cs.config.Router.View().Leaders.Leader(r.Partition()) != cs.config.Runtime.ID {
			continue
		}
		for database, c := range catalogs {
			if len(c) > 0 {
				cs.copy(now, database, c)
			}
		}
	}
}

func (cs *catalogs) copy(now int64, database int, c command.IndexCatalog) {
	state := &cs.copies[database]
	if copied := state.copied.Load(); copied != nil && bytes.Equal(copied.Tag(), c.Tag()) || now < state.notBefore.Load() {
		return
	}
	if state.isRunning.Swap(true) {
		return
	}
	call := ftcommands.Copy(database, c)
	call.OnComplete = func(call *command.Call) {
		if call.Out.IsError() {
			state.notBefore.Store(cs.config.Runtime.Clock.Monotonic() + copyRetryInterval.Nanoseconds())
		} else {
			state.copied.Store(&c)
		}
		state.isRunning.Store(false)
	}
	cs.config.Router.Submit([]*command.Call{call})
}

// probe is a probe in progress.
type probe struct {
	ftcommands.Probe
	onStandby bool
	call      *command.Call
}

func (p *probe) start(c *Config) {
	p.call = p.Call()
	p.call.OnStandby = p.onStandby
	c.Router.Submit([]*command.Call{p.call})
}

// await returns the result once the transactions that the probe has met are finished.
func (p *probe) await(c *Config, deadline int64) (ftcommands.ProbeResult, error) {
	for {
		reply, err := c.await(p.call, deadline)
		if err != nil {
			return ftcommands.ProbeResult{}, err
		}
		result, ok := ftcommands.DecodeProbe(reply)
		if !ok {
			return result, errors.New("the reply to a probe is malformed")
		}
		if p.Transactions = result.Transactions; len(p.Transactions) == 0 {
			return result, nil
		}
		p.start(c)
	}
}
