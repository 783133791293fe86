// Package users replicates the user list to every node. Package access defines users and evaluates their permissions.
//
// The list is a document stored in partition 0 alongside its keys. Every node applies the newest version that it has
// received and saves it to its volume, so that it can authenticate clients after a restart without reaching any peer:
//
//	Service.Change ── SET ──> partition 0 ──> its leader ── Service.broadcast ──> every connected node
//	     │                                        │   <────── applied revision ───────┘
//	     └────── GET: answered once all connected nodes have confirmed (Service.RejectIfLagging)
//
// Once a change is acknowledged, no connected node uses the old list. A disconnected node receives the new list when it
// reconnects. Until then it uses the old one for whatever it can still serve.
package users
