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

// Models the package repositories of Kubernetes (kubernetes.io/blog/2023/08/15/pkgs-k8s-io-introduction) and apt's
// lists of them (sources.list(5)): pkgs.k8s.io has one for each minor release from v1.24 on; apt.kubernetes.io had all
// releases until September 2023. Leaves out: that apt.kubernetes.io was shut down in 2024, Ubuntu's own repositories,
// sources in the deb822 format, and which patch releases exist: any of them can be installed by its number.

// The files of apt.
const (
	SourceFile = "/etc/apt/sources.list.d/kubernetes.list"
	KeyFile    = "/etc/apt/keyrings/kubernetes-apt-keyring.gpg"
	ListDir    = "/var/lib/apt/lists/"
)

// Key is the public key that all repositories of pkgs.k8s.io are signed with. Its text only says so.
const Key = "-----BEGIN PGP PUBLIC KEY BLOCK-----\nisv:kubernetes OBS Project\n-----END PGP PUBLIC KEY BLOCK-----\n"

// Repository is one of pkgs.k8s.io, by its minor release, or Legacy.
type Repository int

// Legacy is apt.kubernetes.io.
const Legacy Repository = 0

// firstSeparate is the oldest minor release that pkgs.k8s.io has.
const firstSeparate = 24

// lastLegacy has the last patch releases that apt.kubernetes.io got before it was frozen.
var lastLegacy = map[int]int{25: 14, 26: 9, 27: 6, 28: 2}

// RepositoryOf returns the repository that a release was installed from in its time.
func RepositoryOf(r *api.Release) Repository {
	if r.Minor < 28 && Legacy.has(r) {
		return Legacy
	}
	return Repository(r.Minor)
}

func (p Repository) has(r *api.Release) bool {
	if p != Legacy {
		return r.Minor == int(p)
	}
	last, frozen := lastLegacy[r.Minor]
	return r.Minor <= firstSeparate || frozen && r.Patch <= last
}

// Exists reports whether the server has the repository.
func (p Repository) Exists() bool { return p == Legacy || p >= firstSeparate && p <= api.NewestMinor }

// URL returns the address of the repository.
func (p Repository) URL() string {
	if p == Legacy {
		return "https://apt.kubernetes.io"
	}
	return fmt.Sprintf("https://pkgs.k8s.io/core:/stable:/v1.%d/deb", p)
}

// Suite returns the name of the distribution in the repository; those of pkgs.k8s.io have none.
func (p Repository) Suite() string {
	if p == Legacy {
		return "kubernetes-xenial"
	}
	return ""
}

// ListFile returns the file in which apt-get update keeps the repository's list of packages.
func (p Repository) ListFile() string {
	return ListDir + strings.ReplaceAll(strings.TrimPrefix(p.URL(), "https://"), "/", "_") + "_Packages"
}

// List returns the content of ListFile.
func (p Repository) List() hardware.Content {
	return &hardware.Rendered{Text: func() (text []byte) {
		for _, name := range Names() {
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
	if p == Legacy {
		revision = "-00"
	}
	return strings.TrimPrefix(r.Version(), "v") + revision
}

// Versions returns the versions that the repository lists, the newest first.
func (p Repository) Versions() []string {
	var list []string
	for minor := api.NewestMinor; minor >= api.OldestMinor; minor-- {
		for patch := api.ReleaseOf(minor).Patch; patch >= 0; patch-- {
			if r, err := api.ParseRelease(fmt.Sprintf("1.%d.%d", minor, patch)); err == nil && p.has(r) {
				list = append(list, p.version(r))
			}
		}
	}
	return list
}

// Find returns the version in the repository that a request names: 1.36.0-1.1, 1.36.0-*, 1.36.0*, 1.36.*. As with
// apt, a version without its revision, such as 1.36.0, matches nothing.
func (p Repository) Find(request string) (version string, ok bool) {
	versions := p.Versions()
	number, _, _ := strings.Cut(strings.TrimSuffix(request, "*"), "-")
	if r, err := api.ParseRelease(number); err == nil && strings.Count(number, ".") == 2 && p.has(r) {
		versions = []string{p.version(r)}
	}
	for _, version := range versions {
		if matches, _ := path.Match(request, version); matches { // a bad pattern matches nothing
			return version, true
		}
	}
	return "", false
}

// Source is a line in one of a machine's lists of sources.
type Source struct {
	Repository
	Address  string // as it is written
	Known    bool   // it is a repository of Kubernetes
	SignedBy string // the file of its key; "": none is named
}

// Sources returns the repositories that a machine's files name.
func Sources(m *hardware.Machine) []Source {
	deb := regexp.MustCompile(`(?m)^\s*deb\s+(?:\[(?:[^\]]*signed-by=([^\s\]]+))?[^\]]*\]\s+)?(\S+)`)
	separate := regexp.MustCompile(`^https://pkgs\.k8s\.io/core:/stable:/v1\.([1-9]\d?)/deb$`)
	var list []Source
	for _, file := range append([]string{"/etc/apt/sources.list"}, m.Disk().List(path.Dir(SourceFile))...) {
		if path.Ext(file) != ".list" {
			continue
		}
		text, _ := m.Disk().ReadFile(file) // a missing file names nothing
		for _, line := range deb.FindAllStringSubmatch(string(text), -1) {
			s := Source{Address: strings.TrimSuffix(line[2], "/"), SignedBy: line[1]}
			s.Known = strings.HasSuffix(s.Address, "//apt.kubernetes.io")
			if minor := separate.FindStringSubmatch(s.Address); minor != nil {
				_, err := fmt.Sscan(minor[1], &s.Repository)
				s.Known = err == nil
			}
			list = append(list, s)
		}
	}
	return list
}

// Available returns the repositories that apt can install from: those among the sources whose lists it has fetched. The
// one with the newest packages comes first.
func Available(m *hardware.Machine) []Repository {
	var list []Repository
	for _, s := range Sources(m) {
		if s.Known && m.Disk().Exists(s.ListFile()) {
			list = append(list, s.Repository)
		}
	}
	slices.Sort(list)
	slices.Reverse(list)
	return slices.Compact(list)
}

// Install gives a new machine the repository of a release, and enters packages from there in its database.
func Install(m *hardware.Machine, r *api.Release, names ...string) {
	from := RepositoryOf(r)
	list := make([]Package, 0, len(names))
	for _, name := range names {
		list = append(list, Package{Name: name, Version: from.version(r)})
	}
	source, disk := "deb "+from.URL()+"/ "+from.Suite()+" main\n", m.Disk()
	disk.MakeDir(path.Dir(KeyFile))
	// None of the writes can fail: the disk of a new machine is empty.
	if from != Legacy {
		source = "deb [signed-by=" + KeyFile + "] " + from.URL() + "/ /\n"
		_ = disk.WriteFileSync(KeyFile, []byte(Key))
	}
	_ = disk.WriteFileSync(SourceFile, []byte(source))
	_ = disk.WriteSync(from.ListFile(), from.List())
	_ = Store(m, list)
}
