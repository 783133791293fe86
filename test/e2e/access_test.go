package e2e

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/redis/go-redis/v9"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

// accessSpecs tests authentication and authorization on the sample cluster. The operator rereads a Secret only every 30 seconds, so
// the result of a password rotation is checked by a later spec, which the returned function declares.
func accessSpecs() (rotationSpec func()) {
	const next = "a-password-of-our-own"
	sample := []string{"--namespace", framework.Namespace, "--filename", "config/samples/single.yaml"}
	var first string // the generated password
	startRotation := func(ctx context.Context) {
		_, err := env.Kubectl(ctx, append([]string{"apply"}, sample...)...)
		Expect(err).NotTo(HaveOccurred())
		framework.NewCluster(env, "single").WaitAvailable(ctx, framework.FirstAvailable)
		first = string(secret(ctx, "single-access").Data["password"])

		framework.Step("start a password rotation")
		_, err = env.Kubectl(ctx, "--namespace", framework.Namespace, "patch", "secret", "single-access",
			"--patch", `{"stringData":{"password":"`+next+`","previousPassword":"`+first+`"}}`)
		Expect(err).NotTo(HaveOccurred())
	}

	It("requires a password and enforces each user's ACL rules", Label("access"), func(ctx SpecContext) {
		fixture.Ready(ctx)
		startRotation(ctx)

		framework.Step("connect without a password from another namespace")
		_, err := env.Kubectl(ctx, "--namespace", "default", "run", "anonymous", "--image", env.Image, "--image-pull-policy=Never",
			"--restart=Never", "--command", "--", "/kvctl", "bench", "--quiet", "--count", "1", "single."+framework.Namespace+".svc:6379")
		Expect(err).NotTo(HaveOccurred())
		DeferCleanup(func(ctx SpecContext) {
			_, err := env.Kubectl(ctx, "--namespace", "default", "delete", "pod", "anonymous", "--now")
			Expect(err).NotTo(HaveOccurred())
		}, NodeTimeout(time.Minute))
		_, err = env.Kubectl(ctx, "--namespace", "default", "wait", "pod/anonymous", "--for=jsonpath={.status.phase}=Failed", "--timeout=1m")
		Expect(err).NotTo(HaveOccurred())
		out, err := env.Kubectl(ctx, "--namespace", "default", "logs", "anonymous")
		Expect(err).NotTo(HaveOccurred())
		Expect(out).To(Or(ContainSubstring("NOAUTH"), ContainSubstring("login")))

		framework.Step("connect to the peer port without a certificate")
		address, stop, err := env.PortForward(ctx, "pod/single-0", 7000)
		Expect(err).NotTo(HaveOccurred())
		defer stop()
		status, _ := httpCall(ctx, http.MethodGet, "http://"+address+"/admin/status", "")
		Expect(status).To(Equal(http.StatusBadRequest))
		anonymous := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}} // only the server's check of the client is under test
		if conn, err := anonymous.DialContext(ctx, "tcp", address); err == nil {
			_, err = conn.Read(make([]byte, 1)) // TLS 1.3 reports the rejection after the handshake
			Expect(err).To(MatchError(ContainSubstring("certificate required")))
			conn.Close()
		}

		framework.Step("create a KVUser")
		user := &v1alpha1.KVUser{
			ObjectMeta: metav1.ObjectMeta{Namespace: framework.Namespace, Name: "checkout"},
			Spec:       v1alpha1.KVUserSpec{Cluster: "single", Rules: "~cart:* +@read +@write +@connection"},
		}
		Expect(env.Client.Create(ctx, user)).To(Succeed())
		DeferCleanup(func(ctx SpecContext) error { return client.IgnoreNotFound(env.Client.Delete(ctx, user)) }, NodeTimeout(time.Minute))
		framework.Within(ctx, framework.ConfigApplied, func(g Gomega) {
			g.Expect(env.Client.Get(ctx, client.ObjectKeyFromObject(user), user)).To(Succeed())
			g.Expect(meta.IsStatusConditionTrue(user.Status.Conditions, v1alpha1.ConditionReady)).To(BeTrue(), "%v", user.Status.Conditions)
		})
		as := connectToSingle(ctx)
		password := string(secret(ctx, "checkout-kv").Data["password"])
		checkout := as("checkout", password)
		Expect(checkout.Set(ctx, "cart:1", "x", 0).Err()).To(Succeed())
		Expect(checkout.Set(ctx, "price:1", "x", 0).Err()).To(MatchError(HavePrefix("NOPERM")))
		Expect(as("", "").Get(ctx, "cart:1").Err()).To(MatchError(HavePrefix("NOAUTH")))

		admin := as("default", next) // kvctl logs in with this password, which startRotation put into the Secret by hand
		framework.Within(ctx, framework.ConfigApplied, func(g Gomega) { g.Expect(admin.Ping(ctx).Err()).To(Succeed()) })
		runMaintenance(ctx, framework.NewCluster(env, "single"), "user", "rotate", "checkout")
		rotated := string(secret(ctx, "checkout-kv").Data["password"])
		Expect(rotated).NotTo(Equal(password))
		for _, p := range []string{rotated, password} {
			Expect(as("checkout", p).Get(ctx, "cart:1").Err()).To(Succeed())
		}
		expectNoPasswordLeak(ctx, password, rotated)
	}, SpecTimeout(6*time.Minute))

	return func() {
		It("accepts the old and the new password during a rotation", Label("access"), func(ctx SpecContext) {
			fixture.Ready(ctx)
			single := framework.NewCluster(env, "single")
			if _, err := single.Get(ctx); err != nil { // an earlier scenario failed
				startRotation(ctx)
			}
			as := connectToSingle(ctx)
			rotated := as("default", next)
			framework.Within(ctx, framework.ConfigApplied, func(g Gomega) { g.Expect(rotated.Set(ctx, "cart:2", "x", 0).Err()).To(Succeed()) })
			Expect(as("default", first).Get(ctx, "cart:2").Err()).To(Succeed(), "the old password remains valid during rotation")
			expectNoPasswordLeak(ctx, first, next)
			_, err := env.Kubectl(ctx, append([]string{"delete", "--wait"}, sample...)...)
			Expect(err).NotTo(HaveOccurred())
		}, SpecTimeout(6*time.Minute))
	}
}

