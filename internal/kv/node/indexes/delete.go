package indexes

import (
	"math"

	commands "github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
)

var (
	deleteSpec = commands.Commands.Lookup([]byte("unlink"))
	// firstKeys is the search for the next keys to delete.
	firstKeys = [][]byte{[]byte("*"), []byte("NOCONTENT"), []byte("LIMIT"), []byte("0"), []byte("1000")}
)

// DeleteDocuments deletes the keys in an index, a page at a time. So that writers cannot keep it going, it ends after as many as the
// index had at first.
func (s *Service) DeleteDocuments(caller *Caller, name string) error {
	for left := math.MaxInt; left > 0; {
		args := [][]byte{[]byte(deleteSpec.Name)}
		err := s.Run(caller, execute.Search, name, firstKeys, func(a *Answer) {
			left = min(left, a.Total) - len(a.Documents)
			for _, d := range a.Documents {
				args = append(args, s.config.Router.View().Keys.Databases.AppendStoredKey(nil, caller.Database, d.Key))
			}
		})
		if err == nil && len(args) > 1 {
			_, err = s.config.write(command.NewCall(deleteSpec, args, 2))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
