// Package command defines what a command is: its Spec, a Call of it, and its Reply. The commands
// themselves are implemented per data type under ../types, and package catalog collects them into one table.
//
// The server resolves a request (Table.Resolve) and creates a Call. The node maps the call to partitions (package routing).
// The leader of a partition encodes writes into batches (batch.AppendCommand) and appends them to the log, and every replica
// applies them (batch.Decode, Table.Apply). Reads bypass the log.
//
// # Adding a command
//
//   - Add a Spec to the table of its type, such as types/strings/table.go, with its name, arguments,
//     flags, keys, and a summary in your own words. Format determines which versions support it.
//   - Write its Run function in the same package. Run gets the value through a Context accessor such as
//     String, which replies WRONGTYPE itself, and writes its result to the Reply.
//   - A write must be deterministic: the same store, Context.Now and arguments must yield the same store
//     and reply on every replica. It must not depend on the clock, map iteration order, random numbers
//     other than Context.Random, or floating-point arithmetic that differs between CPUs. Read-only
//     commands are exempt.
//   - If a write can produce a value longer than its arguments, set Length, so that a node that is out of
//     memory can reject it in advance.
//
// Semantics and error messages follow Redis 7.2. Deviations are recorded in Spec.Difference, from which
// docs/use/commands.md is generated.
//
// To add a data type, see package valuetype.
package command
