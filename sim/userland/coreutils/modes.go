package coreutils

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ksim/sim/hardware"
)

// modeClause matches one of the comma-separated parts of a symbolic mode, such as u+x or g=u.
const modeClause = `([ugoa]*([-+=]([rwxXst]*|[ugo]))+|[-+=][0-7]+)`

var validModePattern = regexp.MustCompile(`^(0*[0-7]{1,4}|` + modeClause + `(,` + modeClause + `)*)$`)

// chmodFlagsPattern matches the options of chmod, chown and chgrp that ksim knows. All but -R change only what is printed, and are ignored.
var chmodFlagsPattern = regexp.MustCompile(`^(-[Rvfc]+|--recursive|--)$`)

// chmod implements chmod, chown and chgrp. All three check that the files exist, but owners are not stored.
func chmod(c *programCall) int {
	isRecursive := slices.ContainsFunc(c.Args[1:], func(a string) bool {
		return chmodFlagsPattern.MatchString(a) && (a == "--recursive" || strings.Contains(a, "R"))
	})
	args := slices.DeleteFunc(slices.Clone(c.Args[1:]), chmodFlagsPattern.MatchString)
	if len(args) < 2 {
		return c.Failf(1, "%s: missing operand", c.Args[0])
	}
	if c.Args[0] == "chmod" && !validModePattern.MatchString(args[0]) {
		return c.Failf(1, "chmod: invalid mode: '%s'\nTry 'chmod --help' for more information.", args[0])
	}
	status, disk := 0, c.Env.Machine.Disk()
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
		} else if c.Args[0] == "chmod" {
			changeMode(c, name, args[0], isRecursive)
		} else {
			reportUnmodeledOwner(c, args[0])
		}
	}
	return status
}

// reportUnmodeledOwner gives a notice if a real chown or chgrp would give the file to someone other than root. In a container,
// the notice for another owner comes only when it matters: when a user other than root lists or writes files.
func reportUnmodeledOwner(c *programCall, owner string) {
	isOther := func(name string) bool { return name != "" && name != "root" && name != "0" }
	switch {
	case c.Args[0] == "chown" && !c.Env.HasCapability("CHOWN"):
		c.Env.Machine.ReportUnmodeled("chown succeeds without the capability CHOWN", "a real one cannot give a file another owner")
	case c.Env.ContainerToHostPath == nil && slices.ContainsFunc(strings.Split(strings.Replace(owner, ".", ":", 1), ":"), isOther):
		c.Env.Machine.ReportUnmodeled(c.Args[0]+" has no effect: every file belongs to root",
			"a real one changes the owner, and fails if there is no such user or group")
	}
}

// changeMode applies a mode argument of chmod to the named file or directory. Like chmod -R, it skips symbolic links in directories.
func changeMode(c *programCall, name, change string, isRecursive bool) {
	disk, full := c.Env.Machine.Disk(), c.Env.PathOnMachine(name)
	isDir := c.Env.IsDir(full)
	if isDir {
		disk.MakeDir(full) // an empty standard directory is not on the disk yet
	}
	disk.SetMode(full, changedMode(disk.Mode(full), change, isDir))
	if !isDir || !isRecursive {
		return
	}
	for _, entry := range disk.DirEntries(full) {
		entry = path.Join(name, entry)
		if _, isLink := disk.Readlink(c.Env.PathOnMachine(entry)); !isLink && c.Env.CheckUnlink(entry) == nil {
			changeMode(c, entry, change, true)
		}
	}
}

// modeOperationPattern matches one operation in a clause of a symbolic mode, such as +x, =u or -022.
var modeOperationPattern = regexp.MustCompile(`[-+=][^-+=]*`)

// changedMode returns a mode after chmod has applied change to it, under the umask 022. change must match validModePattern.
func changedMode(mode hardware.FileMode, change string, isDir bool) hardware.FileMode {
	if bits, err := strconv.ParseUint(change, 8, 16); err == nil {
		return hardware.FileMode(bits)
	}
	const allBits = 0o7777
	bitsOfClass := map[rune]hardware.FileMode{'u': 0o4700, 'g': 0o2070, 'o': 0o1007, 'a': allBits}
	for clause := range strings.SplitSeq(change, ",") {
		var named hardware.FileMode
		for _, class := range clause[:strings.IndexAny(clause, "-+=")] {
			named |= bitsOfClass[class]
		}
		for _, operation := range modeOperationPattern.FindAllString(clause, -1) {
			bits := permissionBits(mode, operation[1:], isDir) & cmp.Or(named, allBits&^0o022)
			if number, err := strconv.ParseUint(operation[1:], 8, 12); err == nil {
				bits = hardware.FileMode(number)
			}
			switch operation[0] {
			case '+':
				mode |= bits
			case '-':
				mode &^= bits
			default:
				mode = mode&^cmp.Or(named, allBits) | bits
			}
		}
	}
	return mode
}

