package raft

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim/hardware"
)

// Config holds the values of etcd's flags. Names and defaults follow etcd (server/embed/config.go, v3.6); differences
// in other versions are noted.
type Config struct {
	Name                  string
	DataDir               string
	WALDir                string
	ListenPeerURLs        []string
	ListenClientURLs      []string
	ListenMetricsURLs     []string
	AdvertisePeerURLs     []string
	AdvertiseClientURLs   []string
	InitialCluster        string
	InitialClusterToken   string
	NewCluster            bool
	ForceNewCluster       bool
	HeartbeatInterval     time.Duration // --heartbeat-interval, default 100 ms
	ElectionTimeout       time.Duration // --election-timeout, default 1000 ms
	InitialTickAdvance    bool
	PreVote               bool // enabled by default since v3.5 (etcd-io/etcd#12770)
	SnapshotCount         uint64
	CatchUpEntries        uint64 // --snapshot-catchup-entries, default 5000
	QuotaBytes            int64
	MaxRequestBytes       int
	MaxTxnOps             int
	MaxLearners           int
	StrictReconfig        bool
	WatchProgressInterval time.Duration // --watch-progress-notify-interval, default 10 min
	MaxSnapshots          uint          // the number of snap files to keep; 0 means all
	UnsafeNoFsync         bool
	clientTLS, peerTLS    TLSFiles
	skipPeerSANCheck      bool
	Version               string // --ksim-version: the etcd version to simulate; not a real etcd flag
	unmodeledFlags        []string
}

const (
	defaultQuota   = 2 << 30 // 2 GiB, as in storage/quota.go, v3.6
	readIndexRetry = 500 * time.Millisecond
	maxApplyGap    = 5000 // etcd's maxGapBetweenApplyAndCommitIndex (etcdserver/v3_server.go)
	// etcd's HealthInterval: how long peers must have been connected to allow a reconfiguration
	healthInterval            = 5 * time.Second
	connReadTimeout           = 5 * time.Second // etcd's rafthttp.ConnReadTimeout
	dialRetryInterval         = 100 * time.Millisecond
	baseDialTimeout           = time.Second            // the peer dial timeout is this plus the election timeout
	snapshotBandwidth         = 100 << 20              // bytes per second; an estimate for a gigabit network, not measured
	leaseExpiryInterval       = 500 * time.Millisecond // the interval of etcd's lessor.runLoop
	maxNoLeaderCount          = 3                      // etcd's v3rpc.maxNoLeaderCnt
	maxInflightMsgs           = 512                    // as in etcdserver/raft.go
	maxSizePerMessage         = 1 << 20                // 1 MiB, as in etcdserver/bootstrap.go
	slowFsyncThreshold        = time.Second            // etcd's wal.warnSyncDuration
	slowApplyThreshold        = 100 * time.Millisecond // the default of --warning-apply-duration
	slowRequestThreshold      = 300 * time.Millisecond // the default of --warning-unary-request-duration
	probeWarningInterval      = 5 * time.Second        // etcd's rafthttp.statusErrorInterval
	clockDriftWarningInterval = 30 * time.Second       // etcd's rafthttp.statusMonitoringInterval
	maxLeaseTTL               = 9000000000
)

// requestTimeout returns the timeout for a proposal or linearizable read: 5 s for queuing plus two election timeouts
// (config.ServerConfig.ReqTimeout, v3.6).
func (c *Config) requestTimeout() time.Duration { return 5*time.Second + 2*c.ElectionTimeout }

// minLeaseTTL returns the shortest TTL that a lease is granted, in seconds: 1.5 election timeouts, rounded up (checked against etcd 3.4).
func (c *Config) minLeaseTTL() int64 {
	ttl := time.Duration(3*c.electionTicks()/2) * c.HeartbeatInterval
	return int64((ttl + time.Second - 1) / time.Second)
}

func (c *Config) electionTicks() int { return durationToTicks(c.ElectionTimeout, c.HeartbeatInterval) }

// firstWALSegmentName is the name of the first WAL segment file (storage/wal walName).
const firstWALSegmentName = "0000000000000000-0000000000000000.wal"

func (c *Config) walPath() string {
	if c.WALDir != "" {
		return path.Join(c.WALDir, firstWALSegmentName)
	}
	return path.Join(c.DataDir, "member/wal", firstWALSegmentName)
}

