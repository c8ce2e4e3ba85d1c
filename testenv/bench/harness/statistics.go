package harness

import (
	"cmp"
	"slices"
)

// Percentile is the smallest of the values that at least p of a hundred do not exceed (the nearest rank), and zero without values.
func Percentile[T cmp.Ordered](values []T, p int) (value T) {
	if len(values) == 0 {
		return value
	}
	return slices.Sorted(slices.Values(values))[max(0, (len(values)*p+99)/100-1)]
}

// Median is that of one figure of each of a few runs. With an even number of runs it is the mean of the two in the middle: the nearest
// rank would always be the lower one, and so favour one side of a comparison.
func Median[T any](runs []T, figure func(T) float64) float64 {
	values := make([]float64, len(runs))
	for i, r := range runs {
		values[i] = figure(r)
	}
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}
