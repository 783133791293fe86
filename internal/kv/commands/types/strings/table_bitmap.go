package strings

import "github.com/ringkv/ringkv/internal/kv/commands/command"

var bitmapCommands = []*command.Spec{
	{
		Name: "setbit", Arity: 4, Group: "bitmap",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyAccess | command.KeyUpdate),
		Run:      setBit, Length: setBitLength,
		Docs: command.Docs{
			Syntax: "key offset value",
			Since:  "2.2.0", Complexity: "O(N) for a resulting value of N bytes",
			Summary:    "Sets one bit to 0 or 1 and returns its previous value. A missing key starts as all zeros.",
			Difference: maxLengthNote,
		},
	},
	{
		Name: "getbit", Arity: 3, Group: "bitmap",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      getBit,
		Docs: command.Docs{
			Syntax:     "key offset",
			Since:      "2.2.0",
			Summary:    "Returns one bit of a value. Bits past the end are 0.",
			Difference: "Offsets are limited to 64 MiB, like values.",
		},
	},
	{
		Name: "bitcount", Arity: -2, Group: "bitmap",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      bitCount,
		Docs: command.Docs{
			Syntax: "key [start end [BYTE | BIT]]",
			Since:  "2.6.0", Complexity: "O(N) for N bytes counted",
			Summary: "Counts the bits set to 1 in a value or in a range of it.",
		},
	},
	{
		Name: "bitpos", Arity: -3, Group: "bitmap",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      bitPos,
		Docs: command.Docs{
			Syntax: "key bit [start [end [BYTE | BIT]]]",
			Since:  "2.8.7", Complexity: "O(N) for N bytes scanned",
			Summary: "Returns the offset of the first 0 or 1 bit, or -1 if there is none.",
		},
	},
	{
		Name: "bitop", Arity: -4, Group: "bitmap",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: []command.KeySpec{
			{Flags: command.KeyOW | command.KeyUpdate, Begin: 2, Step: 1}, {Flags: command.KeyRO | command.KeyAccess, Begin: 3, Last: -1, Step: 1},
		},
		Run: bitOp, OptionFormat: bitOpFormat, Length: bitOpLength,
		Cost: bitOpCost,
		Docs: command.Docs{
			Syntax: "<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]",
			Since:  "2.6.0", Complexity: "O(N*K) for K keys whose longest value has N bytes",
			Summary: "Combines values bit by bit and stores the result in a destination key. DIFF keeps the bits that only the first source " +
				"has, DIFF1 those that only the others have, ANDOR those that it shares with another, and ONE those in exactly one source.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "bitfield", Arity: -2, Group: "bitmap",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: bitfieldKeySpecs,
		Run:      bitfield, Length: bitfieldLength,
		Docs: command.Docs{
			Syntax: "key [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value | INCRBY encoding offset increment> " +
				"[GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value | INCRBY encoding offset increment> ...]]",
			Since: "3.2.0", Complexity: "O(1) for each subcommand, plus O(N) for a resulting value of N bytes",
			Summary:    "Reads, sets and increments integers of any width (up to 64 bits) inside a value.",
			Difference: maxLengthNote,
		},
	},
	{
		Name: "bitfield_ro", Arity: -2, Group: "bitmap",
		Flags: command.ReadOnly | command.Fast, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      bitfieldRO,
		Docs: command.Docs{
			Syntax: "key [GET encoding offset [GET encoding offset ...]]",
			Since:  "6.0.0", Complexity: "O(1) for each subcommand",
			Summary: "BITFIELD with GET only, so that replicas can serve it.",
		},
	},
}

// bitfieldKeySpecs treats BITFIELD as read-only if all its operations are well-formed GETs.
var bitfieldKeySpecs = []command.KeySpec{{
	Flags: command.KeyRW | command.KeyAccess | command.KeyUpdate | command.KeyVariableFlags, Begin: 1, Step: 1,
	Notes: "This command allows both access and modification of the key",
	FlagsFor: func(args [][]byte) command.KeyFlags {
		for i := 2; i < len(args); {
			switch {
			case command.Is(args[i], "GET") && i+2 < len(args):
				i += 3
			case command.Is(args[i], "OVERFLOW") && i+1 < len(args):
				i += 2
			default:
				return command.KeyRW | command.KeyAccess | command.KeyUpdate
			}
		}
		return command.KeyRO | command.KeyAccess
	},
}}
