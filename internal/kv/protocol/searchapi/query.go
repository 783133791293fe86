package searchapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/types/known/structpb"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
)

const (
	defaultLimit uint32 = 10
	allRows      uint32 = math.MaxUint32
)

// SearchArguments returns the arguments of an execute.TypedSearch. s may be nil.
func SearchArguments(s *kvv1.Search) ([][]byte, error) {
	s = cmp.Or(s, &kvv1.Search{})
	args, err := queryArguments(s.Query, s.Parameters, s.Verbatim)
	switch {
	case err != nil:
		return nil, err
	case s.Descending && s.SortBy == "":
		return nil, errors.New("descending requires sort_by")
	case s.KeysOnly && len(s.Fields) > 0:
		return nil, errors.New("keys_only and fields are mutually exclusive")
	}
	args.add("LIMIT", decimal(s.Offset), decimal(*cmp.Or(s.Limit, new(defaultLimit))))
	args.addIf(s.SortBy != "", "SORTBY", s.SortBy, direction(s.Descending))
	args.addIf(s.KeysOnly, "NOCONTENT")
	args.addIf(s.WithScores, "WITHSCORES")
	for _, field := range s.Fields {
		args.addList("RETURN", field, "AS", field) // so that the next field may be named "as"
	}
	return args, nil
}

// AggregateArguments returns the arguments of an execute.TypedAggregate. a may be nil.
func AggregateArguments(a *kvv1.Aggregation) ([][]byte, error) {
	args, err := queryArguments(a.GetQuery(), a.GetParameters(), a.GetVerbatim())
	if err != nil {
		return nil, err
	}
	for i, step := range a.GetSteps() {
		switch s := step.GetStep().(type) {
		case *kvv1.Step_Load_:
			switch field, as := s.Load.GetField(), s.Load.GetAs(); {
			case field != "*":
				args.addList("LOAD", field, "AS", cmp.Or(as, field))
			case as == "":
				args.add("LOAD", "*")
			default:
				return nil, fmt.Errorf(`step %d loads all fields, which keep their names: leave out "as"`, i+1)
			}
		case *kvv1.Step_Apply_:
			args.add("APPLY", s.Apply.GetExpression(), "AS", cmp.Or(s.Apply.GetAs(), s.Apply.GetExpression()))
		case *kvv1.Step_Filter:
			args.add("FILTER", s.Filter)
		case *kvv1.Step_Group_:
			addGroup(&args, s.Group)
		case *kvv1.Step_Sort_:
			addSort(&args, s.Sort)
		case *kvv1.Step_Limit_:
			args.add("LIMIT", decimal(s.Limit.GetOffset()), decimal(*cmp.Or(s.Limit.Count, new(allRows))))
		default:
			return nil, fmt.Errorf("step %d is empty: set load, apply, filter, group, sort or limit", i+1)
		}
	}
	return args, nil
}

func addGroup(args *arguments, g *kvv1.Step_Group) {
	args.addList("GROUPBY", g.GetBy()...)
	for _, r := range g.GetReduce() {
		if args.add("REDUCE"); r.GetField() == "" {
			args.addList(r.GetFunction())
		} else {
			args.addList(r.GetFunction(), r.GetField())
		}
		args.add("AS", cmp.Or(r.GetAs(), r.GetFunction()))
	}
}

func addSort(args *arguments, s *kvv1.Step_Sort) {
	var words []string
	for _, order := range s.GetBy() {
		words = append(words, order.GetField(), direction(order.GetDescending()))
	}
	args.addList("SORTBY", words...)
	args.add("MAX", decimal(allRows)) // instead of the 10 rows of Redis
}

func direction(descending bool) string {
	if descending {
		return "DESC"
	}
	return "ASC"
}

// queryArguments returns the arguments that searches and aggregations have in common.
func queryArguments(query string, parameters map[string]*structpb.Value, verbatim bool) (args arguments, err error) {
	args.add(cmp.Or(query, "*"), "DIALECT", "2")
	args.addIf(verbatim, "VERBATIM")
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		text, ok := parameterText(parameters[name])
		if !ok {
			return nil, fmt.Errorf("parameter %.64q must be a string, a number, a boolean or an array of finite numbers", name)
		}
		args.addList("PARAMS", name, text)
	}
	return args, nil
}

func parameterText(value *structpb.Value) (text string, ok bool) {
	switch v := value.GetKind().(type) {
	case *structpb.Value_StringValue:
		return v.StringValue, true
	case *structpb.Value_NumberValue:
		return strconv.FormatFloat(v.NumberValue, 'f', -1, 64), true
	case *structpb.Value_BoolValue:
		return strconv.FormatBool(v.BoolValue), true
	case *structpb.Value_ListValue:
		vector := []float64{}
		for _, element := range v.ListValue.GetValues() {
			if _, isNumber := element.GetKind().(*structpb.Value_NumberValue); !isNumber {
				return "", false
			}
			vector = append(vector, element.GetNumberValue())
		}
		encoded, err := json.Marshal(vector)
		return string(encoded), err == nil
	}
	return "", false
}
