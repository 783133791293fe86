package tcp

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// IsLoopback reports whether only this machine can reach a host, which may have a port. Of the names, only localhost counts, because what
// another name resolves to can change.
func IsLoopback(host string) bool {
	host = withoutPort(host)
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return strings.EqualFold(host, "localhost")
	}
	return ip.IsLoopback()
}

// IsThisMachine reports whether dialing a host, which may have a port, stays on this machine. Unlike IsLoopback, that includes 0.0.0.0
// and ::, which a node advertises if it listens on all addresses and has no host name.
func IsThisMachine(host string) bool {
	ip, err := netip.ParseAddr(withoutPort(host))
	return IsLoopback(host) || (err == nil && ip.IsUnspecified())
}

// ViaLoopback returns the address with the host 127.0.0.1, if its host resolves to a network interface of this machine. Otherwise it
// returns the address unchanged.
func ViaLoopback(ctx context.Context, address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil || IsThisMachine(host) {
		return address
	}
	resolved, _ := net.DefaultResolver.LookupIP(ctx, "ip", host) // dialing the address reports the error
	own, _ := net.InterfaceAddrs()
	for _, a := range own {
		if network, ok := a.(*net.IPNet); ok && slices.ContainsFunc(resolved, network.IP.Equal) {
			return net.JoinHostPort("127.0.0.1", port)
		}
	}
	return address
}

func withoutPort(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return host
}
