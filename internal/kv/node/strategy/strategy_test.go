package strategy

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// A fact adds something to Facts.
type fact func(*Facts)

func learned(l Lesson) fact { return func(f *Facts) { f.Learned |= l } }
func shape(s twophase.Shape) fact {
	return func(f *Facts) { f.Spans, f.Analyzed, f.Shape = true, true, s }
}

var (
	// The calls.
	get      fact = func(*Facts) {}
	set      fact = func(f *Facts) { f.Writes, f.Grows = true, true }
	mget     fact = func(f *Facts) { f.Atomic = true }
	del      fact = func(f *Facts) { f.Atomic, f.Writes = true, true }
	msetex   fact = func(f *Facts) { f.Atomic, f.Writes, f.Grows = true, true, true }
	blpop    fact = func(f *Facts) { f.Writes, f.Blocks = true, true }
	groupGet fact = func(f *Facts) { f.Writes, f.ChecksAllKeys = true, true }
	keys     fact = func(f *Facts) { f.VisitsPartitions, f.Lists = true, true }
	swapdb   fact = func(f *Facts) { f.VisitsPartitions, f.Writes, f.Swaps = true, true, true }
	script   fact = func(f *Facts) { f.Writes, f.Grows, f.Discovers, f.Opaque = true, true, true, true }

	// Their circumstances.
	cluster   fact = func(f *Facts) { f.Cluster = true }
	pipeline  fact = func(f *Facts) { f.Pipeline = true }
	spans     fact = func(f *Facts) { f.Spans = true }
	busyLane  fact = func(f *Facts) { f.LaneIsBusy = true }
	contended fact = func(f *Facts) { f.Reads = MaxReads }

	divides         = shape(twophase.Shape{})
	shares     fact = func(f *Facts) { f.Spans, f.Analyzed, f.CanShare = true, true, true }
	combines        = shape(twophase.Shape{Combines: true})
	correlates      = shape(twophase.Shape{Correlates: true})
	locksAll        = shape(twophase.Shape{LocksPartitions: true})
)

