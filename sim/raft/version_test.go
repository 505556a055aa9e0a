package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/hardware"
)

// restartAs stops member i and starts it as another version of etcd.
func (tc *testCluster) restartAs(i int, version string) {
	tc.stop(i)
	tc.extraFlags = []string{"--ksim-version=" + version}
	tc.restart(i)
}

func (tc *testCluster) versionEndpoint(name string) string {
	r, err := tc.doRequest(tc.client(name), &HealthRequest{"/version"}, time.Second)
	require.NoError(tc.t, err)
	return r.(*HealthResponse).Body
}

func TestMembersCanBeRolledBackUntilAllAreUpgraded(t *testing.T) {
	g := newTestCluster(t, 1, 3, "--ksim-version=3.5.21")
	g.run(10 * time.Second)
	for i := range 2 {
		g.restartAs(i, "3.6.4")
		g.run(20 * time.Second)
	}
	g.stop(2)
	g.run(20 * time.Second)
	assert.Equal(t, `{"etcdserver":"3.6.4","etcdcluster":"3.5.0","storage":"3.5.0"}`, g.versionEndpoint("m1"), "m3 is down")
	g.restartAs(1, "3.5.21")
	require.Equal(t, "0 keys.", g.outcome(1, 20*time.Second))

	g.restartAs(1, "3.6.4")
	g.restart(2)
	g.run(20 * time.Second)
	assert.Equal(t, `{"etcdserver":"3.6.4","etcdcluster":"3.6.0","storage":"3.6.0"}`, g.versionEndpoint("m1"))
	want := hardware.ExitStatus{Code: 1, Reason: "invalid downgrade: etcd 3.5.21 cannot run in a cluster of version 3.6"}
	g.restartAs(0, "3.5.21")
	assert.Equal(t, want, g.exitStatus(0))
	g.members[1].Signal(hardware.SIGKILL) // the version is then only in the WAL
	g.run(time.Second)
	g.restart(1)
	assert.Equal(t, want, g.exitStatus(1))
}

func TestOlderMemberCannotJoin(t *testing.T) {
	g := newTestCluster(t, 1, 3)
	g.run(10 * time.Second)
	g.addMember("m4", false)
	g.extraFlags = []string{"--ksim-version=3.5.21"}
	g.start(3, "existing", g.names()...)
	assert.Contains(t, g.exitStatus(3).Reason, "incompatible with current running cluster")
}

func TestRestoredClusterWaitsForTheVersionsOfAllMembers(t *testing.T) {
	g := newTestCluster(t, 1, 3, "--ksim-version=3.6.4")
	g.run(10 * time.Second)
	backup := g.server(0).database()
	for i, m := range g.machines {
		g.stop(i)
		m.Disk().Wipe()
		r, err := PrepareRestore(m.Disk(), RestoreConfig{Name: m.Name, DataDir: "/var/lib/etcd", SkipHashCheck: true,
			InitialCluster:    "m1=https://m1:2380,m2=https://m2:2380,m3=https://m3:2380",
			AdvertisePeerURLs: []string{"https://" + m.Name + ":2380"}})
		require.NoError(t, err)
		require.NoError(t, r.Run(backup))
	}
	g.restart(0)
	g.restart(1)
	g.run(10 * time.Second)
	assert.Contains(t, g.versionEndpoint("m1"), `"etcdcluster":"3.0.0"`)
	g.extraFlags = []string{"--ksim-version=3.5.21"}
	g.restart(2)
	g.run(10 * time.Second)
	assert.Equal(t, `{"etcdserver":"3.5.21","etcdcluster":"3.5.0"}`, g.versionEndpoint("m3"))
}
