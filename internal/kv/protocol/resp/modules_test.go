package resp

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestModulesAreAdvertised(t *testing.T) {
	_, address := startServer(t, newFakeBackend(), Options{})
	p := pair{t: t}
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"MODULE", "LIST"}, "ReJSON\r\n$3\r\nver\r\n:20800"},
		{[]string{"HELLO", "2"}, "search\r\n$3\r\nver\r\n:21000"},
		{[]string{"INFO", "modules"}, "\r\nmodule:name=search,ver=21000,"},
		{[]string{"INFO"}, "\r\nmodule:name=ReJSON,ver=20800,"},
		{[]string{"COMMAND"}, "json.set"},
		{[]string{"COMMAND", "INFO", "json.set"}, "+@json"},
		{[]string{"COMMAND", "DOCS"}, "json.set"},
		{[]string{"COMMAND", "DOCS", "json.debug|memory"}, "summary"},
		{[]string{"COMMAND", "LIST"}, "json.set"},
		{[]string{"COMMAND", "LIST", "FILTERBY", "MODULE", "rejson"}, "json.set"},
		{[]string{"ACL", "CAT"}, "json"},
		{[]string{"COMMAND"}, "ft.create"},
		{[]string{"COMMAND", "INFO", "ft.search"}, "+@search"},
		{[]string{"COMMAND", "DOCS"}, "ft.cursor|read"},
		{[]string{"COMMAND", "LIST"}, "ft."},
		{[]string{"COMMAND", "LIST", "FILTERBY", "MODULE", "search"}, "ft._list"},
		{[]string{"ACL", "CAT"}, "search"},
		{[]string{"MODULE", "LIST"}, "bf\r\n$3\r\nver\r\n:20800"},
		{[]string{"COMMAND", "INFO", "bf.add"}, "+@bloom"},
		{[]string{"ACL", "CAT"}, "bloom"},
	} {
		require.Contains(t, p.ask(dial(t, address), test.args...), test.want, test.args)
	}
	require.Contains(t, p.ask(dial(t, address), "JSON.DEBUG", "HELP"), "MEMORY")
}
