package sim

// FreeList recycles values to reduce garbage collection, which per-request objects would otherwise dominate. A value
// may be put back only when nothing else refers to it. The zero FreeList is empty and ready to use.
type FreeList[T any] struct{ values []*T }

// maxFreeListLen limits the size of a FreeList. A heuristic: more values are needed only during bursts, and the excess
// is left to the garbage collector.
const maxFreeListLen = 1 << 10

// Get returns a pointer to a zero value, reusing a recycled one if possible.
func (l *FreeList[T]) Get() *T {
	n := len(l.values)
	if n == 0 {
		return new(T)
	}
	value := l.values[n-1]
	l.values[n-1], l.values = nil, l.values[:n-1]
	return value
}

// Put zeroes a value and keeps it for reuse.
func (l *FreeList[T]) Put(value *T) {
	if len(l.values) < maxFreeListLen {
		var zero T
		*value = zero
		l.values = append(l.values, value)
	}
}
