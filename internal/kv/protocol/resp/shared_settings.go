package resp

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/notify"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/settings"
)

// Shared settings are stored in every partition. This node's replicas may lag behind a CONFIG SET that has been acknowledged,
// so CONFIG GET reads them from a leader, and CONFIG SET never concludes from the local value that there is nothing to do.

// settingsReadTimeout bounds that read. After it CONFIG GET shows the local values, so that it also works without a quorum.
const settingsReadTimeout = time.Second

func isShared(o Setting) bool {
	return isPackingSetting(o.Name) || o.Name == notify.Setting || choiceNamed(o.Name) != nil || isEvictionSetting(o.Name)
}

// canReadShared reports whether some of the settings are shared, and can be read from a leader.
func (s *Server) canReadShared(found []Setting) bool {
	return slices.ContainsFunc(found, isShared) && s.canShare()
}

// canShare reports whether the node serves the commands that read and set shared settings.
func (s *Server) canShare() bool { return s.options.Backend.Format() >= formats.Minimum }

// fetchShared returns the settings that a leader has stored. It blocks.
func (s *Server) fetchShared() (stored map[string]string, ok bool) {
	spec, args := operations.GetSettings()
	call := command.NewCall(spec, args, 2)
	call.Deadline = time.Now().Add(settingsReadTimeout)
	call.Observer = new(command.RevisionRecorder) // with a witness, only the leader answers
	s.options.Backend.Submit([]*command.Call{call})
	return operations.DecodeSettings(call.Wait())
}

// readShared replaces the values of the shared settings with a leader's. It blocks.
func (s *Server) readShared(found []Setting, database int) {
	stored, ok := s.fetchShared()
	if !ok {
		return
	}
	s.showEviction(found, database, func(name string) string { return stored[name] })
	for i, o := range found {
		name := settings.Canonical(o.Name)
		if isPackingSetting(name) {
			found[i].Value = packingValue(name, stored[name])
		} else if c := choiceNamed(name); c != nil {
			found[i].Value = c.value(stored[name])
		} else if name == notify.Setting {
			events, _ := notify.Parse(stored[name]) // CONFIG SET has validated it
			found[i].Value = events.String()
		}
	}
}
