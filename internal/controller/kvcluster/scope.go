package kvcluster

import (
	"cmp"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/health"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

// scope is the state of one reconcile pass for one KVCluster. Each phase fills in the fields that later phases need.
type scope struct {
	kvc       *v1alpha1.KVCluster      // as fetched; the status is updated last
	oldStatus v1alpha1.KVClusterStatus // as fetched

	// Set by observe: the live objects, or nil if they do not exist.
	statefulSet *appsv1.StatefulSet
	headless    *corev1.Service
	service     *corev1.Service
	account     *corev1.ServiceAccount
	budget      *policyv1.PodDisruptionBudget
	policy      *networkingv1.NetworkPolicy
	pods        map[int]*corev1.Pod
	claims      map[int]*corev1.PersistentVolumeClaim
	external    externalAccess

	// Set by decideAccess. accessSpec is spec.access, or what applies without it. It is nil if the operator does not manage the users,
	// or if only the nodes can tell, in which case accessKnown is false.
	accessSpec  *v1alpha1.AccessSpec
	accessKnown bool
	keepsSecret bool // accessSpec names the previous Secret, because the one in the spec is missing
	hasMap      bool // the cluster record has a map
	hasUsers    bool // according to the cluster map
	isNew       bool // the cluster has never started
	mayBeNew    bool // the record is unreadable, and nothing else says whether clients need a password

	// Set by reconcilePeerTLS.
	peerTLS     bool             // whether peer TLS is desired
	peerSecret  string           // name of the Secret with the node certificate
	peerExpires *metav1.Time     // expiry of that certificate
	warnings    []health.Finding // problems that will occur without intervention
	// mayCreateSecrets is Reconciler.ManageSecrets.
	mayCreateSecrets bool
	// noPeerCertificate is why a pod started now could not authenticate to its peers, or empty if it could.
	noPeerCertificate string
	nodeStatuses      map[string]cluster.NodeStatus // last reported status, by pod name

	// Set by coordinate. result is nil if the nodes could not be observed.
	slots          []coordinator.MemberSlot
	result         *coordinator.Result
	coordinatorErr string
	electing       bool // partitions are leaderless, but within electionGrace
	routing        serviceRouting
	warmUp         warmUp
	stranded       map[types.UID]bool // see isStranded
	// rejectsPods is true if a recent dry run has shown that a pod would not be created again. successorRefused is true once this pass
	// has reported that.
	rejectsPods, successorRefused bool
	// mapRequiresTLS is true if the cluster map makes nodes reject peers without a certificate.
	mapRequiresTLS bool
	// layout is the database layout in the cluster map, or "" if there is no map or it was not read.
	layout    v1alpha1.DatabaseLayout
	keyGroups []string // of that layout
	// mapRestore is the initial restore recorded in the map, or nil. restoring is its progress while it runs.
	mapRestore *cluster.Restore
	restoring  *restoreProgress
	// restoreConflict is true while the user has not chosen between spec.restore and retained data.
	restoreConflict bool

	// Set by comparePasswords.
	passwords passwordDifferences

	// Set by decideSize.
	departures []departure
	replicas   int
	// podsRefused is true if an unwanted pod has been missing for so long that Kubernetes is not just about to create it.
	podsRefused bool

	// Set by checkImage. heldImage is the image that the nodes keep because the desired one is refused or still being checked.
	// checkingImage is the desired one in the second case. outdatedImage describes a node that runs an image that is too old.
	heldImage, checkingImage, outdatedImage string

	// Set by applyObjects.
	applied        bool // the StatefulSet reflects this generation of the spec
	templateUnseen bool // its controller or the cache has not caught up, so pods may wrongly appear current
	budgetUnseen   bool // the disruption controller has not processed the latest budget yet
	drainsBlocked  bool // the disruption budget allows no eviction

	// Set by checkCertificate.
	tls *v1alpha1.TLSSpec // desired for the pods; nil for none
	// noCertificate is why a pod started now would have no usable certificate, or empty if it would have one.
	noCertificate string

	// Set by observeBackups. backups is nil without spec.backup.
	backups      *backupObservation
	backupMounts objects.BackupMounts // desired for the pods

	security *objects.Security // desired for the pods; nil for none
	access   v1alpha1.AccessStatus
	// accessDefault is what this pass has recorded, or the zero value.
	accessDefault v1alpha1.AccessDefault
	// securityPending is true while the nodes are converging on spec.peerTLS and spec.access. locked is true if no
	// client can log in until they have.
	securityPending, locked bool

	maintenance  maintenanceState
	growing      []string // descriptions of volume expansions in progress
	remounts     []string // pods that must restart to complete one
	classMissing bool     // a claim waits for a StorageClass that does not exist

	// awaitsCollector is true until Kubernetes has deleted the retained password of a deleted record, so that it can be created again.
	awaitsCollector bool

	refusals     []health.Finding
	requeueAfter time.Duration
	// skipStatus leaves the status unchanged, because a transient error ended the pass before it observed anything.
	skipStatus bool
}

func newScope(kvc *v1alpha1.KVCluster, now time.Time) *scope {
	return &scope{
		kvc: kvc, oldStatus: *kvc.Status.DeepCopy(), maintenance: maintenanceState{now: now},
		accessSpec: cmp.Or(kvc.Spec.Access, specOf(kvc.Status.Access.Default)), // for a pass without decideAccess
	}
}

func (s *scope) key() types.NamespacedName { return client.ObjectKeyFromObject(s.kvc) }

// wanted returns the number of nodes that the spec calls for.
func (s *scope) wanted() int { return int(s.kvc.Spec.DesiredNodes()) }

// liveReplicas returns the StatefulSet's replica count, or 0 if it does not exist.
func (s *scope) liveReplicas() int {
	if s.statefulSet == nil {
		return 0
	}
	if s.statefulSet.Spec.Replicas == nil {
		return 1 // the API's default
	}
	return int(*s.statefulSet.Spec.Replicas)
}

// isStopped reports whether spec.stopped has taken effect. The cluster stays stopped until the field is cleared.
func (s *scope) isStopped() bool { return s.kvc.Spec.Stopped && s.liveReplicas() == 0 }

func (s *scope) refuse(reason, message string) {
	s.refusals = append(s.refusals, health.Problemf(reason, "%s", message))
}

// podNamed returns the cluster's pod with the given name, or nil.
func podNamed(pods map[int]*corev1.Pod, name string) *corev1.Pod {
	for _, pod := range pods {
		if pod.Name == name {
			return pod
		}
	}
	return nil
}

// zoneOf returns the zone that the map records for the named member, or "".
func zoneOf(m *cluster.Map, slot string) string {
	if m == nil {
		return ""
	}
	for _, member := range m.Members {
		if member.Name == slot && member.State != cluster.MemberLost {
			return member.Zone
		}
	}
	return ""
}
