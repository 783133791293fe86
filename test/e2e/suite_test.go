// Package e2e runs ringkv on a real Kubernetes cluster and subjects it to failures and maintenance operations, under a
// load that verifies every acknowledged write.
//
// `make e2e` starts the kind cluster, builds the image and runs the whole suite. Use E2E_ARGS to select scenarios by
// label:
//
//	make e2e E2E_ARGS='-ginkgo.label-filter=scale'
//
// Random choices derive from Ginkgo's seed, which is printed at startup and can be set with -ginkgo.seed.
package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/format"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/test/e2e/framework"
)

var (
	env      *framework.Environment
	fixture  *framework.Fixture
	recorder = &framework.Recorder{}
)

func TestEndToEnd(t *testing.T) {
	RegisterFailHandler(Fail)
	format.MaxLength = 8000
	RunSpecs(t, "ringkv on Kubernetes")
}

// partitions is the partition count for scenarios that cannot use the default.
const partitions = 16

// The scenarios share one KVCluster and run in this order. After a failure, the remaining ones continue with a new
// KVCluster.
var _ = Describe("A KVCluster under load", Ordered, ContinueOnFailure, func() {
	BeforeAll(func(ctx SpecContext) {
		var err error
		env, err = framework.NewEnvironment()
		Expect(err).NotTo(HaveOccurred())
		fixture = framework.NewFixture(env)
		Expect(os.RemoveAll(env.Artifacts)).To(Succeed())
		Expect(os.MkdirAll(env.Artifacts, 0o755)).To(Succeed())
		removeAll(ctx) // clean up after an interrupted run
	}, NodeTimeout(5*time.Minute))

	// After a failure, leave everything in place for debugging. The next run removes it.
	AfterAll(func(ctx SpecContext) {
		if fixture != nil && !CurrentSpecReport().Failed() {
			removeAll(ctx)
		}
	}, NodeTimeout(5*time.Minute))

	AfterEach(func(ctx SpecContext) {
		if !CurrentSpecReport().Failed() || fixture == nil {
			return
		}
		dir, err := env.Collect(ctx, CurrentSpecReport().LeafNodeText, fixture.Cluster())
		AddReportEntry("collected", fmt.Sprintf("%s (error: %v)", dir, err))
		fixture.MarkDirty()
	}, NodeTimeout(2*time.Minute))

	// idleSpecs needs pods that are two minutes old, so the scenarios before it restart none of the first three.
	fenceSpecs()
	installSpecs()
	rotationSpec := accessSpecs()
	clientSpecs()
	invalidChangeSpecs()
	scaleSpecs()
	rotationSpec()
	replicationSpecs()
	externalAccessSpecs()
	arbitraryUserSpecs()
	idleSpecs()
	crashSpecs()
	volumeLossSpecs()
	storageClassSpecs()
	autoscalerSpecs()
	drainSpecs()
	statefulSetSpecs()
	operatorFailureSpecs()
	volumeExpansionSpecs()
	deletionSpecs()
	orphanSpecs()
	exposureSpecs()
	mistakeSpecs()
	goneMachineSpecs()
	backupSpecs()
	standbySpecs()
	rolloutSpecs()
	evictionSpecs()
	tieringSpecs()
	queueSpecs()
	chaosSpecs()
	lifecycleSpecs()
	nodeUpgradeSpecs()
	helmWaitSpecs()
})

// removeAll removes everything that the suite creates.
func removeAll(ctx context.Context) {
	Expect(env.ClearFaults(ctx)).To(Succeed())
	env.Uncordon(ctx)
	fixture.Clear(ctx)
	class := &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: otherStorageClass}}
	Expect(client.IgnoreNotFound(env.Client.Delete(ctx, class))).To(Succeed())
	if env.OperatorInstalled(ctx) {
		_, err := env.Helm(ctx, "uninstall", "ringkv", "--namespace", framework.OperatorNamespace, "--wait")
		Expect(err).NotTo(HaveOccurred())
	}
}

var _ = ReportAfterSuite("results", func(_ Report) {
	var table bytes.Buffer
	Expect(recorder.Print(&table)).To(Succeed())
	fmt.Printf("\n%s\n", table.String())
	if env == nil {
		return
	}
	Expect(os.WriteFile(filepath.Join(env.Artifacts, "results.txt"), table.Bytes(), 0o644)).To(Succeed())
})
