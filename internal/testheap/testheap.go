// Package testheap makes a test binary collect garbage as rarely as the ksim command does. Tests that run many clusters import it
// for this side effect, which saves up to a third of their time: a simulation allocates steadily and retains little.
//
// Only tests may import it. GOGC or GOMEMLIMIT in the environment disables it.
package testheap

import (
	"ksim/internal/host/memory"
	_ "ksim/internal/host/memory/tuned" // lets the GCTuner change the runtime's settings
)

// heapBudget is in bytes. It is smaller than the command's, because go test runs one binary per core.
const heapBudget = 256 << 20

func init() { memory.NewGCTuner(heapBudget) }
