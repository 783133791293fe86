// Package redisdiff holds what the differential tests against Redis share: a strict reader of replies, calls generated from the
// command table, and the list of intended differences, which the manual shows.
package redisdiff
