package raft

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// realFlag describes a flag of the real etcd. A flag is modeled if Config.addFlags binds it, and otherwise setting it gives a sim.Notice.
type realFlag struct {
	name         string
	kind         flagKind
	defaultValue string
	since, until int      // the first and last minor version that have the flag; 0 means no limit
	allowed      []string // the values of a choiceFlag
	harmless     []string // values other than the default that need no notice, such as those that kubeadm writes
}

// flagKind is the type of a flag's value.
type flagKind int

const (
	stringFlag flagKind = iota
	boolFlag
	intFlag
	uintFlag
	durationFlag
	urlsFlag
	choiceFlag
	featureGatesFlag
	obsoleteFlag // a flag that the real etcd accepts but ignores
)

// realFlags lists the flags of etcd 3.2 to 3.7. Sources: etcd --help of v3.4.16, etcdmain/config.go and embed/config.go of v3.5.24,
// v3.6.6 and v3.7.5, and the changelogs for v3.2 and v3.3. A flag that a patch release added is accepted by all patches of that
// minor release.
var realFlags = []realFlag{
	// Member
	{name: "name"},
	{name: "data-dir"},
	{name: "wal-dir"},
	{name: "config-file"},
	{name: "version", kind: boolFlag, defaultValue: "false"},
	{name: "listen-peer-urls", kind: urlsFlag},
	{name: "listen-client-urls", kind: urlsFlag},
	{name: "listen-client-http-urls", kind: urlsFlag, since: 4},
	{name: "listen-metrics-urls", kind: urlsFlag, since: 3},
	{name: "snapshot-count", kind: uintFlag},
	{name: "snapshot-catchup-entries", kind: uintFlag, since: 6},
	{name: "max-snapshots", kind: uintFlag},
	{name: "max-wals", kind: uintFlag, defaultValue: "5"},
	{name: "heartbeat-interval", kind: uintFlag},
	{name: "election-timeout", kind: uintFlag},
	{name: "initial-election-tick-advance", kind: boolFlag},
	{name: "quota-backend-bytes", kind: intFlag},
	{name: "backend-bbolt-freelist-type", defaultValue: "map", since: 5},
	{name: "backend-batch-interval", kind: durationFlag, defaultValue: "0s", since: 4, harmless: []string{"100ms"}},
	{name: "backend-batch-limit", kind: intFlag, defaultValue: "0", since: 4},
	{name: "max-txn-ops", kind: uintFlag, since: 3},
	{name: "max-request-bytes", kind: uintFlag},
	{name: "max-concurrent-streams", kind: uintFlag, defaultValue: "4294967295", since: 4},
	{name: "max-learners", kind: intFlag, since: 6},
	{name: "grpc-keepalive-min-time", kind: durationFlag, defaultValue: "5s"},
	{name: "grpc-keepalive-interval", kind: durationFlag, defaultValue: "2h0m0s"},
	{name: "grpc-keepalive-timeout", kind: durationFlag, defaultValue: "20s"},
	{name: "socket-reuse-port", kind: boolFlag, defaultValue: "false", since: 5},
	{name: "socket-reuse-address", kind: boolFlag, defaultValue: "false", since: 5},
	{name: "raft-read-timeout", kind: durationFlag, defaultValue: "5s", since: 5},
	{name: "raft-write-timeout", kind: durationFlag, defaultValue: "5s", since: 5},
	{name: "enable-grpc-gateway", kind: boolFlag, defaultValue: "true", since: 4},
	{name: "feature-gates", kind: featureGatesFlag, since: 6, harmless: []string{"InitialCorruptCheck=true"}},
	{name: "unsafe-no-fsync", kind: boolFlag, since: 4},
	{name: "force-new-cluster", kind: boolFlag},

	// Clustering
	{name: "initial-advertise-peer-urls", kind: urlsFlag},
	{name: "advertise-client-urls", kind: urlsFlag},
	{name: "initial-cluster"},
	{name: "initial-cluster-token"},
	{name: "initial-cluster-state", kind: choiceFlag, allowed: []string{"existing", "new"}},
	{name: "strict-reconfig-check", kind: boolFlag},
	{name: "pre-vote", kind: boolFlag, since: 4},
	{name: "auto-compaction-mode", defaultValue: "periodic", since: 3},
	{name: "auto-compaction-retention", defaultValue: "0"},
	{name: "discovery", until: 6},
	{name: "discovery-proxy", until: 6},
	{name: "discovery-fallback", kind: choiceFlag, defaultValue: "exit", allowed: []string{"exit", "proxy"}, harmless: []string{"proxy"}},
	{name: "discovery-srv"},
	{name: "discovery-srv-name", since: 4},
	{name: "discovery-endpoints", since: 6},
	{name: "discovery-token", since: 6},
	{name: "discovery-dial-timeout", kind: durationFlag, defaultValue: "2s", since: 6},
	{name: "discovery-request-timeout", kind: durationFlag, defaultValue: "5s", since: 6},
	{name: "discovery-keepalive-time", kind: durationFlag, defaultValue: "2s", since: 6},
	{name: "discovery-keepalive-timeout", kind: durationFlag, defaultValue: "6s", since: 6},
	{name: "discovery-insecure-transport", kind: boolFlag, defaultValue: "true", since: 6},
	{name: "discovery-insecure-skip-tls-verify", kind: boolFlag, defaultValue: "false", since: 6},
	{name: "discovery-cert", since: 6},
	{name: "discovery-key", since: 6},
	{name: "discovery-cacert", since: 6},
	{name: "discovery-user", since: 6},
	{name: "discovery-password", since: 6},

	// Security
	{name: "ca-file", until: 3},
	{name: "cert-file"},
	{name: "key-file"},
	{name: "trusted-ca-file"},
	{name: "client-cert-auth", kind: boolFlag, defaultValue: "false"},
	{name: "client-cert-file", since: 5},
	{name: "client-key-file", since: 5},
	{name: "client-crl-file", since: 3},
	{name: "client-cert-allowed-hostname", since: 4},
	{name: "auto-tls", kind: boolFlag, defaultValue: "false"},
	{name: "peer-ca-file", until: 3},
	{name: "peer-cert-file"},
	{name: "peer-key-file"},
	{name: "peer-trusted-ca-file"},
	{name: "peer-client-cert-auth", kind: boolFlag, defaultValue: "false"},
	{name: "peer-client-cert-file", since: 5},
	{name: "peer-client-key-file", since: 5},
	{name: "peer-crl-file", since: 3},
	{name: "peer-cert-allowed-cn", since: 3},
	{name: "peer-cert-allowed-hostname", since: 4},
	{name: "peer-auto-tls", kind: boolFlag, defaultValue: "false"},
	{name: "peer-skip-client-san-verification", kind: boolFlag, defaultValue: "false", since: 6},
	{name: "self-signed-cert-validity", kind: uintFlag, defaultValue: "1", since: 5},
	{name: "cipher-suites"},
	{name: "tls-min-version", defaultValue: "TLS1.2", since: 4},
	{name: "tls-max-version", since: 4},
	{name: "cors", defaultValue: "*"},
	{name: "host-whitelist", defaultValue: "*", since: 4},
	{name: "auth-token", defaultValue: "simple"},
	{name: "auth-token-ttl", kind: uintFlag, defaultValue: "300", since: 4},
	{name: "bcrypt-cost", kind: uintFlag, defaultValue: "10", since: 4},

	// Logging, profiling and tracing
	{name: "debug", kind: boolFlag, defaultValue: "false", until: 4},
	{name: "log-package-levels", until: 4},
	{name: "log-output", defaultValue: "default", until: 4, harmless: []string{"stderr", "stdout"}},
	{name: "log-outputs", defaultValue: "default", since: 4, harmless: []string{"stderr", "stdout"}},
	{name: "logger", defaultValue: "capnslog", since: 4, until: 4},
	{name: "logger", defaultValue: "zap", since: 5},
	{name: "log-level", defaultValue: "info", since: 4},
	{name: "log-format", defaultValue: "json", since: 6},
	{name: "enable-log-rotation", kind: boolFlag, defaultValue: "false", since: 5},
	{name: "log-rotation-config-json", since: 5},
	{name: "enable-pprof", kind: boolFlag, defaultValue: "false"},
	{name: "metrics", defaultValue: "basic"},
	{name: "enable-distributed-tracing", kind: boolFlag, defaultValue: "false", since: 6},
	{name: "distributed-tracing-address", defaultValue: "localhost:4317", since: 6},
	{name: "distributed-tracing-service-name", defaultValue: "etcd", since: 6},
	{name: "distributed-tracing-instance-id", since: 6},
	{name: "distributed-tracing-sampling-rate", kind: intFlag, defaultValue: "0", since: 6},

	// The v2 API and its proxy
	{name: "enable-v2", kind: boolFlag, defaultValue: "true", until: 3},
	{name: "enable-v2", kind: boolFlag, defaultValue: "false", since: 4, until: 5},
	{name: "v2-deprecation", kind: choiceFlag, defaultValue: "not-yet", since: 5, until: 5,
		allowed: []string{"gone", "not-yet", "write-only", "write-only-drop-data"}},
	{name: "v2-deprecation", kind: choiceFlag, defaultValue: "write-only", since: 6,
		allowed: []string{"gone", "write-only", "write-only-drop-data"}},
	{name: "proxy", kind: choiceFlag, defaultValue: "off", until: 5, allowed: []string{"off", "on", "readonly"}},
	{name: "proxy-failure-wait", kind: uintFlag, defaultValue: "5000", until: 5},
	{name: "proxy-refresh-interval", kind: uintFlag, defaultValue: "30000", until: 5},
	{name: "proxy-dial-timeout", kind: uintFlag, defaultValue: "1000", until: 5},
	{name: "proxy-write-timeout", kind: uintFlag, defaultValue: "5000", until: 5},
	{name: "proxy-read-timeout", kind: uintFlag, defaultValue: "0", until: 5},

	// Flags that were experimental until v3.6
	{name: "corrupt-check-time", kind: durationFlag, defaultValue: "0s", since: 6},
	{name: "compact-hash-check-time", kind: durationFlag, defaultValue: "1m0s", since: 6},
	{name: "compaction-batch-limit", kind: intFlag, defaultValue: "1000", since: 6, harmless: []string{"0"}},
	{name: "compaction-sleep-interval", kind: durationFlag, defaultValue: "0s", since: 6},
	{name: "watch-progress-notify-interval", kind: durationFlag, since: 6},
	{name: "downgrade-check-time", kind: durationFlag, defaultValue: "5s", since: 6},
	{name: "warning-apply-duration", kind: durationFlag, defaultValue: "100ms", since: 6},
	{name: "warning-unary-request-duration", kind: durationFlag, defaultValue: "300ms", since: 6},
	{name: "memory-mlock", kind: boolFlag, defaultValue: "false", since: 6},
	{name: "bootstrap-defrag-threshold-megabytes", kind: uintFlag, defaultValue: "0", since: 6},

	// Experimental flags, all of which v3.7 removed
	{name: "experimental-enable-v2v3", since: 3, until: 5},
	{name: "experimental-backend-bbolt-freelist-type", defaultValue: "array", since: 4, until: 4},
	{name: "experimental-initial-corrupt-check", kind: boolFlag, defaultValue: "false", since: 3, until: 6, harmless: []string{"true"}},
	{name: "experimental-corrupt-check-time", kind: durationFlag, defaultValue: "0s", since: 3, until: 6},
	{name: "experimental-peer-skip-client-san-verification", kind: boolFlag, defaultValue: "false", until: 6},
	{name: "experimental-enable-lease-checkpoint", kind: boolFlag, defaultValue: "false", since: 4, until: 6},
	{name: "experimental-compaction-batch-limit", kind: intFlag, defaultValue: "1000", since: 4, until: 6, harmless: []string{"0"}},
	{name: "experimental-watch-progress-notify-interval", kind: durationFlag, since: 4, until: 6},
	{name: "experimental-warning-apply-duration", kind: durationFlag, defaultValue: "100ms", since: 4, until: 6},
	{name: "experimental-enable-lease-checkpoint-persist", kind: boolFlag, defaultValue: "false", since: 5, until: 6},
	{name: "experimental-compact-hash-check-enabled", kind: boolFlag, defaultValue: "false", since: 5, until: 6},
	{name: "experimental-compact-hash-check-time", kind: durationFlag, defaultValue: "1m0s", since: 5, until: 6},
	{name: "experimental-compaction-sleep-interval", kind: durationFlag, defaultValue: "0s", since: 5, until: 6},
	{name: "experimental-downgrade-check-time", kind: durationFlag, defaultValue: "5s", since: 5, until: 6},
	{name: "experimental-memory-mlock", kind: boolFlag, defaultValue: "false", since: 5, until: 6},
	{name: "experimental-txn-mode-write-with-shared-buffer", kind: boolFlag, defaultValue: "true", since: 5, until: 6},
	{name: "experimental-stop-grpc-service-on-defrag", kind: boolFlag, defaultValue: "false", since: 5, until: 6},
	{name: "experimental-bootstrap-defrag-threshold-megabytes", kind: uintFlag, defaultValue: "0", since: 5, until: 6},
	{name: "experimental-snapshot-catchup-entries", kind: uintFlag, since: 5, until: 6},
	{name: "experimental-enable-distributed-tracing", kind: boolFlag, defaultValue: "false", since: 5, until: 6},
	{name: "experimental-distributed-tracing-address", defaultValue: "localhost:4317", since: 5, until: 6},
	{name: "experimental-distributed-tracing-service-name", defaultValue: "etcd", since: 5, until: 6},
	{name: "experimental-distributed-tracing-instance-id", since: 5, until: 6},
	{name: "experimental-distributed-tracing-sampling-rate", kind: intFlag, defaultValue: "0", since: 5, until: 6},
	{name: "experimental-warning-unary-request-duration", kind: durationFlag, defaultValue: "300ms", since: 6, until: 6},

	// Flags of etcd 0.4
	{name: "cluster-active-size", kind: obsoleteFlag},
	{name: "cluster-remove-delay", kind: obsoleteFlag},
	{name: "cluster-sync-interval", kind: obsoleteFlag},
	{name: "config", kind: obsoleteFlag},
	{name: "force", kind: obsoleteFlag},
	{name: "max-result-buffer", kind: obsoleteFlag},
	{name: "max-retry-attempts", kind: obsoleteFlag},
	{name: "peer-heartbeat-interval", kind: obsoleteFlag},
	{name: "peer-election-timeout", kind: obsoleteFlag},
	{name: "retry-interval", kind: obsoleteFlag},
	{name: "snapshot", kind: obsoleteFlag},
	{name: "v", kind: obsoleteFlag},
	{name: "vv", kind: obsoleteFlag},
}

