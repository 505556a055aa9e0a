package etcdctl_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// etcdctl restores snapshots up to v3.5, which adds a deprecation warning. In v3.6 it only prints its usage.
func TestRestoreMovedFromEtcdctlToEtcdutl(t *testing.T) {
	r := newTestCluster(t)
	r.mustRun("ETCDCTL_ENDPOINTS=https://127.0.0.1:27401 etcdctl snapshot save snap.db")
	r.mustRun("unset ETCDCTL_ENDPOINTS ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY; export ETCDCTL_API=3")
	for release, want := range map[string]struct {
		says string
		ctl  bool
		utl  int
	}{
		"v1.13": {"", true, 127},
		"v1.20": {`"msg":"restored snapshot"`, true, 127},
		"v1.30": {"Deprecated: Use `etcdutl snapshot restore` instead.\n\n", true, 0},
		"v1.36": {"Error: unknown flag: --data-dir", false, 0},
	} {
		r.useRelease(release)
		stdout, stderr, exit := r.runCommand("etcdctl snapshot restore snap.db --data-dir by-ctl-" + release)
		require.Equal(t, want.ctl, exit == 0, release)
		require.Contains(t, stderr, want.says, release)
		require.Equal(t, want.ctl, r.machine.Disk().Exists(workDir+"/by-ctl-"+release+"/member/snap/db"), release)
		if !want.ctl {
			require.Contains(t, stdout, "etcdctl snapshot <subcommand> [flags]")
		}
		_, _, exit = r.runCommand("etcdutl snapshot restore snap.db --data-dir by-utl-" + release)
		require.Equal(t, want.utl, exit, release)
	}
}

// A snapshot save without certificates hangs forever. If it is interrupted, it leaves only the unusable .part file.
func TestInterruptedSnapshotLeavesItsTemporaryFile(t *testing.T) {
	r := newTestCluster(t)
	r.mustRun("unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY")
	_, _, exit := r.runCommand("ETCDCTL_ENDPOINTS=https://127.0.0.1:27401 timeout 30 etcdctl snapshot save x.db")
	require.Equal(t, 124, exit)
	require.True(t, r.machine.Disk().Exists(workDir+"/x.db.part"))
	require.False(t, r.machine.Disk().Exists(workDir+"/x.db"))
	_, _, exit = r.runCommand("ETCDCTL_ENDPOINTS=https://127.0.0.1:27401 etcdctl snapshot save x.db --command-timeout=5s")
	require.Equal(t, 5, exit)
	require.False(t, r.machine.Disk().Exists(workDir+"/x.db.part"))
}

// Up to v3.3, etcdctl defaults to the v2 API. Since v3.6, it supports only the v3 API.
func TestEnvironmentVariableSelectsAPIVersion(t *testing.T) {
	r := newTestCluster(t)
	for _, c := range []struct {
		release, command, says string
		exit                   int
	}{
		{"v1.13", "etcdctl snapshot save x.db 2>&1 | head -1", "No help topic for 'snapshot'\n", 0},
		{"v1.13", "etcdctl snapshot save x.db", "", 3},
		{"v1.13", "ETCDCTL_API=3 etcdctl version", "etcdctl version: 3.2.24\nAPI version: 3.2\n", 0},
		{"v1.20", "etcdctl version", "etcdctl version: 3.4.13\nAPI version: 3.4\n", 0},
		{"v1.20", "ETCDCTL_API=2 etcdctl --version", "etcdctl version: 3.4.13\nAPI version: 2\n", 0},
		{"v1.36", "ETCDCTL_API=2 etcdctl version", "etcdctl version: 3.6.8\nAPI version: 3.6\n", 0},
	} {
		r.useRelease(c.release)
		stdout, _, exit := r.runCommand(c.command)
		require.Equal(t, c.says, stdout, c.command)
		require.Equal(t, c.exit, exit, c.command)
	}
}

// An invalid certificate, a mismatched key or an incomplete pair is reported before any request is sent.
func TestInvalidTLSFilesFailImmediately(t *testing.T) {
	r := newTestCluster(t)
	r.mustRun("unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY; echo no > text")
	for flags, want := range map[string]string{
		"--cert=client.crt":                       "KeyFile and CertFile must both be present[key: , cert: client.crt]",
		"--cert=text --key=client.key":            "tls: failed to find any PEM data in certificate input",
		"--cert=client.crt --key=otherclient.key": "tls: private key does not match public key",
		"--cacert=nosuch.crt":                     "open nosuch.crt: no such file or directory",
		"--cacert=":                               "empty string is passed to --cacert option",
	} {
		before := r.kernel.Now()
		_, stderr, exit := r.runCommand("etcdctl get x " + flags)
		require.Equal(t, "Error: "+want+"\n", stderr, flags)
		require.Equal(t, 128, exit, flags)
		require.Less(t, r.kernel.Now().Sub(before).Seconds(), 0.1, flags)
	}
}

