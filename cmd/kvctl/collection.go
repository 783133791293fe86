package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/keytrace"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/units"
)

// isWrongType reports whether err is a WRONGTYPE reply.
func isWrongType(err error) bool {
	answer, ok := errors.AsType[respclient.ServerError](err)
	return ok && answer.Prefix() == "WRONGTYPE"
}

// putCollection calls putElements and returns a short description of the stored value.
func (s *session) putCollection(ctx context.Context, tr *keytrace.Trace, text string, ttl time.Duration) (string, error) {
	c, err := (&apiClient{session: s, target: s.open, database: tr.Database}).putElements(ctx, tr.Key, text, ttl)
	if err != nil {
		return "", err
	}
	tr.AwaitWritten(ctx)
	return fmt.Sprintf("(%s, %s)", strings.ReplaceAll(c.Type, "_", " "), units.Plural(len(c.Elements), "element")), nil
}
