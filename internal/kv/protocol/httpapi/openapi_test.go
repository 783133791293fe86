package httpapi_test

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

type object = map[string]any

// at returns the nested object at the given path of names.
func at(t *testing.T, o object, names ...string) object {
	t.Helper()
	for _, name := range names {
		next, ok := o[name].(object)
		require.True(t, ok, "there is no %s in %v", name, slices.Sorted(maps.Keys(o)))
		o = next
	}
	return o
}

func openAPIDocument(t *testing.T) (d object) {
	t.Helper()
	require.NoError(t, yaml.Unmarshal([]byte(kvv1.OpenAPI), &d))
	return d
}

// TestOpenAPIMatchesRoutes compares the paths, methods and query parameters in openapi.yaml with the server's.
func TestOpenAPIMatchesRoutes(t *testing.T) {
	t.Parallel()
	_, k := startWithUsers(t)
	server := httptest.NewServer(httpapi.NewAPIServer(&fakeHistory{userBackend: k}, nil).Handler)
	t.Cleanup(server.Close)
	// ask sends an invalid request and returns the server's error.
	ask := func(method, path string) (responseHead, string) {
		path = strings.NewReplacer("{key}", "k", "{name}", "n", "{time}", "2026-12-21T14:03:00Z").Replace(path)
		return (&testNode{t: t, api: server.Listener.Addr().String()}).http(method, path, "")
	}
	ofKeys := []string{httpapi.KeysPath + "/{key}", httpapi.ElementsPath + "/{key}", httpapi.KeysPath + "/", httpapi.ElementsPath + "/"}
	served := append(slices.Collect(maps.Keys(httpapi.Resources)), ofKeys...)
	served = append(served, httpapi.DocumentsPath+"/{key}", httpapi.DocumentsPath+"/")
	for _, path := range append(ofKeys, httpapi.KeysPath, httpapi.FunctionsResource, httpapi.IndexesResource) {
		served = append(served, httpapi.HistoryPath+"{time}"+strings.TrimPrefix(path, "/v1"))
	}
	paths := at(t, openAPIDocument(t), "paths")
	described := slices.DeleteFunc(slices.Collect(maps.Keys(paths)), func(path string) bool { return !strings.HasPrefix(path, "/v1/") })
	require.ElementsMatch(t, served, described)

	for _, path := range served {
		start := "?"
		if strings.HasSuffix(path, "/") {
			start = "?key=..&"
		}
		response, _ := ask("PURGE", path+start)
		methods := strings.Split(response.Header.Get("Allow"), ", ")
		of := at(t, paths, path)
		for _, method := range slices.DeleteFunc(methods, func(m string) bool { return m == http.MethodHead }) {
			var known []string
			for _, query := range []string{"a=1", "add=1&a=1"} { // a POST of elements has two forms
				_, body := ask(method, path+start+query)
				require.Contains(t, body, `\"a\"`, "%s %s", method, path)
				if list := regexp.MustCompile(`on this path: use ([a-z, ]+)`).FindStringSubmatch(body); list != nil {
					known = append(known, strings.Split(list[1], ", ")...)
				}
			}
			if start != "?" {
				known = append(known, "key")
			}
			slices.Sort(known)
			operation, exists := of[strings.ToLower(method)].(object)
			require.True(t, exists, "%s %s is not described", method, path)
			require.ElementsMatch(t, slices.Compact(known), queryOf(of, operation), "%s %s", method, path)
		}
		for name := range of {
			require.True(t, name == "parameters" || slices.Contains(methods, strings.ToUpper(name)), "%s %s is not served", name, path)
		}
	}
}

// queryOf returns the names of the query parameters of a path and an operation.
func queryOf(of ...object) (names []string) {
	for _, o := range of {
		parameters, _ := o["parameters"].([]any)
		for _, p := range parameters {
			if p := p.(object); p["in"] == "query" {
				names = append(names, p["name"].(string))
			}
		}
	}
	return names
}

