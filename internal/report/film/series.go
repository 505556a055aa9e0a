package film

import "sort"

// Series is a value that changes over time. It has one Sample for each change, oldest first.
type Series[T any] []Sample[T]

// Sample is a value and the time from which it holds.
type Sample[T any] struct {
	T     float64 `json:"t"`
	Value T       `json:"is"`
}

// At returns the value at time t, or the zero value if t is before the first sample.
func (s Series[T]) At(t float64) T {
	later := sort.Search(len(s), func(i int) bool { return s[i].T > t })
	if later == 0 {
		var zero T
		return zero
	}
	return s[later-1].Value
}
