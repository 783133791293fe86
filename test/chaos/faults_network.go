//go:build linux

package chaos

func supportsFiltering(m *capabilities) bool { return m.noSandbox == "" && m.noFilter == "" }

// networkKinds are the network faults.
var networkKinds = []*faultKind{
	{name: "cut", weight: 4, soakSafe: true, supported: supportsFiltering, inject: func(c *chaos, f fault, m *machine, wait func()) error {
		peer := c.peerOf(f, m)
		defer c.network.dropFrom(m.number, peer.number)()
		defer c.network.dropFrom(peer.number, m.number)()
		wait()
		return nil
	}},
	{name: "one-way cut", weight: 5, soakSafe: true, supported: supportsFiltering,
		inject: func(c *chaos, f fault, m *machine, wait func()) error {
			defer c.network.dropFrom(m.number, c.peerOf(f, m).number)()
			wait()
			return nil
		}},
	{name: "isolation of a leader", weight: 5, soakSafe: true, supported: supportsFiltering,
		inject: func(c *chaos, f fault, m *machine, wait func()) error {
			// Isolate the leader from its peers only. Clients still reach it and must not get stale values.
			m = c.leaderOf(uint32(f.n%partitions), m)
			for _, peer := range c.currentMachines() {
				if f.n%3 != 0 && peer != m {
					defer c.network.dropFrom(m.number, peer.number)()
				}
				if f.n%3 != 1 && peer != m {
					defer c.network.dropFrom(peer.number, m.number)()
				}
			}
			wait()
			return nil
		}},
	{name: "partition", weight: 3, soakSafe: true, supported: supportsFiltering,
		inject: func(c *chaos, f fault, _ *machine, wait func()) error {
			machines := c.currentMachines()
			for i, m := range machines {
				for j, peer := range machines {
					if f.n>>i&1 != f.n>>j&1 {
						defer c.network.dropFrom(m.number, peer.number)()
					}
				}
			}
			wait()
			return nil
		}},
	{name: "unplugged cable", weight: 4, soakSafe: true, supported: supportsFiltering,
		inject: func(c *chaos, _ fault, m *machine, wait func()) error {
			defer c.network.unplug(m.number)()
			wait()
			return nil
		}},
	{name: "loss", weight: 3, soakSafe: true, supported: supportsFiltering, inject: func(c *chaos, f fault, m *machine, wait func()) error {
		defer c.network.dropRandomly(m.number, float64(5+f.n%35)/100)()
		wait()
		return nil
	}},
	{name: "slow link", weight: 3, soakSafe: true, supported: func(m *capabilities) bool { return m.noSandbox == "" && m.noShaping == "" },
		inject: func(c *chaos, f fault, m *machine, wait func()) error {
			defer c.network.throttle(m.number, []string{"128kbit", "512kbit", "2mbit"}[f.n%3])()
			wait()
			return nil
		}},
}
