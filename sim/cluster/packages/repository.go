package packages

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models the Kubernetes package repositories (kubernetes.io/blog/2023/08/15/pkgs-k8s-io-introduction) and apt's source
// lists (sources.list(5)): pkgs.k8s.io has one repository per minor release since v1.24, and apt.kubernetes.io had all
// releases until September 2023. Leaves out: the shutdown of apt.kubernetes.io in 2024, Ubuntu's own repositories,
// sources in the deb822 format, and which patch releases exist: any patch can be installed by its number.

// Paths of apt's source list, keyring and package lists.
const (
	AptSourceListFile = "/etc/apt/sources.list.d/kubernetes.list"
	AptKeyringFile    = "/etc/apt/keyrings/kubernetes-apt-keyring.gpg"
	AptListsDir       = "/var/lib/apt/lists/"
)

// RepositorySigningKey is a placeholder for the public key that signs all pkgs.k8s.io repositories.
const RepositorySigningKey = "-----BEGIN PGP PUBLIC KEY BLOCK-----\nisv:kubernetes OBS Project\n-----END PGP PUBLIC KEY BLOCK-----\n"

// Repository is a pkgs.k8s.io repository, identified by its minor release, or LegacyRepository.
type Repository int

// LegacyRepository is the old apt.kubernetes.io repository.
const LegacyRepository Repository = 0

// oldestRepositoryMinor is the oldest minor release available on pkgs.k8s.io.
const oldestRepositoryMinor = 24

// lastLegacyRepoPatch maps minor releases to the last patch published on apt.kubernetes.io before it was frozen.
var lastLegacyRepoPatch = map[int]int{25: 14, 26: 9, 27: 6, 28: 2}

// RepositoryOf returns the repository from which a release was installed when it was current.
func RepositoryOf(r *api.Release) Repository {
	if r.Minor < 28 && LegacyRepository.hasRelease(r) {
		return LegacyRepository
	}
	return Repository(r.Minor)
}

func (p Repository) hasRelease(r *api.Release) bool {
	if p != LegacyRepository {
		return r.Minor == int(p)
	}
	last, frozen := lastLegacyRepoPatch[r.Minor]
	return r.Minor <= oldestRepositoryMinor || frozen && r.Patch <= last
}

// Exists reports whether the repository exists on the package server.
func (p Repository) Exists() bool {
	return p == LegacyRepository || p >= oldestRepositoryMinor && p <= api.NewestMinor
}

// URL returns the address of the repository.
func (p Repository) URL() string {
	if p == LegacyRepository {
		return "https://apt.kubernetes.io"
	}
	return fmt.Sprintf("https://pkgs.k8s.io/core:/stable:/v1.%d/deb", p)
}

// Suite returns the repository's apt suite. The pkgs.k8s.io repositories have none.
func (p Repository) Suite() string {
	if p == LegacyRepository {
		return "kubernetes-xenial"
	}
	return ""
}

// ListFile returns the file in which apt-get update stores the repository's package list.
func (p Repository) ListFile() string {
	return AptListsDir + strings.ReplaceAll(strings.TrimPrefix(p.URL(), "https://"), "/", "_") + "_Packages"
}

// HasPackageList reports whether a machine has an intact ListFile.
func (p Repository) HasPackageList(m *hardware.Machine) bool {
	content, _ := m.Disk().Read(p.ListFile()) // nil if the file is missing
	if _, isGenerated := content.(*hardware.LazyFileText); isGenerated {
		return true
	}
	text, _ := hardware.FileBytesOf(content)
	return strings.HasPrefix(string(text), "Package: ")
}

// PackageListContent returns the content of ListFile.
func (p Repository) PackageListContent() hardware.FileContent {
	return &hardware.LazyFileText{Generate: func() (text []byte) {
		for _, name := range KubernetesPackageNames() {
			for _, version := range p.Versions() {
				text = fmt.Appendf(text, "Package: %s\nVersion: %s\nArchitecture: amd64\n\n", name, version)
			}
		}
		return text
	}}
}

// version returns the version of a release's packages in this repository.
func (p Repository) version(r *api.Release) string {
	revision := "-1.1"
	if p == LegacyRepository {
		revision = "-00"
	}
	return strings.TrimPrefix(r.Version(), "v") + revision
}

