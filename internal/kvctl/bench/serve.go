package bench

import (
	"context"
	"encoding/json"
	"io"

	"github.com/ringkv/ringkv/internal/kvctl/loadgen"
)

// Order is a request to a benchmark subprocess.
type Order struct {
	Options Options `json:"options"`
	// Fill writes every key first. If Options has neither a duration nor a count, nothing else runs.
	Fill bool `json:"fill,omitempty"`
}

// Serve implements a benchmark subprocess. It reads an Order as JSON, runs it with dial as Options.Dial, and writes the
// Result as JSON. Running each store's clients in a separate process keeps their overhead comparable.
func Serve(ctx context.Context, in io.Reader, out io.Writer, dial loadgen.Dial) error {
	var o Order
	if err := json.NewDecoder(in).Decode(&o); err != nil {
		return err
	}
	o.Options.Dial = dial
	if o.Fill {
		if err := Fill(ctx, o.Options); err != nil {
			return err
		}
	}
	result := new(Result)
	if o.Options.Duration > 0 || o.Options.Count > 0 {
		var err error
		if result, err = Run(ctx, o.Options, nil); err != nil {
			return err
		}
	}
	return json.NewEncoder(out).Encode(result)
}
