package e2e

import (
	"net/netip"
	"os"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
)

// fenceSpecs checks hack/kind/fence without sending anything beyond the cluster's own Docker network.
func fenceSpecs() {
	It("runs in a Kubernetes cluster that rejects outbound traffic", Label("fence"), func(ctx SpecContext) {
		if os.Getenv("RINGKV_KIND_FENCE") == "off" {
			Skip("RINGKV_KIND_FENCE is off")
		}
		var nodes corev1.NodeList
		Expect(env.Client.List(ctx, &nodes)).To(Succeed())
		allowed := []string{"-o lo", "-d 127.0.0.0/8", "-d 10.244.0.0/16", "-m conntrack --ctdir REPLY"}
		for _, node := range nodes.Items {
			for _, address := range node.Status.Addresses {
				if address.Type == corev1.NodeInternalIP {
					allowed = append(allowed, "-d "+address.Address+"/32")
				}
			}
		}
		for _, node := range nodes.Items {
			on := func(command ...string) string {
				out, err := env.OnNode(ctx, node.Name, command...)
				Expect(err).NotTo(HaveOccurred())
				return out
			}
			Expect(on("iptables", "-w", "-S", "FORWARD")).To(ContainSubstring("-A FORWARD -j RINGKV-FENCE"), "pod traffic")
			rules := on("iptables", "-w", "-S", "RINGKV-FENCE")
			Expect(rules).To(HaveSuffix("-A RINGKV-FENCE -j REJECT --reject-with icmp-port-unreachable"))
			var exceptions []string
			for rule := range strings.Lines(rules) {
				if match, ok := strings.CutSuffix(strings.TrimSpace(rule), " -j RETURN"); ok {
					exceptions = append(exceptions, strings.TrimPrefix(match, "-A RINGKV-FENCE "))
				}
			}
			Expect(exceptions).To(ConsistOf(allowed), "the Service subnet is not exempt")

			// Without the rules, an unused address of the Docker network gives "No route to host".
			network := netip.MustParsePrefix(strings.Fields(on("ip", "-4", "-brief", "address", "show", "eth0"))[2]).Masked()
			unused := network.Addr().As4()
			unused[3] += 250
			Expect(network.Contains(netip.AddrFrom4(unused))).To(BeTrue())
			_, err := env.OnNode(ctx, node.Name, "timeout", "10", "bash", "-c", ": </dev/tcp/"+netip.AddrFrom4(unused).String()+"/9")
			Expect(err).To(MatchError(ContainSubstring("Connection refused")))
		}
	}, SpecTimeout(time.Minute))
}
