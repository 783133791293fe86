package inspectcmd

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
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
		return nil, cmdline.Invalidf("specify either KEY or --prefix")
	case byPrefix && f.given("after-version"):
		return nil, cmdline.Invalidf("--after-version requires KEY, because versions are per partition; with --prefix, use --resume")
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
			return nil, cmdline.Invalidf("--resume %q: must be a token printed by a watch", f.resume)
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
			return encoder.Encode(display.KeyChange{At: now, Kind: "begin", ResumeToken: display.EncodeToken(m.GetResumeToken())})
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
		fmt.Fprintf(errOut, "to continue from here: --resume %s\n", display.EncodeToken(token))
	}
	return err
}

// printKeyChange prints a change as text.
func printKeyChange(w io.Writer, at time.Time, e *kvv1.Event) error {
	text, err := display.DescribeKeyChange(e, "get")
	if err == nil {
		_, err = fmt.Fprintln(w, at.Format("15:04:05.000"), text)
	}
	return err
}

// encodeKeyChanges writes a line of JSON for each change of a message.
func encodeKeyChanges(encoder *json.Encoder, at time.Time, m *kvv1.WatchResponse) error {
	for i, e := range m.GetEvents() {
		line := display.KeyChangeOf(at, e)
		if i == len(m.GetEvents())-1 {
			line.ResumeToken = display.EncodeToken(m.GetResumeToken())
		}
		if err := encoder.Encode(line); err != nil {
			return err
		}
	}
	return nil
}
