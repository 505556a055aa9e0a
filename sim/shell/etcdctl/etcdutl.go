package etcdctl

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/raft"
	"ksim/sim/userland/program"
)

// Models etcdutl (go.etcd.io/etcd/etcdutl/v3: etcdutl/*_command.go, snapshot/v3_snapshot.go, v3.6). Leaves out:
// migrate, shell completion.

func (c *invocation) runEtcdutl() int {
	root := &command{Use: "etcdutl", Short: "An administrative command line tool for etcd3.",
		SuggestFor: []string{"etcdutl"}}
	root.PersistentFlags().StringVarP(&c.globalFlags.output, "write-out", "w", "simple",
		"set the output format (fields, json, protobuf, simple, table)")
	snapshot := &command{Use: "snapshot <subcommand>", Short: "Manages etcd node snapshots"}
	snapshot.AddCommand(c.restoreCommand(), c.statusCommand())
	root.AddCommand(snapshot, c.offlineDefragCommand(), c.versionCommand("etcdutl"))
	if c.etcdMinorVersion >= 6 {
		root.AddCommand(c.hashKVCommand())
	}
	c.addUnmodeledEtcdutlCommands(root)
	root.SetHelpFunc(func(cmd *command, _ []string) { c.Printf("%s", cmd.UsageString()) })
	root.SetUsageFunc(func(cmd *command) error {
		// Wrap each value so that pflag sees only the basic Value methods. pflag v1.1 uses the optional ones to format the help of
		// flags that take no value, but etcd is built with an older pflag.
		cmd.Flags().VisitAll(func(f *pflag.Flag) { f.Value = struct{ flagValue }{f.Value} })
		cmd.Aliases = nil // the real help does not list the prefix aliases
		root.SetUsageFunc(nil)
		return cmd.Usage()
	})
	return c.execute(root)
}

// addUnmodeledEtcdutlCommands adds stubs for the etcdutl commands that are not modeled. They appear in the help and
// fail when run.
func (c *invocation) addUnmodeledEtcdutlCommands(root *command) {
	refuse := c.wrapCobraRun(func(cmd *command, _ []string) error {
		return sim.Refusalf("%s is not modelled by ksim", cmd.CommandPath())
	})
	root.AddCommand(&command{Use: "completion [bash|zsh|fish|powershell]", Short: "Generate completion script",
		DisableFlagsInUseLine: true, Run: refuse})
	if c.etcdMinorVersion < 6 {
		root.AddCommand(&command{Use: "backup", Short: "[legacy] offline backup of etcd directory", DisableFlagParsing: true,
			Run: refuse})
		return
	}
	migrate := &command{Use: "migrate",
		Short: "Migrates schema of etcd data dir files to make them compatible with different etcd version", Run: refuse}
	f := migrate.Flags()
	f.String("data-dir", "", "Path to the etcd data dir")
	f.String("target-version", "", `Target etcd version to migrate contents of data dir. Minimal value 3.5. `+
		`Format "X.Y" for example 3.6.`)
	f.Bool("force", false, "Ignore migration failure and forcefully override storage version. Not recommended.")
	root.AddCommand(migrate)
}

func (c *invocation) statusCommand() *command {
	return &command{Use: "status <filename>", Short: "Gets backend snapshot status of a given file", Long: `When ` +
		`--write-out is set to simple, this command prints out comma-separated status lists for each endpoint.
The items in the lists are hash, revision, total keys, total size.
`, Run: c.wrapCobraRun(func(_ *command, args []string) error {
		if len(args) != 1 {
			return exitErrorf(exitBadArgs, "snapshot status requires exactly one argument")
		}
		c.waitForFileLock(args[0])
		db, err := c.openDatabase(args[0], "stat")
		if err != nil {
			return err
		}
		s := &snapshotStatus{Hash: db.Hash(), Revision: db.Revision(), TotalKey: db.RecordCount(), TotalSize: db.SizeWithoutHash(),
			etcdMinorVersion: c.etcdMinorVersion}
		if c.etcdMinorVersion >= 6 {
			s.TotalKey, s.Version = db.KeyCount(), db.Version()
		}
		return c.printResult(s)
	})}
}

// snapshotStatus is the result of snapshot status.
type snapshotStatus struct {
	Hash             uint32 `json:"hash"`
	Revision         int64  `json:"revision"`
	TotalKey         int    `json:"totalKey"`
	TotalSize        int64  `json:"totalSize"`
	Version          string `json:"version"`
	etcdMinorVersion int
}

