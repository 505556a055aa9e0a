package kubeadm

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/phases"
)

// upgradePlan implements kubeadm upgrade plan. It shows what an upgrade to kubeadm's own release, or to the newest
// patch of the cluster's release, would change (cmd/upgrade/plan.go, phases/upgrade/compute.go).
func (r *invocation) upgradePlan() error {
	u := &upgrade{r, r.version}
	if len(r.operands) > 0 {
		var err error
		if u.targetRelease, err = parseFullVersion(r.operands[0]); err != nil {
			return err
		}
	}
	if r.stringFlag("config") != "" || !r.boolFlag("etcd-upgrade") {
		r.process.ReportUnmodeled("kubeadm upgrade plan ignores --config and --etcd-upgrade", "the real plan takes them into account")
	}
	if !r.version.Kubeadm.UpgradePhases {
		r.Printf("[preflight] Running pre-flight checks.\n[upgrade] Making sure the cluster is healthy:\n")
	} else {
		r.Printf("[preflight] Running pre-flight checks.\n[upgrade/config] Reading configuration from the " +
			"\"kubeadm-config\" ConfigMap in namespace \"kube-system\"...\n")
	}
	if err := r.connect(adminConf); err != nil {
		return err
	}
	if err := r.checkClusterSupported(r.version.Kubeadm.UpgradeConfigLogTag); err != nil {
		return err
	}
	if r.version.Kubeadm.UpgradePhases {
		r.Printf("[upgrade] Running cluster health checks\n")
	}
	if err := u.checkHealth(); err != nil {
		return err
	}
	r.Printf("[upgrade] Fetching available versions to upgrade to\n")
	now, shown, err := u.currentVersion()
	if err != nil {
		return err
	}
	r.Printf("[upgrade/versions] Cluster version: %s\n[upgrade/versions] kubeadm version: %s\n[upgrade/versions] Target "+
		"version: %s\n", shown, r.version.Version(), u.targetRelease.Version())
	if now.Version() == u.targetRelease.Version() {
		r.Printf("\n")
		if r.version.Kubeadm.PlanSaysUpToDate {
			r.Printf("Awesome, you're up-to-date! Enjoy!\n")
		}
		return nil
	}
	return u.printAvailableUpgrade(now)
}

// currentVersion returns the cluster's version and its display form. Before v1.30 this is the version of the responding
// API server. Since then it is the newest among all API servers, with a warning if they differ
// (phases/upgrade/compute.go).
func (u *upgrade) currentVersion() (now *api.Release, shown string, err error) {
	if !u.version.Kubeadm.PlanChecksAllAPIServers {
		if now, err = u.clusterVersion(); err != nil {
			return nil, "", err
		}
		return now, now.Version(), nil
	}
	pods, _, err := api.ListObjects[*corev1.Pod](u.proc, u.client, metav1.NamespaceSystem, api.ListOptions{})
	if err != nil {
		return nil, "", fmt.Errorf("[upgrade/versions] FATAL: couldn't list pods in cluster: %w", err)
	}
	var versions []string
	nodes := map[string][]string{}
	for _, p := range pods {
		if p.Labels["component"] != apiServerComponentName {
			continue
		}
		image := p.Spec.Containers[0].Image
		version := image[strings.LastIndex(image, ":")+1:]
		release, err := api.ParseRelease(version)
		if err != nil {
			return nil, "", fmt.Errorf("[upgrade/versions] FATAL: couldn't parse kube-apiserver version %s from nodes [%s]",
				version, p.Spec.NodeName)
		}
		if now == nil || release.Minor > now.Minor || release.Minor == now.Minor && release.Patch > now.Patch {
			now = release
		}
		if nodes[version] == nil {
			versions = append(versions, version)
		}
		nodes[version] = append(nodes[version], p.Spec.NodeName)
	}
	if now == nil { // no API server has a mirror pod yet
		now, err = u.clusterVersion()
		if err != nil {
			return nil, "", err
		}
	}
	if len(versions) > 1 {
		for i, version := range versions {
			versions[i] = fmt.Sprintf("%s on nodes %v", version, nodes[version])
		}
		u.warn("compute.go", "Different API server versions in the cluster were discovered: %s. Please upgrade your "+
			"control plane nodes to the same version of Kubernetes", strings.Join(versions, ", "))
	}
	return now, strings.TrimPrefix(now.Version(), "v"), nil
}

