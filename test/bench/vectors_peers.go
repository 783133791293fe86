//go:build linux

package main

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
)

// The peers of the vectors group.
const (
	pgvectorExact = "pgvector, exact"
	hnswlibGraph  = "hnswlib, approximate"
)

// loadPgvector stores the vectors in the rows themselves, which makes a scan faster than the default does.
func (b *vectorBench) loadPgvector(ctx context.Context, s *postgresServer) error {
	fmt.Printf("        inserting %d rows\n", len(b.images))
	var script bytes.Buffer
	fmt.Fprintf(&script, "CREATE EXTENSION vector;\nCREATE TABLE images (id int, pixels vector(%d) STORAGE PLAIN);\n", imagePixels)
	script.WriteString("COPY images FROM STDIN;\n")
	for i, m := range b.images {
		fmt.Fprintf(&script, "%d\t%s\n", i, m)
	}
	script.WriteString("\\.\nVACUUM ANALYZE images;\nCREATE EXTENSION pg_prewarm;\nSELECT pg_prewarm('images');\n")
	_, err := s.execute(ctx, &script)
	return err
}

func (b *vectorBench) queryPgvector(ctx context.Context, s *postgresServer) error {
	var script bytes.Buffer
	for _, query := range b.queries {
		fmt.Fprintf(&script, "SELECT id FROM images ORDER BY pixels <=> '%s' LIMIT %d;\n", query, neighborCount)
	}
	out, err := s.execute(ctx, &script)
	b.found[pgvectorExact] = slices.Collect(slices.Chunk(strings.Fields(out), neighborCount))
	return err
}

//go:embed hnsw.py
var hnswScript string

// measureHnswlib runs all rounds in one process, which measures its own CPU time.
func (b *vectorBench) measureHnswlib(ctx context.Context, work string) error {
	if b.python == "" {
		return errors.New("pass the path of a Python that has hnswlib with -python")
	}
	cmd := exec.CommandContext(ctx, b.python, "-c", hnswScript,
		strconv.Itoa(imagePixels), strconv.Itoa(len(b.queries)), strconv.Itoa(neighborCount), strconv.Itoa(b.rounds))
	cmd.Stdin, cmd.Stderr = bytes.NewReader(slices.Concat(slices.Concat(b.queries, b.images)...)), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("hnswlib: %w", err)
	}
	var report struct {
		CPUSeconds []float64
		Neighbors  neighbors
	}
	if err := json.Unmarshal(out, &report); err != nil {
		return fmt.Errorf("hnswlib printed %.200q: %w", out, err)
	}
	for _, seconds := range report.CPUSeconds {
		b.samples.record(hnswlibGraph, work, perCPUSecond, float64(len(b.queries))/seconds)
	}
	b.samples.addRow(b.results, comparison{Work: work, Unit: perCPUSecond, Peer: hnswlibGraph}, work)
	b.found[hnswlibGraph] = report.Neighbors
	return nil
}
