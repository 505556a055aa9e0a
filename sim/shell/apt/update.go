package apt

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"ksim/sim/cluster/packages"
	"ksim/sim/hardware"
)

// aptGetUpdate downloads the package lists of the machine's repositories, and removes the lists of repositories that are no
// longer configured.
func aptGetUpdate(c *programCall) int {
	c.Proc.Sleep(indexUpdateDuration)
	disk := c.Env.Machine.Disk()
	var named, failed []string
	for i, s := range packages.AptSources(c.Env.Machine) {
		if !s.IsKubernetesRepo {
			c.Refusef(0, "W: The repository '%s' is not modelled by ksim, which has only those of Kubernetes", s.Address)
			continue
		}
		named = append(named, s.ListFile())
		place := s.URL() + " " + s.Suite()
		key, _ := disk.ReadFile(s.SignedBy) // treat a missing file as a missing key
		switch {
		case !s.Exists():
			c.Printf("Err:%d %s InRelease\n  403  Forbidden\n", i+1, place)
			failed = append(failed, fmt.Sprintf("E: Failed to fetch %s/InRelease  403  Forbidden\n"+
				"E: The repository '%s InRelease' is not signed.", s.URL(), place))
		case s.Repository != packages.LegacyRepository && string(key) != packages.RepositorySigningKey:
			const why = "The following signatures couldn't be verified because the public key is not available: " +
				"NO_PUBKEY 234654DA9A296436"
			c.Printf("Err:%d %s InRelease\n  %s\n", i+1, place, why)
			failed = append(failed, fmt.Sprintf("W: GPG error: %s InRelease: %s\n"+
				"E: The repository '%[1]s InRelease' is not signed.", place, why))
		case s.HasPackageList(c.Env.Machine):
			c.Printf("Hit:%d %s InRelease\n", i+1, place)
		case disk.WriteSync(s.ListFile(), s.PackageListContent()) != nil:
			failed = append(failed, "E: Write error - write (28: No space left on device)")
		default:
			c.Printf("Get:%d %s InRelease\n", i+1, place)
		}
	}
	c.Printf("Reading package lists... Done\n")
	if len(failed) > 0 {
		return c.Failf(exitFailed, "%s", strings.Join(failed, "\n"))
	}
	for _, file := range disk.List(packages.AptListsDir) {
		if !slices.Contains(named, file) {
			disk.Remove(file)
		}
	}
	return 0
}

// installedVersion returns the version of a package on a machine, "" if it is not installed.
func installedVersion(m *hardware.Machine, name string) string {
	for _, p := range packages.Installed(m) {
		if p.Name == name {
			return p.Version
		}
	}
	return ""
}

// candidateVersion returns the version that apt installs by default: the newest one, which may already be installed. It
// returns "" for an unknown package.
func candidateVersion(m *hardware.Machine, name string) string {
	newest := installedVersion(m, name)
	for _, repository := range packages.AvailableRepositories(m) {
		offered := repository.Versions()[0]
		if slices.Contains(packages.KubernetesPackageNames(), name) && (newest == "" || isOlderVersion(newest, offered)) {
			newest = offered
		}
	}
	return newest
}

// findVersion returns the package version that matches a version request, or "" if the machine's repositories have
// none.
func findVersion(m *hardware.Machine, name, request string) string {
	for _, repository := range packages.AvailableRepositories(m) {
		if version, ok := repository.Find(request); ok {
			return version
		}
	}
	if installedVersion(m, name) == request {
		return request
	}
	return ""
}

func aptCache(c *programCall) int {
	if len(c.Args) < 3 || c.Args[1] != "madison" && c.Args[1] != "policy" {
		return c.Failf(exitFailed, "apt-cache: want  madison PACKAGE  or  policy PACKAGE")
	}
	m := c.Env.Machine
	for _, name := range c.Args[2:] {
		newest := candidateVersion(m, name)
		installed := installedVersion(m, name)
		switch {
		case newest == "":
			reportIfUnlisted(c, name)
			c.Failf(0, "N: Unable to locate package %s", name)
		case c.Args[1] == "policy" && installed == "":
			c.Printf("%s:\n  Installed: (none)\n  Candidate: %s\n", name, newest)
		case c.Args[1] == "policy":
			c.Printf("%s:\n  Installed: %s\n  Candidate: %s\n", name, installed, newest)
		default:
			aptCacheMadison(c, name)
		}
	}
	return 0
}

// aptCacheMadison lists the versions of a package in the machine's repositories.
func aptCacheMadison(c *programCall, name string) {
	for _, repository := range packages.AvailableRepositories(c.Env.Machine) {
		part := ""
		if repository == packages.LegacyRepository {
			part = repository.Suite() + "/main amd64"
		}
		for _, version := range repository.Versions() {
			c.Printf("%10s | %10s | %s %s Packages\n", name, version, repository.URL(), part)
		}
	}
}

// gpg implements gpg --dearmor, which the Kubernetes installation guide uses to save a repository key. The key is
// stored as text, without decoding.
func gpg(c *programCall) int {
	f := pflag.NewFlagSet("gpg", pflag.ContinueOnError)
	dearmor := f.Bool("dearmor", false, "")
	yes := f.Bool("yes", false, "")
	to := f.StringP("output", "o", "", "")
	f.Bool("batch", false, "")
	if err := f.Parse(c.Args[1:]); err != nil || !*dearmor {
		return c.Refusef(2, "gpg: only gpg --dearmor [--yes] [-o FILE] is modelled by ksim")
	}
	key, ok := c.ReadInputs(f.Args())
	disk := c.Env.Machine.Disk()
	path := c.Env.PathOnMachine(*to)
	switch {
	case !ok || !strings.HasPrefix(key, "-----BEGIN PGP"):
		return c.Failf(2, "gpg: no valid OpenPGP data found.")
	case *to == "":
		c.Printf("%s", key)
	case disk.Exists(path) && !*yes && c.Confirm(c.Proc, c.Stderr, "File '"+*to+"' exists. Overwrite? (y/N) ") != "y":
		return c.Failf(2, "gpg: dearmoring failed: File exists")
	case disk.WriteFile(path, []byte(key)) != nil:
		return c.Failf(2, "gpg: can't create '%s': No space left on device", *to)
	}
	return 0
}
