// Package wyhash implements the hash function of the keyspace. Its output must never change and must be the same on all
// replicas, because it determines the order of scans and of large collections.
package wyhash

import (
	"encoding/binary"
	"math/bits"
)

// The constants of wyhash, final version 4 (public domain, Wang Yi).
const (
	K0 = 0xa0761d6478bd642f
	K1 = 0xe7037ed1a0b428db
	K2 = 0x8ebc6af09c88c6e3
	K3 = 0x589965cc75374cc3
)

// Mix returns the XOR of the two halves of the 128-bit product of a and b.
func Mix(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}

// Sum64 returns the hash of b. Collisions cannot be crafted without knowing the seed.
func Sum64(b []byte, seed uint64) uint64 {
	n := len(b)
	seed ^= Mix(seed^K0, K1)
	var x, y uint64
	switch {
	case n > 16:
		p := b
		if n > 48 {
			s1, s2 := seed, seed
			for len(p) > 48 {
				seed = Mix(u64(p)^K1, u64(p[8:])^seed)
				s1 = Mix(u64(p[16:])^K2, u64(p[24:])^s1)
				s2 = Mix(u64(p[32:])^K3, u64(p[40:])^s2)
				p = p[48:]
			}
			seed ^= s1 ^ s2
		}
		for len(p) > 16 {
			seed = Mix(u64(p)^K1, u64(p[8:])^seed)
			p = p[16:]
		}
		x, y = u64(b[n-16:]), u64(b[n-8:])
	case n >= 4:
		x = u32(b)<<32 | u32(b[n>>3<<2:])
		y = u32(b[n-4:])<<32 | u32(b[n-4-n>>3<<2:])
	case n > 0:
		x = uint64(b[0])<<16 | uint64(b[n>>1])<<8 | uint64(b[n-1])
	}
	hi, lo := bits.Mul64(x^K1, y^seed)
	return Mix(lo^K0^uint64(n), hi^K1)
}

func u64(b []byte) uint64 { return binary.LittleEndian.Uint64(b) }
func u32(b []byte) uint64 { return uint64(binary.LittleEndian.Uint32(b)) }
