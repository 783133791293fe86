//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
)

const fioReads = "fio, direct reads of 4 KiB, 32 deep"

// measureKvrocks loads Kvrocks, with caches and write buffers of half the memory limit.
func (t *tieringRound) measureKvrocks(ctx context.Context) error {
	if t.kvrocks == "" {
		return nil
	}
	s, err := t.startKvrocks(ctx,
		"--rocksdb.block_cache_size", strconv.Itoa(max(t.tieringMiB/4, 1)), "--rocksdb.write_buffer_size", strconv.Itoa(max(t.tieringMiB/8, 1)),
		"--rocksdb.max_write_buffer_number", "2")
	if err != nil {
		return err
	}
	defer s.stop()
	return t.load(ctx, kvrocksUnsynced, s)
}

// measureDisk reads random blocks of a file that is as large as the data.
func (t *tieringRound) measureDisk(ctx context.Context) error {
	if t.fio == "" {
		return nil
	}
	file := filepath.Join(t.dir, "fio.data")
	defer os.Remove(file)
	fmt.Printf("        fio: writing and reading %d MiB\n", 10*t.tieringMiB)
	cmd := exec.CommandContext(ctx, t.fio, "--name=reads", "--filename="+file, fmt.Sprintf("--size=%dm", 10*t.tieringMiB), "--rw=randread",
		"--bs=4k", "--direct=1", "--ioengine=libaio", "--iodepth=32", "--time_based", fmt.Sprintf("--runtime=%dms", t.time.Milliseconds()),
		"--output-format=json")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("fio: %w", err)
	}
	var report struct {
		Jobs []struct{ Read struct{ IOPS float64 } }
	}
	if err := json.Unmarshal(out, &report); err != nil || len(report.Jobs) != 1 {
		return fmt.Errorf("fio printed %.200q: want a JSON report with one job", out)
	}
	t.samples.record(fioReads, anyGetWork, "/s", report.Jobs[0].Read.IOPS)
	return nil
}
