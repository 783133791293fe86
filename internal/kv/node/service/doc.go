// Package service defines what the components of a node have in common. A service owns the state of one feature and
// never sees the node. It gets a Runtime for time and goroutines, declares small interfaces for whatever else it needs,
// and learns of events through the Service interface.
//
// Services are written with callbacks instead of blocking goroutines, and take all time from the Runtime, so that a
// deterministic simulation can run many nodes on one goroutine.
package service
