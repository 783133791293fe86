package execute_test

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
)

const orderFields = "i PREFIX 1 order: SCHEMA customer TAG status TAG total NUMERIC"

// writeOrder writes one of that many orders. Ten of them have the same customer.
func writeOrder(c *cluster, random *rand.Rand, n, count int) {
	c.write("hset", "order:"+strconv.Itoa(n), "customer", "c"+strconv.Itoa(random.IntN(count/10)), "status", "s"+strconv.Itoa(random.IntN(4)),
		"total", strconv.Itoa(random.IntN(1_000_000)))
}

func newOrders(b *testing.B, count int) (*cluster, *rand.Rand) {
	c, random := newCluster(b, orderFields), rand.New(rand.NewPCG(1, 1))
	for n := range count {
		writeOrder(c, random, n, count)
	}
	return c, random
}

// BenchmarkRewrite includes the merges.
func BenchmarkRewrite(b *testing.B) {
	const count = 200_000
	for _, isIndexed := range []bool{false, true} {
		b.Run("indexed="+strconv.FormatBool(isIndexed), func(b *testing.B) {
			c, random := newOrders(b, count)
			if isIndexed {
				c.settle()
			}
			catalogtest.Measure(b, func(int) {
				if writeOrder(c, random, random.IntN(count), count); c.partitions[0].hasWork {
					c.settle()
				}
			})
		})
	}
}

func BenchmarkQuery(b *testing.B) {
	for _, count := range []int{100_000, 1_000_000} {
		c, random := newOrders(b, count)
		b.Run(strconv.Itoa(count)+"/build", func(b *testing.B) {
			c.settle()
			catalogtest.Measure(b, func(int) {
				c.partitions[0].index.Suspend()
				c.settle()
			})
			b.ReportMetric(float64(c.partitions[0].memory.Live)/float64(count), "bytes/document")
		})
		for _, q := range []struct {
			name string
			kind execute.Kind
			args func() []string
		}{
			{"selective", execute.Search, func() []string {
				return []string{"@customer:{c" + strconv.Itoa(random.IntN(count/10)) + "} @status:{s1|s2} @total:[1000 +inf]"}
			}},
			{"all", execute.Search, func() []string { return []string{"*"} }},
			{"sorted", execute.Search, func() []string { return []string{"@status:{s1}", "SORTBY", "total", "DESC"} }},
			{"counted", execute.Aggregate, func() []string { return []string{"*", "GROUPBY", "1", "@status", "REDUCE", "COUNT", "0"} }},
			{"grouped", execute.Aggregate, func() []string { return []string{"*", "GROUPBY", "1", "@status", "REDUCE", "SUM", "1", "@total"} }},
		} {
			b.Run(strconv.Itoa(count)+"/"+q.name, func(b *testing.B) {
				c.settle()
				catalogtest.Measure(b, func(int) {
					_, err := c.run(c.job(q.kind, q.args()...))
					require.NoError(b, err)
				})
			})
		}
	}
}
