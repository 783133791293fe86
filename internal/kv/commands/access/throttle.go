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
	freeFailures  = 5
	initialDelay  = 100 * time.Millisecond
	maxDelay      = 5 * time.Second
	failureWindow = time.Minute
)

// loginThrottle counts failed logins by address and by user name in a fixed-size hash table. Clients that collide are
// throttled together. That is harmless, because only failures are delayed and a correct password is always accepted
// immediately.
type loginThrottle struct {
	hash func(string) uint64

	mu      sync.Mutex
	buckets [1 << 12]struct {
		failures int32
		last     int64 // time of the last failure, in Unix seconds
	} // guarded by mu
}

// failed records a failed login and returns how long to delay the reply.
func (t *loginThrottle) failed(address, name string, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return max(t.count("address "+network(address), now), t.count("user "+name, now))
}

func (t *loginThrottle) count(what string, now time.Time) time.Duration {
	p := &t.buckets[t.hash(what)%uint64(len(t.buckets))]
	if now.Unix()-p.last > int64(failureWindow/time.Second) {
		p.failures = 0
	}
	p.last = now.Unix()
	p.failures = min(p.failures+1, 100)
	if p.failures <= freeFailures {
		return 0
	}
	return min(initialDelay<<min(p.failures-freeFailures-1, 10), maxDelay)
}

// network returns the part of an address, with or without a port, that identifies a client. For IPv6 that is the first
// 64 bits, because one machine may own the whole subnet.
func network(address string) string {
	ip, err := netip.ParseAddr(address)
	if addrPort, parseErr := netip.ParseAddrPort(address); parseErr == nil {
		ip, err = addrPort.Addr(), nil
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

// newSecretHash returns a hash function whose collisions a client cannot predict.
func newSecretHash() func(string) uint64 {
	seed := maphash.MakeSeed()
	return func(s string) uint64 { return maphash.String(seed, s) }
}
