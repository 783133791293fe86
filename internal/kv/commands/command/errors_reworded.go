package command

import "github.com/ringkv/ringkv/internal/kv/cluster/formats"

// Error replies whose text depends on the batch format; see Context.ErrorText.
const (
	ErrReservedPrefix = "ERR this key prefix is reserved for internal use"
	ErrfServerCommand = "ERR '%s' is a server command, which this script cannot call"
)

var textsBeforeFormat6 = map[string]string{
	ErrReservedPrefix: "ERR a key cannot begin with these bytes: ringkv marks keys of whole databases with them",
	ErrfServerCommand: "ERR '%s' is about the server that a client talks to, which a script does not know",
}

// ErrorText returns the text that an error has in the running batch format. A script can store the text, so an old log entry must get
// the one that it got originally.
func (c *Context) ErrorText(text string) string {
	if old, ok := textsBeforeFormat6[text]; ok && !c.Allows(formats.ErrorTexts) {
		return old
	}
	return text
}
