package packages

import (
	"strings"

	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// BinDir is the directory for manually installed binaries.
const BinDir = program.LocalBinDir

// UsrBin is the directory for binaries installed by packages.
const UsrBin = "/usr/bin/"

// Binary is an executable file of a specific Kubernetes or etcd release.
type Binary struct {
	Name        string // program name, such as kube-apiserver
	Release     *api.Release
	EtcdVersion string // version of an etcd program, such as 3.6.8; "" for Kubernetes programs
}

// PackagedExecutable is an executable installed by a package. Its release is that of the currently installed package.
type PackagedExecutable struct{ Name string }

// Size returns the approximate file size in bytes.
func (PackagedExecutable) Size() int64 { return 80_000_000 }

// Size returns the approximate file size in bytes, based on kube-apiserver's 80 MB.
func (b *Binary) Size() int64 { return 80_000_000 }

// Program returns the program's name.
func (b *Binary) Program() string { return b.Name }

// Version returns the program's --version output.
func (b *Binary) Version() string {
	switch {
	case b.Name == "etcd":
		return "etcd Version: " + b.EtcdVersion
	case b.EtcdVersion != "":
		return b.Name + " version: " + b.EtcdVersion
	}
	return "Kubernetes " + b.Release.Version()
}

// DownloadablePrograms returns the programs of a release that can be downloaded individually.
func DownloadablePrograms() []string {
	return []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy", "kubelet", "kubectl",
		"kubeadm"}
}

// KnownEtcdMinorVersions returns the etcd minor versions that ksim knows: those bundled with a supported Kubernetes release.
func KnownEtcdMinorVersions() []string {
	var minors []string
	for minor := api.OldestMinor; minor <= api.NewestMinor; minor++ {
		version := api.ReleaseOf(minor).EtcdVersion()
		if m := version[:strings.LastIndex(version, ".")]; len(minors) == 0 || minors[len(minors)-1] != m {
			minors = append(minors, m)
		}
	}
	return minors
}

// BinaryAt returns the binary at a path on a machine, or nil if it is missing or not executable.
func BinaryAt(m *hardware.Machine, path string) *Binary {
	content, _ := m.Disk().Read(path) // a missing file yields nil content
	if b, ok := content.(*Binary); ok && m.Disk().IsExecutable(path) {
		return b
	}
	return nil
}

// EtcdClientPackage is the distribution's package with etcdctl, and EtcdClientVersion its version in Ubuntu 24.04.
const (
	EtcdClientPackage = "etcd-client"
	EtcdClientVersion = "3.4.30-1build1"
)

// Unpack writes the executable of a package.
func Unpack(m *hardware.Machine, p Package) {
	if p.Name != EtcdClientPackage {
		WritePackagedExecutable(m, UsrBin+p.Name)
		return
	}
	version, _, _ := strings.Cut(p.Version, "-")
	// The error is ignored: on a full disk, an earlier write would already have failed.
	_ = m.Disk().WriteSync(UsrBin+"etcdctl", &Binary{Name: "etcdctl", EtcdVersion: version})
	m.Disk().SetMode(UsrBin+"etcdctl", hardware.ExecutableMode)
}

// WritePackagedExecutable writes a packaged executable to the given path.
func WritePackagedExecutable(m *hardware.Machine, path string) {
	// The error is ignored: on a full disk, an earlier write would already have failed.
	_ = m.Disk().WriteSync(path, PackagedExecutable{path[strings.LastIndex(path, "/")+1:]})
	m.Disk().SetMode(path, hardware.ExecutableMode)
}

// InstallBinaries writes the named control plane binaries to BinDir, where their unit files expect them.
func InstallBinaries(m *hardware.Machine, r *api.Release, names ...string) {
	for _, name := range names {
		b := &Binary{Name: name, Release: r}
		if name == "etcd" {
			b.EtcdVersion = r.EtcdVersion()
		}
		_ = m.Disk().WriteSync(BinDir+name, b) // cannot fail: the disk of a new machine is empty
		m.Disk().SetMode(BinDir+name, hardware.ExecutableMode)
	}
}

// Fingerprint returns the text that checksums are computed from, because a simulated binary has no bytes.
func (b *Binary) Fingerprint() string { return b.Name + " " + b.Version() }
