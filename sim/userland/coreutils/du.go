package coreutils

import (
	"path"
	"strconv"

	"ksim/sim/hardware"
)

// withSubdirs returns the directories, each followed recursively by its subdirectories.
func withSubdirs(c *programCall, dirs []string) (all []string) {
	for _, dir := range dirs {
		all = append(all, dir)
		var below []string
		for _, name := range c.Env.Machine.Disk().DirEntries(c.Env.PathOnMachine(dir)) {
			if inner := path.Join(dir, name); c.Env.IsDir(c.Env.PathOnMachine(inner)) {
				below = append(below, inner)
			}
		}
		all = append(all, withSubdirs(c, below)...)
	}
	return all
}

// duRun holds the options of one du invocation.
type duRun struct {
	*programCall
	all, apparentSize, humanReadable bool
	maxDepth                         int
	unitBytes                        int64 // in bytes
}

func du(c *programCall) int {
	o := newCommandFlags(c)
	u := &duRun{programCall: c, unitBytes: 1 << 10}
	o.BoolVarP(&u.all, "all", "a", false, "")
	o.BoolVarP(&u.humanReadable, "human-readable", "h", false, "")
	o.BoolVar(&u.apparentSize, "apparent-size", false, "")
	o.IntVarP(&u.maxDepth, "max-depth", "d", 1<<30, "")
	summarize, grandTotal := o.defineBool("s", "summarize"), o.defineBool("c", "total")
	inBytes, inMebibytes := o.defineBool("b", "bytes"), o.defineBool("m", "mebibytes")
	o.defineBool("k", "kibibytes")
	o.defineBool("x", "one-file-system") // ignored: a machine has only one file system
	names, ok := o.parse(1)
	if !ok {
		return 1
	}
	if len(names) == 0 {
		names = []string{"."}
	}
	if *summarize {
		u.maxDepth = 0
	}
	if *inBytes {
		u.apparentSize, u.unitBytes = true, 1
	} else if *inMebibytes {
		u.unitBytes = 1 << 20
	}
	status, total := 0, int64(0)
	for _, name := range names {
		if full := c.Env.PathOnMachine(name); !c.Env.Machine.Disk().Exists(full) && !c.Env.IsDir(full) {
			status = c.Failf(1, "du: cannot access '%s': No such file or directory", name)
			continue
		}
		total += u.measureDiskUsage(name, 0)
	}
	if *grandTotal {
		u.printUsage(total, "total")
	}
	return status
}

// measureDiskUsage returns the disk usage of a file or directory in bytes, and prints the lines that the options call for.
func (r *duRun) measureDiskUsage(name string, depth int) (bytes int64) {
	disk := r.Env.Machine.Disk()
	full := r.Env.PathOnMachine(name)
	dir := r.Env.IsDir(full)
	switch {
	case dir:
		bytes = hardware.BlockSize
		for _, entry := range disk.DirEntries(full) {
			bytes += r.measureDiskUsage(path.Join(name, entry), depth+1)
		}
	case r.apparentSize:
		bytes = disk.Size(full)
	default:
		bytes = disk.AllocatedBytes(full)
	}
	if depth == 0 || depth <= r.maxDepth && (dir || r.all) {
		r.printUsage(bytes, name)
	}
	return bytes
}

func (r *duRun) printUsage(bytes int64, name string) {
	text := strconv.FormatInt((bytes+r.unitBytes-1)/r.unitBytes, 10)
	if r.humanReadable {
		text = humanBytes(bytes)
	}
	r.Printf("%s\t%s\n", text, name)
}

// humanBytes formats a size in bytes like ls -h.
func humanBytes(bytes int64) string {
	if bytes < 1<<10 {
		return strconv.FormatInt(bytes, 10)
	}
	return humanSize((bytes + 1023) >> 10)
}

// humanSize formats a size like du -h, for example 4.0K or 62M.
func humanSize(kib int64) string {
	units := "KMGT"
	tenths := kib * 10
	for len(units) > 1 && tenths >= 10240 {
		tenths, units = (tenths+1023)/1024, units[1:]
	}
	if tenths < 100 {
		return strconv.FormatInt(tenths/10, 10) + "." + strconv.FormatInt(tenths%10, 10) + units[:1]
	}
	return strconv.FormatInt((tenths+9)/10, 10) + units[:1]
}
