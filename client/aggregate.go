package client

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
)

// Aggregation is a query, and a pipeline that starts with one row for each match. Future versions may add fields.
type Aggregation struct {
	// Query, Parameters and Verbatim are as in [Search].
	Query      string
	Parameters Parameters
	Verbatim   bool
	Steps      []Step
}

// Step is one step of an [Aggregation]. It can use the fields of the index and the results of earlier steps.
type Step struct{ message *kvv1.Step }

// LoadStep adds a field of the index, a hash field, a JSON path or "__key" to each row, under the name as. LoadStep("*", "") adds
// all fields of a hash as strings, or the text of a document as "$".
func LoadStep(field, as string) Step {
	return Step{&kvv1.Step{Step: &kvv1.Step_Load_{Load: &kvv1.Step_Load{Field: field, As: as}}}}
}

// ApplyStep adds the result of an expression such as "@price * @count" to each row, under the name as.
func ApplyStep(expression, as string) Step {
	return Step{&kvv1.Step{Step: &kvv1.Step_Apply_{Apply: &kvv1.Step_Apply{Expression: expression, As: as}}}}
}

// FilterStep keeps the rows for which an expression such as "@price < 1000" is true.
func FilterStep(expression string) Step {
	return Step{&kvv1.Step{Step: &kvv1.Step_Filter{Filter: expression}}}
}

// Reducer computes a value of each group.
type Reducer struct {
	// Function is "count", which takes no Field, "count_distinct", "sum", "min", "max", "avg", "tolist" or "first_value".
	Function, Field string
	// As is the name of the result. It defaults to Function.
	As string
}

// GroupStep makes one row of all rows that have the same values in the fields by, which may be empty. A row with several
// tags or an array joins the group of each distinct value, and all reducers but first_value take every value.
func GroupStep(by []string, reducers ...Reducer) Step {
	group := &kvv1.Step_Group{By: by}
	for _, r := range reducers {
		group.Reduce = append(group.Reduce, &kvv1.Step_Reducer{Function: r.Function, Field: r.Field, As: r.As})
	}
	return Step{&kvv1.Step{Step: &kvv1.Step_Group_{Group: group}}}
}

// Order is one criterion of a [SortStep].
type Order struct {
	Field      string
	Descending bool
}

// SortStep orders the rows.
func SortStep(by ...Order) Step {
	sort := &kvv1.Step_Sort{}
	for _, o := range by {
		sort.By = append(sort.By, &kvv1.Step_Order{Field: o.Field, Descending: o.Descending})
	}
	return Step{&kvv1.Step{Step: &kvv1.Step_Sort_{Sort: sort}}}
}

// LimitStep skips offset rows, and keeps up to count.
func LimitStep(offset, count int) Step {
	return Step{&kvv1.Step{Step: &kvv1.Step_Limit_{Limit: &kvv1.Step_Limit{Offset: saturated(offset), Count: new(saturated(count))}}}}
}

// Aggregate runs an aggregation, and unmarshals its rows into a pointer to a slice of structs or maps. It has the guarantees of
// [Client.Search].
func (c *Client) Aggregate(ctx context.Context, index string, a Aggregation, into any) (err error) {
	aggregation := &kvv1.Aggregation{Query: a.Query, Verbatim: a.Verbatim}
	for _, step := range a.Steps {
		aggregation.Steps = append(aggregation.Steps, step.message)
	}
	if aggregation.Parameters, err = a.Parameters.messages(); err != nil {
		return err
	}
	r, err := callIndexes(ctx, c, true, &kvv1.AggregateRequest{Index: index, Aggregation: aggregation}, kvv1connect.IndexesClient.Aggregate)
	if err != nil {
		return err
	}
	if err := json.Unmarshal([]byte("["+strings.Join(r.Rows, ",")+"]"), into); err != nil {
		return fmt.Errorf("decode the rows of the aggregation: %w", err)
	}
	return nil
}
