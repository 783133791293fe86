// Package operations implements the internal commands behind the HTTP and gRPC APIs and those that nodes send to each
// other. Each command has functions that encode its arguments and decode its reply.
package operations

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Commands lists the commands of this package. They are not available to Redis clients.
var Commands = []*command.Spec{
	readSpec, writeSpec, deleteSpec, writeOnceSpec, deleteOnceSpec, scanSpec, changesSpec, keyspaceSpec, getUsersSpec, setUsersSpec,
	getElementsSpec, changeElementsSpec, deleteElementsSpec, setSettingSpec, getSettingsSpec, readDocumentSpec,
}

var (
	// RINGKV.READ key [key ...]
	readSpec = &command.Spec{
		Name: "ringkv.read", Arity: -2,
		Flags: command.ReadOnly | command.Internal, Scope: command.Keys, KeySpecs: command.AllKeys(1, command.KeyRO), Merge: command.MergeByKey,
		Run: read,
	}
	// RINGKV.READ.DOCUMENT key
	readDocumentSpec = &command.Spec{
		Name: "ringkv.read.document", Arity: 2, Format: formats.Documents,
		Flags: command.ReadOnly | command.Internal, Scope: command.Key, KeySpecs: command.OneKey(command.KeyRO),
		Run: readDocument,
	}
	// RINGKV.WRITE mode key operation value [key operation value ...]
	writeSpec = newWriteSpec(command.Spec{Name: "ringkv.write", Flags: command.DenyOOM, Run: write}, 2)
	// RINGKV.DELETE is RINGKV.WRITE for operations that need no memory.
	deleteSpec = newWriteSpec(command.Spec{Name: "ringkv.delete", Run: write}, 2)
	// RINGKV.WRITEONCE mode id fingerprint key operation value [key operation value ...]
	writeOnceSpec = newWriteSpec(command.Spec{Name: "ringkv.writeonce", Flags: command.DenyOOM, Run: writeOnce}, 4)
	// RINGKV.DELETEONCE is RINGKV.WRITEONCE for operations that need no memory except for their stored reply, which is
	// bounded.
	deleteOnceSpec = newWriteSpec(command.Spec{Name: "ringkv.deleteonce", Run: writeOnce}, 4)
	// RINGKV.ELEMENTS.GET key query [name ...]
	getElementsSpec = &command.Spec{
		Name: "ringkv.elements.get", Arity: -3, Format: formats.Collections,
		Flags: command.ReadOnly | command.Internal, Scope: command.Key, KeySpecs: command.OneKey(command.KeyRO),
		Run: getElements,
	}
	// RINGKV.ELEMENTS.CHANGE key change elements [id fingerprint]
	changeElementsSpec = &command.Spec{
		Name: "ringkv.elements.change", Arity: -4, Format: formats.Collections,
		Flags: command.Write | command.DenyOOM | command.Internal, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      changeElements,
	}
	// RINGKV.ELEMENTS.DELETE is RINGKV.ELEMENTS.CHANGE for changes that need no memory.
	deleteElementsSpec = &command.Spec{
		Name: "ringkv.elements.delete", Arity: -4, Format: formats.Collections, OptionFormat: elementsFormat,
		Flags: command.Write | command.Internal, Scope: command.Key,
		KeySpecs: command.OneKey(command.KeyRW | command.KeyUpdate),
		Run:      changeElements,
	}
	// RINGKV.SCAN cursor prefix count bytes
	scanSpec = &command.Spec{
		Name: "ringkv.scan", Arity: 5,
		Flags: command.ReadOnly | command.Internal, Scope: command.OnePartition,
		Run:         scan,
		LayoutHooks: command.LayoutHooks{ForLayout: scanForLayout, NeedsLayout: func(args [][]byte) bool { return ring.Database(args[2]) == 0 }},
	}
	// RINGKV.CHANGES cursor revision wait kind filter bytes
	changesSpec = &command.Spec{
		Name: "ringkv.changes", Arity: 7,
		Flags: command.ReadOnly | command.Internal, Scope: command.OnePartition,
		Run: runChanges, TargetsPartition: true,
		LayoutHooks: command.LayoutHooks{NeedsLayout: startsWatch},
		BlockingHooks: command.BlockingHooks{
			Wait:     changesWait,
			LongPoll: &command.LongPoll{WaitArg: 3, Continue: continueChanges, Interest: changesFilter, SkipTo: skipTo},
		},
	}
	// RINGKV.KEYSPACE reports how many keys a partition has, and how many of them have a TTL.
	keyspaceSpec = &command.Spec{
		Name: "ringkv.keyspace", Arity: 1,
		Flags: command.ReadOnly | command.Internal, Scope: command.Partitions, Merge: command.MergeConcat,
		Run: countKeys,
	}
	// RINGKV.USERS.GET cursor revision
	getUsersSpec = &command.Spec{
		Name: "ringkv.users.get", Arity: 3, Format: formats.Users,
		Flags: command.ReadOnly | command.Internal | command.Stale, Scope: command.OnePartition,
		Run:           getUsers,
		BlockingHooks: command.BlockingHooks{Wait: noWait},
	}
	// RINGKV.USERS.SET cursor before revision document
	setUsersSpec = &command.Spec{
		Name: "ringkv.users.set", Arity: 5, Format: formats.Users,
		Flags: command.Write | command.Internal, Scope: command.OnePartition,
		Run: setUsers,
	}
)

// newWriteSpec completes the spec of a command that takes operations. begin is the index of the first key.
func newWriteSpec(s command.Spec, begin int) *command.Spec {
	s.Arity = -(begin + 3)
	s.Flags |= command.Write | command.Internal | command.Nestable
	s.Scope, s.Merge = command.Keys, command.MergeByKey
	s.KeysInterdependent, s.Phases = isAtomic, writePhases
	s.KeySpecs = []command.KeySpec{{Begin: begin, Last: -1, Step: 3, Flags: command.KeyRW | command.KeyUpdate}}
	return &s
}