func (s *snapshotStatus) table() (header []string, rows [][]string) {
	header = []string{"hash", "revision", "total keys", "total size", "version"}
	row := []string{fmt.Sprintf("%x", s.Hash), fmt.Sprint(s.Revision), fmt.Sprint(s.TotalKey),
		humanize.Bytes(uint64(s.TotalSize)), s.Version}
	if s.etcdMinorVersion < 6 {
		return header[:4], [][]string{row[:4]}
	}
	return header, [][]string{row}
}

func (s *snapshotStatus) printSimple(c *invocation) { c.printRows(s) }

func (s *snapshotStatus) printFields(c *invocation) {
	c.Printf("\"Hash\" : %d\n\"Revision\" : %d\n\"Keys\" : %d\n\"Size\" : %d\n", s.Hash, s.Revision, s.TotalKey,
		s.TotalSize)
	if s.etcdMinorVersion >= 6 {
		c.Printf("\"Version\" : %s\n", s.Version)
	}
}

func (s *snapshotStatus) jsonValue() any {
	if s.etcdMinorVersion >= 6 {
		return s
	}
	return struct {
		Hash      uint32 `json:"hash"`
		Revision  int64  `json:"revision"`
		TotalKey  int    `json:"totalKey"`
		TotalSize int64  `json:"totalSize"`
	}{s.Hash, s.Revision, s.TotalKey, s.TotalSize}
}

// defaultMmapSize is the default of --initial-memory-map-size (storage/backend/config_default.go).
const defaultMmapSize = 10 << 30

func (c *invocation) restoreCommand() *command {
	const cluster, peer = "default=http://localhost:2380", "http://localhost:2380"
	cmd := &command{Use: "restore <filename> --data-dir {output dir} [options]",
		Short: "Restores an etcd member snapshot to an etcd directory"}
	r, f := raft.RestoreConfig{}, cmd.Flags()
	f.StringVar(&r.DataDir, "data-dir", "", "Path to the output data directory")
	f.StringVar(&r.WALDir, "wal-dir", "", "Path to the WAL directory (use --data-dir if none given)")
	f.StringVar(&r.InitialCluster, "initial-cluster", cluster, "Initial cluster configuration for restore bootstrap")
	f.StringVar(&r.InitialClusterToken, "initial-cluster-token", "etcd-cluster",
		"Initial cluster token for the etcd cluster during restore bootstrap")
	peers := f.String("initial-advertise-peer-urls", peer,
		"List of this member's peer URLs to advertise to the rest of the cluster")
	f.StringVar(&r.Name, "name", "default", "Human-readable name for this member")
	f.BoolVar(&r.SkipHashCheck, "skip-hash-check", false,
		"Ignore snapshot integrity hash value (required if copied from data directory)")
	c.flagSetIfVersionAtLeast(f, "3.5.14").Uint64("initial-memory-map-size", defaultMmapSize,
		"Initial memory map size of the database in bytes. It uses the default value if not defined or defined to 0")
	if c.versionAtLeast("3.4.27", "3.5.10") {
		f.Int64Var(&r.BumpRevision, "bump-revision", 0, "How much to increase the latest revision after restore")
		f.Lookup("bump-revision").Value = &unsignedValue{f.Lookup("bump-revision").Value}
		f.BoolVar(&r.MarkCompacted, "mark-compacted", false, "Mark the latest revision after restore as the point of "+
			"scheduled compaction (required if --bump-revision > 0, disallowed otherwise)")
	}
	cmd.Run = c.wrapCobraRun(func(_ *command, args []string) error {
		if len(args) != 1 {
			return exitErrorf(exitBadArgs, "snapshot restore requires exactly one argument")
		}
		if r.MarkCompacted != (r.BumpRevision > 0) {
			return exitErrorf(exitBadArgs, "--mark-compacted required if --revision-bump > 0")
		}
		if r.BumpRevision > maxRevisionBump {
			return sim.Refusalf("a --bump-revision above %d is not modelled by ksim", int64(maxRevisionBump))
		}
		if r.DataDir == "" {
			r.DataDir = r.Name + ".etcd"
		}
		r.Machine = c.Env.Machine
		r.Dir, r.AdvertisePeerURLs = c.Env.Dir, strings.Split(*peers, ",")
		if c.Proc.Kernel().Broken("new cluster ID") {
			r.InitialClusterToken = "etcd-cluster"
		}
		err := c.restore(args[0], r)
		if err == nil || c.etcdMinorVersion >= 4 {
			return err
		}
		// Up to v3.3, the exit status distinguishes invalid flags from invalid files.
		if raft.CheckInitialCluster(r.Machine, r.Name, r.InitialCluster, r.AdvertisePeerURLs) != nil {
			return &statusError{exitBadArgs, err}
		}
		return &statusError{exitInvalidInput, err}
	})
	return cmd
}

