// Package bloom defines the sizes, the hashing and the encoding of scalable Bloom filters. All three are part of the stored format, and
// use only integers, so that every CPU gets the same bits. Package keyspace stores the blocks.
//
// A filter is a series of layers, which Redis calls sub-filters. New items go into the last layer, and a lookup checks all of them. A
// layer is divided into blocks of at most 1 KiB, and an item belongs to one block of each layer. A block has k segments of s bits, and
// the item sets one bit in each:
//
//	layer 0     layer 1
//	+---------+ +---------+---------+      +--------+-----------+-----+-------------+
//	| block 0 | | block 1 | block 2 | ───> | number | segment 0 | ... | segment k-1 |
//	+---------+ +---------+---------+      +--------+-----------+-----+-------------+
//	                                        4 bytes, big endian
//
// A block is stored only once it has an item. Creating a filter or a layer therefore takes constant time, and an item allocates at most
// one block.
//
// # False positives
//
// With s·ln 2 items, half the bits of a block are set, and its rate of false positives is 2^-k. But the number of items varies between
// blocks. The logarithm of the rate is concave in that number, with the slope a = k/s at this point, so the mean rate for a Poisson
// distribution with mean m is at most 2^-k · exp(m·(e^a - 1) - a·s·ln 2). That is within 2^-k if m ≤ (s - k/2)·ln 2. Layers use 2/3
// for ln 2, which leaves a margin for the items that are not counted because they seemed to be present.
//
// The rates of the layers add up. Layer 0 gets 1/2 of the filter's rate, the next two get 1/8 each, the next four 1/32 each, and so on.
// The sum stays below the filter's rate, while k grows only with the logarithm of the number of layers.
package bloom
