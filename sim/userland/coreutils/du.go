package coreutils

import (
	"path"
	"strconv"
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
	all, summarize, humanReadable bool
}

func du(c *programCall) int {
	o := newCommandFlags(c)
	every := o.defineBool("a", "all")
	sum := o.defineBool("s", "summarize")
	human := o.defineBool("h", "human-readable")
	o.defineBool("c", "total")
	names, ok := o.parse(1)
	if !ok {
		return 1
	}
	if on, _ := o.GetBool("total"); on { // GetBool cannot fail: the flag is defined above
		return c.Failf(1, "du: the option -c is not modelled by ksim")
	}
	if len(names) == 0 {
		names = []string{"."}
	}
	u, status := &duRun{c, *every, *sum, *human}, 0
	for _, name := range names {
		if full := c.Env.PathOnMachine(name); !c.Env.Machine.Disk().Exists(full) && !c.Env.IsDir(full) {
			status = c.Failf(1, "du: cannot access '%s': No such file or directory", name)
			continue
		}
		u.measureDiskUsage(name, true)
	}
	return status
}

// blockSizeKiB is the file system's allocation unit.
const blockSizeKiB = 4

// measureDiskUsage returns the disk usage of a file or directory in KiB, and prints the lines that the options call for.
func (u *duRun) measureDiskUsage(name string, top bool) (kib int64) {
	disk, full := u.Env.Machine.Disk(), u.Env.PathOnMachine(name)
	dir := u.Env.IsDir(full)
	if dir {
		kib = blockSizeKiB
		for _, entry := range disk.DirEntries(full) {
			kib += u.measureDiskUsage(path.Join(name, entry), false)
		}
	} else {
		kib = (disk.Size(full) + blockSizeKiB<<10 - 1) / (blockSizeKiB << 10) * blockSizeKiB
	}
	if top || !u.summarize && (dir || u.all) {
		text := strconv.FormatInt(kib, 10)
		if u.humanReadable {
			text = humanSize(kib)
		}
		u.Printf("%s\t%s\n", text, name)
	}
	return kib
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
