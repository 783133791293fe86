package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
)

// usageReport is what usage prints as JSON and YAML.
type usageReport struct {
	Databases []databaseUsage `json:"databases"`
	// Denied lists the databases that the user may not measure.
	Denied []int `json:"denied,omitempty"`
}

type databaseUsage struct {
	Database int `json:"db"`
	httpapi.UsageJSON
}

// usageMeter measures databases through the HTTP API.
type usageMeter struct {
	api      *apiClient
	query    url.Values
	progress *progressReporter
}

// measure measures a range of databases and omits the empty ones. It fails if the user may not measure any of them.
func (m *usageMeter) measure(ctx context.Context, first, last int) (*usageReport, error) {
	report := &usageReport{Databases: []databaseUsage{}}
	var denial error
	for m.api.database = first; m.api.database <= last; m.api.database++ {
		result, err := m.measureDatabase(ctx)
		refusal, refused := errors.AsType[*apiError](err)
		switch {
		case refused && refusal.Reason == "NOPERM":
			if report.Denied = append(report.Denied, m.api.database); denial == nil || !isDatabaseDenied(err) {
				denial = err
			}
		case isUnknownRoute(err):
			return nil, errors.New("the node's version cannot measure memory usage: upgrade all nodes")
		case hasOneDatabase(err) && first == 0:
			return report, nil
		case ctx.Err() != nil:
			return nil, errors.New("interrupted")
		case err != nil:
			return nil, fmt.Errorf("database %d: %w", m.api.database, err)
		case result.Keys > 0 || result.Scanned < 1:
			report.Databases = append(report.Databases, databaseUsage{m.api.database, result})
		}
	}
	if len(report.Denied) == last-first+1 {
		return nil, denial
	}
	return report, nil
}

// measureDatabase measures the client's database. If a node fails, it starts again on another one.
func (m *usageMeter) measureDatabase(ctx context.Context) (result httpapi.UsageJSON, _ error) {
	const attempts = 3
	for attempt := 1; ; attempt++ {
		response, err := m.api.do(ctx, http.MethodGet, "/v1/usage?"+m.query.Encode(), nil)
		if err != nil {
			return result, err
		}
		for lines := json.NewDecoder(response.Body); err == nil && !result.Done; {
			if err = lines.Decode(&result); err == nil && !result.Done {
				m.progress.setStatus(fmt.Sprintf("database %d: %.0f%% measured", m.api.database, 100*result.Scanned))
			}
		}
		_ = response.Body.Close() // fully read or already failed
		if err == nil {
			return result, nil
		}
		if attempt == attempts {
			return result, fmt.Errorf("%w: %w", errTruncatedResponse, err)
		}
		m.api.resetNode()
	}
}