// resolveHostPaths translates the paths in the flags from container paths to host paths.
func (c *Config) resolveHostPaths(p *hardware.Process) {
	for _, path := range [...]*string{&c.DataDir, &c.WALDir} {
		*path = p.HostPath(*path)
	}
}

func (c *Config) dbPath() string { return DatabasePath(c.DataDir) }

// DatabasePath returns the path of the database file in a member's data directory.
func DatabasePath(dataDir string) string { return path.Clean(dataDir + "/member/snap/db") }

// rawFlags holds flag values that need further parsing before they are stored in Config.
type rawFlags struct {
	listenPeerURLs, listenClientURLs, listenMetricsURLs, advertisePeer, advertiseClient, initialClusterState string
	heartbeat, electionTimeout                                                                               uint
	quota                                                                                                    int64
	configFile                                                                                               string
}

// addFlags registers the flags that ksim models with fs. Each of them must also be in upstreamFlags.
func (c *Config) addFlags(fs *pflag.FlagSet, raw *rawFlags) {
	const localPeer, localClient = "http://localhost:2380", "http://localhost:2379"
	fs.StringVar(&c.Name, "name", "default", "")
	fs.StringVar(&c.DataDir, "data-dir", "", "")
	fs.StringVar(&c.WALDir, "wal-dir", "", "")
	fs.StringVar(&raw.listenPeerURLs, "listen-peer-urls", localPeer, "")
	fs.StringVar(&raw.listenClientURLs, "listen-client-urls", localClient, "")
	fs.StringVar(&raw.listenMetricsURLs, "listen-metrics-urls", "", "")
	fs.StringVar(&raw.advertisePeer, "initial-advertise-peer-urls", localPeer, "")
	fs.StringVar(&raw.advertiseClient, "advertise-client-urls", localClient, "")
	fs.StringVar(&c.InitialCluster, "initial-cluster", "", "")
	fs.StringVar(&c.InitialClusterToken, "initial-cluster-token", "etcd-cluster", "")
	fs.StringVar(&raw.initialClusterState, "initial-cluster-state", "new", "")
	fs.BoolVar(&c.ForceNewCluster, "force-new-cluster", false, "")
	fs.UintVar(&raw.heartbeat, "heartbeat-interval", 100, "")
	fs.UintVar(&raw.electionTimeout, "election-timeout", 1000, "")
	fs.BoolVar(&c.InitialTickAdvance, "initial-election-tick-advance", true, "")
	fs.BoolVar(&c.PreVote, "pre-vote", true, "")
	fs.Uint64Var(&c.SnapshotCount, "snapshot-count", 10000, "") // parseConfig overrides this default for v3.2 to v3.5
	fs.Uint64Var(&c.CatchUpEntries, "snapshot-catchup-entries", 5000, "")
	fs.Uint64Var(&c.CatchUpEntries, "experimental-snapshot-catchup-entries", 5000, "")
	fs.Int64Var(&raw.quota, "quota-backend-bytes", 0, "")
	fs.IntVar(&c.MaxRequestBytes, "max-request-bytes", 1536*1024, "")
	fs.IntVar(&c.MaxTxnOps, "max-txn-ops", 128, "")
	fs.IntVar(&c.MaxLearners, "max-learners", 1, "")
	fs.BoolVar(&c.StrictReconfig, "strict-reconfig-check", true, "")
	fs.DurationVar(&c.WatchProgressInterval, "watch-progress-notify-interval", 10*time.Minute, "")
	fs.DurationVar(&c.WatchProgressInterval, "experimental-watch-progress-notify-interval", 10*time.Minute, "")
	fs.UintVar(&c.MaxSnapshots, "max-snapshots", 5, "")
	fs.StringVar(&raw.configFile, "config-file", "", "")
	fs.BoolVar(&c.UnsafeNoFsync, "unsafe-no-fsync", false, "")
	c.clientTLS.addFlags(fs, "")
	c.peerTLS.addFlags(fs, "peer-")
	fs.BoolVar(&c.skipPeerSANCheck, "peer-skip-client-san-verification", false, "")
	fs.BoolVar(&c.skipPeerSANCheck, "experimental-peer-skip-client-san-verification", false, "")
}

// defaultVersion is the etcd version that is simulated without --ksim-version.
const defaultVersion = "3.6.6"

