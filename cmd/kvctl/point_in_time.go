package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
)

const restorePointHelp = "a time such as " + timeFormsHelp + `, or the name of a backup`

// resolveRestorePoint converts a time or a backup name to a point in time. Without log archiving, only the times of
// backups can be read.
func resolveRestorePoint(ctx context.Context, t target.Target, typed string) (time.Time, error) {
	var at timeFlag
	parseErr := at.Set(typed)
	if parseErr == nil {
		return at.at, nil
	}
	s, err := t.Backups().BackupsStatus(ctx)
	if err != nil {
		return time.Time{}, err
	}
	one := findBackup(s, typed)
	if typed == latest {
		one = target.NewestBackup(s)
	}
	if one == nil {
		return time.Time{}, usageError{fmt.Errorf("--at %q: no backup has this name, and it is not a valid time: %w", typed, parseErr)}
	}
	return time.UnixMilli(int64(one.Taken)), nil
}

// scopedPath adds the client's database and point in time to an API path.
func (a *apiClient) scopedPath(path string) string {
	if a.database != 0 {
		separator := "?"
		if strings.Contains(path, "?") {
			separator = "&"
		}
		path += separator + "db=" + strconv.Itoa(a.database)
	}
	if a.at.IsZero() {
		return path
	}
	return "/v1/past/" + url.PathEscape(a.at.UTC().Format(time.RFC3339Nano)) + strings.TrimPrefix(path, "/v1")
}

// get reads a string value. For other types, the error satisfies isWrongType, as it does for Redis commands.
func (a *apiClient) get(ctx context.Context, key string) (value []byte, found bool, err error) {
	response, err := a.do(ctx, http.MethodGet, "/v1/keys/"+url.PathEscape(key), nil)
	refusal, refused := errors.AsType[*apiError](err)
	switch {
	case refused && refusal.Reason == "KEY_NOT_FOUND":
		return nil, false, nil
	case refused && refusal.Reason == "WRONG_TYPE":
		return nil, false, respclient.ServerError("WRONGTYPE " + refusal.Message)
	case err != nil:
		return nil, false, err
	}
	defer response.Body.Close()
	value, err = io.ReadAll(response.Body)
	return value, err == nil, err
}
