package redisimport

import (
	"context"
	"slices"

	"github.com/ringkv/ringkv/internal/respclient"
)

// keyFinder asks a server for the keys of commands that ringkv does not have.
type keyFinder struct {
	origin *Origin
	conn   *respclient.Conn
	ranges map[string]keyRange // by command
}

// keyRange gives the positions of a command's keys. If step is 0, they depend on the arguments and require COMMAND
// GETKEYS.
type keyRange struct{ first, last, step int }

func (f *keyFinder) close() {
	if f.conn != nil {
		_ = f.conn.Close() // read-only connection
	}
}

func (f *keyFinder) do(ctx context.Context, words ...string) (reply *respclient.Reply, err error) {
	if f.conn == nil {
		if f.conn, _, err = f.origin.connect(ctx); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	return f.conn.Do(ctx, words...)
}

func (f *keyFinder) keys(ctx context.Context, args [][]byte, db int) (keys []keyRef, err error) {
	r, err := f.rangeOf(ctx, commandName(args))
	if err != nil {
		return nil, err
	}
	if r.step > 0 {
		if r.last < 0 {
			r.last += len(args)
		}
		for i := r.first; i <= r.last && i < len(args); i += r.step {
			keys = append(keys, keyRef{db, string(args[i])})
		}
		return keys, nil
	}
	getKeys := []string{"COMMAND", "GETKEYS"}
	for _, arg := range args {
		getKeys = append(getKeys, string(arg))
	}
	reply, err := f.do(ctx, getKeys...)
	if err != nil && !isServerError(err) { // the server returns an error for a command without keys
		return nil, err
	}
	for i := range reply.Elements {
		keys = append(keys, keyRef{db, string(reply.Elements[i].Text)})
	}
	return keys, nil
}

func (f *keyFinder) rangeOf(ctx context.Context, name string) (r keyRange, err error) {
	if r, known := f.ranges[name]; known {
		return r, nil
	}
	reply, err := f.do(ctx, "COMMAND", "INFO", name)
	switch {
	case err != nil && !isServerError(err):
		return r, err
	case err == nil && len(reply.Elements) == 1 && len(reply.Elements[0].Elements) >= 6:
		about := reply.Elements[0].Elements
		movable := slices.ContainsFunc(about[2].Elements, func(flag respclient.Reply) bool { return string(flag.Text) == "movablekeys" })
		if first := int(parseInt(about[3].Text)); first > 0 && !movable {
			r = keyRange{first, int(parseInt(about[4].Text)), int(parseInt(about[5].Text))}
		}
	case foreignType(name) != "": // the user lacks permission for COMMAND
		r = keyRange{1, 1, 1}
	}
	if f.ranges == nil {
		f.ranges = map[string]keyRange{}
	}
	f.ranges[name] = r
	return r, nil
}
