package e2e

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/redis/go-redis/v9"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

var tieringLong = flag.Bool("tiering.long", false, "load ten times the memory limit instead of three, and also scale, back up and restore")

const (
	tieredPodBytes   = 128 << 20
	tieredLimit      = tieredPodBytes / 4 * 3
	tieredValueBytes = 8000
	// A batch has tieredBatch elements of each type.
	tieredBatch      = 32
	tieredBatchBytes = 6 * tieredBatch * tieredValueBytes
)

// tieringSpecs creates its own KVCluster.
func tieringSpecs() {
	It("switches tiering on, and keeps several times its memory limit under a kill", Label("tiering"), func(ctx SpecContext) {
		small := func(s *v1alpha1.KVClusterSpec) {
			s.Service.Type, s.Storage.Size = corev1.ServiceTypeNodePort, resource.MustParse("4Gi")
			s.Resources.Limits[corev1.ResourceMemory] = *resource.NewQuantity(tieredPodBytes, resource.BinarySI)
		}
		cluster := fixture.Replace(ctx, "tiered", 0, small)
		data := &tieredData{}
		data.connect(ctx, cluster)
		data.fill(ctx, tieredLimit/4)

		framework.Step("set spec.storage.tiering")
		edit, total := func(s *v1alpha1.KVClusterSpec) { s.Storage.Tiering = true }, 3*tieredLimit
		var location v1alpha1.BackupPlace
		if *tieringLong {
			location, total = env.StartStore(ctx), 10*tieredLimit
			edit = func(s *v1alpha1.KVClusterSpec) {
				s.Storage.Tiering, s.Storage.WhenDeleted = true, v1alpha1.Delete
				s.Backup = &v1alpha1.BackupSpec{BackupPlace: location, Schedule: new(""), Log: &v1alpha1.BackupLogSpec{Disabled: true}}
			}
		}
		Expect(cluster.UpdateSpec(ctx, edit)).To(Succeed())
		expectTiering(ctx, cluster, 0)

		data.fill(ctx, total-tieredLimit/2)
		victim := busiestPod(ctx, cluster)
		framework.Step("kill kvnode in %s", victim.Name)
		Expect(env.Signal(ctx, victim, "SIGKILL")).To(Succeed())
		data.fill(ctx, total)
		cluster.WaitRestarted(ctx, framework.ContainerRestarted, victim)
		data.compare(ctx)
		cluster.ExpectEqualReplicas(ctx)
		expectTiering(ctx, cluster, total-tieredLimit)
		expectOnlyKills(ctx, cluster, map[string]int32{victim.Name: 1})
		if !*tieringLong {
			return
		}

		cluster.MustScale(ctx, 4)
		cluster.WaitRebalanced(ctx, framework.TieredDataMoved)
		data.compare(ctx)
		createBackup(ctx, cluster, "tiered", framework.TieredDataMoved)
		expectOnlyKills(ctx, cluster, map[string]int32{victim.Name: 1})

		framework.Step("restore the backup into a new KVCluster")
		cluster.Delete(ctx)
		restored := framework.NewCluster(env, "tiered-restored")
		restored.Apply(ctx, 0, small, func(s *v1alpha1.KVClusterSpec) {
			s.Storage.Tiering, s.Restore = true, &v1alpha1.RestoreSpec{BackupPlace: location}
		})
		fixture.SetCluster(restored)
		restored.WaitRebalanced(ctx, framework.TieredDataMoved)
		data.connect(ctx, restored)
		data.compare(ctx)
		expectOnlyKills(ctx, restored, nil)
	}, SpecTimeout(45*time.Minute))
}

// expectTiering waits until every node has tiering, and at least that much data on its volume.
func expectTiering(ctx context.Context, cluster *framework.Cluster, coldBytes int) {
	GinkgoHelper()
	framework.Within(ctx, framework.Rebalanced, func(g Gomega) {
		for ordinal := range 3 {
			name := cluster.PodName(ordinal)
			status, err := cluster.NodeStatus(ctx, name)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(status.HasTiering()).To(BeTrue(), "tiering on %s", name)
			g.Expect(status.Tier.ColdBytes).To(BeNumerically(">=", coldBytes), "cold bytes on %s", name)
		}
	})
	cluster.WaitRebalanced(ctx, framework.Rebalanced)
}

// tieredData is a series of numbered values, each stored as a string and in one large collection of every type.
type tieredData struct {
	client *redis.Client
	count  int
}

