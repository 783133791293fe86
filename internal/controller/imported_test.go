package controller

import (
	"context"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/kvctl/redisconf"
	"github.com/ringkv/ringkv/internal/kvctl/redismanifest"
)

// createImported creates the objects that kvctl import --config prints for a redis.conf.
func (a *apiTest) createImported(ctx context.Context, conf string, options ...client.CreateOption) {
	config, err := redisconf.ReadFile("-", strings.NewReader(conf))
	a.Expect(err).NotTo(HaveOccurred())
	text, err := redismanifest.New(config, redismanifest.Options{Name: "demo", Namespace: a.ns}).YAML()
	a.Expect(err).NotTo(HaveOccurred())
	manifests := a.parseManifests(string(text))
	a.Expect(manifests).NotTo(BeEmpty())
	for _, o := range manifests {
		a.Expect(api.Create(ctx, o, append(options, client.FieldValidation("Strict"))...)).To(Succeed(), string(text))
	}
}

func TestImportedConfigurationsPassTheSchema(t *testing.T) {
	ctx, a := newAPITest(t)
	for _, conf := range []string{
		"port 6379", "include ../kvctl/redismanifest/testdata/redis.conf", "maxmemory 1", "maxmemory 4000000000gb\nmaxmemory-policy ALLKEYS-LRM",
		"protected-mode no\ntls-port 1\ntls-auth-clients optional", "user 123 on >pw\nuser no on >pw &*\nuser a.b on >pw\nuser a- on >pw",
	} {
		a.createImported(ctx, conf, client.DryRunAll)
	}
}

func TestImportedUsersKeepTheirPasswords(t *testing.T) {
	ctx, e := newTestEnv(t)
	e.createImported(ctx, "requirepass short\nuser checkout on >first >second ~cart:* +@read (%R~price:* +get)")
	e.Eventually(func(g Gomega) {
		secret := e.waitSecret(ctx, "checkout-kv")
		g.Expect(secret.Data).To(HaveKey("uri"))
		for _, password := range []string{"first", "second", string(secret.Data["password"])} {
			g.Expect(e.kube.login("checkout", password)).To(BeTrue())
		}
		g.Expect(e.kube.login("default", "short")).To(BeTrue())
		g.Expect(e.kube.login("default", "first")).To(BeFalse())
	}).Should(Succeed())
}
