package objects

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// BackupLocation converts a backup location from the API. seen maps its URL to the one that the nodes use.
func BackupLocation(p *v1alpha1.BackupPlace, e v1alpha1.BackupEncryptionSpec, seen func(url string) string) cluster.BackupLocation {
	return cluster.BackupLocation{URL: seen(p.URL), Endpoint: p.Endpoint, Region: p.Region, KMSKey: e.KMSKey}
}

// APITime converts a timestamp to its API form. It returns nil for zero.
func APITime(at cluster.Millis) *metav1.Time {
	if at == 0 {
		return nil
	}
	t := metav1.NewTime(time.UnixMilli(int64(at)).Truncate(time.Second))
	return &t
}