// printAvailableUpgrade prints each component's current and target version.
func (u *upgrade) printAvailableUpgrade(now *api.Release) error {
	nodes, err := u.listNodes()
	if err != nil {
		return err
	}
	dns, err := u.newAddonInstaller(u.targetRelease).DeployedDNSVersion() // an empty version is printed as an empty cell
	if err != nil {
		return fmt.Errorf("[upgrade/versions] FATAL: %w", err)
	}
	u.Printf("\nComponents that must be upgraded manually after you have upgraded the control plane with 'kubeadm " +
		"upgrade apply':\n")
	to := u.targetRelease.Version()
	w := tabwriter.NewWriter(u.Stdout, 10, 4, 3, ' ', 0)
	what := "stable version"
	if now.Minor == u.targetRelease.Minor {
		what = fmt.Sprintf("version in the v1.%d series", now.Minor)
	}
	if !u.version.Kubeadm.PlanListsNodes {
		u.printSummaryPlan(w, now, nodes, what, dns)
	} else {
		fmt.Fprintln(w, "COMPONENT\tNODE\tCURRENT\tTARGET")
		for _, n := range nodes {
			fmt.Fprintf(w, "kubelet\t%s\t%s\t%s\n", n.Name, n.Status.NodeInfo.KubeletVersion, to)
		}
		_ = w.Flush() // write errors on the shell's streams can be ignored
		u.Printf("\nUpgrade to the latest %s:\n\n", what)
		pods, _, err := api.ListObjects[*corev1.Pod](u.proc, u.client, metav1.NamespaceSystem, api.ListOptions{})
		if err != nil {
			return err
		}
		fmt.Fprintln(w, "COMPONENT\tNODE\tCURRENT\tTARGET")
		row := func(component, target string) {
			for _, p := range pods {
				if p.Labels["component"] == component {
					image := p.Spec.Containers[0].Image
					fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", component, p.Spec.NodeName, image[strings.LastIndex(image, ":")+1:], target)
				}
			}
		}
		for _, component := range controlPlaneComponents {
			row(component, to)
		}
		fmt.Fprintf(w, "kube-proxy\t\t%s\t%s\nCoreDNS\t\t%s\t%s\n", strings.TrimPrefix(now.Version(), "v"), to, dns,
			u.targetRelease.CoreDNS)
		row("etcd", phases.EtcdRelease(u.version, u.targetRelease).Etcd)
	}
	_ = w.Flush() // write errors on the shell's streams can be ignored
	u.Printf("\nYou can now apply the upgrade by executing the following command:\n\n\tkubeadm upgrade apply "+
		"%s\n\n%s\n\n", to, planSeparatorLine)
	if u.version.Kubeadm.PlanListsComponentConfigs {
		u.printComponentConfigs(w)
	}
	return nil
}

const planSeparatorLine = "_____________________________________________________________________"

// printComponentConfigs prints the table showing that the component configs need no manual upgrade.
func (u *upgrade) printComponentConfigs(w *tabwriter.Writer) {
	u.Printf("\nThe table below shows the current state of component configs as understood by this " +
		"version of kubeadm.\n" +
		"Configs that have a \"yes\" mark in the \"MANUAL UPGRADE REQUIRED\" column require manual config upgrade or\n" +
		"resetting to kubeadm defaults before a successful upgrade can be performed. The version to manually\n" +
		"upgrade to is denoted in the \"PREFERRED VERSION\" column.\n\n")
	fmt.Fprintln(w, "API GROUP\tCURRENT VERSION\tPREFERRED VERSION\tMANUAL UPGRADE REQUIRED")
	fmt.Fprintln(w, "kubeproxy.config.k8s.io\tv1alpha1\tv1alpha1\tno\nkubelet.config.k8s.io\tv1beta1\tv1beta1\tno")
	_ = w.Flush() // write errors on the shell's streams can be ignored
	u.Printf("%s\n\n", planSeparatorLine)
}

// printSummaryPlan prints the upgrade plan of older releases, which counts kubelets by version instead of listing
// nodes.
func (u *upgrade) printSummaryPlan(w *tabwriter.Writer, now *api.Release, nodes []*corev1.Node, what, dns string) {
	to := u.targetRelease.Version()
	header := "COMPONENT\tCURRENT\tTARGET"
	names := []string{"kubelet", apiServerComponentName, "kube-controller-manager", "kube-scheduler", "kube-proxy", "CoreDNS", "etcd"}
	if !u.version.Kubeadm.PlanSaysTarget {
		header = "COMPONENT\tCURRENT\tAVAILABLE"
	}
	if !u.version.Kubeadm.PlanUsesProgramNames {
		names = []string{"Kubelet", "API Server", "Controller Manager", "Scheduler", "Kube Proxy", "CoreDNS", "Etcd"}
	}
	count := map[string]int{}
	var versions []string
	for _, n := range nodes {
		version := n.Status.NodeInfo.KubeletVersion
		count[version]++
		if count[version] == 1 {
			versions = append(versions, version)
		}
	}
	slices.Sort(versions)
	fmt.Fprintln(w, header)
	for i, version := range versions {
		label := ""
		if i == 0 {
			label = names[0]
		}
		fmt.Fprintf(w, "%s\t%d x %s\t%s\n", label, count[version], version, to)
	}
	_ = w.Flush() // write errors on the shell's streams can be ignored
	u.Printf("\nUpgrade to the latest %s:\n\n", what)
	fmt.Fprintln(w, header)
	for _, name := range names[1:5] {
		fmt.Fprintf(w, "%s\t%s\t%s\n", name, now.Version(), to)
	}
	fmt.Fprintf(w, "%s\t%s\t%s\n%s\t%s\t%s\n", names[5], dns, u.targetRelease.CoreDNS, names[6], now.Etcd,
		phases.EtcdRelease(u.version, u.targetRelease).Etcd)
}