// restore writes a member's data directory from a saved snapshot.
func (c *invocation) restore(name string, config raft.RestoreConfig) error {
	// Up to v3.4, even an empty data directory is refused (checked with etcdctl 3.4.16).
	if c.etcdMinorVersion < 5 && c.Env.Machine.Disk().Exists(c.Env.PathOnMachine(config.DataDir)) {
		return fmt.Errorf("data-dir %q exists", config.DataDir)
	}
	r, err := raft.PrepareRestore(c.Env.Machine.Disk(), config)
	if err != nil {
		return err
	}
	wal := config.WALDir
	if wal == "" {
		wal = config.DataDir + "/member/wal"
	}
	where := fmt.Sprintf(`{"path": %q, "wal-dir": %q, "data-dir": %q, "snap-dir": %q, "initial-memory-map-size": %d}`,
		name, wal, config.DataDir, config.DataDir+"/member/snap", defaultMmapSize)
	c.logInfo(c.logCallerLocation("snapshot/v3_snapshot.go", 305, 265), "restoring snapshot", where)
	file, err := c.writeDataDirectory(r, name, config)
	if err != nil {
		if content, readErr := c.Env.Machine.Disk().Read(c.Env.PathOnMachine(name)); readErr == nil && content.Size() >= sha256.Size {
			_ = r.CopyFile(content) // the first error is reported, also on a full disk
		}
		return err
	}
	if c.etcdMinorVersion < 5 && file.Version() >= "3.6" {
		c.process.ReportUnmodeled("etcdctl 3.4 restores a snapshot of etcd 3.6 or later as well as etcdutl does",
			"the real one leaves the old members in the database, which can make etcd panic")
	}
	c.proc.Sleep(time.Duration(file.Size()) * time.Second / restoreBytesPerSecond)
	db := config.DataDir + "/member/snap/db"
	c.logDBOpened(db, defaultMmapSize)
	trimmer := "schema/membership.go"
	if c.etcdMinorVersion < 6 {
		trimmer = "membership/store.go"
	}
	c.logInfo(trimmer+":138", "Trimming membership information from the backend...", "")
	c.logDBOpened(db, defaultMmapSize)
	if config.BumpRevision > 0 {
		latest := file.Revision()
		c.logInfo(c.logCallerLocation("snapshot/v3_snapshot.go", 396, 356), "bumping latest revision",
			fmt.Sprintf(`{"latest-revision": %d, "bump-amount": %d, "new-latest-revision": %d}`, latest, config.BumpRevision,
				latest+config.BumpRevision))
		c.logInfo(c.logCallerLocation("snapshot/v3_snapshot.go", 413, 373), "marking revision compacted",
			fmt.Sprintf(`{"revision": %d}`, latest+config.BumpRevision))
		c.logDBOpened(db, defaultMmapSize)
	}
	for _, m := range r.Members() {
		c.logInfo(c.logCallerLocation("membership/cluster.go", 424, 421), "added member", fmt.Sprintf(`{"cluster-id": "%x", `+
			`"local-member-id": "0", "added-peer-id": "%x", "added-peer-peer-urls": ["%s"], "added-peer-is-learner": false}`,
			r.ClusterID(), m.ID, strings.Join(m.PeerURLs, `", "`)))
	}
	c.logDBOpened(db, defaultMmapSize)
	c.logInfo(c.logCallerLocation("snapshot/v3_snapshot.go", 333, 293), "restored snapshot", where)
	return nil
}

// writeDataDirectory checks the named snapshot file and restores it. It returns the file's content.
func (c *invocation) writeDataDirectory(r *raft.Restorer, name string, config raft.RestoreConfig) (*raft.Database, error) {
	file, err := c.openDatabase(name, "open")
	// A snapshot consists of whole pages followed by a hash.
	size := c.Env.Machine.Disk().Size(c.Env.PathOnMachine(name))
	switch {
	case file == nil && size > 0 && size%512 != sha256.Size && !config.SkipHashCheck:
		return nil, raft.ErrNoHash
	case file == nil: // If the file is a database, the error can wait, because etcdutl checks the hash before it reads any page.
		return nil, err
	}
	return file, r.Run(file)
}

