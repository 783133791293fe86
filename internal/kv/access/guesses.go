package access

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"
)

// Failed logins are throttled with exponential backoff. The first freeFailures are answered immediately, and each
// further one is delayed twice as long as the last, up to maxDelay. The count resets after failureWindow without a
// failure.
const (
	freeGuesses = 5
	firstWait   = 100 * time.Millisecond
	longestWait = 5 * time.Second
	forgetAfter = time.Minute
)

// guesses counts failed logins by address and by user name in a fixed-size hash table. Clients that collide are
// throttled together. That is harmless, because only failures are delayed and a correct password is always accepted
// immediately.
type guesses struct {
	seed maphash.Seed

	mu     sync.Mutex
	places [1 << 12]struct {
		failures int32
		last     int64 // time of the last failure, in Unix seconds
	} // guarded by mu
}

// failed records a failed login and returns how long to delay the reply.
func (g *guesses) failed(address, name string, now time.Time) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return max(g.count("address "+network(address), now), g.count("user "+name, now))
}

func (g *guesses) count(what string, now time.Time) time.Duration {
	p := &g.places[maphash.String(g.seed, what)%uint64(len(g.places))]
	if now.Unix()-p.last > int64(forgetAfter/time.Second) {
		p.failures = 0
	}
	p.last = now.Unix()
	p.failures = min(p.failures+1, 100)
	if p.failures <= freeGuesses {
		return 0
	}
	return min(firstWait<<min(p.failures-freeGuesses-1, 10), longestWait)
}

// network returns the part of an address, with or without a port, that identifies a client. For IPv6 that is the first
// 64 bits, because one machine may own the whole subnet.
func network(address string) string {
	ip, err := netip.ParseAddr(address)
	if with, wrong := netip.ParseAddrPort(address); wrong == nil {
		ip, err = with.Addr(), nil
	}
	if err != nil {
		return address
	}
	if ip = ip.Unmap(); ip.Is6() {
		prefix, _ := ip.Prefix(64) // cannot fail for an IPv6 address
		return prefix.String()
	}
	return ip.String()
}