// permissionBits returns the bits that letters such as rwX or u stand for, for all three classes of users. mode is the file's current mode.
func permissionBits(mode hardware.FileMode, letters string, isDir bool) (bits hardware.FileMode) {
	bitsOfLetter := map[rune]hardware.FileMode{'r': 0o444, 'w': 0o222, 'x': 0o111, 's': 0o6000, 't': 0o1000,
		'u': (mode >> 6 & 7) * 0o111, 'g': (mode >> 3 & 7) * 0o111, 'o': (mode & 7) * 0o111}
	if isDir || mode.IsExecutable() {
		bitsOfLetter['X'] = 0o111
	}
	for _, letter := range letters {
		bits |= bitsOfLetter[letter]
	}
	return bits
}

// runInstallCommand copies files and sets their mode. It unlinks the destination first, so a running program keeps using the old
// file.
func runInstallCommand(c *programCall) int {
	o := newCommandFlags(c)
	mode := o.StringP("mode", "m", "755", "")
	owner, group := o.StringP("owner", "o", "", ""), o.StringP("group", "g", "", "")
	o.defineBool("v", "verbose")
	directories := o.defineBool("d", "directory")
	names, ok := o.parse(1)
	switch {
	case !ok:
		return 1
	case !validModePattern.MatchString(*mode):
		return c.Failf(1, "install: invalid mode '%s'", *mode)
	}
	reportUnmodeledOwner(c, *owner+":"+*group)
	disk := c.Env.Machine.Disk()
	if *directories {
		for _, name := range names {
			full := c.Env.PathOnMachine(name)
			if disk.IsFile(full) {
				return c.Failf(1, "install: cannot create directory '%s': File exists", name)
			}
			if !c.Env.IsDir(full) && c.Env.CheckWrite(name) != nil {
				return c.Failf(1, "install: cannot create directory '%s': %v", name, c.Env.CheckWrite(name))
			}
			disk.MakeDir(full)
			disk.SetMode(full, changedMode(0, *mode, true))
		}
		return 0
	}
	from, to, ok := splitCopyOperands(c, names)
	if !ok {
		return 1
	}
	for _, name := range from {
		content, err := disk.Read(c.Env.PathOnMachine(name))
		if err != nil {
			return c.Failf(1, "install: cannot stat '%s': No such file or directory", name)
		}
		if err := c.Env.CheckUnlink(destinationName(c, name, to)); err != nil {
			return c.Failf(1, "install: cannot create regular file '%s': %v", to, err)
		}
		into := destinationPath(c, name, to)
		if c.Env.IsDir(into) {
			return c.Failf(1, "install: cannot overwrite directory '%s' with non-directory", destinationName(c, name, to))
		}
		disk.Remove(into)
		if disk.WriteWithMode(into, content, changedMode(0, *mode, false)) != nil {
			return c.Failf(1, "install: error writing '%s': No space left on device", path.Clean(into))
		}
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
			status = c.Failf(1, "ln: failed to create %s link '%s': %v", kind, to, c.Env.CheckUnlink(destinationName(c, name, to)))
			continue
		case !*symbolic:
			c.Env.Machine.ReportUnmodeled("ln makes a copy instead of a hard link", "a real link shares later changes of the file")
			err = disk.Write(link, content)
			disk.SetMode(link, disk.Mode(full))
		case c.Env.IsDir(full) && !strings.HasPrefix(link, strings.TrimSuffix(full, "/")+"/"):
			c.Env.Machine.ReportUnmodeled("ln -s makes a copy of a directory", "a real link shows later changes of the directory")
			err = disk.CopyDir(disk, full, link)
		default:
			err = disk.WriteSymlink(link, c.Env.NewSymlink(destinationName(c, name, to), name))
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
	}
	modeFormat := "%o"
	if *format == "" {
		*format, modeFormat = "  File: %n\n  Size: %s\t%F\nAccess: (%a/%A)  Uid: (%u/%U)   Gid: (%g/%G)", "%04o"
	}
	for i := 0; i < len(*format)-1; i++ {
		if (*format)[i] == '%' {
			i++
			if !strings.Contains("%nsFaAugUGY", (*format)[i:i+1]) {
				return c.Refusef(1, "stat: the format %%%c is not modelled by ksim", (*format)[i])
			}
			if strings.Contains("aAugUG", (*format)[i:i+1]) {
				reportIfUserIsNotRoot(c)
			}
		}
	}
	status, disk := 0, c.Env.Machine.Disk()
	for _, name := range names {
		full := c.Env.PathOnMachine(name)
		kind := "regular file"
		mode := disk.Mode(full)
		letter := "-"
		size := disk.Size(full)
		switch target, isLink := disk.Readlink(full); {
		case isLink && !*follows:
			kind = "symbolic link"
			mode, letter = 0o777, "l"
			size = int64(len(target))
		case c.Env.IsDir(full):
			kind = "directory"
			letter = "d"
			size = 4096
		case !disk.Exists(full):
			status = c.Failf(1, "stat: cannot statx '%s': No such file or directory", name)
			continue
		}
		changed := c.Env.Machine.Datacenter().Kernel().WallClockTime(disk.ModTime(full)).Unix()
		c.Printf("%s\n", strings.NewReplacer("%%", "%", "%n", name, "%s", strconv.FormatInt(size, 10), "%F", kind,
			"%a", fmt.Sprintf(modeFormat, uint16(mode)), "%A", letter+mode.String(),
			"%u", "0", "%g", "0", "%U", "root", "%G", "root", "%Y", strconv.FormatInt(changed, 10)).Replace(*format))
	}
	return status
}
