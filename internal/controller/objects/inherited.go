package objects

import "fmt"

// AnnotationRevokeInherited on a Secret with a password revokes the passwords that its user has inherited from another cluster. Its value
// is a TimelineID, so that it has no effect after a later promotion, or in a cluster that gets a copy of the Secret.
const AnnotationRevokeInherited = "ringkv.dev/revoke-inherited-passwords"

// TimelineID identifies a period in which a cluster is the primary. timeline is 0 for a cluster that has never had a standby.
func TimelineID(clusterID string, timeline int64) string {
	return fmt.Sprintf("%s-%d", clusterID, max(timeline, 1))
}
