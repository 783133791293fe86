// Package hugepages has Linux keep the heap of a large process in pages of 2 MiB instead of 4 KiB.
//
// To find a random byte among gigabytes the processor needs two things that are in none of its caches: the byte, and
// the table that says where the page is. With large pages the tables are few enough to stay in a cache, so such a
// read takes about half as long. Go does not ask for them, because whoever uses little of each would hold much more
// memory: so only what is full already is put together, and nothing that the process has grows by more than a 16th.
//
// It does nothing where Linux was told never to use such pages.
package hugepages
