package fetch

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"ksim/sim/hardware"
)

// archive is a tar archive.
type archive struct {
	members      []archiveMember
	uncompressed bool
}

type archiveMember struct {
	path    string               // without a final slash
	content hardware.FileContent // nil for a directory, and a hardware.Symlink for a symbolic link
	mode    hardware.FileMode
}

// name returns the member's name in the archive, which for a directory ends with a slash.
func (m archiveMember) name() string {
	if m.content == nil {
		return m.path + "/"
	}
	return m.path
}

// hasOpaqueContent reports whether ksim stores the member's content as a Go value instead of bytes, as it does for an etcd snapshot. Such a
// member cannot be written in the real tar format.
func (m archiveMember) hasOpaqueContent() bool {
	_, isLink := m.content.(hardware.Symlink)
	_, hasBytes := hardware.FileBytesOf(m.content)
	return m.content != nil && !isLink && !hasBytes
}

// Size returns the archive's size in bytes, assuming that compression shrinks binaries to a third.
func (a *archive) Size() int64 {
	size := int64(0)
	for _, m := range a.members {
		if m.content != nil {
			size += m.content.Size()
		}
	}
	if a.uncompressed {
		return size
	}
	return size / 3
}

// Fingerprint returns the text that stands for the archive in checksums and comparisons.
func (a *archive) Fingerprint() string {
	var text strings.Builder
	fmt.Fprintln(&text, "tar", a.uncompressed)
	for _, m := range a.members {
		fmt.Fprintf(&text, "%q %s %q\n", m.path, m.mode, hardware.Fingerprint(m.content))
	}
	return text.String()
}

// Models tar (GNU tar 1.35) creating, listing and unpacking archives. An archive written to a pipe has the real tar
// format. Leaves out: owners, hard links and timestamps.
func tar(c *programCall) int {
	const exitFatal = 2
	args := append([]string(nil), c.Args[1:]...)
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") { // old-style options without a dash, as in: tar xzf FILE
		args[0] = "-" + args[0]
	}
	f := pflag.NewFlagSet("tar", pflag.ContinueOnError)
	extract, list := f.BoolP("extract", "x", false, ""), f.BoolP("list", "t", false, "")
	create := f.BoolP("create", "c", false, "")
	f.BoolP("preserve-permissions", "p", false, "")
	f.BoolP("touch", "m", false, "")
	f.Bool("no-same-owner", false, "")
	f.Bool("no-same-permissions", false, "")
	zipped := f.BoolP("gzip", "z", false, "")
	verbose := f.BoolP("verbose", "v", false, "")
	strip := f.Int("strip-components", 0, "")
	file, dir := f.StringP("file", "f", "-", ""), f.StringP("directory", "C", ".", "")
	version := f.Bool("version", false, "")
	err := f.Parse(args)
	switch {
	case err != nil:
		return c.Refusef(exitFatal, "tar: %v (or not modelled by ksim)", err)
	case *version && c.Env.UsesBusyBox:
		c.Printf("tar (busybox) 1.36.1\n")
		return 0
	case *version:
		c.Printf("tar (GNU tar) 1.35\n")
		return 0
	case *strip < 0:
		return c.Failf(exitFatal, "tar: %d: Invalid number of elements\nTry 'tar --help' or 'tar --usage' for more information.", *strip)
	case *create && !*extract && !*list:
		return createArchive(c, f.Args(), *dir, func(newArchive *archive) error { return newArchive.writeToFile(c, *file, *verbose, *zipped) })
	case *create || *extract == *list:
		return c.Failf(exitFatal, "tar: You must specify one of the '-Acdtrux', '--delete' or '--test-label' options\n"+
			"Try 'tar --help' or 'tar --usage' for more information.")
	}
	var content hardware.FileContent
	if *file == "-" {
		content = c.ReadContent()
	} else if content, err = c.Env.Machine.Disk().Read(c.Env.PathOnMachine(*file)); err != nil {
		return c.Failf(exitFatal, "tar (child): %s: Cannot open: No such file or directory\ntar (child): Error is not "+
			"recoverable: exiting now\ntar: Child returned status 2\ntar: Error is not recoverable: exiting now", *file)
	}
	if z, ok := content.(*compressedContent); ok {
		content = z.original
	}
	a, ok := content.(*archive)
	if data, plain := content.(hardware.FileBytes); plain {
		if a, err = decodeArchive(data); errors.Is(err, errNotModeled) {
			return c.Failf(exitFatal, "tar: %v", err)
		}
		ok = err == nil
	}
	if !ok {
		return c.Failf(exitFatal, "\ngzip: stdin: not in gzip format\ntar: Child returned status 1\ntar: Error is not "+
			"recoverable: exiting now")
	}
	if !c.Env.IsDir(c.Env.PathOnMachine(*dir)) {
		return c.Failf(exitFatal, "tar: %s: Cannot open: No such file or directory\ntar: Error is not recoverable: exiting now",
			*dir)
	}
	return a.forEachMember(c, f.Args(), func(m archiveMember) error {
		if *list || *verbose {
			c.Printf("%s\n", m.name())
		}
		parts := strings.Split(m.path, "/")
		if *list || len(parts) <= *strip {
			return nil
		}
		name := path.Join(*dir, path.Join(parts[*strip:]...))
		if m.content != nil && c.Env.IsDir(c.Env.PathOnMachine(name)) {
			return errors.New("Cannot open: File exists")
		}
		if err := c.Env.CheckUnlink(name); err != nil {
			if c.Env.IsDir(c.Env.PathOnMachine(name)) {
				return nil // a read-only directory may hold a mount that is writable
			}
			return fmt.Errorf("Cannot open: %w", err)
		}
		if m.extract(c, name) != nil {
			return errors.New("Cannot write: No space left on device")
		}
		return nil
	})
}