// featureGateDefaults returns the feature gates of an etcd version with their defaults (server/features, v3.6.6 and v3.7.5).
func featureGateDefaults(minor int) map[string]bool {
	gates := map[string]bool{"AllAlpha": false, "AllBeta": false, "StopGRPCServiceOnDefrag": false, "InitialCorruptCheck": false,
		"CompactHashCheck": false, "TxnModeWriteWithSharedBuffer": true, "LeaseCheckpoint": false, "LeaseCheckpointPersist": false,
		"SetMemberLocalAddr": false}
	if minor >= 7 {
		maps.Copy(gates, map[string]bool{"FastLeaseKeepAlive": true, "PriorityRequest": false})
	}
	return gates
}

func (f *realFlag) existsIn(minor int) bool {
	return f.since <= minor && (f.until == 0 || minor <= f.until)
}

// errFlagSyntax is the error of Go's flag package for a malformed number, duration or boolean.
var errFlagSyntax = errors.New("parse error")

// parse checks a value against the flag's type and returns it in canonical form, so that it can be compared with the default.
func (f *realFlag) parse(text string, minor int) (string, error) {
	var value any
	var err error
	switch f.kind {
	case boolFlag:
		value, err = strconv.ParseBool(text)
	case intFlag:
		value, err = strconv.ParseInt(text, 0, 64)
	case uintFlag:
		value, err = strconv.ParseUint(text, 0, 64)
	case durationFlag:
		value, err = time.ParseDuration(text)
	case urlsFlag:
		return text, checkURLs(text)
	case featureGatesFlag:
		return changedFeatureGates(text, minor)
	case choiceFlag:
		if !slices.Contains(f.allowed, text) {
			return "", errors.New("invalid value")
		}
		return text, nil
	case obsoleteFlag:
		return "", nil
	default:
		return text, nil
	}
	switch {
	case errors.Is(err, strconv.ErrRange):
		return "", errors.New("value out of range")
	case err != nil:
		return "", errFlagSyntax
	}
	return fmt.Sprint(value), nil
}

