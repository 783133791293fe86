package resp

import (
	"cmp"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/settings"
)

// isPackingSetting reports whether a name or alias belongs to a threshold of the collection encodings. Those are stored in all partitions.
func isPackingSetting(name string) bool {
	_, found := operations.EncodingDefaults[settings.Canonical(name)]
	return found
}

// packingValue returns the threshold that is in effect if the cluster has stored the given one, which may be empty.
func packingValue(name, stored string) string {
	return cmp.Or(stored, strconv.Itoa(operations.EncodingDefaults[name]))
}

// changePacking is Server.prepareChange for a threshold.
func changePacking(o *settings.Setting, value string) (do func(), shared *Setting, errMsg string) {
	value, err := o.Syntax.Parse(value)
	if err != nil {
		return nil, nil, err.Error()
	}
	if value == packingValue(o.Name, "") {
		value = ""
	}
	return func() {}, &Setting{o.Name, value}, ""
}
