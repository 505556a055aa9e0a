package coreutils

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// exitCodeSeriousError is the exit status that ls, grep and others use for serious errors.
const exitCodeSeriousError = 2

func ls(c *programCall) int {
	o := newCommandFlags(c)
	long := o.defineBool("l", "long")
	all := o.defineBool("a", "all")
	almostAll := o.defineBool("A", "almost-all")
	byTime := o.defineBool("t", "time")
	reverse := o.defineBool("r", "reverse")
	itself := o.defineBool("d", "directory")
	o.defineBool("1", "one")
	human, bySize := o.defineBool("h", "human-readable"), o.defineBool("S", "size")
	recursive := o.defineBool("R", "recursive")
	names, ok := o.parse(exitCodeSeriousError)
	if !ok {
		return exitCodeSeriousError
	}
	if len(names) == 0 {
		names = []string{"."}
	}
	status := 0
	var files, dirs []string
	for _, name := range names {
		switch full := c.Env.PathOnMachine(name); {
		case c.Env.IsDir(full) && !*itself:
			dirs = append(dirs, name)
		case c.Env.Machine.Disk().Exists(full) || c.Env.IsDir(full):
			files = append(files, name)
		default:
			status = c.Failf(exitCodeSeriousError, "ls: cannot access '%s': No such file or directory", name)
		}
	}
	show := func(dir string, names []string) {
		disk := c.Env.Machine.Disk()
		at := func(name string) string { return resolvePathInDir(c, dir, name) }
		if *byTime {
			slices.SortStableFunc(names, func(a, b string) int {
				return int(disk.ModTime(at(b)) - disk.ModTime(at(a)))
			})
		}
		if *bySize {
			slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(disk.Size(at(b)), disk.Size(at(a))) })
		}
		if *reverse {
			slices.Reverse(names)
		}
		for _, name := range names {
			if *long {
				name = longListing(c, at(name), name, *human)
			}
			c.Printf("%s\n", name)
		}
	}
	if *recursive {
		dirs = withSubdirs(c, dirs)
	}
	if len(files) > 0 {
		slices.Sort(files)
		show(c.Env.Dir, files)
	}
	for i, dir := range dirs {
		if len(names) > 1 || *recursive {
			separator := ""
			if i > 0 || len(files) > 0 {
				separator = "\n"
			}
			c.Printf("%s%s:\n", separator, dir)
		}
		full := c.Env.PathOnMachine(dir)
		entries := c.Env.Machine.Disk().DirEntries(full)
		if !*all && !*almostAll {
			entries = slices.DeleteFunc(entries, func(name string) bool { return strings.HasPrefix(name, ".") })
		}
		if *all {
			entries = append([]string{".", ".."}, entries...)
		}
		if *long {
			c.Printf("total %d\n", len(entries)*4)
		}
		show(full, entries)
	}
	return status
}

// resolvePathInDir returns the full path of name, which is either absolute or relative to dir.
func resolvePathInDir(c *programCall, dir, name string) string {
	if path.IsAbs(name) || strings.HasPrefix(name, "~") {
		return c.Env.PathOnMachine(name)
	}
	return path.Join(dir, name)
}

// longListing returns the line of ls -l for the file at full, which is shown as name.
func longListing(c *programCall, full, name string, human bool) string {
	disk := c.Env.Machine.Disk()
	reportIfUserIsNotRoot(c)
	mode, size := "-"+disk.Mode(full).String()+" 1", disk.Size(full)
	switch target, isLink := disk.Readlink(full); {
	case isLink:
		mode, size = "lrwxrwxrwx 1", int64(len(target))
		name += " -> " + target
	case c.Env.IsDir(full):
		mode, size = "d"+disk.Mode(full).String()+" 2", 4096
	}
	sizeText := strconv.FormatInt(size, 10)
	if human {
		sizeText = humanBytes(size)
	}
	at := c.Env.Machine.Datacenter().Kernel().WallClockTime(disk.ModTime(full)).Format("Jan _2 15:04")
	return fmt.Sprintf("%s root root %7s %s %s", mode, sizeText, at, name)
}

// reportIfUserIsNotRoot gives a notice if a program that shows the owners or modes of files runs as a user other than root.
func reportIfUserIsNotRoot(c *programCall) {
	if user := c.Env.User; user.UID != 0 || user.GID != 0 || len(user.Groups) > 0 {
		c.Env.Machine.ReportUnmodeled(c.Args[0]+" shows root as the owner of every file",
			"real files belong to the user that created them, and fsGroup sets the group of volumes and its permissions")
	}
}

// destinationPath returns the path at which cp or mv creates a file: inside to if that is a directory, otherwise to
// itself.
func destinationPath(c *programCall, from, to string) string {
	full := c.Env.PathOnMachine(to)
	if c.Env.IsDir(full) {
		return path.Join(full, path.Base(c.Env.Abs(from)))
	}
	return full
}

