package etcdctl

import (
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/dustin/go-humanize"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// Models etcdctl snapshot (ctlv3/command/snapshot_command.go, client/v3/snapshot/v3_snapshot.go, v3.6), including the
// restore and status subcommands that it had up to v3.5.

const snapshotExample = `  # Save snapshot to a given file
  etcdctl snapshot save /backup/etcd-snapshot.db
  
  # Get snapshot from given address and save it to file
  etcdctl snapshot save --endpoints=127.0.0.1:3000 /backup/etcd-snapshot.db
  
  # Get snapshot from given address with certificates
  etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/etcd/ca.crt --cert=/etc/etcd/etcd.crt ` +
	`--key=/etc/etcd/etcd.key snapshot save /backup/etcd-snapshot.db
  
  # Get snapshot wih certain user and password
  etcdctl --user=root --password=password123 snapshot save /backup/etcd-snapshot.db
  
  # Get snapshot from given address with timeout
  etcdctl --endpoints=https://127.0.0.1:2379 --dial-timeout=20s snapshot save /backup/etcd-snapshot.db
  
  # Save snapshot with desirable time format
  etcdctl snapshot save /mnt/backup/etcd/backup_$(date +%Y%m%d_%H%M%S).db`

func (c *invocation) snapshotCommand() *command {
	cmd := &command{Use: "snapshot <subcommand>", Short: "Manages etcd node snapshots"}
	save := &command{Use: "save <filename>", Short: "Stores an etcd node backend snapshot to a given file",
		Run: c.wrapCobraRun(c.snapshotSave)}
	cmd.AddCommand(save)
	if c.etcdMinorVersion >= 6 {
		cmd.Example, save.Example = snapshotExample, snapshotExample
		return cmd
	}
	status, restore := c.statusCommand(), c.restoreCommand()
	if c.etcdMinorVersion == 5 {
		status.Short = "[deprecated] " + status.Short
		for _, old := range [...]*command{status, restore} {
			run := old.Run
			old.Run = func(cmd *command, args []string) {
				c.Failf(0, "Deprecated: Use `etcdutl snapshot %s` instead.\n", cmd.Name())
				run(cmd, args)
			}
		}
	}
	cmd.AddCommand(status, restore)
	return cmd
}

func (c *invocation) snapshotSave(cmd *command, args []string) error {
	if len(args) != 1 {
		if c.etcdMinorVersion < 6 {
			return exitErrorf(exitBadArgs, "snapshot save expects one argument")
		}
		return exitErrorf(exitBadArgs, "snapshot save expects one argument <filename>")
	}
	s, err := c.buildClientSpec(cmd)
	if err != nil {
		return err
	}
	within := noTimeout
	if cmd.Flags().Changed("command-timeout") {
		within = c.globalFlags.commandTimeout
	}
	c.connectsWithoutTimeout = within == noTimeout && c.etcdMinorVersion >= 4
	version, err := c.saveSnapshot(s, args[0], within)
	var unconnected *statusError
	if errors.As(err, &unconnected) && c.etcdMinorVersion < 4 {
		if c.etcdMinorVersion < 3 && c.handshakeError != nil && !s.credentials.TLS {
			// The v3.2 client considers itself connected as soon as the port is open.
			return exitErrorf(exitInterrupted, "rpc error: code = Unavailable desc = transport is closing")
		}
		return unconnected
	}
	if err != nil {
		return &statusError{exitInterrupted, err}
	}
	c.Printf("Snapshot saved at %s\n", args[0])
	if c.etcdMinorVersion >= 6 {
		c.Printf("Server version %s\n", version)
	}
	return nil
}

// saveSnapshot downloads one member's database to a file, like snapshot.SaveWithVersion.
func (c *invocation) saveSnapshot(s *clientSpec, name string, within time.Duration) (version string, err error) {
	if len(s.endpoints) != 1 {
		return "", fmt.Errorf("snapshot must be requested to one selected node, not multiple %v", s.endpoints)
	}
	s.loggerName = "client"
	client, err := c.connectAll(s)
	if err != nil {
		return "", err
	}
	part := c.Env.PathOnMachine(name + ".part")
	if !c.Env.IsDir(path.Dir(part)) {
		return "", fmt.Errorf("could not open %s.part (open %s.part: %w)", name, name, hardware.ErrNotExist)
	}
	if err := c.Env.Machine.Disk().WriteWithMode(part, hardware.FileBytes(nil), hardware.PrivateFileMode); err != nil {
		return "", fmt.Errorf("could not open %s.part (open %s.part: %w)", name, name, err)
	}
	version, err = c.receiveSnapshot(client, s, name, within)
	c.Env.Machine.Disk().Remove(part) // not deferred: a process that is interrupted or killed leaves the file behind
	return version, err
}

// receiveSnapshot streams a member's database into a temporary file and renames that to name.
func (c *invocation) receiveSnapshot(client *raft.Client, s *clientSpec, name string, within time.Duration) (version string, err error) {
	disk := c.Env.Machine.Disk()
	part := c.Env.PathOnMachine(name + ".part")
	c.log("info", "", c.logCallerLocation("snapshot/v3_snapshot.go", 83, 65), "created temporary db file", "path", name+".part")
	began := c.proc.Now()
	r, err := sendRequest[*raft.SnapshotResponse](c, client, &raft.SnapshotRequest{}, within)
	if err != nil {
		return "", err
	}
	c.log("info", "client", c.logCallerLocation("v3@v"+c.version+"/maintenance.go", 236, 212), "opened snapshot stream; downloading")
	c.log("info", "", c.logCallerLocation("snapshot/v3_snapshot.go", 96, 73), "fetching snapshot", "endpoint", s.endpoints[0])
	c.proc.Sleep(time.Duration(r.Content.Size()) * time.Second / snapshotBandwidth)
	if err := disk.Write(part, r.Content); err != nil {
		return "", fmt.Errorf("could not write snapshot: write %s.part: %w", name, err)
	}
	c.log("info", "client", c.logCallerLocation("v3@v"+c.version+"/maintenance.go", 302, 220), "completed snapshot read; closing")
	c.syncFile(part)
	fields := []any{"endpoint", s.endpoints[0], "size", humanize.Bytes(uint64(r.Content.Size())), "took",
		c.proc.Now().Sub(began).String()}
	if c.etcdMinorVersion >= 6 {
		fields = append(fields, "etcd-version", r.Content.Version())
	}
	c.log("info", "", c.logCallerLocation("snapshot/v3_snapshot.go", 111, 88), "fetched snapshot", fields...)
	if disk.IsDir(c.Env.PathOnMachine(name)) { // Go's os.Rename reports this as EEXIST
		disk.Remove(part)
		return "", fmt.Errorf("could not rename %[1]s.part to %[1]s (rename %[1]s.part %[1]s: file exists)", name)
	}
	if err := disk.Rename(part, c.Env.PathOnMachine(name)); err != nil {
		return "", fmt.Errorf("could not rename %s.part to %s (%w)", name, name, err)
	}
	c.log("info", "", c.logCallerLocation("snapshot/v3_snapshot.go", 121, 97), "saved", "path", name)
	return r.Content.Version(), nil
}

// snapshotBandwidth is the rate at which a member streams a snapshot, in bytes per second. An estimate for a gigabit
// network; not measured.
const snapshotBandwidth = 100 << 20

// syncFile blocks until a file has been flushed to disk.
func (c *invocation) syncFile(file string) {
	done := sim.NewFuture[bool]()
	c.Env.Machine.Disk().Sync(file, c.process.Scope(), func(err error) { done.Resolve(true, err) })
	_, _ = done.Await(c.proc, sim.NoTimeout) // cannot fail: the file was just written
}

// openDatabase reads a database file. verb ("open" or "stat") is the operation named in the error for a missing file.
func (c *invocation) openDatabase(name, verb string) (*raft.Database, error) {
	content, err := c.Env.Machine.Disk().Read(c.Env.PathOnMachine(name))
	if c.Env.IsDir(c.Env.PathOnMachine(name)) {
		failedCall := map[string]string{"stat": "open", "open": "read"}[verb] // the call after verb; checked with etcdctl 3.4.16
		return nil, fmt.Errorf("%s %s: is a directory", failedCall, name)
	}
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", verb, name, err)
	}
	if db, ok := content.(*raft.Database); ok {
		return db, db.ReadError()
	}
	const pages = 8192 // the minimum size: two pages of 4096 bytes (Open in bbolt/db.go)
	if content.Size() < pages {
		return nil, fmt.Errorf("file size too small %d", content.Size())
	}
	return nil, errors.New("invalid database")
}
