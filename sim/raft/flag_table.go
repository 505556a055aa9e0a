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

// upstreamFlag describes a flag of the real etcd. A flag is modeled if Config.addFlags binds it, and otherwise setting it gives a sim.Notice.
type upstreamFlag struct {
	name                  string
	kind                  flagKind
	defaultValue          string
	firstMinor, lastMinor int      // the first and last minor version that have the flag; 0 means no limit
	allowedValues         []string // the values of a choiceFlag
	valuesWithoutNotice   []string // values other than the default that need no notice, such as those that kubeadm writes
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

// upstreamFlags lists the flags of etcd 3.2 to 3.7. Sources: etcd --help of v3.4.16, etcdmain/config.go and embed/config.go of v3.5.24,
// v3.6.6 and v3.7.5, and the changelogs for v3.2 and v3.3. A flag that a patch release added is accepted by all patches of that
// minor release.
var upstreamFlags = []upstreamFlag{
	// Member
	{name: "name"},
	{name: "data-dir"},
	{name: "wal-dir"},
	{name: "config-file"},
	{name: "version", kind: boolFlag, defaultValue: "false"},
	{name: "listen-peer-urls", kind: urlsFlag},
	{name: "listen-client-urls", kind: urlsFlag},
	{name: "listen-client-http-urls", kind: urlsFlag, firstMinor: 4},
	{name: "listen-metrics-urls", kind: urlsFlag, firstMinor: 3},
	{name: "snapshot-count", kind: uintFlag},
	{name: "snapshot-catchup-entries", kind: uintFlag, firstMinor: 6},
	{name: "max-snapshots", kind: uintFlag},
	{name: "max-wals", kind: uintFlag, defaultValue: "5"},
	{name: "heartbeat-interval", kind: uintFlag},
	{name: "election-timeout", kind: uintFlag},
	{name: "initial-election-tick-advance", kind: boolFlag},
	{name: "quota-backend-bytes", kind: intFlag},
	{name: "backend-bbolt-freelist-type", defaultValue: "map", firstMinor: 5},
	{name: "backend-batch-interval", kind: durationFlag, defaultValue: "0s", firstMinor: 4, valuesWithoutNotice: []string{"100ms"}},
	{name: "backend-batch-limit", kind: intFlag, defaultValue: "0", firstMinor: 4},
	{name: "max-txn-ops", kind: uintFlag, firstMinor: 3},
	{name: "max-request-bytes", kind: uintFlag},
	{name: "max-concurrent-streams", kind: uintFlag, defaultValue: "4294967295", firstMinor: 4},
	{name: "max-learners", kind: intFlag, firstMinor: 6},
	{name: "grpc-keepalive-min-time", kind: durationFlag, defaultValue: "5s"},
	{name: "grpc-keepalive-interval", kind: durationFlag, defaultValue: "2h0m0s"},
	{name: "grpc-keepalive-timeout", kind: durationFlag, defaultValue: "20s"},
	{name: "socket-reuse-port", kind: boolFlag, defaultValue: "false", firstMinor: 5},
	{name: "socket-reuse-address", kind: boolFlag, defaultValue: "false", firstMinor: 5},
	{name: "raft-read-timeout", kind: durationFlag, defaultValue: "5s", firstMinor: 5},
	{name: "raft-write-timeout", kind: durationFlag, defaultValue: "5s", firstMinor: 5},
	{name: "enable-grpc-gateway", kind: boolFlag, defaultValue: "true", firstMinor: 4},
	{name: "feature-gates", kind: featureGatesFlag, firstMinor: 6, valuesWithoutNotice: []string{"InitialCorruptCheck=true"}},
	{name: "unsafe-no-fsync", kind: boolFlag, firstMinor: 4},
	{name: "force-new-cluster", kind: boolFlag},

	// Clustering
	{name: "initial-advertise-peer-urls", kind: urlsFlag},
	{name: "advertise-client-urls", kind: urlsFlag},
	{name: "initial-cluster"},
	{name: "initial-cluster-token"},
	{name: "initial-cluster-state", kind: choiceFlag, allowedValues: []string{"existing", "new"}},
	{name: "strict-reconfig-check", kind: boolFlag},
	{name: "pre-vote", kind: boolFlag, firstMinor: 4},
	{name: "auto-compaction-mode", defaultValue: "periodic", firstMinor: 3},
	{name: "auto-compaction-retention", defaultValue: "0"},
	{name: "discovery", lastMinor: 6},
	{name: "discovery-proxy", lastMinor: 6},
	{name: "discovery-fallback", kind: choiceFlag, defaultValue: "exit", allowedValues: []string{"exit", "proxy"},
		valuesWithoutNotice: []string{"proxy"}},
	{name: "discovery-srv"},
	{name: "discovery-srv-name", firstMinor: 4},
	{name: "discovery-endpoints", firstMinor: 6},
	{name: "discovery-token", firstMinor: 6},
	{name: "discovery-dial-timeout", kind: durationFlag, defaultValue: "2s", firstMinor: 6},
	{name: "discovery-request-timeout", kind: durationFlag, defaultValue: "5s", firstMinor: 6},
	{name: "discovery-keepalive-time", kind: durationFlag, defaultValue: "2s", firstMinor: 6},
	{name: "discovery-keepalive-timeout", kind: durationFlag, defaultValue: "6s", firstMinor: 6},
	{name: "discovery-insecure-transport", kind: boolFlag, defaultValue: "true", firstMinor: 6},
	{name: "discovery-insecure-skip-tls-verify", kind: boolFlag, defaultValue: "false", firstMinor: 6},
	{name: "discovery-cert", firstMinor: 6},
	{name: "discovery-key", firstMinor: 6},
	{name: "discovery-cacert", firstMinor: 6},
	{name: "discovery-user", firstMinor: 6},
	{name: "discovery-password", firstMinor: 6},

	// Security
	{name: "ca-file", lastMinor: 3},
	{name: "cert-file"},
	{name: "key-file"},
	{name: "trusted-ca-file"},
	{name: "client-cert-auth", kind: boolFlag, defaultValue: "false"},
	{name: "client-cert-file", firstMinor: 5},
	{name: "client-key-file", firstMinor: 5},
	{name: "client-crl-file", firstMinor: 3},
	{name: "client-cert-allowed-hostname", firstMinor: 4},
	{name: "auto-tls", kind: boolFlag, defaultValue: "false"},
	{name: "peer-ca-file", lastMinor: 3},
	{name: "peer-cert-file"},
	{name: "peer-key-file"},
	{name: "peer-trusted-ca-file"},
	{name: "peer-client-cert-auth", kind: boolFlag, defaultValue: "false"},
	{name: "peer-client-cert-file", firstMinor: 5},
	{name: "peer-client-key-file", firstMinor: 5},
	{name: "peer-crl-file", firstMinor: 3},
	{name: "peer-cert-allowed-cn", firstMinor: 3},
	{name: "peer-cert-allowed-hostname", firstMinor: 4},
	{name: "peer-auto-tls", kind: boolFlag, defaultValue: "false"},
	{name: "peer-skip-client-san-verification", kind: boolFlag, defaultValue: "false", firstMinor: 6},
	{name: "self-signed-cert-validity", kind: uintFlag, defaultValue: "1", firstMinor: 5},
	{name: "cipher-suites"},
	{name: "tls-min-version", defaultValue: "TLS1.2", firstMinor: 4},
	{name: "tls-max-version", firstMinor: 4},
	{name: "cors", defaultValue: "*"},
	{name: "host-whitelist", defaultValue: "*", firstMinor: 4},
	{name: "auth-token", defaultValue: "simple"},
	{name: "auth-token-ttl", kind: uintFlag, defaultValue: "300", firstMinor: 4},
	{name: "bcrypt-cost", kind: uintFlag, defaultValue: "10", firstMinor: 4},

	// Logging, profiling and tracing
	{name: "debug", kind: boolFlag, defaultValue: "false", lastMinor: 4},
	{name: "log-package-levels", lastMinor: 4},
	{name: "log-output", defaultValue: "default", lastMinor: 4, valuesWithoutNotice: []string{"stderr", "stdout"}},
	{name: "log-outputs", defaultValue: "default", firstMinor: 4, valuesWithoutNotice: []string{"stderr", "stdout"}},
	{name: "logger", defaultValue: "capnslog", firstMinor: 4, lastMinor: 4},
	{name: "logger", defaultValue: "zap", firstMinor: 5},
	{name: "log-level", defaultValue: "info", firstMinor: 4},
	{name: "log-format", defaultValue: "json", firstMinor: 6},
	{name: "enable-log-rotation", kind: boolFlag, defaultValue: "false", firstMinor: 5},
	{name: "log-rotation-config-json", firstMinor: 5},
	{name: "enable-pprof", kind: boolFlag, defaultValue: "false"},
	{name: "metrics", defaultValue: "basic"},
	{name: "enable-distributed-tracing", kind: boolFlag, defaultValue: "false", firstMinor: 6},
	{name: "distributed-tracing-address", defaultValue: "localhost:4317", firstMinor: 6},
	{name: "distributed-tracing-service-name", defaultValue: "etcd", firstMinor: 6},
	{name: "distributed-tracing-instance-id", firstMinor: 6},
	{name: "distributed-tracing-sampling-rate", kind: intFlag, defaultValue: "0", firstMinor: 6},

	// The v2 API and its proxy
	{name: "enable-v2", kind: boolFlag, defaultValue: "true", lastMinor: 3},
	{name: "enable-v2", kind: boolFlag, defaultValue: "false", firstMinor: 4, lastMinor: 5},
	{name: "v2-deprecation", kind: choiceFlag, defaultValue: "not-yet", firstMinor: 5, lastMinor: 5,
		allowedValues: []string{"gone", "not-yet", "write-only", "write-only-drop-data"}},
	{name: "v2-deprecation", kind: choiceFlag, defaultValue: "write-only", firstMinor: 6,
		allowedValues: []string{"gone", "write-only", "write-only-drop-data"}},
	{name: "proxy", kind: choiceFlag, defaultValue: "off", lastMinor: 5, allowedValues: []string{"off", "on", "readonly"}},
	{name: "proxy-failure-wait", kind: uintFlag, defaultValue: "5000", lastMinor: 5},
	{name: "proxy-refresh-interval", kind: uintFlag, defaultValue: "30000", lastMinor: 5},
	{name: "proxy-dial-timeout", kind: uintFlag, defaultValue: "1000", lastMinor: 5},
	{name: "proxy-write-timeout", kind: uintFlag, defaultValue: "5000", lastMinor: 5},
	{name: "proxy-read-timeout", kind: uintFlag, defaultValue: "0", lastMinor: 5},

	// Flags that were experimental until v3.6
	{name: "corrupt-check-time", kind: durationFlag, defaultValue: "0s", firstMinor: 6},
	{name: "compact-hash-check-time", kind: durationFlag, defaultValue: "1m0s", firstMinor: 6},
	{name: "compaction-batch-limit", kind: intFlag, defaultValue: "1000", firstMinor: 6, valuesWithoutNotice: []string{"0"}},
	{name: "compaction-sleep-interval", kind: durationFlag, defaultValue: "0s", firstMinor: 6},
	{name: "watch-progress-notify-interval", kind: durationFlag, firstMinor: 6},
	{name: "downgrade-check-time", kind: durationFlag, defaultValue: "5s", firstMinor: 6},
	{name: "warning-apply-duration", kind: durationFlag, defaultValue: "100ms", firstMinor: 6},
	{name: "warning-unary-request-duration", kind: durationFlag, defaultValue: "300ms", firstMinor: 6},
	{name: "memory-mlock", kind: boolFlag, defaultValue: "false", firstMinor: 6},
	{name: "bootstrap-defrag-threshold-megabytes", kind: uintFlag, defaultValue: "0", firstMinor: 6},

	// Experimental flags, all of which v3.7 removed
	{name: "experimental-enable-v2v3", firstMinor: 3, lastMinor: 5},
	{name: "experimental-backend-bbolt-freelist-type", defaultValue: "array", firstMinor: 4, lastMinor: 4},
	{name: "experimental-initial-corrupt-check", kind: boolFlag, defaultValue: "false", firstMinor: 3, lastMinor: 6,
		valuesWithoutNotice: []string{"true"}},
	{name: "experimental-corrupt-check-time", kind: durationFlag, defaultValue: "0s", firstMinor: 3, lastMinor: 6},
	{name: "experimental-peer-skip-client-san-verification", kind: boolFlag, defaultValue: "false", lastMinor: 6},
	{name: "experimental-enable-lease-checkpoint", kind: boolFlag, defaultValue: "false", firstMinor: 4, lastMinor: 6},
	{name: "experimental-compaction-batch-limit", kind: intFlag, defaultValue: "1000", firstMinor: 4, lastMinor: 6,
		valuesWithoutNotice: []string{"0"}},
	{name: "experimental-watch-progress-notify-interval", kind: durationFlag, firstMinor: 4, lastMinor: 6},
	{name: "experimental-warning-apply-duration", kind: durationFlag, defaultValue: "100ms", firstMinor: 4, lastMinor: 6},
	{name: "experimental-enable-lease-checkpoint-persist", kind: boolFlag, defaultValue: "false", firstMinor: 5, lastMinor: 6},
	{name: "experimental-compact-hash-check-enabled", kind: boolFlag, defaultValue: "false", firstMinor: 5, lastMinor: 6},
	{name: "experimental-compact-hash-check-time", kind: durationFlag, defaultValue: "1m0s", firstMinor: 5, lastMinor: 6},
	{name: "experimental-compaction-sleep-interval", kind: durationFlag, defaultValue: "0s", firstMinor: 5, lastMinor: 6},
	{name: "experimental-downgrade-check-time", kind: durationFlag, defaultValue: "5s", firstMinor: 5, lastMinor: 6},
	{name: "experimental-memory-mlock", kind: boolFlag, defaultValue: "false", firstMinor: 5, lastMinor: 6},
	{name: "experimental-txn-mode-write-with-shared-buffer", kind: boolFlag, defaultValue: "true", firstMinor: 5, lastMinor: 6},
	{name: "experimental-stop-grpc-service-on-defrag", kind: boolFlag, defaultValue: "false", firstMinor: 5, lastMinor: 6},
	{name: "experimental-bootstrap-defrag-threshold-megabytes", kind: uintFlag, defaultValue: "0", firstMinor: 5, lastMinor: 6},
	{name: "experimental-snapshot-catchup-entries", kind: uintFlag, firstMinor: 5, lastMinor: 6},
	{name: "experimental-enable-distributed-tracing", kind: boolFlag, defaultValue: "false", firstMinor: 5, lastMinor: 6},
	{name: "experimental-distributed-tracing-address", defaultValue: "localhost:4317", firstMinor: 5, lastMinor: 6},
	{name: "experimental-distributed-tracing-service-name", defaultValue: "etcd", firstMinor: 5, lastMinor: 6},
	{name: "experimental-distributed-tracing-instance-id", firstMinor: 5, lastMinor: 6},
	{name: "experimental-distributed-tracing-sampling-rate", kind: intFlag, defaultValue: "0", firstMinor: 5, lastMinor: 6},
	{name: "experimental-warning-unary-request-duration", kind: durationFlag, defaultValue: "300ms", firstMinor: 6, lastMinor: 6},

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

func (f *upstreamFlag) existsIn(minor int) bool {
	return f.firstMinor <= minor && (f.lastMinor == 0 || minor <= f.lastMinor)
}

// errFlagSyntax is the error of Go's flag package for a malformed number, duration or boolean.
var errFlagSyntax = errors.New("parse error")

// parse checks a value against the flag's type and returns it in canonical form, so that it can be compared with the default.
func (f *upstreamFlag) parse(text string, minor int) (string, error) {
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
		if !slices.Contains(f.allowedValues, text) {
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
	for text := range strings.SplitSeq(list, ",") {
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