// destinationName is like destinationPath, but returns the name as the program sees it.
func destinationName(c *programCall, from, to string) string {
	if c.Env.IsDir(c.Env.PathOnMachine(to)) {
		return path.Join(to, path.Base(from))
	}
	return to
}

// parseCopyArgs parses the arguments of cp and mv and validates the destination.
func parseCopyArgs(c *programCall, o commandFlags) (from []string, to string, ok bool) {
	args, ok := o.parse(1)
	if !ok {
		return nil, "", false
	}
	return splitCopyOperands(c, args)
}

// splitCopyOperands returns the sources and the destination among the operands of cp, mv or install. If they are invalid, it prints an
// error.
func splitCopyOperands(c *programCall, args []string) (from []string, to string, ok bool) {
	switch {
	case len(args) == 0:
		c.Failf(1, "%s: missing file operand", c.Args[0])
		return nil, "", false
	case len(args) == 1:
		c.Failf(1, "%s: missing destination file operand after '%s'", c.Args[0], args[0])
		return nil, "", false
	}
	from, to = args[:len(args)-1], args[len(args)-1]
	source, full := c.Env.PathOnMachine(from[0]), c.Env.PathOnMachine(to)
	what := "cannot create regular file"
	if c.Args[0] == "mv" {
		what = "cannot move '" + from[0] + "' to"
	}
	switch {
	case len(from) > 1 && !c.Env.IsDir(full):
		c.Failf(1, "%s: target '%s' is not a directory", c.Args[0], to)
		return nil, "", false
	case !c.Env.IsDir(path.Dir(full)):
		c.Failf(1, "%s: %s '%s': No such file or directory", c.Args[0], what, to)
		return nil, "", false
	case strings.HasSuffix(to, "/") && !c.Env.IsDir(full) && !c.Env.IsDir(source) && c.Env.Machine.Disk().Exists(source):
		c.Failf(1, "%s: %s '%s': Not a directory", c.Args[0], what, to)
		return nil, "", false
	}
	return from, to, true
}

func mv(c *programCall) int {
	o := newCommandFlags(c)
	o.defineBool("f", "force")
	verbose := o.defineBool("v", "verbose")
	from, to, ok := parseCopyArgs(c, o)
	if !ok {
		return 1
	}
	status := 0
	for _, name := range from {
		target := destinationName(c, name, to)
		if err := move(c, name, target); err != nil {
			status = c.Failf(1, "mv: %v", err)
		} else if *verbose {
			c.Printf("renamed '%s' -> '%s'\n", name, target)
		}
	}
	return status
}

// move renames a file or directory under the rules of rename(2): a file can replace a file, and a directory an empty directory.
func move(c *programCall, from, to string) error {
	disk := c.Env.Machine.Disk()
	source, target := c.Env.PathOnMachine(from), c.Env.PathOnMachine(to)
	isDir := c.Env.IsDir(source)
	switch {
	case !isDir && !disk.IsFile(source):
		return fmt.Errorf("cannot stat '%s': No such file or directory", from)
	case source == target:
		return fmt.Errorf("'%s' and '%s' are the same file", from, to)
	case isInsideDir(target, source):
		return fmt.Errorf("cannot move '%s' to a subdirectory of itself, '%s'", from, to)
	case isDir && disk.IsFile(target):
		return fmt.Errorf("cannot overwrite non-directory '%s' with directory '%s'", to, from)
	case !isDir && c.Env.IsDir(target):
		return fmt.Errorf("cannot overwrite directory '%s' with non-directory", to)
	case isDir && len(disk.DirEntries(target)) > 0:
		return fmt.Errorf("cannot move '%s' to '%s': Directory not empty", from, to)
	}
	if err := cmp.Or(c.Env.CheckUnlink(from), c.Env.CheckUnlink(to)); err != nil {
		return fmt.Errorf("cannot move '%s' to '%s': %w", from, to, err)
	}
	if disk.Rename(source, target) != nil {
		return fmt.Errorf("cannot stat '%s': No such file or directory", from)
	}
	return nil
}

