package coreutils

import (
	"path"
	"slices"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models truncate (coreutils 9.4), fallocate (util-linux 2.39) and readlink. Leaves out: sizes relative to another file,
// and punching holes.

// maxFileSize is the size of the largest file on ext4.
const maxFileSize = 1 << 44

// contentFromExtents returns a file with the given extents: ordinary bytes if it is small and has no holes.
func contentFromExtents(c *programCall, extents []hardware.Extent) hardware.FileContent {
	file := hardware.NewLargeFile(extents...)
	isSparse := slices.ContainsFunc(file.Extents, func(e hardware.Extent) bool { return e.Hole })
	if file.Size() > hardware.MaxExpandedExtentBytes || isSparse || slices.ContainsFunc(file.Extents, c.Env.Machine.Disk().ShouldKeepAsExtent) {
		return file
	}
	return hardware.FileBytes(file.Text(c.Proc.Kernel(), 0, file.Size()))
}

// resizedExtents returns the extents of a file that is cut to size, or extended to it by a hole.
func resizedExtents(file *hardware.LargeFile, size int64) []hardware.Extent {
	hole := hardware.Zeros(max(size-file.Size(), 0))
	hole.Hole = true
	return append(file.Slice(0, size), hole)
}

// openForWriting returns a file's current content, which is empty for a new file. If the file cannot be opened, problem is the error
// message.
func openForWriting(c *programCall, name string) (file *hardware.LargeFile, problem string) {
	full := c.Env.PathOnMachine(name)
	switch {
	case c.Env.IsDir(full):
		return nil, "Is a directory"
	case !c.Env.IsDir(path.Dir(full)):
		return nil, "No such file or directory"
	case c.Env.Machine.IsSwapOn(full) || c.Env.IsExecutableInUse(full):
		return nil, "Text file busy"
	case c.Env.CheckWrite(name) != nil:
		return nil, c.Env.CheckWrite(name).Error()
	}
	content, _ := c.Env.Machine.Disk().Read(full) // nil for a new file
	return hardware.AsLargeFile(content), ""
}

func truncate(c *programCall) int {
	o := newCommandFlags(c)
	sizeText := o.StringP("size", "s", "", "")
	noCreate := o.defineBool("c", "no-create")
	names, ok := o.parse(1)
	if !ok {
		return 1
	}
	number := strings.TrimLeft(*sizeText, "+-<>")
	amount, err := parseSize(number)
	switch {
	case *sizeText == "":
		return c.Failf(1, "truncate: you must specify either '--size' or '--reference'\nTry 'truncate --help' for more information.")
	case err != nil:
		return c.Failf(1, "truncate: Invalid number: '%s'", *sizeText)
	case len(names) == 0:
		return c.Failf(1, "truncate: missing file operand\nTry 'truncate --help' for more information.")
	}
	status, disk := 0, c.Env.Machine.Disk()
	for _, name := range names {
		full := c.Env.PathOnMachine(name)
		if *noCreate && !disk.Exists(full) {
			continue
		}
		file, problem := openForWriting(c, name)
		if problem != "" {
			status = c.Failf(1, "truncate: cannot open '%s' for writing: %s", name, problem)
			continue
		}
		size := amount
		switch (*sizeText)[0] {
		case '+':
			size = file.Size() + amount
		case '-':
			size = max(file.Size()-amount, 0)
		case '<':
			size = min(file.Size(), amount)
		case '>':
			size = max(file.Size(), amount)
		}
		content := contentFromExtents(c, resizedExtents(file, size))
		if opaque, ok := disk.ReadOpaque(full); ok {
			content = opaque.Truncated(size)
		}
		if size > maxFileSize {
			status = c.Failf(1, "truncate: failed to truncate '%s' at %d bytes: File too large", name, size)
		} else if disk.Write(full, content) != nil {
			status = c.Failf(1, "truncate: failed to truncate '%s' at %d bytes: No space left on device", name, size)
		}
	}
	return status
}

// fallocate allocates space for a file. As on ext4, a request that is too large fails and leaves the disk full.
func fallocate(c *programCall) int {
	o := newCommandFlags(c)
	length := o.StringP("length", "l", "", "")
	o.defineBool("x", "posix")
	names, ok := o.parse(1)
	if !ok {
		return 1
	}
	size, err := parseSize(*length)
	switch {
	case len(names) == 0:
		return c.Failf(1, "fallocate: no filename specified")
	case len(names) > 1:
		return c.Failf(1, "fallocate: unexpected number of arguments")
	case *length == "":
		return c.Failf(1, "fallocate: no length argument specified")
	case err != nil || size == 0:
		return c.Failf(1, "fallocate: invalid length value specified")
	case size > maxFileSize:
		return c.Failf(1, "fallocate: fallocate failed: File too large")
	}
	file, problem := openForWriting(c, names[0])
	if problem != "" {
		return c.Failf(1, "fallocate: cannot open %s: %s", names[0], problem)
	}
	disk := c.Env.Machine.Disk()
	full := c.Env.PathOnMachine(names[0])
	extents := resizedExtents(file, size)
	for i := range extents {
		extents[i].Hole = false
	}
	if disk.Write(full, contentFromExtents(c, append(extents, file.Slice(size, program.EndlessLength)...))) == nil {
		return 0
	}
	_, _ = disk.Extend(full, hardware.Zeros(max(size-file.Size(), 0))) // Extend fails like the Write above, but it fills the remaining disk space.
	return c.Failf(1, "fallocate: fallocate failed: No space left on device")
}

func readlink(c *programCall) int {
	o := newCommandFlags(c)
	canonical := o.defineBool("f", "canonicalize")
	o.BoolVarP(canonical, "canonicalize-missing", "m", false, "")
	names, ok := o.parse(1)
	if !ok {
		return 1
	}
	if len(names) == 0 {
		return c.Failf(1, "readlink: missing operand")
	}
	status, disk := 0, c.Env.Machine.Disk()
	for _, name := range names {
		target, isLink := disk.Readlink(c.Env.PathOnMachine(name))
		switch {
		case *canonical && name != "":
			c.Printf("%s\n", followLinks(c, c.Env.Abs(name)))
		case isLink:
			c.Printf("%s\n", target)
		default:
			status = 1
		}
	}
	return status
}

// followLinks follows the symbolic links at an absolute path and returns the final path, as programs see it.
func followLinks(c *programCall, name string) string {
	const maxHops = 40
	for range maxHops {
		target, isLink := c.Env.Machine.Disk().Readlink(c.Env.PathOnMachine(name))
		if !isLink {
			break
		}
		if !path.IsAbs(target) {
			target = path.Join(path.Dir(name), target)
		}
		name = path.Clean(target)
	}
	return name
}