// A member can be started manually and exits with its parent command. Subcommands that course notes mistakenly pass to
// etcd are rejected.
func TestMembersRunInTheForeground(t *testing.T) {
	r := newTestCluster(t)
	_, stderr, exit := r.runCommand("timeout 5 etcd --data-dir new --listen-peer-urls http://127.0.0.1:1 " +
		"--listen-client-urls http://127.0.0.1:2 --advertise-client-urls http://127.0.0.1:2")
	require.Equal(t, 124, exit)
	require.Contains(t, stderr, "ready to serve client requests")
	_, stderr, exit = r.runCommand("etcd --data-dir taken --listen-peer-urls http://127.0.0.1:27402")
	require.Equal(t, 1, exit)
	require.Contains(t, stderr, "bind: address already in use")
	r.useRelease("v1.13")
	_, stderr, exit = r.runCommand("ETCDCTL_API=3 etcd snapshot restore snapshot.db --data-dir /var/lib/etcd-from-backup")
	require.Equal(t, 1, exit)
	require.Contains(t, stderr, " E | etcdmain: error verifying flags, 'snapshot' is not a valid flag. See 'etcd --help'.\n")
}

// Up to v3.3, the client waits only --dial-timeout for a connection and then reports the connection error.
func TestOldClientsFailAfterDialTimeout(t *testing.T) {
	r := newTestCluster(t)
	r.useRelease("v1.13")
	for endpoint, want := range map[string]string{
		"127.0.0.1:2379": "Error:  dial tcp 127.0.0.1:2379: connect: connection refused\n",
		peerURL(1):       "Error:  context deadline exceeded\n",
	} {
		began := r.kernel.Now()
		_, stderr, exit := r.runCommand("ETCDCTL_API=3 ETCDCTL_ENDPOINTS=" + endpoint + " etcdctl get x")
		require.Equal(t, want, stderr)
		require.Equal(t, 2, exit)
		require.InDelta(t, 2, r.kernel.Now().Sub(began).Seconds(), 0.1)
	}
}

func TestUsersAndRolesAreRefusedByName(t *testing.T) {
	r := newTestCluster(t)
	for _, c := range []struct{ command, refused string }{
		{"etcdctl auth enable", "etcdctl auth enable"},
		{"etcdctl user add alice --no-password", "etcdctl user add"},
		{"etcdctl role grant-permission reader read /app/ --prefix", "etcdctl role grant-permission"},
		{"etcdctl --user root:secret get /a", "--user"},
		{"etcdctl --password secret endpoint health", "--password"},
		{"ETCDCTL_USER=root:secret etcdctl snapshot save a.db", "--user"},
	} {
		_, stderr, exit := r.runCommand(c.command)
		require.Contains(t, stderr, "Error: "+c.refused+" is not modelled by ksim", c.command)
		require.NotZero(t, exit, c.command)
	}
}

// releaseCase is a command for the etcdctl of a Kubernetes release. output is a regular expression for stdout followed by stderr.
type releaseCase struct {
	release, command, output string
	exit                     int
}

// checkReleaseCases runs the cases in order against one member without TLS.
func checkReleaseCases(t *testing.T, cases []releaseCase) *testCluster {
	r := newTestCluster(t)
	r.startSmallQuotaMember()
	r.writeFile("big.txt", strings.Repeat("x", 600000))
	for _, c := range cases {
		r.useRelease(c.release)
		stdout, stderr, exit := r.runCommand("ETCDCTL_API=3 " + c.command)
		assert.Regexp(t, c.output, stdout+stderr, "%s: %s", c.release, c.command)
		assert.Equal(t, c.exit, exit, "%s: %s", c.release, c.command)
	}
	return r
}

func TestFlagsExistOnlyInTheReleasesThatHaveThem(t *testing.T) {
	checkReleaseCases(t, []releaseCase{
		{"v1.20", "etcdctl get a --count-only -w fields", "unknown flag: --count-only", 1},
		{"v1.22", "etcdctl get a --count-only -w fields", `"Count" : 0`, 0},
		{"v1.33", "etcdctl get a --min-mod-rev 1", "unknown flag: --min-mod-rev", 1},
		{"v1.25", "etcdctl del a b --range", "unknown flag: --range", 1},
		{"v1.26", "etcdctl del a b --range", "^0\n$", 0},
		{"v1.26", "etcdctl del a b", "^0\nIn etcd v3.6, ", 0},
		{"v1.14", "etcdctl member add x --learner", "unknown flag: --learner", 1},
		{"v1.33", "etcdctl snapshot save s.db", "Snapshot saved", 0},
		{"v1.28", "etcdutl snapshot restore s.db --bump-revision 9 --mark-compacted", "unknown flag: --bump-revision", 1},
		{"v1.29", "etcdutl snapshot restore s.db --bump-revision 9 --mark-compacted", "bumping latest revision", 0},
		{"v1.33", "etcdctl defrag --data-dir default.etcd", "(?s)^Use `etcdutl defrag` instead.*finished defragmenting", 0},
		{"v1.34", "etcdctl defrag --data-dir default.etcd", "unknown flag: --data-dir", 1},
	})
}

