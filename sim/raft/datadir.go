package raft

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/raft/mvcc"
)

// Models what a member makes of its data directory, and of damage to it (server/etcdserver/bootstrap.go, storage/backend.go,
// storage/wal and api/snap of v3.6; tried with v3.4.16). The WAL decides whether the member is new. The newest snap file says
// how recent the database must be. A database that is older is rebuilt from the WAL, and one that is newer makes the member
// skip the entries up to its consistent index. Leaves out: the initial corruption check, and file permissions.

// snapFile is the content of a .snap file, which marks the position of a snapshot.
type snapFile struct {
	wal   *walMetadata // identifies the WAL that has a record of the snapshot
	index uint64
}

// Size implements hardware.FileContent. It is the size of a snap file of etcd 3.4 with an empty v2 store, rounded up.
func (snapFile) Size() int64 { return 8 << 10 }

func (c *Config) snapDir() string { return path.Dir(c.dbPath()) }
func (c *Config) walDir() string  { return path.Dir(c.walPath()) }

// makeDataDirPrivate gives a data directory and its new database the modes with which etcd creates them (client/pkg/fileutil, v3.6).
// Unlike etcd, it also changes the mode of a data directory that already existed.
func makeDataDirPrivate(disk *hardware.Disk, c *Config) {
	memberDir := path.Dir(c.snapDir())
	for _, dir := range []string{path.Dir(memberDir), memberDir, c.snapDir(), c.walDir()} {
		disk.SetMode(dir, hardware.PrivateDirMode)
	}
	disk.SetMode(c.dbPath(), hardware.PrivateFileMode)
}

// writeSnapFile writes the .snap file for db, and removes the oldest such files.
func writeSnapFile(disk *hardware.Disk, c *Config, wal *walMetadata, db *Database) {
	// A full disk is reported by the next write to the WAL.
	_ = disk.WriteSync(fmt.Sprintf("%s/%016x-%016x.snap", c.snapDir(), db.term, db.index), snapFile{wal, db.index})
	files := namesWithSuffix(disk, c.snapDir(), ".snap")
	for ; c.MaxSnapshots > 0 && uint(len(files)) > c.MaxSnapshots; files = files[1:] {
		disk.Remove(path.Join(c.snapDir(), files[0]))
	}
}

func namesWithSuffix(disk *hardware.Disk, dir, suffix string) []string {
	return slices.DeleteFunc(disk.DirEntries(dir), func(name string) bool { return !strings.HasSuffix(name, suffix) })
}

// startupError is a problem with the data directory that makes the member exit at startup.
type startupError struct {
	caller, message string // the caller and message fields of the log line
	err             error
	panics          bool
	file            string // the file to name in the log line, if any
}

func (e *startupError) Error() string { return e.message + ": " + e.err.Error() }

// goPanic is a panic or a fatal error of the Go runtime, which bypasses etcd's logger.
type goPanic string

func (p goPanic) Error() string { return string(p) }

// errMappedFileTruncated is the crash of a member that reads its memory-mapped database beyond the end of the file.
const errMappedFileTruncated goPanic = "unexpected fault address 0x7f834d299008\nfatal error: fault\n" +
	"[signal SIGBUS: bus error code=0x2 addr=0x7f834d299008 pc=0x89b704]"

// failStart logs a startup error as etcd does, and exits.
func (s *Server) failStart(err error) {
	var damage *startupError
	var text goPanic
	switch {
	case errors.As(err, &text):
		s.exitWithPanic(text, string(text))
	case !errors.As(err, &damage):
		s.fatal(discoveryFailedMessage, err)
	case !damage.panics:
		s.fatal(damage.message, damage.err)
	default:
		fields := []any{"error", damage.err.Error()}
		if damage.file != "" {
			fields = append([]any{"path", damage.file}, fields...)
		}
		s.log.add("panic", damage.caller, damage.message, fields...)
		s.exitWithPanic(goPanic("panic: "+damage.message), damage.Error())
	}
}

// exitWithPanic prints text as the Go runtime does and exits. summary is the reason that reports show.
func (s *Server) exitWithPanic(text goPanic, summary string) {
	for line := range strings.SplitSeq(string(text), "\n") {
		s.log.add("panic", "", line)
	}
	if text == errMappedFileTruncated {
		summary = "fatal error: fault (SIGBUS), because its database file was cut short or overwritten"
	}
	s.kernel.SetCause(s.emitTraceEvent(sim.LevelSignificant, "MemberFailed", summary))
	s.process.Exit(2, summary)
}

// checkDirectories returns etcd's error if a file is in the place of one of the member's directories.
func (s *Server) checkDirectories() error {
	disk := s.process.Machine().Disk()
	isFile := func(name string) bool {
		_, err := disk.Read(name)
		return err == nil
	}
	snap := s.config.snapDir()
	switch member := path.Dir(snap); {
	case isFile(path.Dir(member)):
		return &startupError{message: "failed to list data directory", err: fmt.Errorf("readdirent %s: not a directory", path.Dir(member))}
	case isFile(member):
		return fmt.Errorf("cannot access member directory: open %s/.touch: not a directory", member)
	case isFile(snap):
		return &startupError{message: "failed to create snapshot directory", err: fmt.Errorf("open %s/.touch: not a directory", snap)}
	case isFile(s.config.walDir()): // not an error: etcd replaces the file with a new WAL directory
		disk.Remove(s.config.walDir())
	}
	return nil
}

