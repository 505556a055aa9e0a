package load

import (
	"maps"
	"slices"
	"sync"

	"ksim/internal/scenario"
)

// PinnedFiles reads each file that a scenario refers to only once, and keeps it in memory. It is safe for concurrent use.
type PinnedFiles struct {
	readFromDisk func(name string) ([]byte, error)

	mu       sync.Mutex
	contents map[string][]byte
}

// PinFiles replaces from.ReadFile with a version that caches each file in the returned PinnedFiles. It returns nil if from.ReadFile is nil.
func PinFiles(from *scenario.Source) *PinnedFiles {
	if from.ReadFile == nil {
		return nil
	}
	p := &PinnedFiles{readFromDisk: from.ReadFile, contents: map[string][]byte{}}
	from.ReadFile = p.read
	return p
}

func (p *PinnedFiles) read(name string) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if data, known := p.contents[name]; known {
		return data, nil
	}
	data, err := p.readFromDisk(name)
	if err == nil {
		p.contents[name] = data
	}
	return data, err
}

// Names returns the names of the files that have been read so far, relative to the scenario's folder.
func (p *PinnedFiles) Names() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Sorted(maps.Keys(p.contents))
}
