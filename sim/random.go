package sim

import (
	"math/rand/v2"
	"time"

	"github.com/cespare/xxhash/v2"
)

// RandomStream is an independent source of random numbers. Drawing from it does not affect any other stream.
type RandomStream struct {
	*rand.Rand
	source *rand.PCG
}

// Rand returns the random stream with the given name, creating it on first use. Use one stream per subsystem and
// machine ("kubelet/worker-1"), so that adding a draw in one place does not change behavior elsewhere.
func (k *Kernel) Rand(name string) *RandomStream {
	s := k.randomStreams[name]
	if s == nil {
		// Use a single allocation, because a machine's stream is rarely in the CPU cache when it is used.
		block := &struct {
			stream RandomStream
			rand   rand.Rand
			pcg    rand.PCG
		}{pcg: *rand.NewPCG(k.currentSeed, xxhash.Sum64String(name))}
		block.rand = *rand.New(&block.pcg)
		block.stream = RandomStream{&block.rand, &block.pcg}
		s = &block.stream
		k.randomStreams[name] = s
	}
	return s
}

// Reseed makes all future random draws derive from a new seed. Generated identifiers are not affected; see Seed.
func (k *Kernel) Reseed(seed uint64) {
	k.currentSeed = seed
	for name, s := range k.randomStreams { // any order: each stream is reseeded independently
		s.source.Seed(seed, xxhash.Sum64String(name))
	}
}

// CurrentSeed returns the seed that random draws currently derive from: the kernel's seed, or that of the last Reseed. It
// is for callers that compute pseudo-random values themselves.
func (k *Kernel) CurrentSeed() uint64 { return k.currentSeed }

// Between returns a uniformly distributed random duration in [low, high].
func (s *RandomStream) Between(low, high time.Duration) time.Duration {
	if high <= low {
		return low
	}
	return low + time.Duration(s.Int64N(int64(high-low)+1))
}

// Jitter returns d multiplied by a random factor in [1, 1 + perMille/1000], like wait.Jitter with a factor of
// perMille/1000 (apimachinery pkg/util/wait/backoff.go).
func (s *RandomStream) Jitter(d time.Duration, perMille int64) time.Duration {
	return d + time.Duration(s.Int64N(int64(d)/1000*perMille+1))
}

// Chance returns true with probability perMillion/1,000,000.
func (s *RandomStream) Chance(perMillion int64) bool { return s.Int64N(1_000_000) < perMillion }

// Clone returns a stream that yields the same numbers as s will, without affecting s.
func (s *RandomStream) Clone() *RandomStream {
	source := *s.source
	return &RandomStream{rand.New(&source), &source}
}
