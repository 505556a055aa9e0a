package apt

import (
	"slices"
	"strings"
	"time"

	"ksim/sim/api"
	"ksim/sim/cluster/packages"
	"ksim/sim/shell/advice"
	"ksim/sim/userland/program"
)

// Models apt-get, apt, apt-mark and apt-cache (apt 2.7), dpkg -l and gpg --dearmor, using the repositories configured
// on the machine. Leaves out: packages other than kubeadm, kubelet, kubectl and etcd-client,
// package removal, and simulation (-s).

type programCall = program.Call

// exitFailed is apt's exit status for errors.
const exitFailed = 100

// Programs returns the commands, in the order in which help lists them.
func Programs() []*program.Program {
	return []*program.Program{
		{Name: "apt-get", Usage: "apt-get update | install|upgrade [-y] PACKAGE[=VERSION]...",
			Help: "install kubeadm, kubelet and kubectl of another release", Run: aptGet},
		{Name: "apt", Usage: "apt update | install|upgrade [-y] PACKAGE[=VERSION]... | list", Help: "the same", Run: aptGet},
		{Name: "apt-mark", Usage: "apt-mark hold|unhold|showhold PACKAGE...", Help: "keep a package's version", Run: aptMark},
		{Name: "dpkg", Usage: "dpkg -l [PACKAGE...]", Help: "the packages of this machine", Run: dpkg},
		{Name: "apt-cache", Usage: "apt-cache madison|policy PACKAGE", Help: "list the available versions", Run: aptCache},
		{Name: "gpg", Usage: "gpg --dearmor [-o FILE]", Help: "save the key of a package repository", Run: gpg},
	}
}

// Durations of apt operations. Estimates for a fast network connection; not measured.
const (
	indexUpdateDuration     = 3 * time.Second
	packageDownloadDuration = 4 * time.Second
	packageSetupDuration    = 2 * time.Second
)

func aptGet(c *programCall) int {
	var words []string
	yes := false
	changeHeld := false
	downgrades := false
	reinstall := false
	onlyUpgrade := false
	for _, arg := range c.Args[1:] {
		switch {
		case arg == "-y" || arg == "--yes" || arg == "--assume-yes" || arg == "-qq":
			yes = true
		case arg == "--allow-change-held-packages":
			changeHeld = true
		case arg == "--allow-downgrades":
			downgrades = true
		case arg == "--reinstall":
			reinstall = true
		case arg == "--only-upgrade":
			onlyUpgrade = true
		case arg == "-q" || arg == "--no-install-recommends":
		case strings.HasPrefix(arg, "-"):
			return c.Refusef(exitFailed, "E: Command line option %s is not understood (or not modelled by ksim)", arg)
		default:
			words = append(words, arg)
		}
	}
	if len(words) == 0 {
		return c.Failf(exitFailed, "%s: want update, install or upgrade", c.Args[0])
	}
	switch words[0] {
	case "update":
		if len(words) > 1 {
			return c.Failf(exitFailed, "E: The update command takes no arguments")
		}
		return aptGetUpdate(c)
	case "install", "upgrade":
		return (&transaction{programCall: c, isUpgradeCommand: words[0] == "upgrade", assumeYes: yes, allowHeld: changeHeld,
			allowDowngrades: downgrades, reinstall: reinstall, onlyUpgrade: onlyUpgrade}).run(words[1:])
	case "list":
		for _, p := range packages.Installed(c.Env.Machine) {
			if matchesAnyPattern(words[1:], p.Name) {
				c.Printf("%s/now %s amd64 [installed]\n", p.Name, p.Version)
			}
		}
		c.Env.Machine.ReportUnmodeled("apt list shows only installed packages", "the real one also shows newer versions; use apt-cache madison")
		return 0
	}
	return c.Refusef(exitFailed, "E: Invalid operation %s (or not modelled by ksim)", words[0])
}

// transaction is one run of apt-get install or apt-get upgrade.
type transaction struct {
	*programCall
	isUpgradeCommand, assumeYes, allowHeld, allowDowngrades, reinstall, onlyUpgrade bool

	requestedPackages                    []string // the Kubernetes packages named on the command line
	installedPackages                    []packages.Package
	packagesToInstall                    []packages.Package
	upgraded, newlyInstalled, downgraded []string
	changedHeldPackages                  []string // held packages that would change
}

