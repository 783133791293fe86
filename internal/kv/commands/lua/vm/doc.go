// Package vm is the register machine that runs compiled Lua 5.1. It has no compiler and no libraries.
//
// Replicas of different versions, and replays of old logs, must agree on the result and the step count of every script. These things,
// which Lua leaves open, are therefore part of the log format:
//
//   - Each instruction is one step.
//   - A table is traversed in the order of its list indexes, and then in the order in which its other keys were first set.
//   - The registers that are in use at each instruction; see Stack. Measuring a script's memory costs a step for each.
//   - What a Meter charges, and what the methods of Table and Stack report about their memory and work.
//
// The instruction set and the first three rules are the same as in github.com/yuin/gopher-lua, on which releases up to 0.5.0 ran scripts.
package vm
