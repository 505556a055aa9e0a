package sim

// Spares keeps values that are over and gives them out again: what comes and goes with every request would otherwise be
// most of what the garbage collector has to do. Whoever gives one back must be the last who knows it. The zero Spares
// is empty.
type Spares[T any] struct{ values []*T }

// chosen: more than that many at a time are the exception of a burst, and leave with it.
const maxSpares = 1 << 10

// Take returns a zero value.
func (s *Spares[T]) Take() *T {
	n := len(s.values)
	if n == 0 {
		return new(T)
	}
	value := s.values[n-1]
	s.values[n-1], s.values = nil, s.values[:n-1]
	return value
}

// Give takes a value back.
func (s *Spares[T]) Give(value *T) {
	if len(s.values) < maxSpares {
		var zero T
		*value = zero
		s.values = append(s.values, value)
	}
}