// checkURLs validates a comma-separated list of URLs (NewURLs in client/pkg/types, v3.6).
func checkURLs(list string) error {
	if list == "" {
		return nil
	}
	for _, text := range strings.Split(list, ",") {
		text = strings.TrimSpace(text)
		u, err := url.Parse(text)
		switch {
		case err != nil:
			return err
		case u.Scheme == "unix" || u.Scheme == "unixs":
			continue
		case u.Scheme != "http" && u.Scheme != "https":
			return fmt.Errorf("URL scheme must be http, https, unix, or unixs: %s", text)
		}
		if u.Port() == "" {
			return fmt.Errorf(`URL address does not have the form "host:port": %s`, text)
		}
		if u.Path != "" {
			return fmt.Errorf("URL must not contain a path: %s", text)
		}
	}
	return nil
}

// changedFeatureGates validates the value of --feature-gates and returns the settings in it that differ from the defaults.
func changedFeatureGates(list string, minor int) (string, error) {
	defaults := featureGateDefaults(minor)
	var changed []string
	for _, setting := range splitURLs(list) {
		name, text, found := strings.Cut(setting, "=")
		if !found {
			return "", fmt.Errorf("missing bool value for %s", name)
		}
		on, err := strconv.ParseBool(text)
		if err != nil {
			return "", fmt.Errorf("invalid value of %s=%s, err: %w", name, text, err)
		}
		byDefault, known := defaults[name]
		if !known {
			return "", fmt.Errorf("unrecognized feature gate: %s", name)
		}
		if on != byDefault {
			changed = append(changed, name+"="+strconv.FormatBool(on))
		}
	}
	return strings.Join(changed, ","), nil
}
