package coreutils

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// modeClause matches one of the comma-separated parts of a symbolic mode, such as u+x or g=u.
const modeClause = `([ugoa]*([-+=]([rwxXst]*|[ugo]))+|[-+=][0-7]+)`

var validModePattern = regexp.MustCompile(`^(0*[0-7]{1,4}|` + modeClause + `(,` + modeClause + `)*)$`)

// chmodFlagsPattern matches the options of chmod, chown and chgrp that ksim knows. All but -R change only what is printed, and are ignored.
var chmodFlagsPattern = regexp.MustCompile(`^(-[Rvfc]+|--recursive|--)$`)

// chmod implements chmod, chown and chgrp. All three check that the files exist, but only the execute permission is
// stored.
func chmod(c *programCall) int {
	isRecursive := slices.ContainsFunc(c.Args[1:], func(a string) bool {
		return chmodFlagsPattern.MatchString(a) && (a == "--recursive" || strings.Contains(a, "R"))
	})
	args := slices.DeleteFunc(slices.Clone(c.Args[1:]), chmodFlagsPattern.MatchString)
	if len(args) < 2 {
		return c.Failf(1, "%s: missing operand", c.Args[0])
	}
	status, disk := 0, c.Env.Machine.Disk()
	isExecutable, specified := parseExecuteBit(args[0])
	if c.Args[0] == "chmod" && !validModePattern.MatchString(args[0]) {
		return c.Failf(1, "chmod: invalid mode: '%s'\nTry 'chmod --help' for more information.", args[0])
	}
	for _, name := range args[1:] {
		full := c.Env.PathOnMachine(name)
		if !disk.Exists(full) && !c.Env.IsDir(full) {
			status = c.Failf(1, "%s: cannot access '%s': No such file or directory", c.Args[0], name)
		} else if err := c.Env.CheckWrite(name); err != nil {
			what := "ownership"
			if c.Args[0] == "chmod" {
				what = "permissions"
			}
			status = c.Failf(1, "%s: changing %s of '%s': %v", c.Args[0], what, name, err)
		} else if c.Args[0] == "chmod" && specified {
			disk.SetExecutable(full, isExecutable)
			if isRecursive {
				setExecutableBelow(disk, full, isExecutable)
			}
		} else if c.Args[0] == "chown" && !c.Env.HasCapability("CHOWN") {
			c.Env.Machine.ReportUnmodeled("chown succeeds without the capability CHOWN", "a real one cannot give a file another owner")
		}
	}
	return status
}

// setExecutableBelow sets or clears the execute permission of all files below a directory. Like chmod -R, it skips symbolic links.
func setExecutableBelow(disk *hardware.Disk, dir string, isExecutable bool) {
	for _, file := range disk.List(dir) {
		if _, isLink := disk.Readlink(file); !isLink {
			disk.SetExecutable(file, isExecutable)
		}
	}
}

// parseExecuteBit returns the execute permission that a chmod mode sets. specified is false if the mode does not affect
// that permission.
func parseExecuteBit(mode string) (isExecutable, specified bool) {
	if mode != "" && strings.Trim(mode, "01234567") == "" {
		return strings.ContainsAny(mode[max(0, len(mode)-3):], "1357"), true
	}
	for clause := range strings.SplitSeq(mode, ",") {
		at := strings.IndexAny(clause, "+-=")
		if at < 0 || strings.Trim(clause[:at], "ugoa") != "" || strings.Trim(clause[at+1:], "rwxXst") != "" {
			return false, false
		}
		who, operator, permissions := clause[:at], clause[at], clause[at+1:]
		grants := operator != '-' && strings.Contains(permissions, "x")
		// X keeps a file executable if it is. Root, who owns all files, is not affected by what the group and others lose.
		revokes := operator == '-' && strings.ContainsAny(permissions, "xX") || operator == '=' && !strings.ContainsAny(permissions, "xX")
		if grants || revokes && (who == "" || strings.ContainsAny(who, "ua")) {
			isExecutable, specified = grants, true
		}
	}
	return isExecutable, specified
}

// runInstallCommand copies files and sets their mode. It unlinks the destination first, so a running program keeps using the old
// file.
func runInstallCommand(c *programCall) int {
	o := newCommandFlags(c)
	mode := o.StringP("mode", "m", "755", "")
	o.StringP("owner", "o", "", "") // owner and group are ignored, as with chown
	o.StringP("group", "g", "", "")
	o.defineBool("v", "verbose")
	directories := o.defineBool("d", "directory")
	if slices.Contains(c.Args, "-d") {
		names, ok := o.parse(1)
		for _, name := range names {
			if !c.Env.IsDir(c.Env.PathOnMachine(name)) && c.Env.CheckWrite(name) != nil {
				return c.Failf(1, "install: cannot create directory '%s': %v", name, c.Env.CheckWrite(name))
			}
			c.Env.Machine.Disk().MakeDir(c.Env.PathOnMachine(name))
		}
		if !ok || !*directories {
			return 1
		}
		return 0
	}
	from, to, ok := parseCopyArgs(c, o)
	if !ok {
		return 1
	}
	disk := c.Env.Machine.Disk()
	for _, name := range from {
		content, err := disk.Read(c.Env.PathOnMachine(name))
		if err != nil {
			return c.Failf(1, "install: cannot stat '%s': No such file or directory", name)
		}
		if err := c.Env.CheckUnlink(destinationName(c, name, to)); err != nil {
			return c.Failf(1, "install: cannot create regular file '%s': %v", to, err)
		}
		into := destinationPath(c, name, to)
		disk.Remove(into)
		if disk.Write(into, content) != nil {
			return c.Failf(1, "install: error writing '%s': No space left on device", path.Clean(into))
		}
		runs, _ := parseExecuteBit(*mode)
		disk.SetExecutable(into, runs)
	}
	return 0
}