// Versions returns the package versions that the repository lists, newest first.
func (p Repository) Versions() []string {
	var list []string
	for minor := api.NewestMinor; minor >= api.OldestMinor; minor-- {
		for patch := api.ReleaseOf(minor).Patch; patch >= 0; patch-- {
			if r, err := api.ParseRelease(fmt.Sprintf("1.%d.%d", minor, patch)); err == nil && p.hasRelease(r) {
				list = append(list, p.version(r))
			}
		}
	}
	return list
}

// Find returns the version in the repository that matches a pattern such as 1.36.0-1.1, 1.36.0-*, 1.36.0* or 1.36.*. As
// with apt, a version without a revision, such as 1.36.0, matches nothing.
func (p Repository) Find(request string) (version string, ok bool) {
	versions := p.Versions()
	number, _, _ := strings.Cut(strings.TrimSuffix(request, "*"), "-")
	if r, err := api.ParseRelease(number); err == nil && strings.Count(number, ".") == 2 && p.hasRelease(r) {
		versions = []string{p.version(r)}
	}
	for _, version := range versions {
		if matches, _ := path.Match(request, version); matches { // a malformed pattern matches nothing
			return version, true
		}
	}
	return "", false
}

// AptSource is a deb line in one of a machine's apt source lists.
type AptSource struct {
	Repository
	Address          string // the repository URL as written in the file
	IsKubernetesRepo bool   // the URL is that of a Kubernetes repository
	SignedBy         string // path of the signing key, or "" if none is given
}

// AptSources returns the repositories in a machine's apt source lists.
func AptSources(m *hardware.Machine) []AptSource {
	deb := regexp.MustCompile(`(?m)^\s*deb\s+(?:\[(?:[^\]]*signed-by=([^\s\]]+))?[^\]]*\]\s+)?(\S+)`)
	perMinorURL := regexp.MustCompile(`^https://pkgs\.k8s\.io/core:/stable:/v1\.([1-9]\d?)/deb$`)
	var list []AptSource
	for _, file := range append([]string{"/etc/apt/sources.list"}, m.Disk().List(path.Dir(AptSourceListFile))...) {
		if path.Ext(file) != ".list" || path.Dir(file) != "/etc/apt" && path.Dir(file) != path.Dir(AptSourceListFile) {
			continue
		}
		text, _ := m.Disk().ReadFile(file) // a missing file lists no sources
		for _, line := range deb.FindAllStringSubmatch(string(text), -1) {
			s := AptSource{Address: strings.TrimSuffix(line[2], "/"), SignedBy: line[1]}
			s.IsKubernetesRepo = strings.HasSuffix(s.Address, "//apt.kubernetes.io")
			if minor := perMinorURL.FindStringSubmatch(s.Address); minor != nil {
				_, err := fmt.Sscan(minor[1], &s.Repository)
				s.IsKubernetesRepo = err == nil
			}
			list = append(list, s)
		}
	}
	return list
}

// AvailableRepositories returns the configured repositories whose package lists apt has fetched, newest first.
func AvailableRepositories(m *hardware.Machine) []Repository {
	var list []Repository
	for _, s := range AptSources(m) {
		if s.IsKubernetesRepo && s.HasPackageList(m) {
			list = append(list, s.Repository)
		}
	}
	slices.Sort(list)
	slices.Reverse(list)
	return slices.Compact(list)
}

// Install configures a new machine with a release's repository and records the named packages as installed from it.
func Install(m *hardware.Machine, r *api.Release, names ...string) {
	from := RepositoryOf(r)
	list := make([]Package, 0, len(names))
	for _, name := range names {
		list = append(list, Package{Name: name, Version: from.version(r)})
	}
	source := "deb " + from.URL() + "/ " + from.Suite() + " main\n"
	disk := m.Disk()
	disk.MakeDir(path.Dir(AptKeyringFile))
	// None of the writes can fail: the disk of a new machine is empty.
	if from != LegacyRepository {
		source = "deb [signed-by=" + AptKeyringFile + "] " + from.URL() + "/ /\n"
		_ = disk.WriteFileSync(AptKeyringFile, []byte(RepositorySigningKey))
	}
	_ = disk.WriteFileSync(AptSourceListFile, []byte(source))
	_ = disk.WriteSync(from.ListFile(), from.PackageListContent())
	_ = WriteDpkgStatus(m, list)
}
