package standby

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
)

// The body of a LogReply is its JSON without the objects, followed by the objects themselves. Encoding them in JSON would cost the
// primary more than reading and compressing them.

// serveLogReply is like serve for a method that returns a LogReply.
func serveLogReply(ctx context.Context, body []byte, method func(context.Context, *LogRequest) (*LogReply, error)) (io.ReadCloser, error) {
	request := new(LogRequest)
	if err := decode(body, request); err != nil {
		return nil, err
	}
	answer, err := method(ctx, request)
	if err != nil {
		return nil, err
	}
	head, parts := *answer, []io.Reader{nil}
	head.Objects, head.Sizes = nil, nil
	for _, object := range answer.Objects {
		head.Sizes, parts = append(head.Sizes, len(object)), append(parts, bytes.NewReader(object))
	}
	content, err := json.Marshal(head)
	parts[0] = bytes.NewReader(content)
	return io.NopCloser(io.MultiReader(parts...)), err
}

// callForLog is the counterpart of serveLogReply.
func callForLog(ctx context.Context, to Peer, name string, request *LogRequest) (*LogReply, error) {
	content, err := exchange(ctx, to, name, request)
	if err != nil {
		return nil, err
	}
	answer, d := new(LogReply), json.NewDecoder(bytes.NewReader(content))
	if d.Decode(answer) != nil {
		return nil, errForeignResponse
	}
	rest := content[d.InputOffset():]
	for _, size := range answer.Sizes {
		if size < 0 || size > len(rest) {
			return nil, errForeignResponse
		}
		answer.Objects, rest = append(answer.Objects, rest[:size:size]), rest[size:]
	}
	return answer, nil
}
