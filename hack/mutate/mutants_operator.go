package main

const (
	kvclusterTests = "./internal/controller/kvcluster"
	kvbackupTests  = "./internal/controller/kvbackup"
	secretsTests   = "./internal/controller/secrets"
	objectsTests   = "./internal/controller/objects"
	managerTests   = "./cmd/manager"
)

// operatorMutants each remove one of the operator's checks on certificates and passwords.
var operatorMutants = []mutant{
	{
		name: "sign with a new CA too early", breaks: "a new CA signs certificates only when all nodes trust it",
		file: "internal/controller/kvcluster/authority.go", in: "func (s *signer) nextNodeCert(",
		old: "!ours && s.now.Before(i.Expires()) && !reports.allTrust(s.fingerprint)", new: "false",
		killers: []killer{{kvclusterTests, "TestCARotationWaitsForAllNodes"}},
	},
	{
		name: "drop an old CA too early", breaks: "an old CA is trusted until no node uses a certificate from it",
		file: "internal/controller/kvcluster/authority.go", in: "func (s *signer) nextNodeCert(",
		old: " && reports.allUse(i)", new: "",
		killers: []killer{{kvclusterTests, "TestCARotationWaitsForAllNodes"}},
	},
	{
		name: "accept a weak password", breaks: "passwords that can be guessed from their hash are rejected",
		file: "internal/controller/secrets/credentials.go", in: "func PasswordRules(",
		old: "n < minPasswordLength", new: "n < 0",
		killers: []killer{{secretsTests, "TestPasswordRules"}},
	},
	{
		name: "fall back from TLS to plain text", breaks: "the operator connects only to authenticated nodes of the cluster",
		file: "cmd/manager/dial.go", in: "func (d *dialer) dial(",
		old: "return l.plain", new: "return true",
		killers: []killer{{managerTests, "TestDialAuthenticatesNodes"}},
	},
	{
		name: "restart pods for a volume change", breaks: "pods are replaced only for changes that affect them",
		file: "internal/controller/objects/security.go", in: "func IsPodCurrent(",
		old: `wanted[annotationTemplate] == pod.Annotations[annotationTemplate]`, new: "false",
		killers: []killer{{objectsTests, "TestIsPodCurrentIgnoresStartupSettings"}},
	},
	{
		name: "drain while a replica is missing", breaks: "the disruption budget allows an eviction only if all replicas are in sync",
		file: "internal/controller/kvcluster/budget.go", in: "func (s *scope) toleratesDisruption(",
		old: `s.situation().missingReplicas() != ""`, new: "false",
		killers: []killer{{kvclusterTests, "TestBudgetAllowsOnlySafeDisruptions"}},
	},
	{
		name: "raise a held format", breaks: "an upgrade can be rolled back until it is finalized",
		file: "internal/kv/cluster/coordinator/format.go", in: "func (p *planner) updateFormat(",
		old: " && !p.spec.HoldFormat", new: "",
		killers: []killer{{"./internal/kv/cluster/coordinator", "TestHeldFormatIsRaisedOnlyWhenReleased"}},
	},
	{
		name: "delete an unchecked KVBackup", breaks: "a KVBackup is removed only when its backup is known to be gone",
		file: "internal/controller/kvbackup/decide.go", in: "func decideBackup(",
		old: "had && f.status.ListedAt == 0", new: "false",
		killers: []killer{{kvbackupTests, "TestDecideBackup"}},
	},
	{
		name: "delete another cluster's backup", breaks: "a KVBackup deletes only its own backup",
		file: "internal/controller/kvbackup/decide.go", in: "func decideBackup(",
		old: "f.kvc == nil || f.isForeign(b)", new: "f.kvc == nil",
		killers: []killer{{kvbackupTests, "TestDecideBackup"}},
	},
}
