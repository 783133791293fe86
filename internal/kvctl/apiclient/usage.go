package apiclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"

	"github.com/ringkv/ringkv/client"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

// UsageReport is the memory usage of several databases.
type UsageReport struct {
	Databases []DatabaseUsage `json:"databases"`
	// Denied lists the databases that the user may not measure.
	Denied []int `json:"denied,omitempty"`
}

// DatabaseUsage is the memory usage of one database.
type DatabaseUsage struct {
	Database int `json:"db"`
	httpapi.UsageJSON
}

// MeasureUsage measures a range of databases and omits the empty ones. It fails if the user may not measure any of them. query holds
// the parameters of /v1/usage. It changes the client's database, and calls progress with the fraction measured of that.
func (c *Client) MeasureUsage(ctx context.Context, first, last int, query url.Values, progress func(float64)) (*UsageReport, error) {
	report := &UsageReport{Databases: []DatabaseUsage{}}
	var denial error
	for c.Database = first; c.Database <= last; c.Database++ {
		result, err := c.measureDatabase(ctx, query, progress)
		switch {
		case errors.Is(err, client.ErrPermissionDenied):
			if report.Denied = append(report.Denied, c.Database); denial == nil || !IsDatabaseDenied(err) {
				denial = err
			}
		case ctx.Err() != nil:
			return nil, errors.New("interrupted")
		case err != nil:
			return nil, fmt.Errorf("database %d: %w", c.Database, err)
		case result.Keys > 0 || result.Scanned < 1:
			report.Databases = append(report.Databases, DatabaseUsage{c.Database, result})
		}
	}
	if len(report.Denied) == last-first+1 {
		return nil, denial
	}
	return report, nil
}

// measureDatabase measures the client's database. If a node fails, it starts again on another one.
func (c *Client) measureDatabase(ctx context.Context, query url.Values, progress func(float64)) (result httpapi.UsageJSON, _ error) {
	err := c.Read(ctx, "/v1/usage?"+query.Encode(), func(response io.Reader) error {
		for lines := json.NewDecoder(response); ; {
			if err := lines.Decode(&result); err != nil {
				return fmt.Errorf("%w: %w", ErrTruncated, err)
			}
			if result.Done {
				return nil
			}
			progress(result.Scanned)
		}
	})
	return result, err
}
