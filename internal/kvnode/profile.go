package kvnode

import (
	"net/http"
	"net/http/pprof"
	"runtime"
)

// Sampling rates: one in mutexFraction lock contentions, and one blocking event per blockNanoseconds spent blocked.
const (
	mutexFraction    = 100
	blockNanoseconds = 100_000
)

// profileHandler serves the profiles of package net/http/pprof under /debug/pprof/.
func profileHandler() http.Handler {
	runtime.SetMutexProfileFraction(mutexFraction)
	runtime.SetBlockProfileRate(blockNanoseconds)
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}
