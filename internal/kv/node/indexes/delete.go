package indexes

import (
	"fmt"
	"strconv"

	commands "github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node/indexapi"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/query"
)

// deletePage is the number of keys that are deleted together.
const deletePage = 1000

var (
	deleteSpec = commands.Commands.Lookup([]byte("unlink"))
	// firstKeys is the search for the next keys to delete.
	firstKeys = [][]byte{[]byte("*"), []byte("NOCONTENT"), []byte("LIMIT"), []byte("0"), []byte(strconv.Itoa(deletePage))}
)

// DeleteDocuments implements indexapi.Service. It ends with the first page that has all remaining keys.
func (s *Service) DeleteDocuments(caller *indexapi.Caller, name string) error {
	clock := s.config.Runtime.Clock
	for deadline := clock.Monotonic() + query.MaxTimeout.Nanoseconds(); clock.Monotonic() < deadline; {
		args, total := [][]byte{[]byte(deleteSpec.Name)}, 0
		err := s.Run(caller, execute.Search, name, firstKeys, func(a *indexapi.Answer) {
			total = a.Total
			for _, d := range a.Documents {
				args = append(args, s.config.Router.View().Keys.Databases.AppendStoredKey(nil, caller.Database, d.Key))
			}
		})
		if err == nil && total > 0 {
			_, err = s.config.write(command.NewCall(deleteSpec, args, 2))
		}
		if err != nil || total <= deletePage {
			return err
		}
	}
	return fmt.Errorf("%w before all keys were deleted: stop the clients that add keys, and repeat the command", errTimeout)
}
