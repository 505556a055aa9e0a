package phases

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/knowndiff"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// The recording is what kubeadm v1.34.3 wrote into an empty --rootfs in the phases certs all, kubeconfig all, control-plane all
// and etcd local, for the configuration in TestFilesAreThoseOfTheRealKubeadm. Keys and certificates are omitted from the
// kubeconfig files; certificates.txt has what openssl x509 shows of them.
const recording = "testdata/v1.34.3"

func TestFilesAreThoseOfTheRealKubeadm(t *testing.T) {
	release, err := api.ParseRelease("v1.34.3")
	require.NoError(t, err)
	m := hardware.New(sim.New(1), hardware.NetworkConfig{}).AddMachine(hardware.MachineSpec{Name: "cp-1"})
	cluster := &config.ClusterConfiguration{ControlPlaneEndpoint: "lb-1:6443", Networking: config.Networking{PodSubnet: "10.244.0.0/16"}}
	cluster.SetDefaults(release)
	n := &Node{Machine: m, KubeadmRelease: release, Release: release, ClusterConfig: cluster, Address: "192.0.2.1", IsInit: true}
	n.APIServerURL = n.ControlPlaneURL()
	require.NoError(t, n.WriteCertificates())
	require.NoError(t, n.WriteKubeconfigs(""))

	files := map[string]string{"certificates.txt": describeCertificates(t, m.Disk())}
	for _, pod := range n.StaticPods() {
		files[path.Base(pod.Path())] = string(pod.Manifest().Generate())
	}
	for _, name := range n.KubeconfigNames() {
		text, err := m.Disk().ReadFile(KubernetesDir + name + ".conf")
		require.NoError(t, err)
		files[name+".conf"] = regexp.MustCompile(`(-data: ).*`).ReplaceAllString(string(text), "${1}OMITTED")
	}

	entries, err := os.ReadDir(recording)
	require.NoError(t, err)
	require.Len(t, files, len(entries))
	var differences []string
	for _, entry := range entries {
		recorded, err := os.ReadFile(path.Join(recording, entry.Name()))
		require.NoError(t, err)
		differences = append(differences, compareLines(entry.Name(), string(recorded), files[entry.Name()])...)
	}
	knowndiff.Check(t, recording+".differences", differences)
}

// compareLines describes each line that differs between two files.
func compareLines(name, recorded, simulated string) (differences []string) {
	want, got := strings.Split(recorded, "\n"), strings.Split(simulated, "\n")
	if len(want) != len(got) {
		return []string{name + ": another number of lines:\n" + simulated}
	}
	for i := range want {
		if want[i] != got[i] {
			differences = append(differences, name+": "+strings.TrimSpace(want[i])+" => "+strings.TrimSpace(got[i]))
		}
	}
	return differences
}

func embeddedCertificate(kubeconfig []byte) (hardware.Certificate, error) {
	embedded, err := controlplane.ParseEmbeddedCredentials("", kubeconfig)
	if err != nil {
		return hardware.Certificate{}, err
	}
	return embedded.Certificate, nil
}

// describeCertificates lists the certificates on a disk in the format of certificates.txt.
func describeCertificates(t *testing.T, disk *hardware.Disk) string {
	var lines []string
	for _, file := range disk.List(path.Clean(KubernetesDir)) {
		parse := map[string]func([]byte) (hardware.Certificate, error){
			".crt": hardware.ParseCertificate, ".conf": embeddedCertificate}[path.Ext(file)]
		if parse == nil {
			continue
		}
		text, err := disk.ReadFile(file)
		require.NoError(t, err)
		c, err := parse(text)
		require.NoError(t, err)
		var usages []string
		if c.Usage&hardware.ServerAuth != 0 {
			usages = append(usages, "server")
		}
		if c.Usage&hardware.ClientAuth != 0 {
			usages = append(usages, "client")
		}
		name, organizations := c.NameAndOrganizations()
		lines = append(lines, strings.TrimSpace(strings.Join([]string{strings.TrimPrefix(file, KubernetesDir), name,
			strings.Join(organizations, " "), c.Issuer, strings.Join(usages, " "), strings.Join(c.AltNames, " ")}, " | ")))
	}
	slices.Sort(lines)
	return "file | common name | organizations | issuer | extended key usages | alternative names\n" + strings.Join(lines, "\n") + "\n"
}