// maxRevisionBump limits --bump-revision, so that revisions cannot overflow an int64.
const maxRevisionBump = 1 << 60

// restoreBytesPerSecond is the rate at which a restore copies and hashes data, in bytes per second. An estimate for an ordinary
// disk; not measured.
const restoreBytesPerSecond = 200 << 20

// unsignedValue wraps a flag value to reject negative numbers.
type unsignedValue struct{ flagValue }

type flagValue interface {
	String() string
	Set(text string) error
	Type() string
}

func (u *unsignedValue) Type() string { return "uint" }

func (u *unsignedValue) Set(text string) error {
	if strings.HasPrefix(text, "-") {
		return fmt.Errorf("strconv.ParseUint: parsing %q: invalid syntax", text)
	}
	return u.flagValue.Set(text)
}

// logInfo writes an info line in etcdutl's human-readable log format. fields is a JSON object, or "".
func (c *invocation) logInfo(caller, message, fields string) {
	if c.etcdMinorVersion < 5 { // before v3.5, use etcdctl's JSON log format; before v3.4 nothing is logged
		var more map[string]any
		_ = json.Unmarshal([]byte(fields), &more) // ignore the error: fields may be empty
		pairs := make([]any, 0, 2*len(more))
		for _, name := range slices.Sorted(maps.Keys(more)) {
			pairs = append(pairs, name, more[name])
		}
		c.log("info", "", caller, message, pairs...)
		return
	}
	line := c.Env.Machine.Clock().Now().UTC().Format(time.RFC3339) + "\tinfo\t" + caller + "\t" + message
	if fields != "" {
		line += "\t" + fields
	}
	c.Failf(0, "%s", line)
}

// logDBOpened writes the lines that bbolt logs when it opens a file.
func (c *invocation) logDBOpened(db string, size int64) {
	c.logDBOpening("backend/backend.go:203", db, size)
	c.logDBOpenSucceeded(db)
}

func (c *invocation) logDBOpenSucceeded(db string) {
	if c.etcdMinorVersion >= 6 {
		c.logInfo("bbolt", "bbolt@v1.4.3/db.go:322", "Opening bbolt db ("+db+") successfully")
	}
}

func (c *invocation) logDBOpening(caller, db string, size int64) {
	if c.etcdMinorVersion < 6 {
		return
	}
	c.logInfo("bbolt", caller, fmt.Sprintf("Opening db file (%s) with mode -rw------- and with options: {Timeout: 0s, "+
		"NoGrowSync: false, NoFreelistSync: true, PreLoadFreelist: false, FreelistType: , ReadOnly: false, MmapFlags: 8000, "+
		"InitialMmapSize: %d, PageSize: 0, NoSync: false, OpenFile: 0x0, Mlock: false, Logger: %#x}", db, size, c.fakeMemoryAddress()))
}

func (c *invocation) hashKVCommand() *command {
	cmd := &command{Use: "hashkv <filename>", Short: "Prints the KV history hash of a given file",
		Args: exactlyOneArg}
	revision := cmd.Flags().Int64("rev", 0, "maximum revision to hash (default: latest revision)")
	cmd.Run = c.wrapCobraRun(func(_ *command, args []string) error {
		c.waitForFileLock(args[0])
		db, err := c.openDatabase(args[0], "stat")
		if err != nil {
			return err
		}
		hash, err := db.HashKV(*revision)
		if errors.Is(err, raft.ErrKeyHasLease) {
			c.Failf(0, "panic: %v\n\ngoroutine 1 [running]:", err)
			return &statusError{2, nil}
		}
		if err != nil {
			return err
		}
		return c.printResult((*hashKVResult)(hash))
	})
	return cmd
}

type hashKVResult raft.HashKVResponse

func (h *hashKVResult) table() (header []string, rows [][]string) {
	return []string{"hash", "hash revision", "compact revision"},
		[][]string{{fmt.Sprint(h.Hash), fmt.Sprint(h.HashRevision), fmt.Sprint(h.CompactRevision)}}
}

func (h *hashKVResult) printSimple(c *invocation) { c.printRows(h) }

func (h *hashKVResult) printFields(c *invocation) {
	c.Printf("\"Hash\" : %d\n\"Hash revision\" : %d\n\"Compact revision\" : %d\n", h.Hash, h.HashRevision,
		h.CompactRevision)
}

