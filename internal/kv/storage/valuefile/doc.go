// Package valuefile manages the files that hold the cold values of a node.
//
// A file is a sequence of values without any framing, and no byte of it is written twice. The memory of a store has a Ref for
// each value, with its position and its checksum. A value is therefore verified against what was written, so damage, truncation and a
// file from another volume are all detected.
//
// A file exists for as long as a Holder names it. Stores, open snapshots, the snapshots on disk and writers each have a Holder.
package valuefile
