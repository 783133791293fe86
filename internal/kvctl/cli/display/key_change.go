package display

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
)

// KeyChange is a line of watch -o json for keys. The first line has the kind "begin", signals that the watch is
// established, and carries only a token.
type KeyChange struct {
	At          time.Time `json:"at"`
	Kind        string    `json:"kind"` // begin, put, delete, expire or clear
	Key         string    `json:"key,omitempty"`
	KeyBase64   string    `json:"keyBase64,omitempty"` // if the key is not UTF-8
	Value       string    `json:"value,omitempty"`
	ValueBase64 string    `json:"valueBase64,omitempty"` // if the value is not UTF-8
	Type        string    `json:"type,omitempty"`        // valuetype.Type.JSONName; omitted for a string
	// Elements holds the contents of a non-string value.
	Elements []httpapi.ElementJSON `json:"elements,omitempty"`
	// ValueOmitted is true if the value was too large to retain for watches or its elements have changed again. Use get
	// to read it.
	ValueOmitted bool       `json:"valueOmitted,omitempty"`
	Expires      *time.Time `json:"expires,omitempty"`
	Partition    *uint32    `json:"partition,omitempty"`
	Revision     uint64     `json:"revision,omitempty"` // partition revision; for a put, the key's version
	// ResumeToken resumes the watch after this line. Only the last change of each message has one.
	ResumeToken string `json:"resumeToken,omitempty"`
}

// kindNames maps an event kind to its JSON name and its display name.
var kindNames = map[kvv1.Event_Kind][2]string{
	kvv1.Event_KIND_PUT:    {"put", "PUT"},
	kvv1.Event_KIND_DELETE: {"delete", "DEL"},
	kvv1.Event_KIND_EXPIRE: {"expire", "EXPIRED"},
	kvv1.Event_KIND_CLEAR:  {"clear", "CLEARED"},
}

// DescribeKeyChange formats a change. reader is the command that shows an omitted value.
func DescribeKeyChange(e *kvv1.Event, reader string) (string, error) {
	text := kindNames[e.GetKind()][1]
	switch e.GetKind() {
	case kvv1.Event_KIND_CLEAR:
		text += fmt.Sprintf(" all keys of partition %d", e.GetPartition())
	case kvv1.Event_KIND_PUT:
		value, err := shownValue(e, reader)
		if err != nil {
			return "", err
		}
		text += fmt.Sprintf(" %s = %s, version %d", escape.Quoted(string(e.GetItem().GetKey())), value, e.GetRevision())
		if e.GetItem().GetExpireTime() != nil {
			text += ", expires " + e.GetItem().GetExpireTime().AsTime().Local().Format("2006-01-02 15:04:05.000")
		}
	default:
		text += " " + escape.Quoted(string(e.GetItem().GetKey()))
	}
	return text, nil
}

// KeyChangeOf converts an event for structured output.
func KeyChangeOf(at time.Time, e *kvv1.Event) KeyChange {
	line := KeyChange{
		At: at, Kind: kindNames[e.GetKind()][0], ValueOmitted: e.GetValueOmitted(), Partition: new(e.GetPartition()), Revision: e.GetRevision(),
	}
	line.Key, line.KeyBase64 = TextOrBase64(e.GetItem().GetKey())
	line.Value, line.ValueBase64 = TextOrBase64(e.GetItem().GetValue())
	line.Type, line.Elements = typeOf(e.GetItem()), httpapi.ElementsAsJSON(e.GetItem().GetType(), e.GetItem().GetElements())
	if e.GetItem().GetExpireTime() != nil {
		line.Expires = new(e.GetItem().GetExpireTime().AsTime())
	}
	return line
}

// shownValue formats the value of a put event for display.
func shownValue(e *kvv1.Event, reader string) (string, error) {
	typeName := typeOf(e.GetItem())
	switch {
	case typeName == "bloom":
		return "(a Bloom filter: use BF.EXISTS)", nil
	case typeName == "json" && e.GetValueOmitted():
		return "(a JSON document: use " + reader + ")", nil
	case typeName != "" && e.GetValueOmitted():
		return "(a " + strings.ReplaceAll(typeName, "_", " ") + ": use " + reader + ")", nil
	case !httpapi.HasValue(e.GetItem().GetType()):
		b, err := json.Marshal(httpapi.ElementsAsJSON(e.GetItem().GetType(), e.GetItem().GetElements()))
		return escape.Quoted(string(b)), err
	case e.GetValueOmitted():
		return "(too large for a watch: use get)", nil
	}
	return escape.Quoted(string(e.GetItem().GetValue())), nil
}

// typeOf returns the HTTP API's name for the type of item, or "" for a string.
func typeOf(item *kvv1.KeyValue) string {
	if item.GetType() == kvv1.Type_TYPE_STRING {
		return ""
	}
	return strings.ToLower(strings.TrimPrefix(item.GetType().String(), "TYPE_"))
}

// EncodeToken formats a resume token for use on a command line.
func EncodeToken(token []byte) string { return base64.RawURLEncoding.EncodeToString(token) }

// TextOrBase64 returns b as text if it is valid UTF-8, and in base64 otherwise.
func TextOrBase64(b []byte) (text, base64Text string) {
	if utf8.Valid(b) {
		return string(b), ""
	}
	return "", base64.StdEncoding.EncodeToString(b)
}
