package hardware

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Models swap files (mkswap(8), swapon(2), proc(5)). Leaves out: swap partitions, priorities and paging, so swap is
// never in use.

// SwapArea is a swap file that is switched on.
type SwapArea struct {
	Path  string
	Bytes int64 // the usable size, without the header page
}

// swapSignature ends the first page of a swap file.
const swapSignature = "SWAPSPACE2"

// Errors of SwapOn, worded as by swapon(8).
var (
	ErrNoSwapHeader = errors.New("read swap header failed")
	ErrSwapHasHoles = errors.New("skipping - it appears to have holes.")
	ErrSwapBusy     = errors.New("swapon failed: Device or resource busy")
)

// FormatSwap returns content with a swap header in its first page.
func FormatSwap(content FileContent) FileContent {
	header := []Extent{Zeros(BlockSize - int64(len(swapSignature))), TextExtent(swapSignature)}
	return NewLargeFile(append(header, AsLargeFile(content).Slice(BlockSize, content.Size())...)...)
}

// SwapOn enables a swap file until the machine is powered off. It fails with ErrNotExist, ErrSwapBusy, ErrSwapHasHoles or ErrNoSwapHeader.
func (m *Machine) SwapOn(path string) error {
	content, err := m.disk.Read(path)
	if err != nil {
		return err
	}
	file := AsLargeFile(content)
	switch {
	case m.IsSwapOn(path):
		return ErrSwapBusy
	case slices.ContainsFunc(file.Extents, func(e Extent) bool { return e.Hole }):
		return ErrSwapHasHoles
	case string(file.Text(m.datacenter.kernel, BlockSize-int64(len(swapSignature)), BlockSize)) != swapSignature:
		return ErrNoSwapHeader
	}
	area := SwapArea{path, file.Size()/BlockSize*BlockSize - BlockSize}
	m.memory.swaps = append(m.memory.swaps, area)
	m.LogKernel(fmt.Sprintf("Adding %dk swap on %s.  Priority:%d extents:1 across:%[1]dk ", area.Bytes>>10, path, -1-len(m.memory.swaps)))
	return nil
}

// IsSwapOn reports whether the file at path is used for swap.
func (m *Machine) IsSwapOn(path string) bool {
	return slices.ContainsFunc(m.memory.swaps, func(a SwapArea) bool { return a.Path == path })
}

// SwapOff switches a swap file off, if it is on.
func (m *Machine) SwapOff(path string) {
	m.memory.swaps = slices.DeleteFunc(slices.Clone(m.memory.swaps), func(a SwapArea) bool { return a.Path == path })
}

// Swaps returns the swap files that are on. The caller must not modify the slice.
func (m *Machine) Swaps() []SwapArea { return m.memory.swaps }

// SwapBytes returns the total size of the swap files that are on.
func (m *Machine) SwapBytes() (bytes int64) {
	for _, a := range m.memory.swaps {
		bytes += a.Bytes
	}
	return bytes
}

// ProcSwaps returns the text of /proc/swaps.
func (m *Machine) ProcSwaps() string {
	var b strings.Builder
	b.WriteString("Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n")
	for i, a := range m.memory.swaps {
		fmt.Fprintf(&b, "%-39s file\t\t%d\t\t0\t\t%d\n", a.Path, a.Bytes>>10, -2-i)
	}
	return b.String()
}

// ProcMeminfo returns the lines of /proc/meminfo that ksim has values for.
func (m *Machine) ProcMeminfo() string {
	free := (m.MemoryCapacity() - m.MemoryUsed()) >> 10
	return fmt.Sprintf("MemTotal:       %8d kB\nMemFree:        %8d kB\nMemAvailable:   %8[2]d kB\nSwapTotal:      %8d kB\n"+
		"SwapFree:       %8[3]d kB\n", m.MemoryCapacity()>>10, free, m.SwapBytes()>>10)
}

// ProcFile is the content of a file in /proc, whose text is generated on each read.
type ProcFile struct{ Text func() string }

// Size returns 0, as for all files in /proc.
func (*ProcFile) Size() int64 { return 0 }

// Snapshot returns the file's current text.
func (f *ProcFile) Snapshot() FileContent { return FileBytes(f.Text()) }