// cutVersion separates --ksim-version from etcd's own arguments.
func cutVersion(argv []string) (version string, rest []string) {
	for i, arg := range argv {
		if version, ok := strings.CutPrefix(arg, "--ksim-version="); ok {
			return version, slices.Delete(slices.Clone(argv), i, i+1)
		}
	}
	return defaultVersion, argv
}

// newConfig returns the default configuration of an etcd version, and the flags that change it.
func newConfig(version string) (*Config, *rawFlags, *etcdFlagSet) {
	c, raw := &Config{Version: version}, &rawFlags{}
	modeled := pflag.NewFlagSet("etcd", pflag.ContinueOnError)
	c.addFlags(modeled, raw)
	return c, raw, newEtcdFlagSet(c.minorVersion(), modeled)
}

// parseConfig parses etcd's flags. Errors match those of the real etcd. The Config is nil if the command line is malformed.
func parseConfig(argv []string) (*Config, error) { return loadConfig(argv, nil, nil) }

// loadConfig is like parseConfig, but also reads the variables or the configuration file of p, unless p is nil.
func loadConfig(argv []string, p *hardware.Process, log *memberLogger) (*Config, error) {
	version, argv := cutVersion(argv)
	c, raw, set := newConfig(version)
	if err := set.flags.Parse(argv); err != nil {
		return nil, err
	}
	if set.flags.NArg() > 0 {
		return c, fmt.Errorf("%q is not a valid flag", set.flags.Arg(0))
	}
	file := raw.configFile
	if p != nil {
		inEnvironment, _ := p.LookupEnv("ETCD_CONFIG_FILE")
		file = cmp.Or(file, inEnvironment)
		if file != "" {
			c, raw, set = newConfig(version)
		}
		if err := set.readConfigFileOrEnv(p, log, file); err != nil {
			return c, err
		}
	}
	c.complete(raw, set)
	if file == "" && !set.isSet("advertise-client-urls") && set.isSet("listen-client-urls") {
		return c, errNoAdvertiseClientURLs
	}
	return c, cmp.Or(c.validate(), set.validate())
}

// complete fills in the fields that derive from other flags or whose defaults depend on the version.
func (c *Config) complete(raw *rawFlags, set *etcdFlagSet) {
	c.unmodeledFlags = set.unmodeled()
	c.HeartbeatInterval, c.ElectionTimeout = time.Duration(raw.heartbeat)*time.Millisecond, time.Duration(raw.electionTimeout)*time.Millisecond
	c.ListenPeerURLs, c.ListenClientURLs = splitURLs(raw.listenPeerURLs), splitURLs(raw.listenClientURLs)
	c.ListenMetricsURLs = splitURLs(raw.listenMetricsURLs)
	c.AdvertisePeerURLs, c.AdvertiseClientURLs = splitURLs(raw.advertisePeer), splitURLs(raw.advertiseClient)
	c.NewCluster = raw.initialClusterState == "new"
	minor := c.minorVersion()
	if minor < 5 && !set.isSet("pre-vote") {
		c.PreVote = false
	}
	// the default was higher in these releases (etcd-io/etcd issues 9469 and 15408)
	if minor >= 2 && minor <= 5 && !set.isSet("snapshot-count") {
		c.SnapshotCount = 100_000
	}
	c.QuotaBytes = raw.quota
	switch {
	case raw.quota == 0:
		c.QuotaBytes = defaultQuota
	case raw.quota < 0: // a negative value disables the quota
		c.QuotaBytes = math.MaxInt64
	}
	if c.DataDir == "" {
		c.DataDir = c.Name + ".etcd"
	}
	if c.InitialCluster == "" {
		var parts []string
		for _, u := range c.AdvertisePeerURLs {
			parts = append(parts, c.Name+"="+u)
		}
		c.InitialCluster = strings.Join(parts, ",")
	}
}

var errNoAdvertiseClientURLs = fmt.Errorf("--advertise-client-urls is required when --listen-client-urls is set explicitly")

func (c *Config) validate() error {
	switch {
	case c.HeartbeatInterval <= 0:
		return fmt.Errorf("--heartbeat-interval must be >0 (set to %dms)", c.HeartbeatInterval.Milliseconds())
	case c.ElectionTimeout <= 0:
		return fmt.Errorf("--election-timeout must be >0 (set to %dms)", c.ElectionTimeout.Milliseconds())
	case 5*c.HeartbeatInterval > c.ElectionTimeout:
		return fmt.Errorf("--election-timeout[%vms] should be at least as 5 times as --heartbeat-interval[%vms]",
			c.ElectionTimeout.Milliseconds(), c.HeartbeatInterval.Milliseconds())
	case c.ElectionTimeout > 50*time.Second:
		return fmt.Errorf("--election-timeout[%vms] is too long, and should be set less than %vms",
			c.ElectionTimeout.Milliseconds(), 50000)
	}
	return nil
}