// openDatabase returns the member's database, or nil if the file is missing, empty or was never saved.
func (s *Server) openDatabase() (*Database, error) {
	disk, file := s.process.Machine().Disk(), s.config.dbPath()
	cannotOpen := func(format string, args ...any) (*Database, error) {
		return nil, &startupError{"backend/backend.go:207", "failed to open database", fmt.Errorf(format, args...), true, file}
	}
	content, err := disk.Read(file)
	db, isDatabase := content.(*Database)
	switch {
	case err != nil && disk.IsDir(file):
		return cannotOpen("open %s: is a directory", file)
	case err != nil || content.Size() == 0:
		return nil, nil
	case !isDatabase && content.Size() >= pageSize && content.Size() < metaPagesSize:
		return cannotOpen("file size too small %d", content.Size())
	case !isDatabase:
		return cannotOpen("invalid database")
	case db.panicOnOpen != "":
		return nil, db.panicOnOpen
	case db.index == 0:
		return nil, nil
	}
	return db.WithoutHash(), nil
}

// errNoMemberID is the panic of a member whose WAL has no readable record, which leaves its ID at 0.
const errNoMemberID goPanic = "panic: cannot use none as id"

// openWAL returns the member's WAL, or nil if it has none and is therefore new.
func (s *Server) openWAL() (*writeAheadLog, error) {
	disk := s.process.Machine().Disk()
	file := s.config.walPath()
	names := namesWithSuffix(disk, s.config.walDir(), ".wal")
	switch {
	case len(names) == 0:
		return nil, nil
	case !slices.Contains(names, firstWALSegmentName):
		return nil, errors.New("wal: file not found")
	case len(names) > 1:
		s.process.ReportUnmodeled("etcd reads only the first of the .wal files", "a real member reads all that have valid names")
	}
	if disk.IsDir(file) {
		return nil, fmt.Errorf("read %s: is a directory", file)
	}
	if disk.HasLog(file) {
		wal := &writeAheadLog{log: disk.OpenLog(file)}
		return wal, wal.open()
	}
	const lengthFieldSize = 8
	var content []byte
	if stored, _ := disk.Read(file); !hardware.IsBinary(stored) {
		content, _ = disk.ReadFile(file) // cannot fail: the file exists
	}
	isZeros := len(content) > 0 && strings.Trim(string(content[:min(len(content), lengthFieldSize)]), "\x00") == ""
	switch size := disk.Size(file); {
	case size == 0 || isZeros:
	case size >= lengthFieldSize && s.config.minorVersion() < 5:
		return nil, errors.New("wal: max entry size limit exceeded")
	default: // etcd treats the content as a torn write and truncates it
		s.log.warn("wal/repair.go:106", "repaired", "path", file, "error", "unexpected EOF")
		s.log.info("etcdserver/bootstrap.go:632", "repaired WAL", "error", "unexpected EOF")
	}
	return nil, errNoMemberID
}

// newestSnapshotIndex returns the index of the newest snap file that belongs to the WAL, or 0 if there is none. Like etcd, it adds the
// suffix .broken to any unreadable snap file that it encounters.
func (s *Server) newestSnapshotIndex() uint64 {
	disk := s.process.Machine().Disk()
	for _, name := range slices.Backward(namesWithSuffix(disk, s.config.snapDir(), ".snap")) {
		file := path.Join(s.config.snapDir(), name)
		content, _ := disk.Read(file) // nil for a directory
		snap, ok := content.(snapFile)
		if ok && snap.wal == s.wal.metadata {
			return snap.index
		}
		if !ok {
			s.log.warn("snap/snapshotter.go:141", "failed to read a snap file", "path", file, "error", "unexpected EOF")
			_ = disk.Rename(file, file+".broken") // cannot fail: the file exists
		}
	}
	return 0
}

