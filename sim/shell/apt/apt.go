package apt

import (
	"path"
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

func (g *transaction) run(requests []string) int {
	g.installedPackages = packages.Installed(g.Env.Machine)
	for _, request := range requests {
		if name, _, _ := strings.Cut(request, "="); slices.Contains(packages.KubernetesPackageNames(), name) {
			g.requestedPackages = append(g.requestedPackages, name)
		}
	}
	// Real apt does not find a version without its package revision. Course notes and scenario files often omit the revision and mean to
	// change only the named packages. So ksim appends it, changes only those packages, and prints the command that a real machine would need.
	requests, completed := g.appendPackageRevisions(requests)
	var others []packages.Package
	if completed {
		defer g.PrintAdvice(advice.ForVersionsWithoutRevision(requests, g.isUpgradeCommand))
	} else {
		others = g.implicitUpgrades()
	}
	for _, p := range others {
		requests = append(requests, p.Name)
	}
	g.Printf("Reading package lists... Done\nBuilding dependency tree... Done\nReading state information... Done\n")
	for _, request := range requests {
		if status := g.addPackageRequest(request); status != 0 {
			return status
		}
	}
	g.printSection("The following NEW packages will be installed:", g.newlyInstalled)
	g.printSection("The following held packages will be changed:", g.changedHeldPackages)
	g.printSection("The following packages will be upgraded:", g.upgraded)
	g.printSection("The following packages will be DOWNGRADED:", g.downgraded)
	g.Printf("%d upgraded, %d newly installed, ", len(g.upgraded), len(g.newlyInstalled))
	if len(g.downgraded) > 0 {
		g.Printf("%d downgraded, ", len(g.downgraded))
	}
	g.Printf("0 to remove and 0 not upgraded.\n")
	switch {
	case len(g.changedHeldPackages) > 0 && !g.allowHeld && g.assumeYes:
		return g.Failf(exitFailed, "E: Held packages were changed and -y was used without --allow-change-held-packages.")
	case len(g.downgraded) > 0 && g.assumeYes && !g.allowDowngrades:
		return g.Failf(exitFailed, "E: Packages were downgraded and -y was used without --allow-downgrades.")
	case len(g.packagesToInstall) == 0:
		return 0
	case (len(g.changedHeldPackages) > 0 && !g.allowHeld || len(g.downgraded) > 0) && !g.assumeYes && !g.confirm():
		return g.Failf(1, "Abort.")
	}
	status := g.install()
	if status == 0 && g.exceedsRequestedMinor(others) {
		g.PrintAdvice(advice.ForUnintendedPackageUpgrade(others))
	}
	return status
}

// appendPackageRevisions appends the package revision to each request such as kubeadm=1.13.0, if the repository has that
// release. It reports whether it changed any request.
func (g *transaction) appendPackageRevisions(requests []string) (result []string, completed bool) {
	for _, request := range requests {
		name, version, _ := strings.Cut(request, "=")
		if slices.Contains(packages.KubernetesPackageNames(), name) && version != "" && !strings.ContainsAny(version, "-*") {
			if full := findVersion(g.Env.Machine, name, version+"-*"); full != "" {
				request, completed = name+"="+full, true
			}
		}
		result = append(result, request)
	}
	return result, completed
}

// implicitUpgrades returns the installed packages that are upgraded without being named. apt-get upgrade moves every
// package that is not held to its newest version, even if the command line names specific packages.
func (g *transaction) implicitUpgrades() []packages.Package {
	if !g.isUpgradeCommand {
		return nil
	}
	var others []packages.Package
	for _, p := range g.installedPackages {
		if !p.Held && !slices.Contains(g.requestedPackages, p.Name) && candidateVersion(g.Env.Machine, p.Name) != p.Version {
			others = append(others, p)
		}
	}
	return others
}

// exceedsRequestedMinor reports whether the other packages ended up at a later minor release than the first requested package.
func (g *transaction) exceedsRequestedMinor(others []packages.Package) bool {
	if len(others) == 0 || len(g.requestedPackages) == 0 || g.findInstalled(g.requestedPackages[0]) == nil {
		return false
	}
	return releaseOfPackageVersion(g.findInstalled(others[0].Name).Version).Minor >
		releaseOfPackageVersion(g.findInstalled(g.requestedPackages[0]).Version).Minor
}

// confirm asks the user whether to continue.
func (g *transaction) confirm() bool {
	answer := g.Confirm(g.Proc, g.Stdout, "Do you want to continue? [Y/n] ")
	return answer == "" || strings.HasPrefix(strings.ToLower(answer), "y")
}

func (g *transaction) printSection(title string, names []string) {
	if len(names) > 0 {
		g.Printf("%s\n  %s\n", title, strings.Join(names, " "))
	}
}

func (g *transaction) findInstalled(name string) *packages.Package {
	for i := range g.installedPackages {
		if g.installedPackages[i].Name == name {
			return &g.installedPackages[i]
		}
	}
	return nil
}

// preinstalledPackages are Ubuntu packages that guides install, but whose programs every simulated machine already has.
var preinstalledPackages = []string{"apt-transport-https", "ca-certificates", "curl", "gnupg", "gpg", "jq", "wget"}

// addPackageRequest adds one package request to the transaction. It returns a nonzero exit status if the request cannot be
// satisfied.
func (g *transaction) addPackageRequest(request string) int {
	name, version, given := strings.Cut(request, "=")
	found := candidateVersion(g.Env.Machine, name)
	switch {
	case slices.Contains(preinstalledPackages, name):
		g.Printf("%s is already the newest version.\n", name)
		return 0
	case name == packages.EtcdClientPackage:
		found = packages.EtcdClientVersion
	case !slices.Contains(packages.KubernetesPackageNames(), name):
		return g.Refusef(exitFailed, "E: Unable to locate package %s (ksim has only kubeadm, kubelet and kubectl)", name)
	case found == "":
		return g.Failf(exitFailed, "E: Unable to locate package %s", name)
	case given:
		found = findVersion(g.Env.Machine, name, version)
	}
	if found == "" {
		g.Printf("Package %s is not available, but is referred to by another package.\n"+
			"This may mean that the package is missing, has been obsoleted, or\n"+
			"is only available from another source\n\n", name)
		g.Failf(0, "E: Version '%s' for '%s' was not found", version, name)
		g.PrintAdvice(advice.ForMissingPackageVersion(g.Env.Machine, version, g.requestedPackages))
		return exitFailed
	}
	now := g.findInstalled(name)
	switch {
	case now == nil && g.onlyUpgrade:
		g.Printf("Skipping %s, it is not installed and only upgrades are requested.\n", name)
		return 0
	case now == nil && g.isUpgradeCommand && !given:
		return 0
	case now == nil:
		g.newlyInstalled = append(g.newlyInstalled, name)
	case now.Version == found && g.reinstall:
	case now.Version == found:
		g.Printf("%s is already the newest version (%s).\n", name, found)
		return 0
	case isOlderVersion(found, now.Version):
		g.downgraded = append(g.downgraded, name)
	default:
		g.upgraded = append(g.upgraded, name)
	}
	if now != nil && now.Held {
		g.changedHeldPackages = append(g.changedHeldPackages, name)
	}
	g.packagesToInstall = append(g.packagesToInstall, packages.Package{Name: name, Version: found, Held: now != nil && now.Held})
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

func (g *transaction) install() int {
	g.Proc.Sleep(packageDownloadDuration)
	g.Printf("Fetched %d packages\n", len(g.packagesToInstall))
	for _, p := range g.packagesToInstall {
		if now := g.findInstalled(p.Name); now != nil {
			g.Printf("Preparing to unpack .../%s_%s_amd64.deb ...\nUnpacking %s (%s) over (%s) ...\n", p.Name, p.Version, p.Name,
				p.Version, now.Version)
			*now = p
		} else {
			g.Printf("Selecting previously unselected package %s.\nUnpacking %s (%s) ...\n", p.Name, p.Name, p.Version)
			g.installedPackages = append(g.installedPackages, p)
		}
	}
	g.Proc.Sleep(packageSetupDuration)
	if packages.WriteDpkgStatus(g.Env.Machine, g.installedPackages) != nil {
		return g.Failf(exitFailed, "E: You don't have enough free space in /var/cache/apt/archives/.")
	}
	for _, p := range g.packagesToInstall {
		packages.Unpack(g.Env.Machine, p)
		g.Printf("Setting up %s (%s) ...\n", p.Name, p.Version)
	}
	return 0
}

func aptMark(c *programCall) int {
	if len(c.Args) < 2 {
		return c.Failf(exitFailed, "apt-mark: want hold, unhold or showhold")
	}
	list := packages.Installed(c.Env.Machine)
	verb, names := c.Args[1], c.Args[2:]
	if verb == "showhold" {
		for _, p := range list {
			if p.Held {
				c.Printf("%s\n", p.Name)
			}
		}
		return 0
	}
	if verb != "hold" && verb != "unhold" {
		return c.Failf(exitFailed, "E: Invalid operation %s", verb)
	}
	for _, name := range names {
		i := slices.IndexFunc(list, func(p packages.Package) bool { return p.Name == name })
		switch {
		case i < 0:
			return c.Failf(exitFailed, "E: Unable to locate package %s", name)
		case list[i].Held && verb == "hold":
			c.Printf("%s was already set on hold.\n", name)
		case !list[i].Held && verb == "unhold":
			c.Printf("%s was already not on hold.\n", name)
		case verb == "hold":
			c.Printf("%s set on hold.\n", name)
		default:
			c.Printf("Canceled hold on %s.\n", name)
		}
		list[i].Held = verb == "hold"
	}
	if packages.WriteDpkgStatus(c.Env.Machine, list) != nil {
		return c.Failf(exitFailed, "E: Executing dpkg failed. No space left on device?")
	}
	return 0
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
			status = c.Failf(1, "dpkg-query: no packages found matching %s", name)
		}
	}
	return status
}

// matchesAnyPattern reports whether there are no glob patterns, or one of them matches a package's name.
func matchesAnyPattern(patterns []string, name string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // an invalid pattern matches nothing
		return matches
	})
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
