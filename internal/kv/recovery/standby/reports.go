package standby

import (
	"context"
	"errors"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// The reports to a cluster are a series in its backup location. Releases up to 0.5.0 know only the legacyReportObject, which each report
// replaces. So both are used until the primary writes formats.NumberedReports, which it does only when both clusters are upgraded.

func reportsTo(clusterID string) series { return series(clusterID + "/standby/reports/") }

// inbox reads the reports to a cluster. It is not safe for concurrent use.
type inbox struct {
	cursor
	last, lastLegacy Report
}

// read passes on the reports that are new since the last call. format is the cluster's log format.
func (in *inbox) read(ctx context.Context, b bucket.Bucket, clusterID string, format int, each func(*Report)) error {
	err := in.readReports(ctx, b, reportsTo(clusterID), func(r *Report) {
		in.last = *r
		each(r)
	})
	if format >= formats.NumberedReports {
		return err
	}
	r, legacyErr := getMessage[Report](ctx, b, clusterID+legacyReportObject)
	if r != nil && *r != in.lastLegacy && r.Sent > in.last.Sent {
		in.lastLegacy = *r
		each(r)
	}
	return errors.Join(err, legacyErr)
}

// isEmpty reports whether no report has been found so far.
func (in *inbox) isEmpty() bool { return in.next == 0 && in.lastLegacy == Report{} }

// outbox writes reports. It is not safe for concurrent use.
type outbox struct{ cursor }

// put writes a report, and returns its number. format is the recipient's log format. rival is the ID of the standby that the recipient
// has accepted instead of the sender, or "".
func (out *outbox) put(ctx context.Context, b bucket.Bucket, r *Report, format int, rival string, now time.Time) (uint64, error) {
	number, err := out.add(ctx, b, reportsTo(r.To), r)
	if err != nil || format >= formats.NumberedReports {
		return number, err
	}
	if rival != "" { // the primary would miss that standby's requests and the renewals of its lease
		last, _ := getMessage[Report](ctx, b, r.To+legacyReportObject) // an unreadable one is replaced
		if last != nil && last.From == rival && last.isRecent(now) {
			return number, nil
		}
	}
	return number, backup.PutJSON(ctx, b, r.To+legacyReportObject, r)
}