// createArchive creates an archive of the named files and directories, and passes it to store.
func createArchive(c *programCall, names []string, dir string, store func(*archive) error) int {
	const exitFatal = 2
	if len(names) == 0 {
		return c.Failf(exitFatal, "tar: Cowardly refusing to create an empty archive\n"+
			"Try 'tar --help' or 'tar --usage' for more information.")
	}
	newArchive := &archive{}
	status := 0
	stripped := false
	for _, name := range names {
		file := name
		if name != "" && !path.IsAbs(name) {
			file = path.Join(dir, name)
		}
		if path.IsAbs(name) && !stripped {
			stripped = true
			c.Failf(0, "tar: Removing leading `/' from member names")
		}
		if !newArchive.add(c, file, cmp.Or(strings.Trim(name, "/"), ".")) {
			status = c.Failf(exitFatal, "tar: %s: Cannot stat: No such file or directory", name)
		}
	}
	if err := store(newArchive); err != nil {
		return c.Failf(exitFatal, "tar: %v\ntar: Error is not recoverable: exiting now", err)
	}
	if status != 0 {
		c.Failf(0, "tar: Exiting with failure status due to previous errors")
	}
	return status
}

// add adds a file, or a directory with everything in it, under the name memberPath. It returns false if there is no such file.
func (a *archive) add(c *programCall, file, memberPath string) bool {
	disk, full := c.Env.Machine.Disk(), c.Env.PathOnMachine(file)
	if target, isLink := disk.Readlink(full); isLink {
		a.members = append(a.members, archiveMember{memberPath, hardware.Symlink{Target: target}, 0o777})
		return true
	}
	if content, err := disk.Read(full); err == nil {
		a.members = append(a.members, archiveMember{memberPath, content, disk.Mode(full)})
		return true
	}
	if !c.Env.IsDir(full) {
		return false
	}
	a.members = append(a.members, archiveMember{memberPath, nil, disk.Mode(full)})
	for _, entry := range disk.DirEntries(full) {
		a.add(c, path.Join(file, entry), memberPath+"/"+entry)
	}
	return true
}

// writeToFile writes the archive to a file, or to standard output if file is "-".
func (a *archive) writeToFile(c *programCall, file string, verbose, zipped bool) error {
	a.uncompressed = !zipped
	names := c.Stdout
	if file == "-" {
		names = c.Stderr
	}
	for i := 0; verbose && i < len(a.members); i++ {
		fmt.Fprintln(names, a.members[i].name())
	}
	switch {
	case file != "-" && c.Env.CheckWrite(file) != nil:
		return fmt.Errorf("%s: Cannot open: %w", file, c.Env.CheckWrite(file))
	case file != "-" && c.Env.Machine.Disk().Write(c.Env.PathOnMachine(file), a) != nil:
		return fmt.Errorf("%s: Cannot write: No space left on device", file)
	case file != "-":
		return nil
	case c.IsTerminal():
		return errors.New("Refusing to write archive contents to terminal (missing -f option?)")
	case slices.ContainsFunc(a.members, archiveMember.hasOpaqueContent):
		c.WriteContent(a)
		return nil
	}
	return a.encode(c.Stdout, zipped, c.Env.Machine.Clock().Now())
}

// forEachMember calls do for each wanted member, or for all members if wanted is empty. It returns tar's exit status.
func (a *archive) forEachMember(c *programCall, wanted []string, do func(archiveMember) error) int {
	found := map[string]bool{}
	for _, m := range a.members {
		take := len(wanted) == 0
		for _, name := range wanted {
			if m.path == name || strings.HasPrefix(m.name(), strings.TrimSuffix(name, "/")+"/") {
				take, found[name] = true, true
			}
		}
		if !take {
			continue
		}
		if err := do(m); err != nil {
			return c.Failf(2, "tar: %s: %v\ntar: Exiting with failure status due to previous errors", m.path, err)
		}
	}
	for _, name := range wanted {
		if !found[name] {
			return c.Failf(2, "tar: %s: Not found in archive\ntar: Exiting with failure status due to previous errors", name)
		}
	}
	return 0
}

// extract writes the member to the named file, replacing any file there. It returns hardware.ErrNoSpace if the disk is full.
func (m archiveMember) extract(c *programCall, name string) error {
	disk, full := c.Env.Machine.Disk(), c.Env.PathOnMachine(name)
	if disk.IsFile(full) {
		disk.Remove(full)
	}
	switch content := m.content.(type) {
	case nil:
		disk.MakeDir(full)
		disk.SetMode(full, m.mode)
		return nil
	case hardware.Symlink:
		return disk.WriteSymlink(full, c.Env.NewSymlink(name, content.Target))
	}
	return disk.WriteWithMode(full, m.content, m.mode)
}
