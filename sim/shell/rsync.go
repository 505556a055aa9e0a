package shell

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/pflag"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models rsync 3.2: copying files and directories, on one machine or over ssh. Files are compared by content, as with
// --checksum. Leaves out: the daemon, filter rules other than --exclude, progress meters, and transfer time.

func rsyncCommand() *command {
	return &command{Name: "rsync", Usage: "rsync [-a] [-v] [-n] [--delete] [--exclude GLOB] [MACHINE:]FILE... [MACHINE:]TO",
		Help: "copy what differs, also to or from another machine", Run: runRsync}
}

// Exit statuses of rsync(1).
const (
	rsyncExitUsage     = 1
	rsyncExitSelection = 3
	rsyncExitFileIO    = 11
	rsyncExitPartial   = 23
)

// rsyncRun holds the options and state of one invocation of rsync.
type rsyncRun struct {
	*programCall
	recursive, verbose, dryRun, deleteExtra, ignoreExisting, removeSources, relative, makePath, preserveSymlinks bool
	excludes                                                                                                     []string

	preserveModes, preserveTimes bool

	destination          string // the path as it was typed
	from, to             *program.Environment
	sshSettings          []string // the values of -o in --rsh
	sentBytes, totalSize int64
	status               int
}

func runRsync(c *programCall) int {
	r := &rsyncRun{programCall: c}
	operands, ok := r.parseFlags()
	if !ok {
		return rsyncExitUsage
	}
	sources, destination := operands[:len(operands)-1], operands[len(operands)-1]
	if slices.Contains(operands, "") { // older rsync releases treat an empty operand as the working directory
		return c.Failf(rsyncExitUsage, "Empty source or destination arg specified.\nrsync error: syntax or usage error (code 1)")
	}
	if isRemotePath(destination) && slices.ContainsFunc(sources, isRemotePath) {
		return c.Failf(rsyncExitUsage, "The source and destination cannot both be remote.\nrsync error: syntax or usage error (code 1)")
	}
	r.destination = strings.TrimSuffix(withoutMachine(destination), "/")
	var target string
	if r.to, target, r.status = resolveSCPPath(c, destination, r.sshSettings); r.status != 0 {
		return r.reportConnectionFailure()
	}
	if r.verbose && isRemotePath(sources[0]) {
		c.Printf("receiving incremental file list\n")
	} else if r.verbose {
		c.Printf("sending incremental file list\n")
	}
	for _, source := range sources {
		from, file, failed := resolveSCPPath(c, source, r.sshSettings)
		if failed != 0 {
			return r.reportConnectionFailure()
		}
		r.from = from
		files := []string{file}
		if isRemotePath(source) {
			files = expandRemoteGlob(from, file)
		}
		intoDir := len(sources) > 1 || len(files) > 1 || strings.HasSuffix(destination, "/") || r.relative
		for _, file := range files {
			r.copySource(source, file, target, intoDir)
			if r.status == rsyncExitFileIO || r.status == rsyncExitSelection {
				return r.status
			}
		}
	}
	r.printSummary()
	if r.status != 0 {
		c.Failf(r.status, "rsync error: some files/attrs were not transferred (see previous errors) (code 23)")
	}
	return r.status
}

