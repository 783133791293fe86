package controller

import (
	"context"
	"os"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	lua "github.com/yuin/gopher-lua"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// argoHealth runs the health check in config/gitops on a live object. Like Argo CD, it uses gopher-lua without the string and math
// libraries. With -gitops, it checks that Argo CD itself gives the same result.
func (e *testEnv) argoHealth(ctx context.Context, kind, name string) string {
	e.t.Helper()
	raw, err := os.ReadFile("../../config/gitops/argocd-health.yaml")
	e.Expect(err).NotTo(HaveOccurred())
	var patch corev1.ConfigMap
	e.Expect(yaml.UnmarshalStrict(raw, &patch)).To(Succeed())
	object := e.parseCluster(name, "")
	object.SetKind(kind)

	state := lua.NewState(lua.Options{SkipOpenLibs: true})
	defer state.Close()
	lua.OpenBase(state)
	object = read(ctx, e, name, object)
	state.SetGlobal("obj", toLua(state, object.Object))
	e.Expect(state.DoString(patch.Data["resource.customizations.health.ringkv.dev_"+kind])).To(Succeed())
	result := state.CheckTable(-1)
	status, message := result.RawGetString("status").String(), result.RawGetString("message").String()
	if *gitopsTools {
		patch.Name = "argocd-cm"
		e.Expect(e.runTool(ctx, "argocd", "admin", "settings", "resource-overrides", "health", e.writeYAML(object),
			"--argocd-cm-path", e.writeYAML(patch))).To(ContainSubstring("STATUS: %s\nMESSAGE: %s\n", status, message))
	}
	return status + ": " + message
}

func toLua(state *lua.LState, value any) lua.LValue {
	table := state.NewTable()
	switch value := value.(type) {
	case bool:
		return lua.LBool(value)
	case int64:
		return lua.LNumber(value)
	case string:
		return lua.LString(value)
	case []any:
		for _, element := range value {
			table.Append(toLua(state, element))
		}
	case map[string]any:
		for key, element := range value {
			table.RawSetString(key, toLua(state, element))
		}
	default:
		return lua.LNil
	}
	return table
}

func TestArgoCDHealthChecks(t *testing.T) {
	ctx, b := newTestEnv(t)
	cluster := func() string { return b.argoHealth(ctx, "KVCluster", "demo") }
	user := func(name string) string { return b.argoHealth(ctx, "KVUser", name) }
	b.stopOperator()
	b.kube.set(func(k *fakeKube) { k.unschedulable["demo-0"] = true })
	b.create(ctx, "{nodes: 1, replicationFactor: 1}")
	for name, rules := range map[string]string{"good": "+@read", "bad": "+nosuchcommand"} {
		spec := v1alpha1.KVUserSpec{Cluster: "demo", Rules: rules}
		b.Expect(api.Create(ctx, &v1alpha1.KVUser{ObjectMeta: metav1.ObjectMeta{Namespace: b.ns, Name: name}, Spec: spec})).To(Succeed())
	}
	b.Expect([]string{cluster(), user("good")}).To(HaveEach("Progressing: Waiting for the operator"))

	b.startOperator()
	b.Eventually(b.pods).WithArguments(ctx).Should(HaveLen(1))
	b.Eventually(user).WithArguments("bad").Should(HavePrefix("Degraded: "))
	b.advanceClock(ctx, podGrace)
	b.Eventually(cluster).Should(MatchRegexp("^Progressing: .*cannot be scheduled"))
	b.advanceClock(ctx, 5*time.Minute)
	b.Eventually(cluster).Should(MatchRegexp("^Degraded: .*cannot be scheduled"))
	b.Expect(user("good")).To(HavePrefix("Progressing: "))

	b.kube.set(func(k *fakeKube) { clear(k.unschedulable) })
	b.Eventually(cluster).Should(HavePrefix("Healthy: "))
	b.Eventually(user).WithArguments("good").Should(HavePrefix("Healthy: "))

	b.stopOperator()
	b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Paused = true })
	b.Expect(cluster()).To(HavePrefix("Progressing: "), "Ready refers to the previous spec")
	b.startOperator()
	b.Eventually(cluster).Should(HavePrefix("Suspended: spec.paused is set"))
	b.updateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Paused, s.Stopped = false, true })
	b.Eventually(cluster).Should(HavePrefix("Suspended: the cluster is stopped"))
}
