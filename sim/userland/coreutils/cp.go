package coreutils

import (
	"errors"
	"path"
	"strings"

	"ksim/sim/hardware"
)

// copier holds the state of one invocation of cp. Its methods take paths as the program sees them, and return an exit status. Each path is
// mapped to the machine's disk separately, because in a container any directory entry may be a mount point.
type copier struct {
	*programCall
	disk                             *hardware.Disk
	recursive, preserve, followLinks bool
	force, noClobber, update         bool
	interactive, verbose             bool
}

func cp(call *programCall) int {
	c := &copier{programCall: call, disk: call.Env.Machine.Disk()}
	o := newCommandFlags(call)
	o.BoolVarP(&c.recursive, "recursive", "r", false, "")
	o.BoolVarP(&c.recursive, "Recursive", "R", false, "")
	o.BoolVarP(&c.preserve, "preserve", "p", false, "")
	o.BoolVarP(&c.force, "force", "f", false, "")
	o.BoolVarP(&c.noClobber, "no-clobber", "n", false, "")
	o.BoolVarP(&c.update, "update", "u", false, "")
	o.BoolVarP(&c.interactive, "interactive", "i", false, "")
	o.BoolVarP(&c.verbose, "verbose", "v", false, "")
	archive := o.defineBool("a", "archive")
	dereference, noDereference := o.defineBool("L", "dereference"), o.defineBool("P", "no-dereference")
	from, to, ok := parseCopyArgs(call, o)
	if !ok {
		return 1
	}
	if *archive {
		c.recursive, c.preserve = true, true
	}
	c.followLinks = *dereference || !c.recursive && !*noDereference
	status := 0
	for _, name := range from {
		target := destinationName(call, name, to)
		if path.Base(name) == ".." { // as with ".", the directory's contents are copied
			target = to
		}
		status = max(status, c.copy(name, target))
	}
	return status
}

// copy copies a file, a symbolic link or a directory. to is the name of the copy.
func (c *copier) copy(from, to string) int {
	source, target := c.Env.PathOnMachine(from), c.Env.PathOnMachine(to)
	if c.Env.IsDir(source) {
		return c.copyDir(from, to)
	}
	linkTarget, isLink := c.disk.Readlink(source)
	copiesLink := isLink && !c.followLinks
	content, err := c.disk.Read(source)
	switch {
	case err != nil && !copiesLink:
		return c.Failf(1, "cp: cannot stat '%s': No such file or directory", from)
	case c.Env.IsDir(target):
		return c.Failf(1, "cp: cannot overwrite directory '%s' with non-directory", to)
	case c.noClobber && c.disk.Exists(target):
		return 0
	case source == target, c.disk.Resolve(source) == target, !copiesLink && c.disk.Resolve(source) == c.disk.Resolve(target):
		return c.Failf(1, "cp: '%s' and '%s' are the same file", from, to)
	case c.disk.Exists(target) && (c.update && c.disk.ModTime(target) >= c.disk.ModTime(source) ||
		c.interactive && !c.confirmOverwrite(to)):
		return 0
	}
	c.printIfVerbose(from, to)
	if copiesLink {
		return c.writeLink(to, linkTarget)
	}
	status := c.writeFile(to, content, c.disk.Mode(source))
	if c.preserve && status == 0 {
		c.disk.SetModTime(target, c.disk.ModTime(c.disk.Resolve(source)))
	}
	return status
}