// checkBindHosts returns an error if a listen URL has a host name (checkBindURLs in embed/config.go). Unlike etcd, ksim accepts the
// name of a machine, with a notice.
func (c *Config) checkBindHosts(m *hardware.Machine) error {
	for _, u := range slices.Concat(c.ListenPeerURLs, c.ListenClientURLs, c.ListenMetricsURLs) {
		host, _, err := hardware.SplitAddress(u)
		if err != nil || host == "localhost" {
			continue
		}
		if named := m.Datacenter().Machine(host); named != nil && host == named.Name {
			m.ReportUnmodeled("etcd listens on a URL with the name "+host, "a real member exits unless it gets an IP address, such as "+named.IP())
			continue
		}
		if _, err := netip.ParseAddr(strings.Trim(host, "[]")); err != nil {
			return fmt.Errorf("expected IP in URL for binding (%s)", u)
		}
	}
	return nil
}

// minorVersion returns the minor etcd version: N for v3.N.
func (c *Config) minorVersion() int { return minorOf(c.Version) }

// minorOf returns N for the version 3.N.P. An image tag that is not a version counts as the default version.
func minorOf(version string) int {
	n, err := strconv.Atoi(strings.Split(version+".", ".")[1])
	if err != nil {
		return minorOf(defaultVersion)
	}
	return n
}

// shutdownLogFields returns the fields that identify the member in its shutdown log lines.
func (c *Config) shutdownLogFields() []any {
	return []any{"name", c.Name, "data-dir", c.DataDir, "advertise-peer-urls", c.AdvertisePeerURLs,
		"advertise-client-urls", c.AdvertiseClientURLs}
}

// startupLogFields returns the fields of the member's startup log line, limited to the settings that ksim models.
func (c *Config) startupLogFields() []any {
	state := "existing"
	if c.NewCluster {
		state = "new"
	}
	return []any{"etcd-version", c.Version, "name", c.Name, "data-dir", c.DataDir, "wal-dir", c.WALDir, "member-dir",
		c.DataDir + "/member", "force-new-cluster", c.ForceNewCluster, "heartbeat-interval", c.HeartbeatInterval,
		"election-timeout", c.ElectionTimeout, "initial-election-tick-advance", c.InitialTickAdvance, "snapshot-count",
		c.SnapshotCount, "snapshot-catchup-entries", c.CatchUpEntries, "initial-advertise-peer-urls", c.AdvertisePeerURLs,
		"listen-peer-urls", c.ListenPeerURLs, "advertise-client-urls", c.AdvertiseClientURLs, "listen-client-urls",
		c.ListenClientURLs, "listen-metrics-urls", c.ListenMetricsURLs, "initial-cluster", c.InitialCluster,
		"initial-cluster-state", state, "initial-cluster-token", c.InitialClusterToken, "quota-backend-bytes", c.QuotaBytes,
		"pre-vote", c.PreVote}
}

// CheckFlags parses etcd's arguments as Main does, and returns the flags whose values are accepted but have no effect.
// Errors match those of the real etcd.
func CheckFlags(argv []string) (unmodeled []string, err error) {
	c, err := parseConfig(argv)
	if err != nil {
		return nil, err
	}
	return c.unmodeledFlags, nil
}

// FlagSet returns the etcd flags that ksim models, with their defaults, and the names of the other flags of all versions.
func FlagSet() (modeled *pflag.FlagSet, accepted []string) {
	modeled = pflag.NewFlagSet("etcd", pflag.ContinueOnError)
	new(Config).addFlags(modeled, new(rawFlags))
	for _, f := range upstreamFlags {
		if modeled.Lookup(f.name) == nil && f.kind != obsoleteFlag {
			accepted = append(accepted, f.name)
		}
	}
	slices.Sort(accepted)
	return modeled, slices.Compact(accepted)
}

func splitURLs(list string) []string {
	var urls []string
	for u := range strings.SplitSeq(list, ",") {
		u = strings.TrimSpace(u)
		if u != "" {
			urls = append(urls, u)
		}
	}
	return urls
}
