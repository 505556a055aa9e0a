package raft

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"path"
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/raft/mvcc"
)

// RestoreConfig holds the options of etcdutl snapshot restore. The fields are named after its flags.
type RestoreConfig struct {
	Name                string
	DataDir             string // must be empty or not exist
	WALDir              string // "" puts the WAL in the data directory
	InitialCluster      string
	InitialClusterToken string
	AdvertisePeerURLs   []string
	SkipHashCheck       bool
	BumpRevision        int64
	MarkCompacted       bool
	Dir                 string            // the working directory, against which relative paths are resolved
	Machine             *hardware.Machine // resolves the host names in URLs; may be nil
}

// ErrNoHash is returned when restoring a file that was not saved by etcdctl snapshot save.
var ErrNoHash = errors.New("snapshot missing hash but --skip-hash-check=false")

// Restorer is a snapshot restore whose flags have been validated.
type Restorer struct {
	config  RestoreConfig
	disk    *hardware.Disk
	cluster *membership
	target  *Config // determines the paths of the restored files
}

// PrepareRestore performs the validation that does not need the snapshot file. Errors match those of etcdutl.
//
// Models etcdutl snapshot restore (etcdutl/snapshot/v3_snapshot.go, v3.6).
func PrepareRestore(disk *hardware.Disk, c RestoreConfig) (*Restorer, error) {
	if err := checkURLs(strings.Join(c.AdvertisePeerURLs, ",")); err != nil {
		return nil, err
	}
	initial, err := parseInitialCluster(c.InitialCluster)
	if err != nil {
		return nil, err
	}
	absolute := func(name string) string {
		if name == "" || path.IsAbs(name) {
			return name
		}
		return path.Join(c.Dir, name)
	}
	s := &Server{config: &Config{Name: c.Name, DataDir: absolute(c.DataDir), WALDir: absolute(c.WALDir),
		InitialCluster: c.InitialCluster, AdvertisePeerURLs: c.AdvertisePeerURLs, NewCluster: true}}
	switch err := s.verifyInitialCluster(c.Machine, initial); {
	case err != nil:
		return nil, err
	case len(disk.DirEntries(s.config.DataDir)) > 0 || disk.HasLog(s.config.walPath()),
		disk.Exists(s.config.DataDir) && !disk.IsDir(s.config.DataDir):
		return nil, fmt.Errorf("data-dir %q not empty or could not be read", c.DataDir)
	case c.WALDir != "" && disk.Exists(s.config.WALDir):
		return nil, fmt.Errorf("wal-dir %q exists", c.WALDir)
	}
	return &Restorer{c, disk, bootstrapMembership(initial, c.InitialClusterToken), s.config}, nil
}

// CheckInitialCluster returns an error unless the flags --name, --initial-cluster and --initial-advertise-peer-urls
// are well-formed and agree with each other.
func CheckInitialCluster(m *hardware.Machine, name, initialCluster string, peerURLs []string) error {
	initial, err := parseInitialCluster(initialCluster)
	if err != nil {
		return err
	}
	s := &Server{config: &Config{Name: name, InitialCluster: initialCluster, AdvertisePeerURLs: peerURLs, NewCluster: true}}
	return s.verifyInitialCluster(m, initial)
}

// CopyFile copies a snapshot file into the data directory. etcdutl does that before it looks at the content, so a restore that fails
// afterward leaves a data directory that is not empty (copyAndVerifyDB in v3_snapshot.go).
func (r *Restorer) CopyFile(content hardware.FileContent) error {
	return r.disk.Write(r.target.dbPath(), content)
}

// Run writes a data directory from a saved snapshot, with all keys and revisions, a new membership and new IDs. It
// works offline and touches only the disk. Errors match those of etcdutl.
func (r *Restorer) Run(file *Database) error {
	switch {
	case r.config.SkipHashCheck:
	case !file.hasTrailingHash:
		return ErrNoHash
	case file.damaged:
		// placeholder hashes, since the simulated file has no real bytes
		saved, found := sha256.Sum256([]byte{0}), sha256.Sum256([]byte{1})
		return fmt.Errorf("expected sha256 %v, got %v", saved[:], found[:])
	}
	if file.panicOnOpen != "" {
		return file.panicOnOpen
	}
	for _, m := range r.cluster.members {
		m.ClientURLs = nil
	}
	if m := r.config.Machine; m != nil {
		*hasRestoredSnapshot(m.Datacenter().Kernel()) = true
	}
	db := file.restoredForNewCluster(r.cluster, r.config.BumpRevision, r.config.MarkCompacted)
	return writeDataDir(r.disk, r.target, walSnapshot{state: db, restored: true}, r.cluster.byName(r.config.Name).ID)
}

// ClusterID returns the ID of the restored cluster.
func (r *Restorer) ClusterID() uint64 { return r.cluster.id }

// Members returns the initial members of the restored cluster.
func (r *Restorer) Members() []Member { return r.cluster.list() }

// NewDatabase returns a database that holds the given keys, each written at its own revision. The keys and values must
// not be modified afterward. version is the etcd version.
func NewDatabase(k *sim.Kernel, version string, content iter.Seq2[string, []byte]) *Database {
	store := mvcc.NewShared(sharedMVCCHistoryOf(k))
	for key, value := range content {
		txn := store.Write()
		txn.Put([]byte(key), value, 0)
		txn.End()
	}
	return &Database{store: store.Snapshot(), membership: newMembership(), confState: &pb.ConfState{}, version: version}
}

// JoinedMember is a member of an etcd cluster that began with one member and was extended with "member add", as kubeadm does it.
type JoinedMember struct {
	Disk  *hardware.Disk
	Flags []string // the member's etcd flags
}

// WriteDataOfJoinedMembers writes the data directories of a cluster whose first member started alone and whose other members
// were added at the given time. The cluster ID derives from the first member's flags, so that member recreates the same
// ID if it loses its data. The other members' IDs derive from the time. Nothing is written if etcd would reject the
// flags.
func WriteDataOfJoinedMembers(k *sim.Kernel, version string, at time.Time, members []JoinedMember) {
	var cluster *membership
	var configs []*Config
	for _, joined := range members {
		c, err := parseConfig(append([]string{"--ksim-version=" + version}, joined.Flags...))
		if err != nil {
			return
		}
		m := &Member{ID: addedMemberID(c.AdvertisePeerURLs, at), Name: c.Name, PeerURLs: c.AdvertisePeerURLs,
			ClientURLs: c.AdvertiseClientURLs}
		if cluster == nil {
			cluster = bootstrapMembership(map[string][]string{c.Name: c.AdvertisePeerURLs}, c.InitialClusterToken)
			m.ID = cluster.members[0].ID
		}
		cluster.members.put(m)
		configs = append(configs, c)
	}
	db := NewDatabase(k, version, func(func(string, []byte) bool) {}).restoredForNewCluster(cluster, 0, false)
	db.term = 2 // the term in which the first member elected itself
	for i, c := range configs {
		_ = writeDataDir(members[i].Disk, c, walSnapshot{state: db}, 0) // a full disk is reported when the member starts
	}
}
