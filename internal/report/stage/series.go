package stage

import (
	"reflect"
	"slices"

	"ksim/internal/report/film"
)

// timeResolutionSeconds is the resolution of a recording's times, in seconds.
const timeResolutionSeconds = 1e-6

// changeTimes returns the times at which a series changes.
func changeTimes[T any](series film.Series[T]) []float64 {
	times := make([]float64, len(series))
	for i := range series {
		times[i] = series[i].T
	}
	return times
}

// sample evaluates a function at time 0 and at the given later times, and returns the changes of its value.
func sample[T any](valueAt func(t float64) T, times ...[]float64) film.Series[T] {
	all := slices.Concat(times...)
	slices.Sort(all)
	series := film.Series[T]{{Value: valueAt(0)}}
	for _, t := range slices.Compact(all) {
		if t <= 0 {
			continue
		}
		value := valueAt(t)
		if !reflect.DeepEqual(value, series[len(series)-1].Value) {
			series = append(series, film.Sample[T]{T: t, Value: value})
		}
	}
	return series
}

// interval is a stretch of time that includes both its ends.
type interval struct {
	from, to float64
}

func (i interval) contains(t float64) bool { return i.from <= t && t <= i.to }

// intervals is a union of intervals, which may overlap and need not be sorted.
type intervals []interval

func (all intervals) contains(t float64) bool {
	return slices.ContainsFunc(all, func(i interval) bool { return i.contains(t) })
}

// edges returns the times at which the result of contains may change: the start of each interval, and the moment just after its end.
func (all intervals) edges() []float64 {
	var times []float64
	for _, i := range all {
		times = append(times, i.from, i.to+timeResolutionSeconds)
	}
	return times
}

// countWithin returns how many of the sorted times are in an interval, not counting any at its very end.
func countWithin(times []float64, within interval) int {
	first, _ := slices.BinarySearch(times, within.from)
	last, _ := slices.BinarySearch(times, within.to)
	return last - first
}

// anyValueMatches reports whether a series has a value that satisfies a condition.
func anyValueMatches[T any](series film.Series[T], condition func(T) bool) bool {
	return slices.ContainsFunc(series, func(s film.Sample[T]) bool { return condition(s.Value) })
}

// appendNew appends a value unless the list has it already.
func appendNew[T comparable](list []T, value T) []T {
	if slices.Contains(list, value) {
		return list
	}
	return append(list, value)
}

// groupBy groups items by key. The groups are in order of first appearance.
func groupBy[T any](items []T, keyOf func(T) string) [][]T {
	var groups [][]T
	indexes := map[string]int{}
	for _, item := range items {
		key := keyOf(item)
		i, known := indexes[key]
		if !known {
			i = len(groups)
			indexes[key] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], item)
	}
	return groups
}
