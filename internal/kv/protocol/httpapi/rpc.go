package httpapi

import (
	"math"
	"net/http"
	"strings"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/reflect/protoreflect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
	"github.com/ringkv/ringkv/internal/kv/limits/budget"
)

// rpcServices lists the services that are available over gRPC, gRPC-Web and Connect. No two have a method of the same name.
var rpcServices = []protoreflect.ServiceDescriptor{
	kvv1.File_kv_v1_kv_proto.Services().Get(0),
	kvv1.File_kv_v1_documents_proto.Services().Get(0),
	kvv1.File_kv_v1_indexes_proto.Services().Get(0),
}

// newRPCHandlers returns the handlers of rpcServices, by name.
func newRPCHandlers(s *service, memory *budget.Budget) map[protoreflect.FullName]http.Handler {
	// Most clients accept gzip without being asked to, and compressing a response takes ten times as long as the rest of a call.
	uncompressed := connect.WithCompressMinBytes(math.MaxInt)
	common := connect.WithHandlerOptions(connect.WithInterceptors(outcomeInterceptor{}), countingCodecs(), budgetedGzip(memory), uncompressed)
	_, kv := kvv1connect.NewKVHandler(s, common, connect.WithReadMaxBytes(maxRequestBytes))
	_, documents := kvv1connect.NewDocumentsHandler(documentService{s}, common, connect.WithReadMaxBytes(maxRequestBytes))
	_, indexes := kvv1connect.NewIndexesHandler(indexService{s}, common, connect.WithReadMaxBytes(maxIndexRequestBytes))
	return map[protoreflect.FullName]http.Handler{
		kvv1connect.KVName: kv, kvv1connect.DocumentsName: documents, kvv1connect.IndexesName: indexes,
	}
}

// rpcOf returns the service that a request addresses, or nil, and the rest of its path.
func rpcOf(r *http.Request) (_ protoreflect.ServiceDescriptor, method string) {
	name, method, hasMethod := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	for _, s := range rpcServices {
		if hasMethod && string(s.FullName()) == name {
			return s, method
		}
	}
	return nil, ""
}

// serviceOf returns the name of the service that has a call. The calls that only the REST API has count as part of KV.
func serviceOf(call string) string {
	for _, s := range rpcServices {
		if s.Methods().ByName(protoreflect.Name(call)) != nil {
			return string(s.FullName())
		}
	}
	return kvv1connect.KVName
}