func (c *copier) copyDir(from, to string) int {
	source, target := c.Env.PathOnMachine(from), c.Env.PathOnMachine(to)
	switch {
	case !c.recursive:
		return c.Failf(1, "cp: -r not specified; omitting directory '%s'", from)
	case source == target:
		return c.Failf(1, "cp: '%s' and '%s' are the same file", from, to)
	case isInsideDir(target, source), isInsideDir(c.Env.Abs(to), c.Env.Abs(from)):
		return c.Failf(1, "cp: cannot copy a directory, '%s', into itself, '%s'", from, to)
	case c.Env.IsDir(target): // merge into the existing directory
		c.setMode(target, c.disk.Mode(source), false)
	case c.disk.Exists(target):
		return c.Failf(1, "cp: cannot overwrite non-directory '%s' with directory '%s'", to, from)
	default:
		if err := c.Env.CheckWrite(to); err != nil {
			return c.Failf(1, "cp: cannot create directory '%s': %v", to, err)
		}
		c.printIfVerbose(from, to)
		c.disk.MakeDir(target)
		c.setMode(target, c.disk.Mode(source), true)
	}
	status := 0
	for _, entry := range c.disk.DirEntries(source) {
		status = max(status, c.copy(path.Join(from, entry), path.Join(to, entry)))
	}
	return status
}

// isInsideDir reports whether file is somewhere in the directory dir. Both are clean, absolute paths.
func isInsideDir(file, dir string) bool {
	return strings.HasPrefix(file, strings.TrimSuffix(dir, "/")+"/")
}

func (c *copier) writeLink(name, linkTarget string) int {
	if err := c.Env.CheckUnlink(name); err != nil {
		return c.Failf(1, "cp: cannot create symbolic link '%s': %v", name, err)
	}
	if c.disk.WriteSymlink(c.Env.PathOnMachine(name), c.Env.NewSymlink(name, linkTarget)) != nil {
		return c.Failf(1, "cp: cannot create symbolic link '%s': No space left on device", name)
	}
	return 0
}

// errTextFileBusy is ETXTBSY, with the text that the C library gives it.
var errTextFileBusy = errors.New("Text file busy")

// writeFile writes the copy of a regular file, following a symbolic link at the destination. With -f, it replaces a destination that cannot
// be opened.
func (c *copier) writeFile(name string, content hardware.FileContent, mode hardware.FileMode) int {
	target := c.Env.PathOnMachine(name)
	_, isLink := c.disk.Readlink(target)
	openErr := c.Env.CheckWrite(name)
	if openErr == nil && c.Env.IsExecutableInUse(target) {
		openErr = errTextFileBusy
	}
	switch {
	case isLink && !c.Env.UsesBusyBox && !c.disk.Exists(c.disk.Resolve(target)):
		return c.Failf(1, "cp: not writing through dangling symlink '%s'", name)
	case openErr != nil && c.force && c.disk.Exists(target):
		if err := c.Env.CheckUnlink(name); err != nil {
			return c.Failf(1, "cp: cannot remove '%s': %v", name, err)
		}
		c.disk.Remove(target)
	case openErr != nil:
		return c.Failf(1, "cp: cannot create regular file '%s': %v", name, openErr)
	}
	isNew := !c.disk.Exists(target)
	status := 0
	if err := c.disk.Write(target, content); err != nil {
		if large, ok := content.(*hardware.LargeFile); ok && c.disk.WriteFile(target, nil) == nil {
			_, _ = c.disk.Extend(target, large.Extents...) // Extend fails like the Write above, but it writes as much as fits on the disk.
		}
		status = c.Failf(1, "cp: error writing '%s': No space left on device", name)
	}
	c.setMode(target, mode, isNew)
	return status
}

// setMode gives a copy the mode of its source. Without -p, an existing file keeps its mode, and the umask applies to a new one.
func (c *copier) setMode(target string, mode hardware.FileMode, isNew bool) {
	if c.preserve {
		c.disk.SetMode(target, mode)
	} else if isNew {
		c.disk.SetMode(target, mode.WithUmask())
	}
}

func (c *copier) printIfVerbose(from, to string) {
	if c.verbose {
		c.Printf("'%s' -> '%s'\n", from, to)
	}
}

// confirmOverwrite asks the user whether a file may be replaced.
func (c *copier) confirmOverwrite(name string) bool {
	answer := c.Confirm(c.Proc, c.Stderr, "cp: overwrite '"+name+"'? ")
	return strings.HasPrefix(strings.ToLower(answer), "y")
}