func (r *rsyncRun) parseFlags() (operands []string, ok bool) {
	f := pflag.NewFlagSet("rsync", pflag.ContinueOnError)
	archive := f.BoolP("archive", "a", false, "")
	quiet := f.BoolP("quiet", "q", false, "")
	progress := f.BoolP("progress", "P", false, "")
	remoteShell := f.StringP("rsh", "e", "ssh", "")
	remoteProgram := f.String("rsync-path", "rsync", "")
	f.BoolVarP(&r.recursive, "recursive", "r", false, "")
	f.BoolVarP(&r.verbose, "verbose", "v", false, "")
	f.BoolVarP(&r.dryRun, "dry-run", "n", false, "")
	f.BoolVarP(&r.relative, "relative", "R", false, "")
	f.BoolVarP(&r.preserveSymlinks, "links", "l", false, "")
	f.BoolVarP(&r.preserveModes, "perms", "p", false, "")
	f.BoolVarP(&r.preserveTimes, "times", "t", false, "")
	f.BoolVar(&r.deleteExtra, "delete", false, "")
	f.BoolVar(&r.ignoreExisting, "ignore-existing", false, "")
	f.BoolVar(&r.removeSources, "remove-source-files", false, "")
	f.BoolVar(&r.makePath, "mkpath", false, "")
	f.StringArrayVar(&r.excludes, "exclude", nil, "")
	// Accepted but ignored: these flags affect only the transport, or file attributes that ksim does not model.
	for _, flag := range []string{"z compress", "c checksum", "h human-readable", "o owner", "g group",
		"H hard-links", "A acls", "X xattrs", "S sparse", " partial", " numeric-ids"} {
		letter, name, _ := strings.Cut(flag, " ")
		f.BoolP(name, letter, false, "")
	}
	if !r.ParseFlags(f, r.Args[1:]) {
		return nil, false
	}
	r.recursive = r.recursive || *archive
	r.preserveSymlinks = r.preserveSymlinks || *archive
	r.preserveModes = r.preserveModes || *archive
	r.preserveTimes = r.preserveTimes || *archive
	r.verbose = (r.verbose || *progress) && !*quiet
	shell := strings.Fields(*remoteShell)
	switch {
	case len(shell) == 0 || shell[0] != "ssh" || !r.parseSSHOptions(shell[1:]):
		r.Refusef(rsyncExitUsage, "rsync: the remote shell %s is not modelled by ksim", *remoteShell)
	case path.Base(strings.TrimPrefix(*remoteProgram, "sudo ")) != "rsync":
		r.Refusef(rsyncExitUsage, "rsync: --rsync-path=%s is not modelled by ksim", *remoteProgram)
	case slices.ContainsFunc(f.Args(), func(arg string) bool { return strings.Contains(arg, "::") || strings.HasPrefix(arg, "rsync://") }):
		r.Refusef(rsyncExitUsage, "rsync: the rsync daemon is not modelled by ksim")
	case slices.ContainsFunc(r.excludes, func(pattern string) bool { return strings.Contains(pattern, "**") }):
		r.Refusef(rsyncExitUsage, "rsync: ** in a pattern is not modelled by ksim")
	case f.NArg() < 2:
		r.Refusef(rsyncExitUsage, "rsync: listing files is not modelled by ksim; usage: rsync [OPTION]... SRC [SRC]... DEST")
	case r.deleteExtra && !r.recursive:
		r.Failf(rsyncExitUsage, "rsync: --delete does not work without --recursive (-r) or --dirs (-d).\n"+
			"rsync error: syntax or usage error (code 1)")
	default:
		return f.Args(), true
	}
	return nil, false
}

// parseSSHOptions reads the options of the remote shell, and reports whether all of them are modeled.
func (r *rsyncRun) parseSSHOptions(options []string) bool {
	args := parseSSHArguments(append([]string{"ssh"}, options...))
	r.sshSettings = args.settings
	return args.targetIndex == 0 && args.unsupported == ""
}

func isRemotePath(arg string) bool {
	machine, _, found := strings.Cut(arg, ":")
	return found && !strings.Contains(machine, "/")
}

func withoutMachine(arg string) string {
	if isRemotePath(arg) {
		_, arg, _ = strings.Cut(arg, ":")
	}
	return arg
}

// expandRemoteGlob expands wildcards in the last element of a path, as the remote shell would.
func expandRemoteGlob(env *program.Environment, file string) []string {
	dir, pattern := path.Split(file)
	var matches []string
	for _, name := range env.Machine.Disk().DirEntries(path.Clean(dir)) {
		if program.MatchGlob(pattern, name) && (name[0] != '.' || pattern[0] == '.') {
			matches = append(matches, dir+name)
		}
	}
	if matches == nil {
		return []string{file}
	}
	return matches
}

func (r *rsyncRun) reportConnectionFailure() int {
	return r.Failf(exitSSHFailed, "rsync: connection unexpectedly closed (0 bytes received so far) [sender]\n"+
		"rsync error: unexplained error (code 255)")
}

