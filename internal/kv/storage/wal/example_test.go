package wal_test

import (
	"fmt"
	"os"

	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// A log accepts writes for many partitions and recovers them on the next Open.
func Example() {
	dir, err := os.MkdirTemp("", "wal")
	check(err)
	defer os.RemoveAll(dir)

	log, _, err := wal.Open(wal.Options{Dir: dir, NodeID: "node", SegmentBytes: 1 << 20})
	check(err)
	durable := make(chan struct{})
	log.Append(
		&wal.Write{Partition: 7, Replica: 1, Create: []byte{}},
		&wal.Write{Partition: 7, Replica: 1, Entries: []wal.Entry{{Term: 1, Index: 1, Data: []byte("hello")}}, Done: func() { close(durable) }},
	)
	<-durable
	check(log.Close())

	log, found, err := wal.Open(wal.Options{Dir: dir})
	check(err)
	defer log.Close()
	entries, err := log.Group(7).Entries(1, 2, 1<<20)
	check(err)
	fmt.Printf("replica %d has %q\n", found.Replicas[7].Replica, entries[0].Data)
	// Output: replica 1 has "hello"
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
