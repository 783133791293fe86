// Package scripts implements the commands that run Lua and that manage scripts and function libraries.
//
// The server translates EVAL, EVALSHA, FCALL and their variants into one internal command (see Command). That command
// is a single log entry, and each replica runs the script when it applies the entry, using the entry's timestamp and
// random seed. Read-only scripts run on the leader and bypass the log.
//
// A script's commands execute in the partition where the script runs. It can therefore use keys not declared in KEYS if
// they are in that partition, which is always the case in databases other than 0.
//
// A script that fails keeps its earlier writes, as in Redis. A script that is stopped for exceeding the step or memory
// limit is rolled back.
//
// Each command names its Lua dialect, so old log entries replay as they originally ran; see suffixFormats.
//
// # Script storage
//
// SCRIPT LOAD stores a script in every partition. EVAL caches it in the partition where it ran, which evicts the oldest
// scripts. The log thus carries a script's source once and only its digest afterwards. The server also caches the
// sources it has seen, so that EVALSHA after EVAL works for keys in any partition.
//
// Libraries are stored in every partition. The partition that owns slot 0 validates and numbers each change, and the
// others copy its state.
package scripts