func rm(c *programCall) int {
	o := newCommandFlags(c)
	recursive, force := o.defineBool("r", "recursive"), o.defineBool("f", "force")
	o.BoolVarP(recursive, "Recursive", "R", false, "")
	verbose := o.defineBool("v", "verbose")
	o.Bool("preserve-root", true, "")
	unsafe := o.Bool("no-preserve-root", false, "")
	names, ok := o.parse(1)
	if !ok {
		return 1
	}
	if len(names) == 0 && !*force {
		return c.Failf(1, "rm: missing operand")
	}
	status := 0
	for _, name := range names {
		full := c.Env.PathOnMachine(name)
		base := name[strings.LastIndexByte(name, '/')+1:]
		switch {
		case c.Env.IsDir(full) && !*recursive:
			status = c.Failf(1, "rm: cannot remove '%s': Is a directory", name)
			continue
		case c.Env.Machine.IsSwapOn(full):
			status = c.Failf(1, "rm: cannot remove '%s': Operation not permitted", name)
			continue
		case base == "." || base == "..":
			status = c.Failf(1, "rm: refusing to remove '.' or '..' directory: skipping '%s'", name)
			continue
		case full == "/" && !*unsafe:
			same := ""
			if name != "/" {
				same = " (same as '/')"
			}
			status = c.Failf(1, "rm: it is dangerous to operate recursively on '%s'%s\n"+
				"rm: use --no-preserve-root to override this failsafe", name, same)
			continue
		}
		if c.Env.Machine.Disk().Exists(full) || c.Env.IsDir(full) {
			if err := c.Env.CheckUnlink(name); err != nil {
				if !*force || !errors.Is(err, program.ErrNotDir) { // with -f, such a name counts as missing
					status = c.Failf(1, "rm: cannot remove '%s': %v", name, err)
				}
				continue
			}
		}
		if removed := c.Env.Machine.Disk().Remove(full); !removed && !*force {
			status = c.Failf(1, "rm: cannot remove '%s': No such file or directory", name)
		} else if removed && *verbose {
			c.Printf("removed '%s'\n", name)
		}
	}
	return status
}

func mkdir(c *programCall) int {
	o := newCommandFlags(c)
	parents := o.defineBool("p", "parents")
	mode := o.StringP("mode", "m", "755", "")
	names, ok := o.parse(1)
	if !ok {
		return 1
	}
	if len(names) == 0 {
		return c.Failf(1, "mkdir: missing operand")
	}
	if !validModePattern.MatchString(*mode) {
		return c.Failf(1, "mkdir: invalid mode '%s'", *mode)
	}
	status, disk := 0, c.Env.Machine.Disk()
	for _, name := range names {
		full := c.Env.PathOnMachine(name)
		switch {
		case disk.Exists(full) && !(c.Env.IsDir(full) && *parents), c.Env.IsDir(full) && !*parents:
			status = c.Failf(1, "mkdir: cannot create directory '%s': File exists", name)
		case !*parents && !c.Env.IsDir(path.Dir(full)):
			status = c.Failf(1, "mkdir: cannot create directory '%s': No such file or directory", name)
		case !c.Env.IsDir(full) && c.Env.CheckWrite(name) != nil:
			status = c.Failf(1, "mkdir: cannot create directory '%s': %v", name, c.Env.CheckWrite(name))
		case !c.Env.IsDir(full):
			disk.MakeDir(full)
			disk.SetMode(full, changedMode(0o777, *mode, true))
		}
	}
	return status
}

func rmdir(c *programCall) int {
	names, ok := newCommandFlags(c).parse(1)
	if !ok {
		return 1
	}
	status, disk := 0, c.Env.Machine.Disk()
	for _, name := range names {
		full := c.Env.PathOnMachine(name)
		switch {
		case disk.IsFile(full):
			status = c.Failf(1, "rmdir: failed to remove '%s': %v", name, program.ErrNotDir)
		case !c.Env.IsDir(full):
			status = c.Failf(1, "rmdir: failed to remove '%s': No such file or directory", name)
		case c.Env.CheckWrite(name) != nil:
			status = c.Failf(1, "rmdir: failed to remove '%s': %v", name, program.ErrReadOnly)
		case len(disk.DirEntries(full)) > 0:
			status = c.Failf(1, "rmdir: failed to remove '%s': Directory not empty", name)
		default:
			disk.Remove(full)
		}
	}
	return status
}

func touch(c *programCall) int {
	names, ok := newCommandFlags(c).parse(1)
	if !ok {
		return 1
	}
	status, disk := 0, c.Env.Machine.Disk()
	for _, name := range names {
		full := c.Env.PathOnMachine(name)
		if c.Env.IsDir(full) || disk.HasLiveContent(full) { // Rewriting a log would freeze its content.
			continue
		}
		content, err := disk.Read(full)
		if err != nil {
			content = hardware.FileBytes(nil)
		}
		if !c.Env.IsDir(path.Dir(full)) {
			status = c.Failf(1, "touch: cannot touch '%s': No such file or directory", name)
		} else if err := c.Env.CheckWrite(name); err != nil {
			status = c.Failf(1, "touch: cannot touch '%s': %v", name, err)
		} else if disk.Write(full, content) != nil {
			status = c.Failf(1, "touch: cannot touch '%s': No space left on device", name)
		}
	}
	return status
}
