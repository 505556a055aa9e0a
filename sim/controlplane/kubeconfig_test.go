package controlplane

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim"
	"ksim/sim/hardware"
)

// ReadKubeconfig returns the same config from a preparsed kubeconfig as from its text.
func TestKubeconfigHoldsCertificates(t *testing.T) {
	const server = "https://cp-1:6443"
	k := sim.New(1)
	own := hardware.Certificate{Subject: "a, O=b", Issuer: "kubernetes", Key: "1", IssuerKey: "2", NotBefore: k.WallClockTime(0),
		NotAfter: k.WallClockTime(0).Add(time.Hour)}
	cas := hardware.Certificates{{Subject: "kubernetes", Key: "2", IsCA: true}}
	file := KubeconfigWithCertificates(server, "a", KubeconfigCredentials{RootCAs: cas, Certificate: own})
	found, err := ParseEmbeddedCredentials("a.conf", file.Generate())
	require.NoError(t, err)
	assert.Equal(t, own, found.Certificate)
	assert.Equal(t, own, ReadClusterInfoCA(ClusterInfoKubeconfig(server, own)))
	assert.Zero(t, ReadClusterInfoCA(Kubeconfig(server, "a")))

	m := hardware.New(k, hardware.NetworkConfig{}).AddMachine(hardware.MachineSpec{Name: "cp-1"})
	m.PowerOn()
	p := m.StartProcess("reader", func(*hardware.Process) {})
	for _, content := range []hardware.FileContent{file, hardware.FileBytes(file.Generate())} {
		require.NoError(t, m.Disk().Write("/config", content))
		config, err := ReadKubeconfig(p, "/config")
		require.NoError(t, err)
		assert.Equal(t, ClientConfig{Server: server, User: "a", Groups: []string{"b"},
			TLS: &hardware.TLSClient{RootCAs: cas, Chain: hardware.Certificates{own}}}, config)
	}
}
