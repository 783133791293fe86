package vector

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	elements = []Element{Float32, Float64, Float16, BFloat16}
	metrics  = []Metric{L2, InnerProduct, Cosine}
)

func TestNamesAreParsedInAnyCase(t *testing.T) {
	for i, name := range []string{"FLOAT32", "FLOAT64", "FLOAT16", "BFLOAT16"} {
		require.Equal(t, name, elements[i].String())
		element, ok := ParseElement(strings.ToLower(name))
		require.True(t, ok)
		require.Equal(t, elements[i], element)
	}
	for i, name := range []string{"L2", "IP", "COSINE"} {
		require.Equal(t, name, metrics[i].String())
		metric, ok := ParseMetric(strings.ToLower(name))
		require.True(t, ok)
		require.Equal(t, metrics[i], metric)
	}
	for _, name := range []string{"", "INT8", "FLOAT", "coſine"} {
		_, isElement := ParseElement(name)
		_, isMetric := ParseMetric(name)
		require.False(t, isElement || isMetric, name)
	}
}

func TestAVectorOfAnotherSpacePanics(t *testing.T) {
	space, short := Space{Dimensions: 2}, []float64{1}
	require.Panics(t, func() { space.AppendCode(nil, short) })
	require.Panics(t, func() { space.NewQuery(short) })
	require.Panics(t, func() { space.NewQuery([]float64{1, 2}).Distance([]float64{1, 2, 3}) })
}