func (t *transaction) run(requests []string) int {
	t.installedPackages = packages.Installed(t.Env.Machine)
	for _, request := range requests {
		if name, _, _ := strings.Cut(request, "="); slices.Contains(packages.KubernetesPackageNames(), name) {
			t.requestedPackages = append(t.requestedPackages, name)
		}
	}
	// Real apt does not find a version without its package revision. Course notes and scenario files often omit the revision and mean to
	// change only the named packages. So ksim appends it, changes only those packages, and prints the command that a real machine would need.
	requests, completed := t.appendPackageRevisions(requests)
	var others []packages.Package
	if completed {
		defer t.PrintAdvice(advice.ForVersionsWithoutRevision(requests, t.isUpgradeCommand))
	} else {
		others = t.implicitUpgrades()
	}
	for _, p := range others {
		requests = append(requests, p.Name)
	}
	t.Printf("Reading package lists... Done\nBuilding dependency tree... Done\nReading state information... Done\n")
	for _, request := range requests {
		if status := t.addPackageRequest(request); status != 0 {
			return status
		}
	}
	t.printSection("The following NEW packages will be installed:", t.newlyInstalled)
	t.printSection("The following held packages will be changed:", t.changedHeldPackages)
	t.printSection("The following packages will be upgraded:", t.upgraded)
	t.printSection("The following packages will be DOWNGRADED:", t.downgraded)
	t.Printf("%d upgraded, %d newly installed, ", len(t.upgraded), len(t.newlyInstalled))
	if len(t.downgraded) > 0 {
		t.Printf("%d downgraded, ", len(t.downgraded))
	}
	t.Printf("0 to remove and 0 not upgraded.\n")
	switch {
	case len(t.changedHeldPackages) > 0 && !t.allowHeld && t.assumeYes:
		return t.Failf(exitFailed, "E: Held packages were changed and -y was used without --allow-change-held-packages.")
	case len(t.downgraded) > 0 && t.assumeYes && !t.allowDowngrades:
		return t.Failf(exitFailed, "E: Packages were downgraded and -y was used without --allow-downgrades.")
	case len(t.packagesToInstall) == 0:
		return 0
	case (len(t.changedHeldPackages) > 0 && !t.allowHeld || len(t.downgraded) > 0) && !t.assumeYes && !t.confirm():
		return t.Failf(1, "Abort.")
	}
	status := t.install()
	if status == 0 && t.exceedsRequestedMinor(others) {
		t.PrintAdvice(advice.ForUnintendedPackageUpgrade(others))
	}
	return status
}

// appendPackageRevisions appends the package revision to each request such as kubeadm=1.13.0, if the repository has that
// release. It reports whether it changed any request.
func (t *transaction) appendPackageRevisions(requests []string) (result []string, completed bool) {
	for _, request := range requests {
		name, version, _ := strings.Cut(request, "=")
		if slices.Contains(packages.KubernetesPackageNames(), name) && version != "" && !strings.ContainsAny(version, "-*") {
			if full := findVersion(t.Env.Machine, name, version+"-*"); full != "" {
				request, completed = name+"="+full, true
			}
		}
		result = append(result, request)
	}
	return result, completed
}

// implicitUpgrades returns the installed packages that are upgraded without being named. apt-get upgrade moves every
// package that is not held to its newest version, even if the command line names specific packages.
func (t *transaction) implicitUpgrades() []packages.Package {
	if !t.isUpgradeCommand {
		return nil
	}
	var others []packages.Package
	for _, p := range t.installedPackages {
		if !p.Held && !slices.Contains(t.requestedPackages, p.Name) && candidateVersion(t.Env.Machine, p.Name) != p.Version {
			others = append(others, p)
		}
	}
	return others
}

// exceedsRequestedMinor reports whether the other packages ended up at a later minor release than the first requested package.
func (t *transaction) exceedsRequestedMinor(others []packages.Package) bool {
	if len(others) == 0 || len(t.requestedPackages) == 0 || t.findInstalled(t.requestedPackages[0]) == nil {
		return false
	}
	return releaseOfPackageVersion(t.findInstalled(others[0].Name).Version).Minor >
		releaseOfPackageVersion(t.findInstalled(t.requestedPackages[0]).Version).Minor
}

// confirm asks the user whether to continue.
func (t *transaction) confirm() bool {
	answer := t.Confirm(t.Proc, t.Stdout, "Do you want to continue? [Y/n] ")
	return answer == "" || strings.HasPrefix(strings.ToLower(answer), "y")
}

func (t *transaction) printSection(title string, names []string) {
	if len(names) > 0 {
		t.Printf("%s\n  %s\n", title, strings.Join(names, " "))
	}
}

