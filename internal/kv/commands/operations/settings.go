package operations

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// maxSettingBytes limits the combined length of a setting's name and value.
const maxSettingBytes = 1 << 10

// EncodingDefaults maps the encoding settings that clients can change to their defaults; see keyspace.EncodingDefaults.
var EncodingDefaults = keyspace.EncodingDefaults

// SetSetting returns the command that stores a cluster setting in every partition, so that any leader has it. An empty
// value deletes the setting.
func SetSetting(name, value string) (*command.Spec, [][]byte) {
	return setSettingSpec, [][]byte{[]byte(setSettingSpec.Name), []byte(name), []byte(value)}
}

// RINGKV.SETTING name value
var setSettingSpec = &command.Spec{
	Name: "ringkv.setting", Arity: 3, Format: formats.Settings,
	Flags: command.Write | command.Internal, Scope: command.Partitions, Merge: command.MergeOK,
	Run: func(c *command.Context, args [][]byte, r *command.Reply) {
		name, value := args[1], args[2]
		if len(name)+len(value) > maxSettingBytes {
			r.Error(command.ErrSyntax)
			return
		}
		if len(value) == 0 {
			value = nil
		}
		c.Store.PutMetadata(store.Settings, string(name), value)
		r.OK()
	},
}

// GetSettings returns the command that reads the settings of the cluster. DecodeSettings decodes its reply.
func GetSettings() (*command.Spec, [][]byte) {
	return getSettingsSpec, [][]byte{[]byte(getSettingsSpec.Name)}
}

// RINGKV.SETTINGS: the names and values of all stored settings, alternating.
var getSettingsSpec = &command.Spec{
	Name: "ringkv.settings", Arity: 1, Format: formats.SettingsList,
	Flags: command.ReadOnly | command.Internal | command.Stale, Scope: command.Key,
	Run: func(c *command.Context, _ [][]byte, r *command.Reply) {
		r.Array(2 * c.Store.MetadataCount(store.Settings))
		for name, value := range c.Store.AllMetadata(store.Settings) {
			r.BulkString(name)
			r.Bulk(value)
		}
	},
}

// DecodeSettings returns the settings in a reply to GetSettings, or false if the reply is an error.
func DecodeSettings(reply []byte) (map[string]string, bool) {
	parts, ok := command.Elements(reply)
	settings := map[string]string{}
	for i := 0; i+1 < len(parts); i += 2 {
		settings[string(command.BulkText(parts[i]))] = string(command.BulkText(parts[i+1]))
	}
	return settings, ok
}