// connectToSingle returns a function that creates a client of the sample cluster.
func connectToSingle(ctx context.Context) func(user, password string) *redis.Client {
	address, stop, err := env.PortForward(ctx, "service/single", 6379)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(stop)
	return func(user, password string) *redis.Client {
		c := redis.NewClient(&redis.Options{Addr: address, Username: user, Password: password, MaxRetries: -1})
		DeferCleanup(c.Close)
		return c
	}
}

// expectNoPasswordLeak searches logs and API objects for the passwords in plain text, in base64, and as the hashes that
// nodes store.
func expectNoPasswordLeak(ctx context.Context, passwords ...string) {
	GinkgoHelper()
	framework.Step("search logs and objects for the passwords")
	for _, where := range [][]string{
		{"--namespace", framework.Namespace, "logs", "single-0", "--tail=-1"},
		{"--namespace", framework.OperatorNamespace, "logs", "--selector=app.kubernetes.io/name=ringkv", "--tail=-1"},
		{"--namespace", framework.Namespace, "get", "events,configmaps,kvclusters,kvusers,pods,statefulsets,services", "--output=yaml"},
	} {
		shown, err := env.Kubectl(ctx, where...)
		Expect(err).NotTo(HaveOccurred())
		Expect(shown).NotTo(BeEmpty(), "%v", where)
		for _, password := range passwords {
			hash := sha256.Sum256([]byte(password))
			for _, form := range []string{password, base64.StdEncoding.EncodeToString([]byte(password)), hex.EncodeToString(hash[:])} {
				Expect(strings.Contains(shown, form)).To(BeFalse(), "kubectl %v exposes a password", where)
			}
		}
	}
}

func secret(ctx context.Context, name string) *corev1.Secret {
	GinkgoHelper()
	s := &corev1.Secret{}
	Expect(env.Client.Get(ctx, client.ObjectKey{Namespace: framework.Namespace, Name: name}, s)).To(Succeed())
	return s
}

// setAccess sets spec.access.mode and waits until all nodes have applied it.
func setAccess(ctx context.Context, cluster *framework.Cluster, mode v1alpha1.AccessMode) {
	GinkgoHelper()
	framework.Step("spec.access.mode: %s", mode)
	Expect(cluster.UpdateSpec(ctx, func(s *v1alpha1.KVClusterSpec) { s.Access = &v1alpha1.AccessSpec{Mode: mode} })).To(Succeed())
	framework.Within(ctx, framework.ConfigApplied, func(g Gomega) {
		c, err := cluster.Get(ctx)
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(c.Status.PeerTLS.Mode).To(Equal(v1alpha1.PeerTLSRequired), "peer TLS mode")
		g.Expect(c.Status.Access.Mode).To(Equal(mode))
	})
}
