//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/units"
)

const searchGroup = "search"

// The baselines of the group.
const (
	withoutIndex     = "no index"
	withoutBuild     = "no build"
	postgresSimple   = "PostgreSQL, with an index"
	postgresPrepared = "PostgreSQL, with an index, prepared"
)

// The keys are orders. Each customer has ordersPerCustomer of them, and the query selects the tenth of those with the lowest prices.
const (
	ordersPerCustomer = 100 // see collectionWord
	minSearchKeys     = 10 * ordersPerCustomer
	orderQuery        = "@customer:{$customer} @price:[100000 189999]"
	// queryConnections is low, so that starting a process for each is a negligible part of PostgreSQL's time.
	queryConnections = 8
)

var (
	setOrder    = typedCommand{"HSET", elementWord, "customer", collectionWord, "price", scoreWord, "item", "blue model" + anyKeySuffix}
	orderSchema = []string{"customer", "TAG", "price", "NUMERIC", "item", "TEXT"}
)

// The same for PostgreSQL.
const (
	createOrdersSQL = `
CREATE TABLE orders (key text PRIMARY KEY, customer text, price int, item text);
INSERT INTO orders SELECT lpad(i::text, 16, '0'), i / %d, 100000 + floor(random() * 900000), 'blue model' || i
  FROM generate_series(0, %d - 1) i;
CREATE INDEX ON orders (customer, price);
VACUUM ANALYZE orders;`
	findOrdersSQL = `
\set customer random(0, %d - 1)
SELECT * FROM orders WHERE customer = CAST(:customer AS text) AND price BETWEEN 100000 AND 189999;`
)

// searchBench measures the workloads of the group on one node.
type searchBench struct {
	*run
	samples *sampleSet
	// many has ten times as many orders as few. Each has an index that is named like its prefix.
	many, few keyRange
}

// measureSearch measures what an index costs writes, queries and other clients.
func measureSearch(ctx context.Context, r *run) error {
	node, err := r.startRingkv(ctx, 1, 1, 0)
	if err != nil {
		return err
	}
	defer node.stop()
	b := searchBench{r, newSampleSet(searchGroup), keyRange{node, "all:", r.searchKeys}, keyRange{node, "few:", r.searchKeys / 10}}
	for _, orders := range []keyRange{b.many, b.few} {
		if err := r.fillRange(ctx, orders, setOrder); err != nil {
			return err
		}
		if err := buildIndex(ctx, orders.prefix, orders, orderSchema...); err != nil {
			return err
		}
	}
	for _, step := range []func(context.Context) error{b.measureQueries, b.measureWrites, b.measureBuilds} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// buildIndex creates an index of hashes, and waits until it has all of them.
func buildIndex(ctx context.Context, name string, k keyRange, schema ...string) error {
	fmt.Printf("        indexing %d keys\n", k.count)
	if err := send(ctx, k.server, append([]string{"FT.CREATE", name, "PREFIX", "1", k.prefix, "SCHEMA"}, schema...)...); err != nil {
		return err
	}
	n, err := countMatches(ctx, k.server, name, "*")
	if err == nil && n != k.count {
		return fmt.Errorf("index %s has %d of %d keys", name, n, k.count)
	}
	return err
}

// countMatches returns the total of FT.SEARCH with the given arguments.
func countMatches(ctx context.Context, s server, args ...string) (int, error) {
	conn, err := respclient.Dial(ctx, s.addresses()[0])
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	reply, err := conn.Do(ctx, slices.Concat([]string{"FT.SEARCH"}, args, []string{"LIMIT", "0", "0"})...)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(reply.Elements[0].Text))
}

// queryArguments returns the arguments of FT.SEARCH for a customer's orders.
func queryArguments(orders keyRange, customer string) []string {
	return []string{orders.prefix, orderQuery, "PARAMS", "2", "customer", customer, "DIALECT", "2"}
}

