package httpapi

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
)

// resource maps HTTP methods to the handlers for one path. HEAD uses the GET handler.
type resource map[string]struct {
	serve      func(*restHandler, http.ResponseWriter, *http.Request)
	parameters []string
}

// nameInPath stands for the name in the path of a resource. Handlers read the name with PathValue.
const nameInPath = "/{name}"

// resources is the routing table for all paths except individual keys.
var resources = map[string]resource{
	keysPath:                   {http.MethodGet: {(*restHandler).list, listParameters}},
	"/v1/watch":                {http.MethodGet: {(*restHandler).watch, []string{"key", "prefix", "after", "resume", databaseParameter}}},
	"/v1/size":                 {http.MethodGet: {(*restHandler).size, []string{databaseParameter}}},
	"/v1/cluster":              {http.MethodGet: {(*restHandler).cluster, nil}},
	memoryUsageResource:        {http.MethodPost: {(*restHandler).memoryUsage, []string{databaseParameter}}},
	usageResource:              {http.MethodGet: {(*restHandler).usage, usageParameters}},
	functionsResource:          {http.MethodGet: {(*restHandler).functions, []string{"consistency"}}},
	indexesResource:            {http.MethodGet: {(*restHandler).indexes, []string{"consistency", databaseParameter}}},
	restoreResource:            {http.MethodPost: {(*restHandler).restore, nil}},
	usersResource:              {http.MethodGet: {(*restHandler).users, nil}, http.MethodPost: {(*restHandler).replaceUsers, nil}},
	usersResource + nameInPath: {http.MethodPost: {(*restHandler).changeUser, nil}, http.MethodDelete: {(*restHandler).deleteUser, nil}},
	backupsResource:            {http.MethodGet: {(*restHandler).backups, nil}, http.MethodPost: {(*restHandler).startBackup, nil}},
	searchResource:             {http.MethodPost: {onIndex(restIndex.search), queryParameters}},
	aggregateResource:          {http.MethodPost: {onIndex(restIndex.aggregate), queryParameters}},
	indexResource: {
		http.MethodGet:    {onIndex(restIndex.get), []string{"consistency", databaseParameter}},
		http.MethodPut:    {onIndex(restIndex.create), []string{databaseParameter}},
		http.MethodDelete: {onIndex(restIndex.drop), []string{"keys", databaseParameter}},
	},
}

// resource dispatches a request through resources.
func (h *restHandler) resource(w http.ResponseWriter, r *http.Request, path string) {
	found, known := resources[path]
	if parent, escaped, _ := strings.Cut(strings.TrimPrefix(path, "/v1/"), "/"); !known && escaped != "" {
		pattern := "/v1/" + parent + nameInPath
		if last := strings.LastIndexByte(escaped, '/'); last >= 0 && resources[pattern+escaped[last:]] != nil {
			pattern, escaped = pattern+escaped[last:], escaped[:last]
		}
		name, err := url.PathUnescape(escaped)
		if err != nil {
			writeError(w, invalid("invalid name in the path: %v", err))
			return
		}
		r.SetPathValue("name", name)
		found, known = resources[pattern]
	}
	if !known {
		writeError(w, apiError(connect.CodeUnimplemented, &kvv1.ErrorDetail{Reason: kvv1.Reason_REASON_INVALID},
			"unknown path %s: use /v1/keys/{key}, /v1/elements/{key}, /v1/documents/{key}, %s or /kv.v1.KV/; see /openapi.yaml",
			r.URL.Path, strings.Join(slices.Sorted(maps.Keys(resources)), ", ")))
		return
	}
	method := r.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	action, allowed := found[method]
	if !allowed {
		methods := slices.Sorted(maps.Keys(found))
		if _, reads := found[http.MethodGet]; reads {
			methods = slices.Insert(methods, slices.Index(methods, http.MethodGet)+1, http.MethodHead)
		}
		methodNotAllowed(w, r, strings.Join(methods, ", "))
		return
	}
	if err := checkParameters(r, action.parameters...); err != nil {
		writeError(w, err)
		return
	}
	action.serve(h, w, r)
}

func (h *restHandler) size(w http.ResponseWriter, r *http.Request) {
	size, err := h.service.Size(r.Context(), &kvv1.SizeRequest{Database: h.database})
	writeMessage(w, size, err)
}

func (h *restHandler) cluster(w http.ResponseWriter, r *http.Request) {
	cluster, err := h.service.Cluster(r.Context(), &kvv1.ClusterRequest{})
	writeMessage(w, cluster, err)
}