func (t *transaction) findInstalled(name string) *packages.Package {
	for i := range t.installedPackages {
		if t.installedPackages[i].Name == name {
			return &t.installedPackages[i]
		}
	}
	return nil
}

// preinstalledPackages are Ubuntu packages that guides install, but whose programs every simulated machine already has.
var preinstalledPackages = []string{"apt-transport-https", "ca-certificates", "curl", "gnupg", "gpg", "jq", "wget"}

// reportIfUnlisted gives a notice if a real machine would have the package, which ksim's package database lacks.
func reportIfUnlisted(c *programCall, name string) {
	if slices.Contains(preinstalledPackages, name) || slices.Contains(unlistedPackages, name) {
		c.Env.Machine.ReportUnmodeled("apt and dpkg do not know the package "+name, "on a real machine it may be installed or available")
	}
}

// unlistedPackages are the packages of the other programs that simulated machines may run.
var unlistedPackages = []string{"containerd", "containerd.io", "runc", "cri-tools", "kubernetes-cni", "haproxy", "keepalived", "nginx"}

// addPackageRequest adds one package request to the transaction. It returns a nonzero exit status if the request cannot be
// satisfied.
func (t *transaction) addPackageRequest(request string) int {
	name, version, given := strings.Cut(request, "=")
	found := candidateVersion(t.Env.Machine, name)
	switch {
	case slices.Contains(preinstalledPackages, name) && given:
		return t.Refusef(exitFailed, "E: The versions of %s are not modelled by ksim", name)
	case slices.Contains(preinstalledPackages, name):
		t.Printf("%s is already the newest version.\n", name)
		return 0
	case name == packages.EtcdClientPackage:
		found = packages.EtcdClientVersion
	case !slices.Contains(packages.KubernetesPackageNames(), name):
		return t.Refusef(exitFailed, "E: Unable to locate package %s (ksim has only kubeadm, kubelet and kubectl)", name)
	case found == "":
		return t.Failf(exitFailed, "E: Unable to locate package %s", name)
	case given:
		found = findVersion(t.Env.Machine, name, version)
	}
	if found == "" {
		t.Printf("Package %s is not available, but is referred to by another package.\n"+
			"This may mean that the package is missing, has been obsoleted, or\n"+
			"is only available from another source\n\n", name)
		t.Failf(0, "E: Version '%s' for '%s' was not found", version, name)
		t.PrintAdvice(advice.ForMissingPackageVersion(t.Env.Machine, version, t.requestedPackages))
		return exitFailed
	}
	now := t.findInstalled(name)
	switch {
	case now == nil && t.onlyUpgrade:
		t.Printf("Skipping %s, it is not installed and only upgrades are requested.\n", name)
		return 0
	case now == nil && t.isUpgradeCommand && !given:
		return 0
	case now == nil:
		t.newlyInstalled = append(t.newlyInstalled, name)
	case now.Version == found && t.reinstall:
	case now.Version == found:
		t.Printf("%s is already the newest version (%s).\n", name, found)
		return 0
	case isOlderVersion(found, now.Version):
		t.downgraded = append(t.downgraded, name)
	default:
		t.upgraded = append(t.upgraded, name)
	}
	if now != nil && now.Held {
		t.changedHeldPackages = append(t.changedHeldPackages, name)
	}
	// Installing a held package ends its hold (checked with apt 2.6.1).
	t.packagesToInstall = append(t.packagesToInstall, packages.Package{Name: name, Version: found})
	return 0
}

func isOlderVersion(a, b string) bool {
	x, y := releaseOfPackageVersion(a), releaseOfPackageVersion(b)
	return x.Minor < y.Minor || x.Minor == y.Minor && x.Patch < y.Patch
}

func releaseOfPackageVersion(version string) *api.Release {
	number, _, _ := strings.Cut(version, "-")
	r, err := api.ParseRelease(number)
	if err != nil {
		return api.ReleaseOf(api.OldestMinor) // an unparsable, hand-edited version counts as the oldest
	}
	return r
}