func TestOutputFollowsTheReleaseAndTheFormat(t *testing.T) {
	const moveLeader = "etcdctl move-leader $(etcdctl member list | cut -d, -f1)"
	checkReleaseCases(t, []releaseCase{
		{"v1.33", "etcdctl defrag", `^Finished defragmenting etcd member\[\S+\]\n$`, 0},
		{"v1.33", "etcdctl endpoint hashkv", `^\S+, \d+\n$`, 0},
		{"v1.33", "etcdctl member list -w fields --hex", `"MemberID" : \d+\n"Revision" : 0\n`, 0},
		{"v1.33", "etcdctl member list -w json --hex", `"clientURLS"`, 0},
		{"v1.20", "etcdctl member list -w json --hex", `"ID":\d+,`, 0},
		{"v1.20", "etcdctl endpoint health 2>/dev/null", "^$", 0},
		{"v1.33", moveLeader + " -w json", "^{}\n$", 0},
		{"v1.33", moveLeader + " -w table", "table not supported", 4},
		{"v1.33", "etcdctl alarm disarm -w json", "^{}\n$", 0},
		{"v1.33", "etcdctl get a -w protobuf", "not modelled by ksim", 1},
		{"v1.33", "etcdctl endpoint status -w protobuf", "protobuf not supported", 4},
		{"v1.33", "etcdctl snapshot save s.db; etcdutl snapshot status s.db -w yaml", "unsupported output format", 4},
		{"v1.33", "etcdctl member add x --learner --peer-urls http://127.0.0.1:1", "added to cluster", 0},
	})
}

func TestAlarmsMakeAnEndpointUnhealthyOnlySinceV35(t *testing.T) {
	checkReleaseCases(t, []releaseCase{
		{"v1.22", "etcdctl put a < big.txt; sleep 1; etcdctl put b < big.txt", "database space exceeded", 1},
		{"v1.22", "etcdctl endpoint health", "NOSPACE", 1},
		{"v1.21", "etcdctl endpoint health", "is healthy", 0},
	})
}

func TestConnectionSettingsActAsInTheRealProgram(t *testing.T) {
	const shadowing = "etcdctl put a 1 --endpoints=127.0.0.1:27421"
	checkReleaseCases(t, []releaseCase{
		{"v1.14", shadowing, "^OK\n.* W . pkg/flags: recognized environment variable ETCDCTL_ENDPOINTS, but unused", 0},
		{"v1.20", shadowing, `C . pkg/flags: conflicting environment variable "ETCDCTL_ENDPOINTS"`, 1},
		{"v1.20", "ETCDCTL_ENDPOINT=x etcdctl get b", "W . pkg/flags: unrecognized environment variable ETCDCTL_ENDPOINT=x", 0},
		{"v1.36", "ETCDCTL_COMMAND_TIMEOUT=10 etcdctl put a 1", "^OK\n", 0},
		{"v1.36", "ETCDCTL_COMMAND_TIMEOUT=10 etcdctl defrag", "deadline exceeded", 1},
		{"v1.36", "ETCDCTL_COMMAND_TIMEOUT=1ns etcdctl compact 1", "deadline exceeded", 1},
		{"v1.36", "ETCDCTL_COMMAND_TIMEOUT=1ns etcdctl lease grant 9", "granted", 0},
		{"v1.36", "ETCDCTL_COMMAND_TIMEOUT=1ns etcdctl alarm disarm", "", 0},
		{"v1.33", "ETCDCTL_ENDPOINTS=127.0.0.1:27421 etcdctl put a 1 --insecure-skip-tls-verify", "^OK\n", 0},
		{"v1.33", "etcdctl version; unset ETCDCTL_ENDPOINTS; etcdctl get a --endpoints=", "no available endpoints", 2},
	})
}

func TestUnmodeledOptionsAreNotIgnored(t *testing.T) {
	r := checkReleaseCases(t, []releaseCase{
		{"v1.37", "etcdctl get a --stream", "not modelled by ksim", 1},
		{"v1.37", "etcdctl get a --auth-jwt-token x", "not modelled by ksim", 1},
		{"v1.33", "etcdutl backup --data-dir x", "not modelled by ksim", 1},
		{"v1.36", "etcdctl get a --max-recv-bytes 1", "", 0},
	})
	notices := r.kernel.Notices()
	require.NotEmpty(t, notices)
	require.Equal(t, "etcdctl --max-recv-bytes has no effect", notices[len(notices)-1].What)
}

func TestTablesHaveUnicodeBordersSinceEtcd37(t *testing.T) {
	r := newTestCluster(t)
	for release, want := range map[string]string{
		"v1.36": `^\+-+\+[-+]+\n\| +ID +\| STATUS +\|.*\n\+[-+]+\n(\|.*\|\n)+\+[-+]+\n$`,
		"v1.37": `^┌─+┬[─┬]+┐\n│ +ID +│ STATUS +│.*\n├[─┼]+┤\n(│.*│\n)+└[─┴]+┘\n$`,
	} {
		r.useRelease(release)
		stdout, stderr, _ := r.runCommand("etcdctl member list -w table")
		assert.Regexp(t, want, stdout, "%s: %s", release, stderr)
	}
}
