package keycmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/keytrace"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/units"
)

// isWrongType reports whether err is a WRONGTYPE reply.
func isWrongType(err error) bool {
	answer, ok := errors.AsType[respclient.ServerError](err)
	return ok && answer.Prefix() == "WRONGTYPE"
}

// writeCollection writes a whole collection as one JSON object, with one element per line. c is the first page; the
// others are fetched as needed.
func writeCollection(ctx context.Context, a *apiclient.Client, w io.Writer, key string, c *apiclient.Collection) error {
	kind, err := json.Marshal(c.Type)
	if err != nil {
		return err
	}
	if _, err = fmt.Fprintf(w, `{"type":%s,"elements":[`, kind); err != nil {
		return err
	}
	for before := "\n"; ; {
		for _, e := range c.Elements {
			if _, err := fmt.Fprintf(w, "%s%s", before, e); err != nil {
				return err
			}
			before = ",\n"
		}
		if c.Page == "" {
			_, err := io.WriteString(w, "\n]}\n")
			return err
		}
		if c, err = a.ReadPage(ctx, key, c.Page); err != nil {
			return err
		}
	}
}

// putCollection stores the JSON collection in text, and returns a short description of it.
func putCollection(ctx context.Context, s *session.Session, tr *keytrace.Trace, text string, ttl time.Duration) (string, error) {
	c := new(apiclient.Collection)
	in := json.NewDecoder(strings.NewReader(text))
	in.DisallowUnknownFields()
	if err := in.Decode(c); err != nil {
		return "", cmdline.Invalidf(
			`the value is not a collection in JSON: %w: expected, for example, {"type":"list","elements":[{"value":"a"}]}`, err)
	}
	if c.Page != "" {
		return "", cmdline.Invalidf("the value is a truncated collection: use get --raw to print all elements")
	}
	if err := s.API(tr.Database).PutCollection(ctx, tr.Key, c, ttl); err != nil {
		return "", err
	}
	tr.AwaitWritten(ctx)
	return fmt.Sprintf("(%s, %s)", strings.ReplaceAll(c.Type, "_", " "), units.Plural(len(c.Elements), "element")), nil
}