// recoverState restores the member's state from its database or its newest snapshot, and returns the WAL content that remains to be
// applied. db is nil if the member has no database.
func (s *Server) recoverState(db *Database) (walContent, error) {
	base, snapIndex := s.wal.base, s.newestSnapshotIndex()
	switch {
	case snapIndex > 0 && (db == nil || max(db.index, db.consistentIndex) < snapIndex):
		return walContent{}, &startupError{caller: "etcdserver/bootstrap.go:412", message: "failed to recover v3 backend from snapshot",
			err: errors.New("failed to find database snapshot file (snap: snapshot file doesn't exist)"), panics: true}
	case snapIndex < base.entriesMissingUpTo:
		return walContent{}, errMissingEntries
	}
	content, err := s.wal.read(base.index())
	if err != nil {
		return content, err
	}
	sameCluster := db != nil && db.membership.id == s.wal.metadata.cluster
	if sameCluster && content.containsIndexOf(base, db) {
		s.restoreFromDatabase(db)
		content.entries = content.entries[db.index-base.index():]
		return content, nil
	}
	if base.state != nil {
		s.restoreFromDatabase(base.state)
	}
	switch {
	case db != nil && (db.index >= base.index() || base.restored):
		s.restoreKeysAndAlarms(db)
	case base.restored: // keys restored from a backup were never in the WAL, so they are lost with the database
		s.store = mvcc.NewShared(sharedMVCCHistoryOf(s.kernel))
	}
	if db != nil && !sameCluster {
		s.process.ReportUnmodeled("etcd does not compare a database from another cluster with those of its peers",
			"with the initial corruption check, which kubeadm turns on, a real member may refuse to start")
	}
	return content, nil
}

// restoreFromDatabase makes db the member's state.
func (s *Server) restoreFromDatabase(db *Database) {
	s.store.Restore(db.store)
	s.cluster = db.membership.clone()
	s.alarms = slices.Clone(db.alarms)
	s.raftLog.resetToSnapshot(db.metadata())
	s.applied, s.appliedTerm = db.index, db.term
	s.snapshotIndex = db.index
	s.consistentIndex = db.consistentIndex
	s.confState = db.confState
}

// restoreKeysAndAlarms loads the keys and alarms of a database whose index and term are not in the member's log. Entries up to the database's
// index will be skipped.
func (s *Server) restoreKeysAndAlarms(db *Database) {
	s.store.Restore(db.store)
	s.alarms = slices.Clone(db.alarms)
	s.consistentIndex = max(db.index, db.consistentIndex)
}

// purgeInterval is how often etcd lists its directories to remove old files (etcdserver.purgeFileInterval).
const purgeInterval = 30 * time.Second

// watchDataFiles makes a running member react to changes to its database file and data directories. As on Linux, open files remain
// usable after they are moved or removed.
func (s *Server) watchDataFiles() {
	disk := s.process.Machine().Disk()
	var purge sim.Timer
	onChange := func(string) {
		s.checkDatabaseFile()
		if s.scope.Alive() && !purge.Pending() && !(disk.IsDir(s.config.snapDir()) && disk.IsDir(s.config.walDir())) {
			purge = s.scope.After(purgeInterval-s.kernel.Now().Sub(s.startedAt)%purgeInterval, "purge", s.purgeFiles)
		}
	}
	disk.Watch(s.config.snapDir(), s.scope, onChange)
	disk.Watch(s.config.walDir(), s.scope, onChange)
}

// purgeFiles makes the member exit if one of the directories that it purges is gone (EtcdServer.purgeFile).
func (s *Server) purgeFiles() {
	switch disk := s.process.Machine().Disk(); {
	case !disk.IsDir(s.config.snapDir()):
		s.fatal("failed to purge snap file", fmt.Errorf("open %s: %w", s.config.snapDir(), hardware.ErrNotExist))
	case !disk.IsDir(s.config.walDir()):
		s.fatal("failed to purge wal file", fmt.Errorf("open %s: %w", s.config.walDir(), hardware.ErrNotExist))
	}
}

// checkDatabaseFile crashes the member if its memory-mapped database file was overwritten. A real member crashes at its next access
// to the file.
func (s *Server) checkDatabaseFile() {
	switch content := s.dbFile.Content().(type) {
	case *liveDatabaseFile:
		return
	case *Database:
		// The file was only touched or appended to, so its pages are intact.
		if content.panicOnOpen == "" && content.index == s.applied && content.membership.id == s.cluster.id {
			_ = s.saveDatabase(s.database()) // a full disk is reported by the next write to the WAL
			return
		}
	}
	s.exitWithPanic(errMappedFileTruncated, "")
}

// FindDatabase returns the path of the database file that a member on m uses, or used last. It returns "" if there is none.
func FindDatabase(m *hardware.Machine) string {
	disk, newest := m.Disk(), ""
	for _, file := range disk.List("/") {
		switch {
		case !strings.HasSuffix(file, DatabasePath("")):
		case DatabaseInUse(m, file):
			return file
		case newest == "" || disk.ModTime(file) > disk.ModTime(newest):
			newest = file
		}
	}
	return newest
}

// CorruptDatabase destroys the first pages of the member's database file on m; see FindDatabase.
func CorruptDatabase(m *hardware.Machine) {
	if file := FindDatabase(m); file != "" {
		m.Disk().CorruptFile(file, sizeOnlyFile(max(m.Disk().Size(file), metaPagesSize)))
	}
}

// HasCorruptDatabase reports whether the meta pages of the member's database file on m are destroyed, as by CorruptDatabase.
func HasCorruptDatabase(m *hardware.Machine) bool {
	content, _ := m.Disk().Read(FindDatabase(m)) // nil if there is no such file
	_, isCorrupt := content.(sizeOnlyFile)
	return isCorrupt
}
