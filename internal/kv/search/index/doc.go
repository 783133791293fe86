// Package index keeps one index of one replica's store, and finds the documents that match a query.
//
// An index is derived from the store: by a scan at first, and then from its feed of changes. It is in no log or snapshot.
//
// # Segments
//
//	Apply ──> buffer ──seal──> segment ──merge──> larger segment
//
// A segment is immutable and has no pointers. It numbers its documents in the order of their keys, and has a column for each field:
//
//	terms      the distinct values, sorted
//	values     for each document, the numbers of its terms, in their order
//	postings   for each term, the numbers of its documents, ascending
//
// Every type of field is such a column; see entry.go for its terms. A range of numbers or a prefix is thus a run of terms and one run of
// postings, a sort compares the numbers of terms, and a phrase is found in the values of a document.
//
// A write marks the key's old document as deleted and buffers the new one, so it needs no old value. If no indexed field has changed,
// it does neither. Step merges segments in the background, which drops the deleted documents.
//
// A document with long fields goes to a backlog instead of the buffer. Step or the next query seals it, without any lock.
//
// # Queries
//
// A View has the segments of one instant, so a query runs without any lock. It reads the values that it returns from the store. If one
// of them has changed since that instant, the query runs again on a frozen copy of the store. Either way, it sees one state.
package index
