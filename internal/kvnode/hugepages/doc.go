// Package hugepages asks Linux to back the heap of a large process with 2 MiB pages instead of 4 KiB pages.
//
// A random read in a heap of gigabytes misses the CPU caches twice: for the data and for its page table entry. With
// huge pages the page tables are small enough to stay cached, so such a read takes about half as long. Go does not
// request huge pages, because sparsely used ones would waste memory. This package therefore collapses only ranges that
// are fully resident. Collapsing any other range would bring back pages that Go has released and no longer counts
// toward its memory limit.
//
// It does nothing if transparent huge pages are set to "never".
package hugepages
