package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/redis/go-redis/v9"

	"github.com/ringkv/ringkv/test/e2e/framework"
)

// clientSpecs tests access through Redis Cluster clients, HTTP and kvctl.
func clientSpecs() {
	It("serves cluster clients, HTTP and kubectl kv", Label("clients"), func(ctx SpecContext) {
		cluster := fixture.Ready(ctx)

		framework.Step("connect a cluster client to the announced addresses")
		addresses := map[string]string{}
		for i := range 3 {
			address, stop, err := env.PortForward(ctx, "pod/"+cluster.PodName(i), 6380)
			Expect(err).NotTo(HaveOccurred())
			defer stop()
			addresses[fmt.Sprintf("%s.%s-nodes.%s.svc:6380", cluster.PodName(i), cluster.Name, framework.Namespace)] = address
		}
		var names []string
		for name := range addresses {
			names = append(names, name)
		}
		client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: names,
			Dialer: func(ctx context.Context, network, name string) (net.Conn, error) {
				address, ok := addresses[name]
				if !ok {
					return nil, fmt.Errorf("the cluster announced %q, which is not one of its pods", name)
				}
				return new(net.Dialer).DialContext(ctx, network, address)
			}})
		defer client.Close()
		for i := range 50 {
			Expect(client.Set(ctx, fmt.Sprintf("cluster:%d", i), i, 0).Err()).To(Succeed())
			Expect(client.Get(ctx, fmt.Sprintf("cluster:%d", i)).Int()).To(Equal(i))
		}
		for i := range 50 {
			Expect(client.Del(ctx, fmt.Sprintf("cluster:%d", i)).Result()).To(BeEquivalentTo(1))
		}

		framework.Step("connect from inside Kubernetes, through the Service's DNS name")
		out, err := env.Kubectl(ctx, "--namespace", framework.Namespace, "exec", cluster.PodName(0), "--",
			"kvctl", "bench", "--quiet", "--count", "500", "--keys", "100", "--connections", "4", "--prefix", "bench:",
			fmt.Sprintf("%s.%s.svc:6379", cluster.Name, framework.Namespace))
		Expect(err).NotTo(HaveOccurred(), out)

		framework.Step("use the HTTP API")
		address, stop, err := env.PortForward(ctx, "service/"+cluster.Name, 8080)
		Expect(err).NotTo(HaveOccurred())
		defer stop()
		url := "http://" + address + "/v1/keys/from/http"
		status, _ := httpCall(ctx, http.MethodPut, url, "hello")
		Expect(status).To(Equal(http.StatusCreated))
		status, body := httpCall(ctx, http.MethodGet, url, "")
		Expect(status).To(Equal(http.StatusOK))
		Expect(body).To(Equal("hello"))
		status, _ = httpCall(ctx, http.MethodDelete, url, "")
		Expect(status).To(Equal(http.StatusOK))

		framework.Step("kubectl kv put, get, plan, doctor")
		Expect(kvctl(ctx, cluster, "put", "from:kvctl", "123")).To(ContainSubstring(cluster.PodName(0)), "a replica of the key is named")
		Expect(kvctl(ctx, cluster, "get", "from:kvctl")).To(ContainSubstring("123"))
		Expect(kvctl(ctx, cluster, "del", "from:kvctl")).NotTo(BeEmpty())
		Expect(kvctl(ctx, cluster, "plan", "--nodes", "5")).To(ContainSubstring("move"))
		Expect(cluster.MustGet(ctx).Spec.Nodes).To(BeEquivalentTo(3), "a plan changes nothing")
		found, _ := env.Kvctl(ctx, "--namespace", framework.Namespace, "--cluster", cluster.Name, "doctor")
		Expect(found).To(ContainSubstring("what to do"), "doctor reports at least one note")
		for line := range strings.Lines(found) {
			if strings.HasPrefix(line, "PROBLEM") { // the host's disk may be almost full
				Expect(line).To(ContainSubstring("almost full"), found)
			}
		}
	}, SpecTimeout(4*time.Minute))
}

// kvctl runs kvctl against the cluster and returns its output.
func kvctl(ctx context.Context, cluster *framework.Cluster, args ...string) string {
	GinkgoHelper()
	out, err := env.Kvctl(ctx, append([]string{"--namespace", framework.Namespace, "--cluster", cluster.Name}, args...)...)
	Expect(err).NotTo(HaveOccurred(), out)
	return out
}

func httpCall(ctx context.Context, method, url, body string) (status int, answer string) {
	GinkgoHelper()
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	Expect(err).NotTo(HaveOccurred())
	response, err := http.DefaultClient.Do(request)
	Expect(err).NotTo(HaveOccurred())
	defer response.Body.Close()
	b, err := io.ReadAll(response.Body)
	Expect(err).NotTo(HaveOccurred())
	return response.StatusCode, string(b)
}
