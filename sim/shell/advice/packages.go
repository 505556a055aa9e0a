package advice

import (
	"fmt"
	"slices"
	"strings"

	"ksim/sim/api"
	"ksim/sim/cluster/packages"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// ForMissingPackageVersion returns advice for a version that apt could not find for the first of the named packages. The
// suggested command installs all of them.
func ForMissingPackageVersion(m *hardware.Machine, version string, names []string) program.Advice {
	list := program.Advice{
		Reason:  fmt.Sprintf("the repository in %s has no version %s", packages.AptSourceListFile, version),
		Command: "apt-cache madison " + names[0],
	}
	number, _, _ := strings.Cut(version, "-")
	wanted, err := api.ParseRelease(strings.TrimRight(number, ".*"))
	if err != nil {
		return list
	}
	installed := packages.InstalledRelease(m, names[0])
	if _, offered := availablePackageVersion(packages.AvailableRepositories(m), wanted); offered {
		return program.Advice{
			Reason:  "apt needs the package's exact version, including the revision after the dash",
			Command: installCommand(m, wanted, names),
		}
	}
	if installed != nil && wanted.Minor < installed.Minor-1 {
		list.Reason = fmt.Sprintf("%s is much older than the installed %s, and is not in this machine's repository",
			wanted.Version(), installed.Version())
		return list
	}
	if command := installCommand(m, wanted, names); command != "" {
		return program.Advice{
			Reason:  fmt.Sprintf("each minor release has its own repository, and apt has not read the one for v1.%d", wanted.Minor),
			Command: command,
		}
	}
	return list
}

// ForVersionsWithoutRevision returns a note that ksim appended the package revision to versions that a real apt would not find.
// requests holds the completed package requests; upgrade is true for apt-get upgrade.
func ForVersionsWithoutRevision(requests []string, upgrade bool) program.Advice {
	reason := "a real apt would refuse this, because it needs the revision after the dash"
	if upgrade {
		reason += ", and with it, upgrade would take all other packages to their newest release"
	}
	return program.Advice{Reason: reason, Command: "apt-get install -y " + program.QuoteCommandLine(requests)}
}

// availablePackageVersion returns the package version of a release in the first repository that has it.
func availablePackageVersion(repositories []packages.Repository, release *api.Release) (version string, found bool) {
	for _, repository := range repositories {
		if version, found := repository.Find(strings.TrimPrefix(release.Version(), "v") + "-*"); found {
			return version, true
		}
	}
	return "", false
}

// installCommand returns a command that installs the given release of the packages on a machine, switching the
// repository first if necessary. It returns "" if that would take more than changing the release in the repository's
// URL.
func installCommand(m *hardware.Machine, release *api.Release, names []string) string {
	prefix := ""
	version, found := availablePackageVersion(packages.AvailableRepositories(m), release)
	if !found {
		repository := packages.Repository(release.Minor)
		prefix = switchRepositoryCommands(m, repository)
		version, found = availablePackageVersion([]packages.Repository{repository}, release)
		if prefix == "" || !found {
			return ""
		}
	}
	var held, downgrade bool
	for _, p := range packages.Installed(m) {
		if slices.Contains(names, p.Name) {
			held = held || p.Held
			downgrade = downgrade || isNewerRelease(packages.InstalledRelease(m, p.Name), release)
		}
	}
	command := prefix + "apt-get install -y"
	if held {
		command += " --allow-change-held-packages"
	}
	if downgrade {
		command += " --allow-downgrades"
	}
	for _, name := range names {
		command += " " + name + "=" + version
	}
	return command
}

// switchRepositoryCommands returns the commands, each followed by "&&", that switch apt to another pkgs.k8s.io repository. It
// returns "" if the machine does not use pkgs.k8s.io yet.
func switchRepositoryCommands(m *hardware.Machine, to packages.Repository) string {
	const update = "apt-get update && "
	if !to.Exists() {
		return ""
	}
	sources := packages.AptSources(m)
	if slices.ContainsFunc(sources, func(s packages.AptSource) bool { return s.Repository == to }) {
		return update
	}
	text, _ := m.Disk().ReadFile(packages.AptSourceListFile) // treat a missing file as an empty source list
	for _, s := range sources {
		if s.Repository != packages.LegacyRepository && strings.Contains(string(text), s.Address) {
			return fmt.Sprintf("sed -i s/v1.%d/v1.%d/ %s && %s", s.Repository, to, packages.AptSourceListFile, update)
		}
	}
	return ""
}

// isNewerRelease reports whether a is a later release than b. It returns false if a is nil (unknown).
func isNewerRelease(a, b *api.Release) bool {
	return a != nil && (a.Minor > b.Minor || a.Minor == b.Minor && a.Patch > b.Patch)
}

// ForUnintendedPackageUpgrade returns advice for an "apt-get upgrade PACKAGE=VERSION" that moved other packages to a later minor
// release than the requested one. before lists those packages with their previous versions.
func ForUnintendedPackageUpgrade(before []packages.Package) program.Advice {
	var names, versions []string
	for _, p := range before {
		names = append(names, p.Name)
		versions = append(versions, p.Name+"="+p.Version)
	}
	return program.Advice{
		Reason: fmt.Sprintf("unlike apt-get install, apt-get upgrade also took %s to the newest release, "+
			"which you should undo", strings.Join(names, " and ")),
		Command: "apt-get install -y --allow-downgrades " + strings.Join(versions, " "),
	}
}

// ForRefusedKubeadmUpgrade returns advice for a "kubeadm upgrade apply TARGET" that the version skew policy rejected.
func ForRefusedKubeadmUpgrade(m *hardware.Machine, cluster, kubeadm, target *api.Release) program.Advice {
	const apply = "kubeadm upgrade apply "
	if !isNewerRelease(target, cluster) {
		a := program.Advice{Reason: "the cluster already runs " + cluster.Version(), Command: "kubeadm upgrade plan"}
		if isNewerRelease(kubeadm, cluster) {
			a.Command = apply + kubeadm.Version()
		}
		return a
	}
	next := target
	reason := "kubeadm upgrades a cluster only to its own release"
	if target.Minor > cluster.Minor+1 {
		next = api.ReleaseOf(cluster.Minor + 1)
		reason = "an upgrade cannot skip a minor release"
	}
	if kubeadm.Minor == next.Minor && !isNewerRelease(next, kubeadm) {
		if next == target {
			return program.Advice{} // the versions are compatible, so the upgrade was rejected for another reason
		}
		return program.Advice{Reason: reason, Command: apply + kubeadm.Version()}
	}
	install := installCommand(m, next, []string{"kubeadm"})
	if install == "" {
		return program.Advice{Reason: reason + ", so first install kubeadm " + next.Version()}
	}
	return program.Advice{Reason: reason, Command: install + " && " + apply + next.Version()}
}
