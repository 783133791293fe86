//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/units"
)

const (
	vectorsGroup = "vectors"
	// Each round has vectorQueries queries for the nearest neighborCount images.
	vectorQueries, neighborCount = 100, 10
	imagePrefix, imageIndex      = "image:", "images"
)

// neighbors has, for each query, the numbers of the images that a system has found.
type neighbors [][]string

// recall returns the percentage of the exact neighbors that are in n.
func (n neighbors) recall(exact neighbors) float64 {
	var found, all float64
	for query, images := range exact {
		for _, image := range images {
			if all++; query < len(n) && slices.Contains(n[query], image) {
				found++
			}
		}
	}
	return 100 * found / all
}

// vectorBench runs the same queries on each system.
type vectorBench struct {
	*run
	samples         *sampleSet
	images, queries []image
	found           map[string]neighbors // by system
}

// measureVectors compares nearest-neighbor queries with pgvector and hnswlib, in speed and in results.
func measureVectors(ctx context.Context, r *run) error {
	images, err1 := readImages(filepath.Join(r.fashionMNIST, trainingImagesFile), r.vectors)
	queries, err2 := readImages(filepath.Join(r.fashionMNIST, testImagesFile), vectorQueries)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	b := vectorBench{r, newSampleSet(vectorsGroup), images, queries, map[string]neighbors{}}
	work := fmt.Sprintf("Ten nearest of %s images", units.Count(int64(len(images))))
	if err := b.measureExact(ctx, work); err != nil {
		return err
	}
	if err := b.measureHnswlib(ctx, work); err != nil {
		return err
	}
	const recallWork = "Share of pgvector's results found"
	for _, system := range []string{ringkv, hnswlibGraph} {
		b.samples.record(system, recallWork, "%", b.found[system].recall(b.found[pgvectorExact]))
	}
	b.samples.addRow(r.results, comparison{Work: recallWork, Unit: "%", Peer: hnswlibGraph}, recallWork)
	return nil
}

func (b *vectorBench) measureExact(ctx context.Context, work string) error {
	node, err := b.startRingkv(ctx, 1, 1, 0)
	if err != nil {
		return err
	}
	defer node.stop()
	conn, err := respclient.Dial(ctx, node.addresses()[0])
	if err != nil {
		return err
	}
	defer conn.Close()
	postgres, err := b.startPostgres(ctx)
	if err != nil {
		return err
	}
	defer postgres.stop()
	if err := errors.Join(b.loadRingkv(ctx, node), b.loadPgvector(ctx, postgres)); err != nil {
		return err
	}
	return b.compareEfficiency(ctx, b.samples, work,
		trial{ringkv, clockOf(node), func(ctx context.Context) (int, error) { return len(b.queries), b.queryRingkv(ctx, conn) }},
		trial{pgvectorExact, postgres.cpuTime, func(ctx context.Context) (int, error) { return len(b.queries), b.queryPgvector(ctx, postgres) }})
}

func (b *vectorBench) loadRingkv(ctx context.Context, node server) error {
	fmt.Printf("        writing %d images\n", len(b.images))
	const writers = 16
	var g errgroup.Group
	for first := range writers {
		g.Go(func() error {
			conn, err := respclient.Dial(ctx, node.addresses()[0])
			if err != nil {
				return err
			}
			defer conn.Close()
			for i := first; i < len(b.images) && err == nil; i += writers {
				_, err = conn.Do(ctx, "HSET", imagePrefix+strconv.Itoa(i), "pixels", b.images[i].floats())
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return buildIndex(ctx, imageIndex, keyRange{node, imagePrefix, len(b.images)},
		"pixels", "VECTOR", "FLAT", "6", "TYPE", "FLOAT32", "DIM", strconv.Itoa(imagePixels), "DISTANCE_METRIC", "COSINE")
}

func (b *vectorBench) queryRingkv(ctx context.Context, conn *respclient.Conn) error {
	found := make(neighbors, len(b.queries))
	for i, query := range b.queries {
		reply, err := conn.Do(ctx, "FT.SEARCH", imageIndex, fmt.Sprintf("*=>[KNN %d @pixels $query]", neighborCount),
			"PARAMS", "2", "query", query.floats(), "NOCONTENT", "LIMIT", "0", strconv.Itoa(neighborCount), "DIALECT", "2")
		if err != nil {
			return err
		}
		for _, key := range reply.Elements[1:] {
			found[i] = append(found[i], strings.TrimPrefix(string(key.Text), imagePrefix))
		}
	}
	b.found[ringkv] = found
	return nil
}
