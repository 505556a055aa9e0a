package packages

import (
	"fmt"
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models the dpkg database (dpkg 1.22, /var/lib/dpkg/status) for the Kubernetes packages and etcd-client. Leaves out: all other
// packages, dependencies and configuration files.

// DpkgStatusFile is the path of the dpkg database.
const DpkgStatusFile = "/var/lib/dpkg/status"

// Package is an installed package.
type Package struct {
	Name, Version string // versions have the form 1.36.0-1.1
	Held          bool   // the package is pinned with apt-mark hold
}

// KubernetesPackageNames returns the names of the packages in the Kubernetes repositories.
func KubernetesPackageNames() []string { return []string{"kubeadm", "kubectl", "kubelet"} }

func statusFileContent(list []Package) hardware.FileContent {
	return &hardware.LazyFileText{SourceValue: list, Generate: func() []byte {
		var b strings.Builder
		for _, p := range list {
			want := "install"
			if p.Held {
				want = "hold"
			}
			fmt.Fprintf(&b, "Package: %s\nStatus: %s ok installed\nArchitecture: amd64\nVersion: "+
				"%s\n\n", p.Name, want, p.Version)
		}
		return []byte(b.String())
	}}
}

// Installed returns the packages listed in a machine's dpkg database.
func Installed(m *hardware.Machine) []Package {
	content, err := m.Disk().Read(DpkgStatusFile)
	if err != nil {
		return nil
	}
	if r, ok := content.(*hardware.LazyFileText); ok {
		if list, ok := r.SourceValue.([]Package); ok {
			return slices.Clone(list)
		}
	}
	data, _ := m.Disk().ReadFile(DpkgStatusFile) // cannot fail: the file was just read
	var list []Package
	for line := range strings.SplitSeq(string(data), "\n") { // the file was edited by hand, so parse its text
		field, value, _ := strings.Cut(line, ": ")
		switch {
		case field == "Package":
			list = append(list, Package{Name: value})
		case len(list) == 0:
		case field == "Version":
			list[len(list)-1].Version = value
		case field == "Status":
			list[len(list)-1].Held = strings.HasPrefix(value, "hold ")
		}
	}
	return list
}

// WriteDpkgStatus durably writes a machine's dpkg database. It returns hardware.ErrNoSpace if the disk is full.
func WriteDpkgStatus(m *hardware.Machine, list []Package) error {
	return m.Disk().WriteSync(DpkgStatusFile, statusFileContent(slices.Clone(list)))
}

// InstalledRelease returns the release of the named program on a machine. A binary in BinDir takes precedence over the installed
// package. It returns nil if neither exists.
func InstalledRelease(m *hardware.Machine, name string) *api.Release {
	// Search in PATH order. UsrBin is included because a downloaded binary may have overwritten the packaged one.
	for _, dir := range []string{BinDir, UsrBin} {
		if b := BinaryAt(m, dir+name); b != nil && b.Name == name {
			return b.Release
		}
	}
	for _, p := range Installed(m) {
		if p.Name != name {
			continue
		}
		version, _, _ := strings.Cut(p.Version, "-")
		if r, err := api.ParseRelease(version); err == nil {
			return r
		}
	}
	return nil
}

// KubeletConfigYAML is the /var/lib/kubelet/config.yaml that kubeadm writes. It has the fields that kubeadm sets explicitly
// (cmd/kubeadm/app/componentconfigs/kubelet.go, v1.36) and omits the zero values found in real files.
const KubeletConfigYAML = `apiVersion: kubelet.config.k8s.io/v1beta1
authentication:
  anonymous:
    enabled: false
  webhook:
    enabled: true
  x509:
    clientCAFile: /etc/kubernetes/pki/ca.crt
authorization:
  mode: Webhook
cgroupDriver: systemd
clusterDNS:
- 10.96.0.10
clusterDomain: cluster.local
healthzBindAddress: 127.0.0.1
healthzPort: 10248
kind: KubeletConfiguration
rotateCertificates: true
staticPodPath: /etc/kubernetes/manifests
`