// TestOpenAPIMatchesJSONFields checks the schemas, from which clients are generated.
func TestOpenAPIMatchesJSONFields(t *testing.T) {
	t.Parallel()
	d := openAPIDocument(t)
	schemas, paths := at(t, d, "components", "schemas"), at(t, d, "paths")
	reply := func(path, method, status, media string) object {
		return at(t, paths, path, method, "responses", status, "content", media, "schema", "properties")
	}
	const json = "application/json"
	users, backups := reply("/v1/users", "get", "200", json), reply("/v1/backups", "get", "200", json)
	indexes := reply(httpapi.IndexesResource, "get", "200", json)
	search := reply("/v1/indexes/{name}/search", "post", "200", json)
	for name, c := range map[string]struct {
		described object
		of        any
		never     []string // fields that this response never sets
	}{
		"element":         {at(t, schemas, "element", "properties"), httpapi.ElementJSON{}, nil},
		"collection":      {at(t, schemas, "collection", "properties"), httpapi.ItemJSON{}, []string{"value", "valueBase64", "continued"}},
		"changedElements": {at(t, schemas, "changedElements", "properties"), httpapi.ChangedElements{}, nil},
		"a list":          {reply(httpapi.KeysPath, "get", "200", httpapi.NDJSONType), httpapi.ListLine{}, []string{"length"}},
		"a stream":        {at(t, schemas, "stream", "properties"), httpapi.StreamJSON{}, nil},
		"a group":         {at(t, schemas, "consumerGroup", "properties"), httpapi.GroupJSON{}, nil},
		"a restored key":  {at(t, schemas, "restoredKey", "properties"), httpapi.RestoredKey{}, nil},
		"a watch":         {reply("/v1/watch", "get", "200", httpapi.NDJSONType), httpapi.WatchLine{}, []string{"length", "continued", "page"}},
		"memory usage":    {reply(httpapi.MemoryUsageResource, "post", "200", json), httpapi.MemoryUsageResponse{}, nil},
		"an index":        {at(t, indexes, "indexes", "items", "properties"), httpapi.IndexJSON{}, nil},
		"index details":   {reply("/v1/indexes/{name}", "get", "200", json), httpapi.IndexInfoJSON{}, nil},
		"a hit":           {at(t, search, "hits", "items", "properties"), httpapi.HitJSON{}, nil},
		"usage":           {reply("/v1/usage", "get", "200", httpapi.NDJSONType), httpapi.UsageJSON{}, nil},
		"a write":         {reply(httpapi.KeysPath+"/{key}", "post", "200", json), httpapi.WriteResult{}, nil},
		"an error":        {at(t, d, "components", "responses", "failure", "content", json, "schema", "properties"), httpapi.ErrorJSON{}, nil},
		"users":           {users, cluster.UsersStatus{}, nil},
		"a user":          {at(t, users, "users", "items", "properties"), cluster.UserStatus{}, nil},
		"a changed user":  {reply("/v1/users/{name}", "post", "201", json), httpapi.ChangedUser{}, nil},
		"a change": {
			at(t, paths, "/v1/users/{name}", "post", "requestBody", "content", json, "schema", "properties"), httpapi.UserChange{}, nil,
		},
		"backups":  {backups, cluster.BackupsStatus{}, nil},
		"a backup": {at(t, backups, "backups", "items", "properties"), cluster.Backup{}, nil},
		"progress": {at(t, schemas, "backupProgress", "properties"), cluster.BackupProgress{}, nil},
	} {
		require.ElementsMatch(t, slices.Collect(maps.Keys(c.described)), fieldsOf(reflect.TypeOf(c.of), c.never), name)
	}
}

// fieldsOf returns the JSON field names of a type.
func fieldsOf(of reflect.Type, never []string) (names []string) {
	for _, f := range reflect.VisibleFields(of) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && !slices.Contains(never, name) {
			names = append(names, name)
		}
	}
	return names
}

// TestOpenAPIHasNoAccidentalKeys catches commas in unquoted YAML text, which would end the value and start a new key.
func TestOpenAPIHasNoAccidentalKeys(t *testing.T) {
	t.Parallel()
	var visit func(in string, v any)
	visit = func(in string, v any) {
		switch v := v.(type) {
		case object:
			for name, below := range v {
				require.NotContains(t, name, " ", in)
				visit(in+" "+name, below)
			}
		case []any:
			for _, below := range v {
				visit(in, below)
			}
		}
	}
	visit("openapi.yaml", openAPIDocument(t))
}