func (b *searchBench) queryTrial(system string, orders keyRange) trial {
	return b.commandTrial(system, orders, workload{connections: queryConnections, pipeline: 1},
		slices.Concat([]string{"FT.SEARCH"}, queryArguments(orders, collectionWord), []string{"LIMIT", "0", strconv.Itoa(ordersPerCustomer)}))
}

func (b *searchBench) measureQueries(ctx context.Context) error {
	n, err := countMatches(ctx, b.many.server, queryArguments(b.many, b.many.prefix+"0000000000")...)
	if err != nil {
		return err
	}
	if n == 0 || n >= ordersPerCustomer {
		return fmt.Errorf("the query finds %d orders of the first customer: want about %d", n, ordersPerCustomer/10)
	}
	postgres, err := b.startPostgres(ctx)
	if err != nil {
		return err
	}
	defer postgres.stop()
	fmt.Printf("        inserting %d rows\n", b.many.count)
	if _, err := postgres.execute(ctx, strings.NewReader(fmt.Sprintf(createOrdersSQL, ordersPerCustomer, b.many.count))); err != nil {
		return err
	}
	script := fmt.Sprintf(findOrdersSQL, b.many.count/ordersPerCustomer)
	return b.compareEfficiency(ctx, b.samples, fmt.Sprintf("Query for about ten of %s keys", units.Count(int64(b.many.count))),
		b.queryTrial(ringkv, b.many),
		b.queryTrial(units.Count(int64(b.few.count))+" keys", b.few),
		postgres.scriptTrial(postgresSimple, script, "simple", queryConnections, b.time),
		postgres.scriptTrial(postgresPrepared, script, "prepared", queryConnections, b.time))
}

func (b *searchBench) measureWrites(ctx context.Context) error {
	unindexed := keyRange{b.few.server, "raw:", b.few.count}
	if err := b.fillRange(ctx, unindexed, setOrder); err != nil {
		return err
	}
	for _, w := range trialLoads {
		err := b.compareEfficiency(ctx, b.samples, "HSET of three indexed fields, "+w.name,
			b.commandTrial(ringkv, b.few, w, setOrder), b.commandTrial(withoutIndex, unindexed, w, setOrder))
		if err != nil {
			return err
		}
	}
	return nil
}

// getRate is the number of GETs per second whose latency is measured.
const getRate = 2000

func (b *searchBench) measureBuilds(ctx context.Context) error {
	node, work := b.many.server, fmt.Sprintf("p99 of GET while %s keys are indexed", units.Count(int64(b.many.count)))
	if err := b.fill(ctx, node); err != nil {
		return err
	}
	for round := range b.rounds {
		// The node would reuse a dropped index with the same definition.
		name, schema := fmt.Sprint("build", round), slices.Concat(orderSchema, []string{"WEIGHT", strconv.Itoa(2 + round)})
		calm, err1 := latencyDuring(ctx, node, func() error { time.Sleep(b.time); return nil })
		busy, err2 := latencyDuring(ctx, node, func() error { return buildIndex(ctx, name, b.many, schema...) })
		if err := errors.Join(err1, err2, send(ctx, node, "FT.DROPINDEX", name)); err != nil {
			return err
		}
		b.samples.record(withoutBuild, work, "ms", calm.P99)
		b.samples.record(ringkv, work, "ms", busy.P99)
	}
	b.samples.addRow(b.results, comparison{Work: work, Unit: "ms", Peer: withoutBuild}, work)
	return nil
}

// latencyDuring waits until the server is idle, and then returns the latency of GET while f runs.
func latencyDuring(ctx context.Context, s server, f func() error) (loadgen.Latency, error) {
	if _, err := clockOf(s).readWhenIdle(ctx); err != nil {
		return loadgen.Latency{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() {
		defer cancel()
		done <- f()
	}()
	o := loadOptions(s.addresses(), queryConnections)
	o.Rate, o.ReadFraction, o.Duration, o.Timeout = getRate, 1, time.Hour, time.Minute
	result, err := bench.Run(ctx, o, nil)
	if err := errors.Join(<-done, checkLoad(result, err)); err != nil {
		return loadgen.Latency{}, err
	}
	return result.Reads.Latency, nil
}
