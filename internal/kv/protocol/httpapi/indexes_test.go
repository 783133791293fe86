package httpapi_test

import (
	"bytes"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/indexes"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

func TestIndexesAreListedForThoseWhoMayReadTheirKeys(t *testing.T) {
	t.Parallel()
	s, k := startWithUsers(t)
	var c schema.Catalog
	for _, definition := range []string{"app PREFIX 1 app: SCHEMA f TAG", "\xff PREFIX 1 \xff SCHEMA f TAG"} {
		d, err := schema.Parse(3, bytes.Fields([]byte(definition)))
		require.NoError(t, err)
		c = c.Replace(d)
	}
	c, err := c.AddAlias("alias", c.Lookup("app"))
	require.NoError(t, err)
	content, err := c.Encode()
	require.NoError(t, err)
	placement, _ := k.Placement()
	change := indexes.Change(placement.Partition(ring.Anchor(3)), 3, nil, content)
	k.Submit([]*command.Call{change})
	require.Equal(t, ":1\r\n", string(change.Wait()))

	const app = `{"index":"app","definition":["PREFIX","1","app:","SCHEMA","f","TAG"],"aliases":["alias"]}`
	k.setUser("default", "~*", "+@all")
	_, body := s.http("GET", "/v1/indexes?db=3", "", "Authorization: "+basic("default", "default"))
	require.Contains(t, body, app+`,{"indexBase64":"/w==","definitionBase64":["UFJFRklY","MQ==","/w==",`)
	for user, test := range map[string]struct {
		rules []string
		want  string // empty if the user is refused
	}{
		"reader":    {[]string{"%R~app:*", "+@search"}, `{"indexes":[` + app + `]}`},
		"outsider":  {[]string{"~other:*", "+@all"}, `{"indexes":[]}`},
		"scanner":   {[]string{"~other:*", "+scan"}, `{"indexes":[]}`},
		"dumper":    {[]string{"~app:*", "+scan"}, ""},
		"elsewhere": {[]string{"~*", "+@all", "db=0"}, ""},
	} {
		k.setUser(user, test.rules...)
		head, body := s.http("GET", "/v1/indexes?db=3", "", "Authorization: "+basic(user, user))
		if test.want == "" {
			require.Equal(t, http.StatusForbidden, head.StatusCode, user)
		} else {
			require.JSONEq(t, test.want, body, user)
		}
	}
}