func TestChoose(t *testing.T) {
	type given = []fact
	for name, test := range map[string]struct {
		given
		want Strategy
	}{
		"GET":                            {given{get}, Direct},
		"SET":                            {given{set}, Direct},
		"BLPOP":                          {given{blpop}, Block},
		"BLPOP that is being served":     {given{blpop, spans}, Analyze},
		"KEYS":                           {given{keys, spans}, Listing},
		"KEYS without atomicity":         {given{keys}, Direct},
		"KEYS on the cluster port":       {given{keys, cluster}, LedPartitions},
		"SWAPDB":                         {given{swapdb}, Swap},
		"SWAPDB in MULTI":                {given{swapdb, spans}, Swap},
		"script":                         {given{script}, Tentative},
		"script on the cluster port":     {given{script, cluster}, Direct},
		"script in two partitions":       {given{script, spans}, Workspace},
		"script that flushes":            {given{script, spans, learned(UsesAllKeys)}, Exclusive},
		"script without memory":          {given{script, spans, learned(NoWorkspace | NoPermit | NoMemory)}, Workspace},
		"RENAME":                         {given{set, combines}, Workspace},
		"RENAME without memory":          {given{set, combines, learned(NoWorkspace)}, Workspace},
		"RENAME that is unsupported":     {given{set, combines, learned(Unsupported)}, Refuse},
		"MSET":                           {given{set, spans}, Analyze},
		"MSET, analyzed":                 {given{set, divides}, Plan},
		"MSET behind others":             {given{set, divides, busyLane}, Workspace},
		"MSET after a conflict":          {given{set, divides, learned(Conflict)}, Workspace},
		"MSET without a permit":          {given{set, divides, learned(Conflict | NoPermit)}, Workspace},
		"MSET too large for a workspace": {given{set, divides, busyLane, learned(NoWorkspace)}, OrderedPlan},
		"MSET too large to commit":       {given{set, divides, learned(NoCommit)}, Plan},
		"gRPC batch after a conflict":    {given{set, divides, learned(Conflict | Unsupported)}, OrderedPlan},
		"FLUSHALL":                       {given{set, locksAll, busyLane}, WaitingPlan},
		"FLUSHALL after a conflict":      {given{set, locksAll, learned(Conflict)}, OrderedPlan},
		"XREADGROUP":                     {given{groupGet, correlates}, Workspace},
		"XREADGROUP without memory":      {given{groupGet, correlates, learned(NoWorkspace)}, OrderedPlan},
		"XREADGROUP in MULTI, no memory": {given{set, correlates, learned(NoWorkspace)}, Workspace},
		"reads in MULTI":                 {given{get, divides}, Read},
		"reads in MULTI behind others":   {given{get, divides, busyLane}, Workspace},
		"MGET":                           {given{mget, divides, busyLane}, Read},
		"MSET in an epoch":               {given{set, shares}, Epoch},
		"MSET on the keys of scripts":    {given{set, shares, busyLane}, Workspace},
		"MULTI that reads large values":  {given{set, shares, learned(Unshared)}, Plan},
		"pipeline in an epoch":           {given{set, pipeline, shares, busyLane}, Epoch},
		"pipeline on locked keys":        {given{set, pipeline, shares, learned(Unshared | Conflict)}, Stages},
		"MGET of few keys":               {given{mget, shares}, Read},
		"MGET of few hot keys":           {given{mget, shares, contended}, Epoch},
		"MGET of hot keys":               {given{mget, divides, contended}, Workspace},
		"MGET of large hot keys":         {given{mget, divides, contended, learned(NoWorkspace)}, OrderedPlan},
		"MGET of many keys":              {given{mget, locksAll}, WaitingPlan},
		"XREAD":                          {given{mget, correlates}, Read},
		"XREAD of long streams":          {given{mget, correlates, learned(LongReply)}, Workspace},
		"XREAD without any memory":       {given{mget, correlates, learned(LongReply | NoWorkspace)}, Read},
		"DEL":                            {given{del, divides}, Plan},
		"DEL without a permit":           {given{del, divides, learned(Conflict | NoPermit)}, OrderedPlan},
		"DEL on a full node":             {given{del, divides, learned(NoMemory)}, Separately},
		"DEL on a full volume":           {given{del, spans, learned(NoDisk)}, Separately},
		"MSETEX on a full node":          {given{msetex, divides, learned(NoMemory | NoDisk)}, Plan},
		"MSETEX too large to commit":     {given{msetex, divides, learned(NoCommit)}, Separately},
		"MSETEX of many keys, no disk":   {given{msetex, locksAll, learned(NoDisk)}, Separately},
		"pipeline":                       {given{set, pipeline, divides, busyLane}, Plan},
		"pipeline after a conflict":      {given{set, pipeline, divides, learned(Conflict)}, Stages},
		"pipeline with RENAME":           {given{set, pipeline, combines}, Stages},
		"pipeline with XREADGROUP":       {given{set, pipeline, correlates}, Stages},
		"pipeline of reads":              {given{get, pipeline, divides}, Read},
		"pipeline of reads of hot keys":  {given{get, pipeline, divides, contended}, Stages},
	} {
		f := Facts{}
		for _, add := range test.given {
			add(&f)
		}
		require.Equal(t, test.want, Choose(&f), name)
	}
}

// TestRules checks every combination of the facts that a coordinator can have.
func TestRules(t *testing.T) {
	f := Facts{Spans: true}
	flags := []*bool{
		&f.Writes, &f.Grows, &f.Atomic, &f.ChecksAllKeys, &f.Pipeline, &f.Opaque, &f.Analyzed, &f.Combines, &f.Correlates,
		&f.LocksPartitions, &f.LaneIsBusy, &f.CanShare,
	}
	for bits := range 1 << (len(flags) + 1) {
		for i, flag := range flags {
			*flag = bits>>(i+1)&1 != 0
		}
		f.Reads = MaxReads * (bits & 1)
		for f.Learned = 0; f.Learned < 2*NoDisk; f.Learned++ {
			if broken := brokenRule(&f, Choose(&f)); broken != "" {
				t.Fatalf("%s: strategy %d for %+v", broken, Choose(&f), f)
			}
		}
	}
}

func brokenRule(f *Facts, s Strategy) string {
	inWorkspace := s == Workspace || s == Exclusive
	isRead := s == Read
	isPlan := isRead || s == Plan || s == WaitingPlan || s == OrderedPlan
	switch {
	case s <= Tentative:
		return "a transaction must not return to the router unchanged"
	case s == Analyze && f.Analyzed:
		return "an analysis must lead to a decision"
	case isPlan && (!f.Analyzed || f.Combines):
		return "there is no plan to run"
	case isRead && (f.Writes || f.LocksPartitions || f.IsContended()):
		return "the versions of keys cannot validate the call"
	case s == Epoch && (!f.Analyzed || !f.CanShare || f.Knows(Unshared)):
		return "an epoch cannot run the call"
	case inWorkspace && f.Knows(Unsupported):
		return "the workspace would stop again"
	case s == Separately && !f.Atomic:
		return "only a call that is atomic on request may be split"
	case f.Pipeline && !f.Opaque && (inWorkspace || s == WaitingPlan):
		return "a pipeline must not wait"
	}
	return ""
}
