// Package execute runs the commands that read an index: their parts in each partition, and the merge of those on one node.
//
// The result of a merge does not depend on how the keys are divided among partitions. Ties are broken by key.
package execute

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/search/aggregate"
	"github.com/ringkv/ringkv/internal/kv/search/arguments"
	"github.com/ringkv/ringkv/internal/kv/search/index"
	"github.com/ringkv/ringkv/internal/kv/search/query"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/search/wire"
)

// Kind is the kind of a job. The values are part of the peer protocol.
type Kind uint8

// The kinds.
const (
	Search    Kind = iota // FT.SEARCH
	Aggregate             // FT.AGGREGATE
	Summarize             // FT.INFO
	ListTags              // FT.TAGVALS

	// TypedSearch and TypedAggregate serve the HTTP and gRPC API, whose values have the types of JSON. Their Job.Kind is Search or Aggregate.
	TypedSearch
	TypedAggregate
)

// Job is a command on an index. It is immutable.
type Job struct {
	Kind       Kind
	Definition *schema.Definition
	// Args follow the name of the index. They alias the caller's arguments.
	Args [][]byte
	// Request is set for Search and Aggregate.
	Request *query.Request

	isTyped  bool
	tagField *schema.Field
}

// NewJob parses a command.
func NewJob(kind Kind, d *schema.Definition, args [][]byte) (j *Job, err error) {
	j = &Job{Kind: kind, Definition: d, Args: args}
	switch {
	case kind == Search:
		j.Request, err = query.ParseSearch(d, args)
	case kind == Aggregate:
		j.Request, err = query.ParseAggregate(d, args)
	case kind == TypedSearch:
		j.Kind, j.isTyped = Search, true
		j.Request, err = query.ParseTypedSearch(d, args)
	case kind == TypedAggregate:
		j.Kind, j.isTyped = Aggregate, true
		j.Request, err = query.ParseTypedAggregate(d, args)
	case kind == ListTags && len(args) == 1:
		if j.tagField = d.Field(string(args[0])); j.tagField == nil || j.tagField.Type != schema.Tag {
			err = fmt.Errorf("the index has no tag field '%s'", arguments.Shown(args[0]))
		}
	case kind != Summarize:
		err = errors.New("the command on an index is malformed")
	}
	return j, err
}

// Result is the result of a job. It aliases the parts that were merged.
type Result struct {
	// Total is the number of matches, or of the rows of an aggregation before its LIMIT.
	Total     int
	Documents []Document
	Rows      []Row
	Summary   index.Summary
	Tags      []string
	// Unloaded, if it is set, has the stored keys of a page that lacks content. The other fields are then empty; see Loading.Next.
	Unloaded [][]byte
	// TypedRows replaces Rows for TypedAggregate.
	TypedRows [][]aggregate.Field
}

var errMalformed = errors.New("a partition's part of the result is malformed")

// NeedsStatistics reports whether Run needs statistics, unless its partition is the only one.
func (j *Job) NeedsStatistics() bool { return j.Request != nil && j.Request.NeedsStatistics() }

// Statistics returns a partition's encoded statistics.
func (j *Job) Statistics(v *index.View) ([]byte, error) {
	s, err := v.Statistics(j.Request.Query)
	if err != nil {
		return nil, err
	}
	return encodeStatistics(s), nil
}

// MergeStatistics returns the encoded statistics of several partitions.
func (j *Job) MergeStatistics(parts [][]byte) ([]byte, error) {
	sum := index.NewStatistics(j.Definition, j.Request.Query)
	for _, part := range parts {
		s, err := j.decodeStatistics(part)
		if err != nil {
			return nil, err
		}
		sum.Add(s)
	}
	return encodeStatistics(sum), nil
}

func encodeStatistics(s *index.Statistics) []byte {
	w := wire.Writer{}
	for _, n := range slices.Concat([]int{s.Documents}, s.Lengths, s.Frequencies) {
		w.Int(n)
	}
	return w.Buf
}

func (j *Job) decodeStatistics(encoded []byte) (*index.Statistics, error) {
	r, s := wire.NewReader(encoded), index.NewStatistics(j.Definition, j.Request.Query)
	s.Documents = r.Int()
	for _, counts := range [][]int{s.Lengths, s.Frequencies} {
		for i := range counts {
			counts[i] = r.Int()
		}
	}
	if !r.IsDone() {
		return nil, errMalformed
	}
	return s, nil
}

// Run returns a partition's encoded part of the result. statistics is the result of MergeStatistics. It is empty if the job needs none, or
// the partition is the only one.
func (j *Job) Run(v *index.View, statistics []byte, l Loading) ([]byte, error) {
	w := wire.Writer{}
	switch j.Kind {
	case Summarize:
		s := v.Summary()
		w.Int(s.Documents)
		w.Int(s.Bytes)
		w.Int(s.Failures)
		w.Bytes(s.FailedKey)
		w.Bytes(s.Failure)
		return w.Buf, nil
	case ListTags:
		for tag := range v.Tags(j.tagField) {
			w.Bytes(tag)
			if err := v.Hold(cap(w.Buf)); err != nil {
				return nil, err
			}
		}
		return w.Buf, nil
	}
	r := &run{Job: j, Request: j.Request, view: v}
	if err := r.match(statistics); err != nil {
		return nil, err
	}
	if j.Kind == Aggregate && r.Nearest == nil {
		return r.aggregate()
	}
	return r.search(l)
}

// Merge returns the result from the parts of all partitions. An aggregation may hold up to maxBytes.
func (j *Job) Merge(parts [][]byte, maxBytes int64) (*Result, error) {
	switch j.Kind {
	case Summarize:
		return mergeSummaries(parts)
	case ListTags:
		return mergeTags(parts)
	case Aggregate:
		return j.mergeAggregation(parts, maxBytes)
	}
	return j.mergeSearch(parts)
}

func mergeSummaries(parts [][]byte) (*Result, error) {
	result := &Result{}
	for _, part := range parts {
		r := wire.NewReader(part)
		result.Summary.Add(index.Summary{
			Documents: r.Int(), Bytes: r.Int(), Failures: r.Int(), FailedKey: bytes.Clone(r.Bytes()), Failure: bytes.Clone(r.Bytes()),
		})
		if !r.IsDone() {
			return nil, errMalformed
		}
	}
	return result, nil
}

func mergeTags(parts [][]byte) (*Result, error) {
	tags := map[string]bool{}
	for _, part := range parts {
		r := wire.NewReader(part)
		for r.More() {
			tags[string(r.Bytes())] = true
		}
		if !r.IsDone() {
			return nil, errMalformed
		}
	}
	return &Result{Tags: slices.Sorted(maps.Keys(tags))}, nil
}
