package sim

import (
	"fmt"
	"math"
	"time"
)

// Time is virtual time, in nanoseconds since the kernel was created.
type Time int64

// NoTimeout means "no timeout" wherever a wait takes a duration.
const NoTimeout time.Duration = -1

// Add returns t + d. On overflow it returns the maximum Time, so that a timer with a huge delay never fires, as in Go's runtime.
func (t Time) Add(d time.Duration) Time {
	sum := t + Time(d)
	if sum < t && d > 0 {
		return math.MaxInt64
	}
	return sum
}

// Sub returns the duration from u to t.
func (t Time) Sub(u Time) time.Duration { return time.Duration(t - u) }

// Duration returns the time elapsed since the kernel was created.
func (t Time) Duration() time.Duration { return time.Duration(t) }

// String formats the time as minutes, seconds and milliseconds, as in 1:02.500.
func (t Time) String() string {
	sign := ""
	if t < 0 {
		sign, t = "-", -t
	}
	milli := int64(t) / int64(time.Millisecond)
	return fmt.Sprintf("%s%d:%02d.%03d", sign, milli/60000, milli/1000%60, milli%1000)
}

// epoch is the default wall-clock time at virtual time 0; see SetEpoch. It is an arbitrary round date for a v1.36
// cluster.
var epoch = time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)

// SetEpoch sets the wall-clock time at virtual time 0. Call it before running any events.
func (k *Kernel) SetEpoch(at time.Time) { k.epoch = at.UTC() }

// WallClockTime returns the wall-clock time at virtual time t, without any clock skew.
func (k *Kernel) WallClockTime(t Time) time.Time { return k.epoch.Add(t.Duration()) }
