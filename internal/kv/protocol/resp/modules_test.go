package resp

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// backendWithoutDocuments simulates a cluster in which some nodes do not support documents.
type backendWithoutDocuments struct{ *fakeBackend }

func (backendWithoutDocuments) Format() int { return formats.Documents - 1 }

func TestModulesAreAdvertisedOnceAllNodesHaveThem(t *testing.T) {
	_, upgraded := startServer(t, newFakeBackend(), Options{})
	_, upgrading := startServer(t, backendWithoutDocuments{newFakeBackend()}, Options{})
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
		require.Contains(t, p.ask(dial(t, upgraded), test.args...), test.want, test.args)
		require.NotContains(t, p.ask(dial(t, upgrading), test.args...), test.want, test.args)
	}
	require.NotEqual(t, p.ask(dial(t, upgraded), "COMMAND", "COUNT"), p.ask(dial(t, upgrading), "COMMAND", "COUNT"))
	require.Contains(t, p.ask(dial(t, upgraded), "JSON.DEBUG", "HELP"), "MEMORY")
}
