package main

const (
	controllerTests = "./internal/controller"
	objectsTests    = "./internal/controller/objects"
	managerTests    = "./cmd/manager"
)

// operatorMutants each remove one of the operator's checks on certificates and passwords.
var operatorMutants = []mutant{
	{
		name: "sign with a new CA too early", breaks: "a new CA signs certificates only when all nodes trust it",
		file: "internal/controller/authority.go", in: "func (s *signer) nextNodeCert(",
		old: "!ours && s.now.Before(i.Expires()) && !reports.allTrust(s.fingerprint)", new: "false",
		killers: []killer{{controllerTests, "TestCARotationWaitsForAllNodes"}},
	},
	{
		name: "drop an old CA too early", breaks: "an old CA is trusted until no node uses a certificate from it",
		file: "internal/controller/authority.go", in: "func (s *signer) nextNodeCert(",
		old: " && reports.allUse(i)", new: "",
		killers: []killer{{controllerTests, "TestCARotationWaitsForAllNodes"}},
	},
	{
		name: "accept a weak password", breaks: "passwords that can be guessed from their hash are rejected",
		file: "internal/controller/credentials.go", in: "func passwordRules(",
		old: "n < minPasswordLength", new: "n < 0",
		killers: []killer{{controllerTests, "TestPasswordRules"}},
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
		name: "delete an unchecked KVBackup", breaks: "a KVBackup is removed only when its backup is known to be gone",
		file: "internal/controller/kvbackup_controller.go", in: "func decideBackup(",
		old: "had && f.status.Looked == 0", new: "false",
		killers: []killer{{controllerTests, "TestDecideBackup"}},
	},
	{
		name: "delete another cluster's backup", breaks: "a KVBackup deletes only its own backup",
		file: "internal/controller/kvbackup_controller.go", in: "func decideBackup(",
		old: "f.kvc == nil || f.isForeign(b)", new: "f.kvc == nil",
		killers: []killer{{controllerTests, "TestDecideBackup"}},
	},
}
