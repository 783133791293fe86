package redisimport

import (
	"context"
	"errors"
)

// upgradeAdvice covers a held format too, with which all nodes already run a version that has the feature.
const upgradeAdvice = "Upgrade all nodes and finalize the upgrade"

// CheckIndexSupport returns an error if the cluster is known to have no search indexes yet.
func CheckIndexSupport(ctx context.Context, to *Destination) error {
	link := newNodeLink(to)
	defer link.close()
	_, err := link.read(ctx, 0, makeArgs("FT._LIST"))
	switch {
	case isUnsupported(err):
		return errors.New("the cluster does not support search indexes yet. " + upgradeAdvice)
	case isServerError(err): // a user who may not ask finds out with the first index
		return nil
	}
	return err
}

// CheckModuleSupport returns an error if the cluster is known to have no JSON documents and Bloom filters yet. A user who cannot ask finds
// out with the first such key.
func CheckModuleSupport(ctx context.Context, to *Destination) error {
	link := newNodeLink(to)
	defer link.close()
	var p pipeline
	p.add(makeArgs("COMMAND", "INFO", "json.set"))
	replies, err := link.exchange(ctx, p.encoded, p.count)
	if err == nil && len(replies[0].Elements) == 1 && replies[0].Elements[0].Null {
		return errors.New("the cluster does not support JSON documents and Bloom filters yet. " + upgradeAdvice)
	}
	return nil
}
