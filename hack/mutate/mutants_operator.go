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
		file: "internal/controller/authority.go", in: "func (s *signer) forNodes(",
		old: "!ours && s.now.Before(i.Expires()) && !all.trust(s.print)", new: "false",
		killers: []killer{{controllerTests, "TestANewAuthority"}},
	},
	{
		name: "drop an old CA too early", breaks: "an old CA is trusted until no node uses a certificate from it",
		file: "internal/controller/authority.go", in: "func (s *signer) forNodes(",
		old: " && all.show(i)", new: "",
		killers: []killer{{controllerTests, "TestANewAuthority"}},
	},
	{
		name: "accept a weak password", breaks: "passwords that can be guessed from their hash are rejected",
		file: "internal/controller/credentials.go", in: "func hashes(",
		old: "n < leastPassword", new: "n < 0",
		killers: []killer{{controllerTests, "TestPasswordsBecome"}},
	},
	{
		name: "fall back from TLS to plain text", breaks: "the operator connects only to authenticated nodes of the cluster",
		file: "cmd/manager/dial.go", in: "func (d *dialer) dial(",
		old: "return l.plain", new: "return true",
		killers: []killer{{managerTests, "TestTheOperatorTalks"}},
	},
	{
		name: "restart pods for a volume change", breaks: "pods are replaced only for changes that affect them",
		file: "internal/controller/objects/guard.go", in: "func Current(",
		old: `wanted[annotationTemplate] == pod.Annotations[annotationTemplate]`, new: "false",
		killers: []killer{{objectsTests, "TestOnlyWhatMatters"}},
	},
	{
		name: "delete an unchecked KVBackup", breaks: "a KVBackup is removed only when its backup is known to be gone",
		file: "internal/controller/kvbackup_controller.go", in: "func decideBackup(",
		old: "had && f.status.Looked == 0", new: "false",
		killers: []killer{{controllerTests, "TestEveryKVBackup"}},
	},
	{
		name: "delete another cluster's backup", breaks: "a KVBackup deletes only its own backup",
		file: "internal/controller/kvbackup_controller.go", in: "func decideBackup(",
		old: "f.kvc == nil || f.elsewhere(b)", new: "f.kvc == nil",
		killers: []killer{{controllerTests, "TestEveryKVBackup"}},
	},
}
