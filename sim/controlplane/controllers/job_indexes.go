package controllers

import (
	"slices"
	"strconv"
	"strings"
)

// Models sets of completion indexes (pkg/controller/job/indexed_job_utils.go orderedIntervals, v1.36): the format is
// that of a Job's status, e.g. "0,2-5,9".

// indexRange is an inclusive range of completion indexes.
type indexRange struct{ first, last int }

// completionIndexSet is a set of completion indexes, stored as sorted, non-adjacent ranges.
type completionIndexSet []indexRange

// parseIndexes parses a set such as "0,2-5,9". It ignores malformed parts and indexes that are not below completions.
func parseIndexes(text string, completions int) completionIndexSet {
	var set completionIndexSet
	for part := range strings.SplitSeq(text, ",") {
		from, to, ranged := strings.Cut(part, "-")
		first, err := strconv.Atoi(from)
		last := first
		if ranged && err == nil {
			last, err = strconv.Atoi(to)
		}
		if err == nil && first < completions {
			set = append(set, indexRange{first, min(last, completions-1)})
		}
	}
	return set.withIndexes()
}

// withIndexes returns a copy of the set with the given indexes added.
func (s completionIndexSet) withIndexes(indexes ...int) completionIndexSet {
	ranges := slices.Clone(s)
	for _, i := range indexes {
		ranges = append(ranges, indexRange{i, i})
	}
	slices.SortFunc(ranges, func(a, b indexRange) int { return a.first - b.first })
	var merged completionIndexSet
	for _, r := range ranges {
		if n := len(merged); n > 0 && r.first <= merged[n-1].last+1 {
			merged[n-1].last = max(merged[n-1].last, r.last)
		} else {
			merged = append(merged, r)
		}
	}
	return merged
}

func (s completionIndexSet) size() int {
	n := 0
	for _, r := range s {
		n += r.last - r.first + 1
	}
	return n
}

func (s completionIndexSet) has(i int) bool {
	_, found := slices.BinarySearchFunc(s, i, func(r indexRange, i int) int {
		switch {
		case r.last < i:
			return -1
		case r.first > i:
			return 1
		}
		return 0
	})
	return found
}

// intersectionSize returns the number of indexes that are in both sets.
func (s completionIndexSet) intersectionSize(other completionIndexSet) int {
	n := 0
	for _, a := range s {
		for _, b := range other {
			n += max(min(a.last, b.last)-max(a.first, b.first)+1, 0)
		}
	}
	return n
}

// firstMissingIndexes returns the first n indexes below completions that are not in the set.
func (s completionIndexSet) firstMissingIndexes(n, completions int) []int {
	found, next := make([]int, 0, n), 0
	take := func(until int) {
		for ; next < until && len(found) < n; next++ {
			found = append(found, next)
		}
	}
	for _, r := range s {
		take(min(r.first, completions))
		next = max(next, r.last+1)
	}
	take(completions)
	return found
}

func (s completionIndexSet) String() string {
	parts := make([]string, len(s))
	for i, r := range s {
		parts[i] = strconv.Itoa(r.first)
		switch r.last - r.first {
		case 0:
		case 1:
			parts[i] += "," + strconv.Itoa(r.last)
		default:
			parts[i] += "-" + strconv.Itoa(r.last)
		}
	}
	return strings.Join(parts, ",")
}
