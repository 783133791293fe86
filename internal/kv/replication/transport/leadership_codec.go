package transport

import (
	"encoding/json"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// Leader announcements are rare, so a record is simply a JSON array of cluster.Leadership.
//
//	+-----------------------+
//	| JSON                  |
//	+-----------------------+
//	  uvarint length, bytes

func appendLeaderships(dst []byte, leaderships []cluster.Leadership) ([]byte, error) {
	b, err := json.Marshal(leaderships)
	if err != nil {
		return dst, fmt.Errorf("encode leader announcements: %w", err)
	}
	return appendBytes(dst, b), nil
}

// decodeLeaderships decodes the announcements in a frame. They do not alias the payload.
func decodeLeaderships(payload []byte, count int) ([]cluster.Leadership, error) {
	c := cursor{b: payload}
	var all []cluster.Leadership
	for i := range count {
		b := c.bytes()
		if c.bad {
			return nil, malformed("leader announcement %d of %d", i, count)
		}
		var leaderships []cluster.Leadership
		if err := json.Unmarshal(b, &leaderships); err != nil {
			return nil, fmt.Errorf("%w: leader announcement %d of %d: %w", errMalformed, i, count, err)
		}
		all = append(all, leaderships...)
	}
	if len(c.b) > 0 {
		return nil, malformed("%d bytes after %d leader announcements", len(c.b), count)
	}
	return all, nil
}