// connect replaces the client. It does not retry by itself, because some of the writes must not be repeated.
func (d *tieredData) connect(ctx context.Context, cluster *framework.Cluster) {
	address := cluster.ExposeNodePorts(ctx, 0).Addresses(0)[0].RESP
	d.client = redis.NewClient(&redis.Options{Addr: address, MaxRetries: -1, ReadTimeout: 20 * time.Second})
	DeferCleanup(d.client.Close)
}

func tieredName(i int) string { return fmt.Sprint("item:", i) }

func tieredValue(i int) string { return strings.Repeat(fmt.Sprintf("%09d,", i), tieredValueBytes/10) }

// These append ARGV[2] as element ARGV[1], unless an earlier attempt has done that.
const (
	appendToList   = `if redis.call('LLEN', KEYS[1]) == tonumber(ARGV[1]) then redis.call('RPUSH', KEYS[1], ARGV[2]) end return 1`
	appendToStream = `if redis.call('XLEN', KEYS[1]) == tonumber(ARGV[1]) then redis.call('XADD', KEYS[1], '*', 'f', ARGV[2]) end return 1`
)

// fill adds values until their total size is reached. It retries after errors, which restarts cause.
func (d *tieredData) fill(ctx context.Context, total int) {
	framework.Step("load up to %d MiB", total>>20)
	for ; d.count/tieredBatch*tieredBatchBytes < total; d.count += tieredBatch {
		framework.Within(ctx, framework.WriteAccepted, func(g Gomega) {
			p := d.client.Pipeline()
			for i := d.count; i < d.count+tieredBatch; i++ {
				value := tieredValue(i)
				p.Set(ctx, tieredName(i), value, 0)
				p.HSet(ctx, "hash", tieredName(i), value)
				p.SAdd(ctx, "set", value)
				p.ZAdd(ctx, "sorted", redis.Z{Score: float64(i), Member: value})
				p.Eval(ctx, appendToList, []string{"list"}, i, value)
				p.Eval(ctx, appendToStream, []string{"stream"}, i, value)
			}
			_, err := p.Exec(ctx)
			g.Expect(err).NotTo(HaveOccurred())
		})
	}
}

// compare reads every value. It retries after errors, but not after a difference.
func (d *tieredData) compare(ctx context.Context) {
	framework.Step("compare %d values of each type", d.count)
	after := "-"
	for first := 0; first < d.count; first += tieredBatch {
		var names, want []string
		var members []any
		for i := first; i < first+tieredBatch; i++ {
			names, want, members = append(names, tieredName(i)), append(want, tieredValue(i)), append(members, tieredValue(i))
		}
		var texts, fields *redis.SliceCmd
		var list, sorted *redis.StringSliceCmd
		var set *redis.BoolSliceCmd
		var stream *redis.XMessageSliceCmd
		framework.Within(ctx, framework.WriteAccepted, func(g Gomega) {
			p, from, to := d.client.Pipeline(), int64(first), int64(first+tieredBatch-1)
			texts, fields, set = p.MGet(ctx, names...), p.HMGet(ctx, "hash", names...), p.SMIsMember(ctx, "set", members...)
			list, sorted = p.LRange(ctx, "list", from, to), p.ZRange(ctx, "sorted", from, to)
			stream = p.XRangeN(ctx, "stream", after, "+", tieredBatch)
			_, err := p.Exec(ctx)
			g.Expect(err).NotTo(HaveOccurred())
		})
		var entries []any
		for _, m := range stream.Val() {
			entries, after = append(entries, m.Values["f"]), "("+m.ID
		}
		for kind, got := range map[string]any{
			"strings": texts.Val(), "hash": fields.Val(), "list": list.Val(), "sorted set": sorted.Val(), "stream": entries,
		} {
			Expect(fmt.Sprint(got)).To(Equal(fmt.Sprint(want)), "%s, from element %d", kind, first)
		}
		Expect(set.Val()).To(And(HaveLen(tieredBatch), HaveEach(true)), "set, from element %d", first)
	}
	for _, size := range [][]any{{"HLEN", "hash"}, {"LLEN", "list"}, {"SCARD", "set"}, {"ZCARD", "sorted"}, {"XLEN", "stream"}} {
		Expect(d.client.Do(ctx, size...).Int()).To(Equal(d.count), "%v", size)
	}
	Expect(d.client.DBSize(ctx).Result()).To(BeEquivalentTo(d.count+5), "keys")
}