func (h *hashKVResult) jsonValue() any {
	return struct {
		Hash            uint32 `json:"hash"`
		HashRevision    int64  `json:"hashRevision"`
		CompactRevision int64  `json:"compactRevision"`
	}{h.Hash, h.HashRevision, h.CompactRevision}
}

func (c *invocation) offlineDefragCommand() *command {
	cmd := &command{Use: "defrag", Short: "Defragments the storage of the etcd"}
	dir := cmd.Flags().String("data-dir", "", "Required. Defragments a data directory not in use by etcd.")
	_ = cmd.MarkFlagRequired("data-dir") // cannot fail: the flag is defined above
	cmd.Run = c.wrapCobraRun(func(*command, []string) error {
		if err := c.defragFile(*dir); err != nil {
			return fmt.Errorf("Failed to defragment etcd data[%s] (%w)", *dir, err)
		}
		return nil
	})
	return cmd
}

// defragFile defragments the database in a data directory. If a member is using it, defragFile waits for the file lock.
func (c *invocation) defragFile(dir string) error {
	file := path.Join(dir, "member/snap/db")
	full := c.Env.PathOnMachine(file)
	if !c.Env.Machine.Disk().Exists(full) && !raft.DatabaseInUse(c.Env.Machine, full) {
		return fmt.Errorf("stat %s: no such file or directory", file)
	}
	instead := "use `etcdctl defrag` instead"
	if c.etcdMinorVersion < 5 {
		instead = "omit --data-dir"
	}
	c.logDBOpening("backend/backend.go:203", file, defaultMmapSize)
	for waited := time.Duration(0); raft.DatabaseInUse(c.Env.Machine, full); waited += lockRetryInterval {
		if waited == time.Second {
			c.Failf(0, "waiting for etcd to close and release its lock on %q. To defrag a running etcd instance, %s.", file, instead)
		}
		c.proc.Sleep(lockRetryInterval)
	}
	c.logDBOpenSucceeded(file)
	db, err := c.openDatabase(file, "stat")
	if err != nil {
		return err
	}
	began := c.proc.Now()
	before := fmt.Sprintf(`"current-db-size-bytes": %d, "current-db-size": %q, "current-db-size-in-use-bytes": %d, `+
		`"current-db-size-in-use": %q`, db.SizeWithoutHash(), humanize.Bytes(uint64(db.SizeWithoutHash())), db.SizeInUse(),
		humanize.Bytes(uint64(db.SizeInUse())))
	c.logInfo("backend/backend.go:522", "defragmenting", fmt.Sprintf(`{"path": %q, %s}`, file, before))
	c.logDBOpening("backend/backend.go:574", file, defaultMmapSize)
	smaller := db.Defragmented()
	if err := raft.CheckDefragSpace(c.Env.Machine, file, smaller.Size()); err != nil {
		return err
	}
	c.proc.Sleep(time.Duration(smaller.Size()) * time.Second / restoreBytesPerSecond)
	if err := c.Env.Machine.Disk().Write(full, smaller); err != nil {
		return err
	}
	c.syncFile(full)
	c.logDBOpenSucceeded(file)
	size := smaller.SizeWithoutHash()
	inUse := smaller.SizeInUse()
	c.logInfo("backend/backend.go:592", "finished defragmenting directory", fmt.Sprintf(`{"path": %q, `+
		`"current-db-size-bytes-diff": %d, "current-db-size-bytes": %d, "current-db-size": %q, `+
		`"current-db-size-in-use-bytes-diff": %d, "current-db-size-in-use-bytes": %d, "current-db-size-in-use": %q, `+
		`"took": %q}`, file, size-db.SizeWithoutHash(), size, humanize.Bytes(uint64(size)), inUse-db.SizeInUse(), inUse,
		humanize.Bytes(uint64(inUse)), c.proc.Now().Sub(began)))
	return nil
}

// waitForFileLock blocks while a running member has the named database open. bbolt waits for its lock without a timeout or a message.
func (c *invocation) waitForFileLock(name string) {
	isLocked := func() bool { return raft.DatabaseInUse(c.Env.Machine, c.Env.PathOnMachine(name)) }
	if isLocked() {
		c.PrintAdvice(program.Advice{Reason: "a running etcd has locked " + name + ", so this command waits until etcd stops; " +
			"use a file from etcdctl snapshot save instead"})
	}
	for isLocked() {
		c.proc.Sleep(lockRetryInterval)
	}
}

// lockRetryInterval is the delay between bbolt's attempts to lock a file (flockRetryTimeout in bbolt/bolt_unix.go).
const lockRetryInterval = 50 * time.Millisecond
