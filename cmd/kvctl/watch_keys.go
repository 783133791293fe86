package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
)

// keyWatchFlags select the keys to watch and the starting position.
type keyWatchFlags struct {
	prefix, resume string
	after          uint64
	given          func(flag string) bool
}

func (f *keyWatchFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.prefix, "prefix", "", `watch all keys with this prefix; "" means all keys`)
	flags.Uint64Var(&f.after, "after-version", 0, "start after this version of KEY (default: now)")
	flags.StringVar(&f.resume, "resume", "", "resume from the token printed by an earlier watch of the same keys")
	cmd.MarkFlagsMutuallyExclusive("after-version", "resume")
	f.given = flags.Changed
}

// watchesKeys reports whether the command watches keys rather than the cluster.
func (f *keyWatchFlags) watchesKeys(args []string) bool {
	return len(args) > 0 || f.given("prefix") || f.given("after-version") || f.given("resume") || f.given("db")
}

func (f *keyWatchFlags) request(args []string) (*kvv1.WatchRequest, error) {
	r := new(kvv1.WatchRequest)
	switch byPrefix := f.given("prefix"); {
	case byPrefix == (len(args) == 1):
		return nil, usageError{errors.New("specify either KEY or --prefix")}
	case byPrefix && f.given("after-version"):
		return nil, usageError{errors.New("--after-version requires KEY, because versions are per partition; with --prefix, use --resume")}
	case byPrefix:
		r.Target = &kvv1.WatchRequest_Prefix{Prefix: []byte(f.prefix)}
	default:
		r.Target = &kvv1.WatchRequest_Key{Key: []byte(args[0])}
	}
	switch {
	case f.given("after-version"):
		r.Start = &kvv1.WatchRequest_AfterVersion{AfterVersion: f.after}
	case f.given("resume"):
		token, err := base64.RawURLEncoding.DecodeString(f.resume)
		if err != nil {
			return nil, usageError{fmt.Errorf("--resume %q: must be a token printed by a watch", f.resume)}
		}
		r.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: token}
	}
	return r, nil
}

// watchKeys prints key changes until ctx is done, followed by the token for resuming.
func watchKeys(ctx context.Context, cmd *cobra.Command, a *apiclient.Client, r *kvv1.WatchRequest, format string) error {
	out, errOut, started := cmd.OutOrStdout(), cmd.ErrOrStderr(), false
	encoder := json.NewEncoder(escape.JSONWriter(out))
	printMessage := func(m *kvv1.WatchResponse) error {
		now, first := time.Now(), !started
		started = true
		switch {
		case format == "json" && first && len(m.GetEvents()) == 0:
			return encoder.Encode(keyChange{At: now, Kind: "begin", ResumeToken: encodeToken(m.GetResumeToken())})
		case format == "json":
			return encodeKeyChanges(encoder, now, m)
		case first:
			fmt.Fprintln(errOut, "watching; press Ctrl-C to stop")
		}
		for _, e := range m.GetEvents() {
			if err := printKeyChange(out, now, e); err != nil {
				return err
			}
		}
		return nil
	}
	err := a.Watch(ctx, r, printMessage, func(err error) { fmt.Fprintf(errOut, "connection lost (%v): trying another node\n", err) })
	if err == nil && !started && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return errors.New("nothing was watched: no node accepted the watch within the time given with --for: check the nodes with kvctl status")
	}
	if token := r.GetResumeToken(); format != "json" && (err == nil || apiclient.IsNotPrimary(err)) && started {
		fmt.Fprintf(errOut, "to continue from here: --resume %s\n", encodeToken(token))
	}
	if e, ok := errors.AsType[*connect.Error](err); ok {
		err = errors.New(e.Message())
	}
	return err
}

// keyChange is a line of watch -o json for keys. The first line has the kind "begin", signals that the watch is
// established, and carries only a token.
type keyChange struct {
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

// printKeyChange prints a change as text.
func printKeyChange(w io.Writer, at time.Time, e *kvv1.Event) error {
	text, err := describeKeyChange(e, "get")
	if err == nil {
		_, err = fmt.Fprintln(w, at.Format("15:04:05.000"), text)
	}
	return err
}

// describeKeyChange formats a change. reader is the command that shows an omitted value.
func describeKeyChange(e *kvv1.Event, reader string) (string, error) {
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

// encodeKeyChanges writes a line of JSON for each change of a message.
func encodeKeyChanges(encoder *json.Encoder, at time.Time, m *kvv1.WatchResponse) error {
	for i, e := range m.GetEvents() {
		line := keyChangeOf(at, e)
		if i == len(m.GetEvents())-1 {
			line.ResumeToken = encodeToken(m.GetResumeToken())
		}
		if err := encoder.Encode(line); err != nil {
			return err
		}
	}
	return nil
}

func keyChangeOf(at time.Time, e *kvv1.Event) keyChange {
	line := keyChange{
		At: at, Kind: kindNames[e.GetKind()][0], ValueOmitted: e.GetValueOmitted(), Partition: new(e.GetPartition()), Revision: e.GetRevision(),
	}
	line.Key, line.KeyBase64 = textOrBase64(e.GetItem().GetKey())
	line.Value, line.ValueBase64 = textOrBase64(e.GetItem().GetValue())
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

func encodeToken(token []byte) string { return base64.RawURLEncoding.EncodeToString(token) }

// textOrBase64 returns b as text if it is valid UTF-8, and in base64 otherwise.
func textOrBase64(b []byte) (text, base64Text string) {
	if utf8.Valid(b) {
		return string(b), ""
	}
	return "", base64.StdEncoding.EncodeToString(b)
}
