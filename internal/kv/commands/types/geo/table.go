// Package geo implements the geospatial commands. A geospatial index is a sorted set whose scores encode positions, so
// all sorted set commands work on it.
package geo

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// format is the first batch format that supports these commands.
	format = formats.Collections

	shapeSyntax = "<FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | " +
		"BYBOX width height <M | KM | FT | MI>> "
	optionsSyntax    = "[WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]"
	searchComplexity = "O(N+log(M)) for N members near the search area and M in total"
)

// Commands lists the geospatial commands.
var Commands = []*command.Spec{
	{
		Name: "geoadd", Arity: -5, Format: format, Group: "geo",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      add,
		Docs: command.Docs{
			Syntax: "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
			Since:  "3.2.0", Complexity: "O(log(N)) for each member",
			Summary: "Adds members with their coordinates to a geospatial index. Returns the number of new members.",
		},
	},
	{
		Name: "geopos", Arity: -2, Format: format, Group: "geo",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      positions,
		Docs: command.Docs{
			Syntax: "key [member [member ...]]",
			Since:  "3.2.0", Complexity: "O(log(N)) for each member",
			Summary: "Returns the longitude and latitude of members, with null for each missing member.",
		},
	},
	{
		Name: "geohash", Arity: -2, Format: format, Group: "geo",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      hashes,
		Docs: command.Docs{
			Syntax: "key [member [member ...]]",
			Since:  "3.2.0", Complexity: "O(log(N)) for each member",
			Summary: "Returns the positions of members as standard geohash strings.",
		},
	},
	{
		Name: "geodist", Arity: -4, Format: format, Group: "geo",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      distanceBetween,
		Docs: command.Docs{
			Syntax: "key member1 member2 [M | KM | FT | MI]",
			Since:  "3.2.0", Complexity: "O(log(N))",
			Summary: "Returns the great-circle distance between two members.",
		},
	},
	{
		Name: "geosearch", Arity: -7, Format: format, Group: "geo",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      geoSearch,
		Docs: command.Docs{
			Syntax: "key " + shapeSyntax + "[ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
			Since:  "6.2.0", Complexity: searchComplexity,
			Summary: "Finds the members within a circle or rectangle centered on a coordinate or a member.",
		},
	},
	{
		Name: "geosearchstore", Arity: -8, Format: format, Group: "geo",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: command.SourceAndDestination(command.KeyOW|command.KeyUpdate, command.KeyRO|command.KeyAccess),
		Run:      geoSearchStore, Length: storeLength,
		Cost: costOf(search.searchAndStore),
		Docs: command.Docs{
			Syntax: "destination source " + shapeSyntax + "[ASC | DESC] [COUNT count [ANY]] [STOREDIST]",
			Since:  "6.2.0", Complexity: searchComplexity,
			Summary:    "Stores the result of GEOSEARCH in a destination key and returns its size.",
			Difference: command.AcrossSlots,
		},
	},
	{
		Name: "georadius", Arity: -6, Format: format, Group: "geo",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: keyAndStore(6),
		Run:      geoRadius(true), Length: radiusLength,
		Cost: costOf(search.aroundPoint),
		Docs: command.Docs{
			Syntax: "key longitude latitude radius <M | KM | FT | MI> " + optionsSyntax + " [STORE key | STOREDIST key]",
			Since:  "3.2.0", Complexity: searchComplexity,
			Deprecated: command.Deprecation{Since: "6.2.0", Instead: "GEOSEARCH and GEOSEARCHSTORE with BYRADIUS"},
			Summary:    "Finds the members within a radius of a coordinate.",
		},
	},
	{
		Name: "georadius_ro", Arity: -6, Format: format, Group: "geo",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      geoRadius(false),
		Docs: command.Docs{
			Syntax: "key longitude latitude radius <M | KM | FT | MI> " + optionsSyntax,
			Since:  "3.2.10", Complexity: searchComplexity,
			Deprecated: command.Deprecation{Since: "6.2.0", Instead: "GEOSEARCH with BYRADIUS"},
			Summary:    "GEORADIUS without STORE and STOREDIST.",
		},
	},
	{
		Name: "georadiusbymember", Arity: -5, Format: format, Group: "geo",
		Flags: command.Write | command.DenyOOM, Scope: command.Key,
		KeySpecs: keyAndStore(5),
		Run:      geoRadiusByMember(true), Length: radiusLength,
		Cost: costOf(search.aroundMember),
		Docs: command.Docs{
			Syntax: "key member radius <M | KM | FT | MI> " + optionsSyntax + " [STORE key | STOREDIST key]",
			Since:  "3.2.0", Complexity: searchComplexity,
			Deprecated: command.Deprecation{Since: "6.2.0", Instead: "GEOSEARCH and GEOSEARCHSTORE with BYRADIUS and FROMMEMBER"},
			Summary:    "Finds the members within a radius of another member.",
		},
	},
	{
		Name: "georadiusbymember_ro", Arity: -5, Format: format, Group: "geo",
		Flags: command.ReadOnly, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRO | command.KeyAccess),
		Run:      geoRadiusByMember(false),
		Docs: command.Docs{
			Syntax: "key member radius <M | KM | FT | MI> " + optionsSyntax,
			Since:  "3.2.10", Complexity: searchComplexity,
			Deprecated: command.Deprecation{Since: "6.2.0", Instead: "GEOSEARCH with BYRADIUS and FROMMEMBER"},
			Summary:    "GEORADIUSBYMEMBER without STORE and STOREDIST.",
		},
	},
}

// keyAndStore returns the key specs of the GEORADIUS variants, whose options start at argument begin.
func keyAndStore(begin int) []command.KeySpec {
	skip := map[string]int{"COUNT": 1}
	return []command.KeySpec{
		{Flags: command.KeyRO | command.KeyAccess, Begin: 1, Step: 1},
		{Flags: command.KeyOW | command.KeyUpdate, Begin: begin, Step: 1, After: "STORE", Skip: skip, Advertised: true},
		{Flags: command.KeyOW | command.KeyUpdate, Begin: begin, Step: 1, After: "STOREDIST", Skip: skip, Advertised: true},
	}
}

// storeLength bounds the size of the stored result by the size of the source.

func storeLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	return args[1], lengthOf(st, args[2])
}

func radiusLength(st *store.Store, args [][]byte) (key []byte, length int64) {
	for i := range args {
		if i > 0 && (command.Is(args[i-1], "STORE") || command.Is(args[i-1], "STOREDIST")) {
			return args[i], lengthOf(st, args[1])
		}
	}
	return args[1], 0
}

func lengthOf(st *store.Store, key []byte) int64 {
	it, _ := st.Get(key)
	if it.Kind != store.SortedSet {
		return 0
	}
	set := keyspace.OpenSortedSet(st, key, it)
	return set.Bytes()
}