// copySource copies one source, whose operand is arg. A trailing slash stands for the contents of a directory.
func (r *rsyncRun) copySource(arg, file, target string, intoDir bool) {
	isDir := r.from.IsDir(file)
	if !isDir && !r.from.Machine.Disk().Exists(file) {
		r.status = r.Failf(rsyncExitPartial, "rsync: [sender] link_stat %q failed: No such file or directory (2)", file)
		return
	}
	arg = withoutMachine(arg)
	name := path.Base(file)
	switch {
	case r.relative:
		if _, kept, isMarked := strings.Cut(arg, "/./"); isMarked { // only the part after the marker is recreated
			arg = kept
		}
		name = cmp.Or(strings.TrimPrefix(path.Clean("/"+arg), "/"), ".")
		if pattern := path.Base(name); pattern != path.Base(file) && strings.ContainsAny(pattern, "*?[") {
			name = path.Join(path.Dir(name), path.Base(file))
		}
	case isDir && (strings.HasSuffix(arg, "/") || path.Base(arg) == "."):
		name = "."
	}
	if isDir && !r.recursive {
		r.Printf("skipping directory %s\n", name)
		return
	}
	disk := r.to.Machine.Disk()
	switch {
	case r.to.IsDir(target):
	case !r.to.IsDir(path.Dir(target)) && !r.makePath:
		r.status = r.Failf(rsyncExitFileIO, "rsync: [Receiver] mkdir %q failed: No such file or directory (2)\n"+
			"rsync error: error in file IO (code 11)", target)
		return
	case !isDir && !intoDir:
		r.copyEntry(file, target, name)
		return
	case disk.Exists(target):
		r.status = r.Failf(rsyncExitSelection, "ERROR: destination must be a directory when copying more than 1 file\n"+
			"rsync error: errors selecting input/output files (code 3)")
		return
	default:
		r.report("created directory " + r.destination)
		if !r.dryRun {
			disk.MakeDir(target)
		}
	}
	r.copyEntry(file, path.Join(target, name), name)
}

func (r *rsyncRun) report(line string) {
	if r.verbose {
		r.Printf("%s\n", line)
	}
}

// isExcluded reports whether a pattern matches name, which is relative to the top of the transfer.
func (r *rsyncRun) isExcluded(name string, isDir bool) bool {
	return name != "." && slices.ContainsFunc(r.excludes, func(pattern string) bool {
		pattern, onlyDirs := strings.CutSuffix(pattern, "/")
		pattern, anchored := strings.CutPrefix(pattern, "/")
		elements := strings.Split(name, "/")
		if !anchored {
			elements = elements[max(0, len(elements)-strings.Count(pattern, "/")-1):]
		}
		return program.MatchGlob(pattern, strings.Join(elements, "/")) && (isDir || !onlyDirs)
	})
}

// copyEntry copies a file or a directory. name is its path relative to the top of the transfer.
func (r *rsyncRun) copyEntry(file, into, name string) {
	r.ChargeBudget(program.WorkSteps, 1)
	source, disk := r.from.Machine.Disk(), r.to.Machine.Disk()
	isDir := r.from.IsDir(file)
	switch {
	case r.isExcluded(name, isDir), source == disk && file == into:
		return
	case !isDir:
		r.copyFile(file, into, name)
		return
	}
	entries := source.DirEntries(file)
	for _, entry := range disk.DirEntries(into) {
		if r.deleteExtra && !slices.Contains(entries, entry) {
			r.deleteEntry(path.Join(into, entry), path.Join(name, entry))
		}
	}
	if !r.to.IsDir(into) {
		r.report(name + "/")
		if !r.dryRun {
			disk.Remove(into)
			disk.MakeDir(into)
			disk.SetMode(into, source.Mode(file).WithUmask())
		}
	}
	r.preserveAttributes(file, into)
	isSubdir := func(entry string) bool { return r.from.IsDir(path.Join(file, entry)) }
	files := slices.DeleteFunc(slices.Clone(entries), isSubdir)
	subdirs := slices.DeleteFunc(entries, func(entry string) bool { return !isSubdir(entry) })
	for _, entry := range append(files, subdirs...) {
		// A destination inside the source is not copied into itself.
		if next := path.Join(file, entry); source != disk || next != into && !strings.HasPrefix(into, next+"/") {
			r.copyEntry(next, path.Join(into, entry), path.Join(name, entry))
		}
	}
}

