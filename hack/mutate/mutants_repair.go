package main

const (
	quorumBeforeRepair = "the volume of a node that is down is replaced only if its partitions have a quorum without it"
	goneIsStated       = "a volume is replaced unasked only if Kubernetes states that its only machine is gone"
	successorFirst     = "no pod is stopped if its successor would be rejected"
)

var (
	quorumTests = killer{coordinatorTests, "TestVolumeOfADownNodeNeedsAQuorumElsewhere"}
	goneTests   = killer{kvclusterTests, "TestMachineIsGoneOnlyIfKubernetesSaysSo"}
)

// repairMutants each remove a check from what the operator repairs by itself.
var repairMutants = []mutant{
	{
		name: "repair with a minority", breaks: quorumBeforeRepair,
		file: "internal/kv/cluster/coordinator/replace.go",
		old:  "good <= len(g.config.Voters)/2", new: "good == 0",
		killers: []killer{quorumTests},
	},
	{
		name: "repair with a stopping voter", breaks: quorumBeforeRepair,
		file: "internal/kv/cluster/coordinator/replace.go",
		old:  "n != nil && !n.status.Draining", new: "n != nil",
		killers: []killer{quorumTests},
	},
	{
		name: "repair with a deleted pod", breaks: quorumBeforeRepair,
		file: "internal/controller/kvcluster/replace.go",
		old:  "{ return isNodeUp(s.result, pod) }", new: "{ return false }",
		killers: []killer{{kvclusterTests, "TestProofByQuorumNeedsThePodsThatResponded"}},
	},
	{
		name: "repair a node that is only silent", breaks: "a node is down only if the platform and the coordinator agree",
		file: "internal/kv/cluster/coordinator/replace.go", in: "func (p *planner) planReplacements(",
		old: "slot.Down && ", new: "",
		killers: []killer{{coordinatorTests, "TestNodeIsDownOnlyIfBothObserversAgree"}},
	},
	{
		name: "repair a machine that is only not ready", breaks: goneIsStated,
		file: "internal/controller/kvcluster/machines.go", in: "func (r *Reconciler) describeGoneHost(",
		old: "IsMachineOutOfService", new: "IsMachineNotReady",
		killers: []killer{goneTests},
	},
	{
		name: "repair a zonal volume", breaks: goneIsStated,
		file: "internal/controller/objects/machine.go", in: "func HostOf(",
		old: `selected != "" && r.Values[0] == selected`, new: `selected != ""`,
		killers: []killer{goneTests},
	},
	{
		name: "repair without a grace period", breaks: goneIsStated,
		file: "internal/controller/kvcluster/machines.go", in: "func (r *Reconciler) checkMachines(",
		old: " && now.Sub(check.goneSince) > goneGrace", new: " && !now.IsZero()",
		killers: []killer{{kvclusterTests, "TestVolumeIsStrandedAfterTheGracePeriodAndWithAQuorum"}},
	},
	{
		name: "repair a machine that is back", breaks: goneIsStated,
		file: "internal/controller/kvcluster/replace.go", in: "func (r *Reconciler) confirmStranded(",
		old: `gone == ""`, new: "err != nil",
		killers: []killer{{kvclusterTests, "TestStrandedVolumeIsConfirmedBeforeItIsDeleted"}},
	},
	{
		name: "repair an abandoned volume", breaks: "only a user gives up a volume that may have the last copy of a write",
		file: "internal/controller/kvcluster/replace.go", in: "func (r *Reconciler) confirmStranded(",
		old: "!proof.ByQuorum", new: "false",
		killers: []killer{{kvclusterTests, "TestStrandedVolumeIsConfirmedBeforeItIsDeleted"}},
	},
	{
		name: "repair a scale-out by deleting an unchecked volume", breaks: "a volume is deleted only if its node has confirmed that it is empty",
		file: "internal/controller/kvcluster/scale.go", in: "func (s *scope) refusedDeparture(",
		old: `empty: claim == nil || claim.Spec.VolumeName == ""`, new: "empty: true",
		killers: []killer{{kvclusterTests, "TestDeparturesRequireProof"}},
	},
	{
		name: "repair a scale-out by removing a silent pod", breaks: "a silent node is unknown, never empty",
		file: "internal/controller/kvcluster/scale.go", in: "func (s *scope) refusedDeparture(",
		old: " && s.pods[ordinal] == nil", new: "",
		killers: []killer{{kvclusterTests, "TestDeparturesRequireProof"}},
	},
	{
		name: "stop a pod whose successor is rejected", breaks: successorFirst,
		file: "internal/controller/kvcluster/rollout.go", in: "func (r *Reconciler) restartPods(",
		old: `r.successorRefusal(ctx, s, pod) != ""`, new: "false",
		killers: []killer{{kvclusterTests, "TestPodKeepsRunningIfItsSuccessorIsRejected"}},
	},
	{
		name: "drain a pod whose successor is rejected", breaks: successorFirst,
		file: "internal/controller/kvcluster/budget.go", in: "func (s *scope) toleratesDisruption(",
		old: ", s.rejectsPods:", new: ":",
		killers: []killer{{kvclusterTests, "TestBudgetAllowsOnlySafeDisruptions"}},
	},
	{
		name: "check a successor against only one quota", breaks: successorFirst,
		file: "internal/controller/kvcluster/quota.go", in: "func exceededQuota(",
		old: " && (len(quota.Spec.Scopes) > 0 || quota.Spec.ScopeSelector != nil)", new: "",
		killers: []killer{{kvclusterTests, "TestQuotaCountsTheSuccessorInsteadOfTheOldPod"}},
	},
}