func (t *transaction) install() int {
	t.Proc.Sleep(packageDownloadDuration)
	t.Printf("Fetched %d packages\n", len(t.packagesToInstall))
	for _, p := range t.packagesToInstall {
		if now := t.findInstalled(p.Name); now != nil {
			t.Printf("Preparing to unpack .../%s_%s_amd64.deb ...\nUnpacking %s (%s) over (%s) ...\n", p.Name, p.Version, p.Name,
				p.Version, now.Version)
			*now = p
		} else {
			t.Printf("Selecting previously unselected package %s.\nUnpacking %s (%s) ...\n", p.Name, p.Name, p.Version)
			t.installedPackages = append(t.installedPackages, p)
		}
	}
	t.Proc.Sleep(packageSetupDuration)
	if packages.WriteDpkgStatus(t.Env.Machine, t.installedPackages) != nil {
		return t.Failf(exitFailed, "E: You don't have enough free space in /var/cache/apt/archives/.")
	}
	for _, p := range t.packagesToInstall {
		packages.Unpack(t.Env.Machine, p)
		t.Printf("Setting up %s (%s) ...\n", p.Name, p.Version)
	}
	return 0
}

func aptMark(c *programCall) int {
	if len(c.Args) < 2 {
		return c.Failf(exitFailed, "apt-mark: want hold, unhold or showhold")
	}
	list := packages.Installed(c.Env.Machine)
	verb, names := c.Args[1], c.Args[2:]
	switch {
	case verb == "showhold" || verb == "showholds":
		for _, p := range list {
			if p.Held && matchesAnyPattern(names, p.Name) {
				c.Printf("%s\n", p.Name)
			}
		}
		return 0
	case verb != "hold" && verb != "unhold":
		return c.Refusef(exitFailed, "E: Invalid operation %s (or not modelled by ksim)", verb)
	case len(names) == 0:
		return c.Failf(exitFailed, "E: No packages found")
	}
	status := 0
	for _, name := range names {
		found := false
		for i := range list {
			if matchesAnyPattern([]string{name}, list[i].Name) {
				found = true
				setHold(c, &list[i], verb == "hold")
			}
		}
		if !found { // the other packages are still marked
			reportIfUnlisted(c, name)
			status = c.Failf(exitFailed, "E: Unable to locate package %s", name)
		}
	}
	if packages.WriteDpkgStatus(c.Env.Machine, list) != nil {
		return c.Failf(exitFailed, "E: Executing dpkg failed. No space left on device?")
	}
	return status
}

// setHold sets or cancels the hold on a package, and says so.
func setHold(c *programCall, p *packages.Package, hold bool) {
	switch {
	case p.Held && hold:
		c.Printf("%s was already set on hold.\n", p.Name)
	case !p.Held && !hold:
		c.Printf("%s was already not on hold.\n", p.Name)
	case hold:
		c.Printf("%s set on hold.\n", p.Name)
	default:
		c.Printf("Canceled hold on %s.\n", p.Name)
	}
	p.Held = hold
}

// dpkg implements dpkg -l, which lists installed packages (dpkg-query 1.22).
func dpkg(c *programCall) int {
	if len(c.Args) < 2 || c.Args[1] != "-l" && c.Args[1] != "--list" {
		return c.Refusef(2, "dpkg: ksim has dpkg -l alone; packages are installed by apt-get")
	}
	c.Printf("Desired=Unknown/Install/Remove/Purge/Hold\n" +
		"| Status=Not/Inst/Conf-files/Unpacked/halF-conf/Half-inst/trig-aWait/Trig-pend\n" +
		"|/ Err?=(none)/Reinst-required (Status,Err: uppercase=bad)\n" +
		"||/ Name           Version      Architecture Description\n" +
		"+++-==============-============-============-=================================\n")
	installed := packages.Installed(c.Env.Machine)
	for _, p := range installed {
		if matchesAnyPattern(c.Args[2:], p.Name) {
			desired := 'i'
			if p.Held {
				desired = 'h'
			}
			c.Printf("%ci  %-14s %-12s %-12s %s\n", desired, p.Name, p.Version, "amd64", packageDescription(p.Name))
		}
	}
	status := 0
	for _, name := range c.Args[2:] {
		if !slices.ContainsFunc(installed, func(p packages.Package) bool { return matchesAnyPattern([]string{name}, p.Name) }) {
			reportIfUnlisted(c, name)
			status = c.Failf(1, "dpkg-query: no packages found matching %s", name)
		}
	}
	return status
}

// matchesAnyPattern reports whether there are no glob patterns, or one of them matches a package's name.
func matchesAnyPattern(patterns []string, name string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(pattern string) bool { return program.MatchGlob(pattern, name) })
}

// packageDescription returns the summary of a package from pkgs.k8s.io, as dpkg -l shows it.
func packageDescription(name string) string {
	switch name {
	case "kubeadm":
		return "Command-line utility for administering a Kubernetes cluster"
	case "kubectl":
		return "Command-line utility for interacting with a Kubernetes cluster"
	case "kubelet":
		return "Node agent for Kubernetes clusters"
	}
	return name
}