// ln creates symbolic links to files. For a directory or a hard link, it makes a copy and gives a notice.
func ln(c *programCall) int {
	o := newCommandFlags(c)
	symbolic, force := o.defineBool("s", "symbolic"), o.defineBool("f", "force")
	o.defineBool("n", "no-dereference")
	verbose := o.defineBool("v", "verbose")
	names, ok := o.parse(1)
	switch {
	case !ok:
		return 1
	case len(names) == 0:
		return c.Failf(1, "ln: missing file operand")
	case len(names) == 1:
		names = append(names, ".")
	}
	status := 0
	disk := c.Env.Machine.Disk()
	to := names[len(names)-1]
	kind := "hard"
	if *symbolic {
		kind = "symbolic"
	}
	for _, name := range names[:len(names)-1] {
		full := c.Env.PathOnMachine(name)
		link := destinationPath(c, name, to)
		if *symbolic { // a symbolic link's target is relative to the link's directory
			full = resolvePathInDir(c, path.Dir(link), name)
		}
		content, err := disk.Read(full)
		switch {
		case err != nil && !*symbolic:
			status = c.Failf(1, "ln: failed to access '%s': No such file or directory", name)
			continue
		case !c.Env.IsDir(path.Dir(link)) || name == "":
			status = c.Failf(1, "ln: failed to create %s link '%s': No such file or directory", kind, to)
			continue
		case disk.Exists(link) && !*force:
			status = c.Failf(1, "ln: failed to create %s link '%s': File exists", kind, to)
			continue
		case c.Env.IsDir(link):
			status = c.Failf(1, "ln: %s: cannot overwrite directory", to)
			continue
		case c.Env.CheckUnlink(destinationName(c, name, to)) != nil:
			status = c.Failf(1, "ln: failed to create %s link '%s': %v", kind, to, program.ErrReadOnly)
			continue
		case !*symbolic:
			c.Env.Machine.ReportUnmodeled("ln makes a copy instead of a hard link", "a real link shares later changes of the file")
			err = disk.Write(link, content)
			disk.SetExecutable(link, disk.IsExecutable(full))
		case c.Env.IsDir(full) && !strings.HasPrefix(link, strings.TrimSuffix(full, "/")+"/"):
			c.Env.Machine.ReportUnmodeled("ln -s makes a copy of a directory", "a real link shows later changes of the directory")
			err = disk.CopyDir(disk, full, link)
		default:
			err = disk.WriteSymlink(link, newSymlink(c, destinationName(c, name, to), name))
		}
		if err != nil {
			return c.Failf(1, "ln: failed to create %s link '%s': No space left on device", kind, to)
		}
		if *verbose {
			c.Printf("'%s' -> '%s'\n", to, name)
		}
	}
	return status
}

// newSymlink returns the content of a symbolic link to target that will have the given name.
func newSymlink(c *programCall, name, target string) hardware.Symlink {
	link := hardware.Symlink{Target: target}
	if c.Env.ContainerToHostPath == nil {
		return link
	}
	if path.IsAbs(target) {
		link.HostTarget = c.Env.PathOnMachine(target)
	} else if full := c.Env.PathOnMachine(name + "/../" + target); full != path.Join(c.Env.PathOnMachine(name), "..", target) {
		link.HostTarget = full // the target is on another mount
	}
	return link
}

// stat prints the file metadata that the simulated disk stores. All files are owned by root.
func stat(c *programCall) int {
	o := newCommandFlags(c)
	format := o.StringP("format", "c", "", "")
	follows := o.defineBool("L", "dereference")
	names, ok := o.parse(1)
	switch {
	case !ok:
		return 1
	case len(names) == 0:
		return c.Failf(1, "stat: missing operand")
	case *format == "":
		*format = "  File: %n\n  Size: %s\t%F\nAccess: (0%a)  Uid: (%u/%U)   Gid: (%g/%G)"
	}
	for i := 0; i < len(*format)-1; i++ {
		if (*format)[i] == '%' {
			i++
			if !strings.Contains("%nsFaugUGY", (*format)[i:i+1]) {
				return c.Refusef(1, "stat: the format %%%c is not modelled by ksim", (*format)[i])
			}
			if (*format)[i] == 'a' {
				c.Env.Machine.ReportUnmodeled("stat shows the mode 644 or 755 for every file and directory",
					"a real one shows the mode that chmod, install -m or mkdir -m has set")
			}
		}
	}
	status, disk := 0, c.Env.Machine.Disk()
	for _, name := range names {
		full := c.Env.PathOnMachine(name)
		kind := "regular file"
		mode := "644"
		size := disk.Size(full)
		switch target, isLink := disk.Readlink(full); {
		case isLink && !*follows:
			kind = "symbolic link"
			mode = "777"
			size = int64(len(target))
		case c.Env.IsDir(full):
			kind = "directory"
			mode = "755"
			size = 4096
		case !disk.Exists(full):
			status = c.Failf(1, "stat: cannot statx '%s': No such file or directory", name)
			continue
		case disk.IsExecutable(full):
			mode = "755"
		}
		changed := c.Env.Machine.Datacenter().Kernel().WallClockTime(disk.ModTime(full)).Unix()
		c.Printf("%s\n", strings.NewReplacer("%%", "%", "%n", name, "%s", strconv.FormatInt(size, 10), "%F", kind, "%a", mode,
			"%u", "0", "%g", "0", "%U", "root", "%G", "root", "%Y", strconv.FormatInt(changed, 10)).Replace(*format))
	}
	return status
}