// deleteEntry deletes a file or directory from the destination, except what is excluded. It reports whether all of it is gone.
func (r *rsyncRun) deleteEntry(file, name string) bool {
	disk, isDir := r.to.Machine.Disk(), r.to.IsDir(file)
	if r.isExcluded(name, isDir) {
		return false
	}
	isEmpty := true
	for _, entry := range slices.Backward(disk.DirEntries(file)) {
		isEmpty = r.deleteEntry(path.Join(file, entry), path.Join(name, entry)) && isEmpty
	}
	if !isEmpty {
		r.Printf("cannot delete non-empty directory: %s\n", name)
		return false
	}
	if isDir {
		name += "/"
	}
	r.report("deleting " + name)
	if !r.dryRun {
		disk.Remove(file)
	}
	return true
}

// preserveAttributes gives a copy the mode and the modification time of its source, as far as the options ask for that.
func (r *rsyncRun) preserveAttributes(file, into string) {
	source, disk := r.from.Machine.Disk(), r.to.Machine.Disk()
	if r.preserveModes && !r.dryRun {
		disk.SetMode(into, source.Mode(file))
	}
	if r.preserveTimes && !r.dryRun {
		disk.SetModTime(into, source.ModTime(file))
	}
}

func (r *rsyncRun) copyFile(file, into, name string) {
	source, disk := r.from.Machine.Disk(), r.to.Machine.Disk()
	r.totalSize += source.Size(file)
	if r.to.IsDir(into) {
		r.status = r.Failf(rsyncExitPartial, "could not make way for new regular file: %s", name)
		return
	}
	if r.ignoreExisting && disk.Exists(into) {
		return
	}
	if target, isLink := source.Readlink(file); isLink {
		r.copyLink(target, into, name)
		return
	}
	if !sameBytes(source, file, disk, into) {
		r.report(name)
		r.sentBytes += source.Size(file)
		if r.dryRun {
			return
		}
		if err := replaceFile(source, file, disk, into); err != nil {
			r.status = r.Failf(rsyncExitPartial, "rsync: [receiver] write failed on %q: %v", into, err)
			return
		}
	}
	r.preserveAttributes(file, into)
	if r.removeSources && !r.dryRun {
		source.Remove(file)
	}
}

func (r *rsyncRun) copyLink(target, into, name string) {
	disk := r.to.Machine.Disk()
	switch old, isLink := disk.Readlink(into); {
	case !r.preserveSymlinks:
		r.Printf("skipping non-regular file %q\n", name)
	case isLink && old == target:
	case r.dryRun || disk.WriteSymlink(into, hardware.Symlink{Target: target}) == nil:
		r.report(name + " -> " + target)
	default:
		r.status = r.Failf(rsyncExitPartial, "rsync: [receiver] symlink %q -> %q failed: No space left on device (28)", into, target)
	}
}

// sameBytes reports whether two files have the same bytes. It returns false for content that ksim does not store as
// bytes, such as an etcd snapshot.
func sameBytes(a *hardware.Disk, fileA string, b *hardware.Disk, fileB string) bool {
	contentA, _ := a.Read(fileA) // a missing file has no bytes
	contentB, _ := b.Read(fileB)
	bytesA, okA := hardware.FileBytesOf(contentA)
	bytesB, okB := hardware.FileBytesOf(contentB)
	return okA && okB && bytes.Equal(bytesA, bytesB)
}

// replaceFile copies a file of any kind, including a write-ahead log.
func replaceFile(source *hardware.Disk, file string, disk *hardware.Disk, into string) error {
	if _, isLink := disk.Readlink(into); isLink { // rsync replaces a link instead of writing through it
		disk.Remove(into)
	}
	content, err := source.Read(file)
	if err != nil {
		return err
	}
	return disk.WriteWithMode(into, content, source.Mode(file).WithUmask())
}

func (r *rsyncRun) printSummary() {
	const overhead = 100 // a heuristic: the protocol overhead of a small transfer, in bytes
	speedup := 100 * r.totalSize / (r.sentBytes + 2*overhead)
	note := ""
	if r.dryRun {
		note = " (DRY RUN)"
	}
	if r.verbose {
		r.Printf("\nsent %s bytes  received %d bytes  %s.00 bytes/sec\ntotal size is %s  speedup is %d.%02d%s\n",
			humanize.Comma(r.sentBytes+overhead), overhead, humanize.Comma(2*(r.sentBytes+2*overhead)), humanize.Comma(r.totalSize),
			speedup/100, speedup%100, note)
	}
}
