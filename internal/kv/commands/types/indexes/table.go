// Package indexes declares the FT commands, and has the internal commands that store the definitions of search indexes.
//
// No FT command runs from the log. The client's node answers it; see packages protocol/ft and node/indexes.
package indexes

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Group is the group of the FT commands.
const Group = "search"

const (
	format = formats.Documents

	reads   = command.ReadOnly | command.NoScript
	changes = command.Write | command.NoScript | command.NoMulti

	perMatch = "O(M) for M matches"
)

func spec(name string, arity int, flags command.Flags, docs command.Docs) *command.Spec {
	return &command.Spec{Name: name, Arity: arity, Format: format, Group: Group, Flags: flags, Docs: docs}
}

func dangerous(s *command.Spec) *command.Spec {
	s.Category = command.CategoryDangerous
	return s
}

const queryOptions = "[VERBATIM] [SCORER scorer] [TIMEOUT timeout] [PARAMS nargs name value [name value ...]] [DIALECT dialect]"

// Commands lists the FT commands. Since is a version of Redis's search module.
var Commands = []*command.Spec{
	spec("ft.create", -4, changes|command.DenyOOM, command.Docs{
		Syntax: "index [ON data-type] [PREFIX count prefix [prefix ...]] [SCORE score] [STOPWORDS count [word [word ...]]] " +
			"SCHEMA field [field ...]",
		Since:      "1.0.0",
		Summary:    "Creates an index of the hashes or JSON documents whose keys have given prefixes.",
		Difference: "Works in every database. Vectors are always searched exactly.",
	}),
	spec("ft.alter", -5, changes|command.DenyOOM, command.Docs{
		Syntax: "index SCHEMA ADD field [field ...]", Since: "1.0.0",
		Summary:    "Adds fields to an index.",
		Difference: "The index is built again, and queries wait for that.",
	}),
	dangerous(spec("ft.dropindex", -2, changes, command.Docs{
		Syntax: "index [DD]", Since: "2.0.0", Complexity: "O(1), or O(N) for N documents with DD",
		Summary: "Removes an index. With DD, it first deletes the indexed keys.",
	})),
	spec("ft.aliasadd", 3, changes, command.Docs{Syntax: "alias index", Since: "1.0.0", Summary: "Gives an index another name."}),
	spec("ft.aliasupdate", 3, changes, command.Docs{
		Syntax: "alias index", Since: "1.0.0", Summary: "Points a new or an existing alias at an index.",
	}),
	spec("ft.aliasdel", 2, changes, command.Docs{Syntax: "alias", Since: "1.0.0", Summary: "Removes an alias."}),
	spec("ft.aliaslist", 2, reads, command.Docs{
		Syntax: "index", Since: "8.10.0", Complexity: "O(N) for N aliases", Summary: "Lists the aliases of an index.",
	}),
	spec("ft.search", -3, reads, command.Docs{
		Syntax: "index query [NOCONTENT] [WITHSCORES] [NOSTOPWORDS] [INKEYS count key [key ...]] [INFIELDS count field [field ...]] " +
			"[RETURN count field [field ...]] [SLOP slop] [INORDER] [SORTBY field [ASC | DESC]] [LIMIT offset count] " + queryOptions,
		Since: "1.0.0", Complexity: perMatch,
		Summary:    "Returns the number of documents that match a query, and a page of them.",
		Difference: "The result is complete, or an error. Ties are broken by key.",
	}),
	spec("ft.aggregate", -3, reads, command.Docs{
		Syntax: "index query [step [step ...]] [ADDSCORES] [WITHCURSOR] " + queryOptions,
		Since:  "1.1.0", Complexity: perMatch,
		Summary: "Passes the documents that match a query through LOAD, APPLY, FILTER, GROUPBY, SORTBY and LIMIT steps.",
	}),
	{
		Name: "ft.cursor", Arity: -2, Format: format, Group: Group,
		Docs: command.Docs{Since: "1.1.0", Summary: "Uses the cursor of an aggregation."},
		Subcommands: []*command.Spec{
			spec("read", -4, reads, command.Docs{
				Syntax: "index cursor-id [COUNT count]", Since: "1.1.0", Complexity: "O(N) for N rows",
				Summary: "Returns the next rows of an aggregation.",
			}),
			spec("del", 4, reads, command.Docs{Syntax: "index cursor-id", Since: "1.1.0", Summary: "Frees a cursor."}),
		},
	},
	spec("ft.info", 2, reads, command.Docs{
		Syntax: "index", Since: "1.0.0",
		Summary:    "Describes an index, and counts its documents.",
		Difference: "Waits until the index is built. The statistics of Redis's internal structures are 0.",
	}),
	dangerous(spec("ft.tagvals", 3, reads, command.Docs{
		Syntax: "index field", Since: "1.0.0", Complexity: "O(N) for N tags",
		Summary: "Returns the distinct tags of a field.",
	})),
	spec("ft._list", 1, reads, command.Docs{
		Since: "2.0.0", Complexity: "O(N) for N indexes", Summary: "Lists the indexes of the selected database.",
		Difference: "It is not in @admin, and lists only the indexes that the user may search.",
	}),
	{
		Name: "ft.config", Arity: -2, Format: format, Group: Group,
		Docs: command.Docs{Since: "1.0.0", Summary: "Shows the settings of searches."},
		Subcommands: []*command.Spec{
			spec("get", 3, command.NoScript, command.Docs{
				Syntax: "option", Since: "1.0.0", Summary: "Returns the limits and defaults of searches whose names match a pattern.",
				Difference: "It is not in @admin.",
			}),
		},
	},
}
