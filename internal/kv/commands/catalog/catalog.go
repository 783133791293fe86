// Package catalog collects all command families into one table. It also defines the specs of the connection, server and
// cluster commands, which the server answers itself.
//
// To add a family, list its Commands below.
package catalog

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/legacy"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/commands/types/bloomfilters"
	"github.com/ringkv/ringkv/internal/kv/commands/types/documents"
	"github.com/ringkv/ringkv/internal/kv/commands/types/geo"
	"github.com/ringkv/ringkv/internal/kv/commands/types/hashes"
	"github.com/ringkv/ringkv/internal/kv/commands/types/hyperloglog"
	"github.com/ringkv/ringkv/internal/kv/commands/types/indexes"
	"github.com/ringkv/ringkv/internal/kv/commands/types/keys"
	"github.com/ringkv/ringkv/internal/kv/commands/types/lists"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/commands/types/sets"
	"github.com/ringkv/ringkv/internal/kv/commands/types/sortedsets"
	"github.com/ringkv/ringkv/internal/kv/commands/types/sorting"
	"github.com/ringkv/ringkv/internal/kv/commands/types/streams"
	"github.com/ringkv/ringkv/internal/kv/commands/types/strings"
	"github.com/ringkv/ringkv/internal/kv/commands/types/waiting"
)

// Commands is the table of all commands in this version.
var Commands = command.NewTable(
	strings.Commands, hashes.Commands, lists.Commands, sets.Commands, sortedsets.Commands, sorting.Commands, waiting.Commands, keys.Commands,
	hyperloglog.Commands, geo.Commands, documents.Commands, indexes.Commands, bloomfilters.Commands, streams.Commands, scripts.Commands,
	connectionCommands, transactionCommands, pubsubCommands, serverCommands, clusterCommands, sentinelCommands, foreignCommands,
	command.TransactionCommands, command.DatabaseCommands, twophase.Commands, command.SplitCommands, command.BlockingCommands,
	operations.Commands, scripts.Internal, keys.SwapCommands, standbysteps.Commands, command.RecoveryCommands, indexes.Internal,
	legacy.Commands,
	documents.Internal,
)

// connectionFlags holds the flags of commands that need neither data nor a password.
const connectionFlags = command.Loading | command.Stale | command.Fast | command.NoScript | command.AllowBusy

// adminFlags holds the flags of most commands that inspect or configure the server.
const adminFlags = command.Admin | command.NoScript | command.Loading | command.Stale
