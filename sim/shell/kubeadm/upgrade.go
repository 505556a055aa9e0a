package kubeadm

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/controlplane"
	"ksim/sim/node/containerd"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/advice"
	"ksim/sim/shell/kubeadm/addons"
)

// Models kubeadm upgrade apply and node (cmd/kubeadm/app/cmd/upgrade, cmd/phases/upgrade, phases/upgrade, v1.13 and
// v1.36; the wording changes with v1.32): checks, the version policy, upgrading etcd and then each static pod in turn,
// and rollback. Leaves out: patches; v1.29's removal of the API server's and etcd's client certificates from the group system:masters when
// it renews them; and asking etcd for its version, which releases up to v1.18 do instead of reading its manifest.

// upgrade is an upgrade of this machine's control plane or node to a target release.
type upgrade struct {
	*invocation
	targetRelease *api.Release
}

func (r *invocation) upgradeApply() error {
	u := &upgrade{invocation: r}
	w := u.applyWorkflow()
	if r.version.Kubeadm.UpgradePhases {
		if _, err := r.takePhaseOperands(w); err != nil {
			return err
		}
	} else if r.flags.Changed("skip-phases") {
		return errors.New("unknown flag: --skip-phases")
	}
	if err := r.configureUpgrade("apply"); err != nil {
		return err
	}
	if r.flags.Changed("feature-gates") {
		r.process.ReportUnmodeled("kubeadm upgrade --feature-gates has no effect", "the real kubeadm applies or refuses it")
	}
	if err := u.chooseTarget(); err != nil {
		return err
	}
	if err := r.runWorkflow(w); err != nil || r.chosenPhase != "" {
		return err
	}
	if r.boolFlag("dry-run") {
		u.dryRunPostUpgrade()
		return nil
	}
	target := u.targetRelease
	if !r.version.Kubeadm.UpgradePhases {
		r.Printf("\n[upgrade/successful] SUCCESS! Your cluster was upgraded to %q. Enjoy!\n\n[upgrade/kubelet] Now that "+
			"your "+
			"control plane is upgraded, please proceed with upgrading your kubelets if you haven't already done so.\n",
			target.Version())
		return nil
	}
	r.Printf("\n[upgrade] SUCCESS! A control plane node of your cluster was upgraded to %q.\n\n[upgrade] Now please "+
		"proceed "+
		"with upgrading the rest of the nodes by following the right order.\n", target.Version())
	return nil
}

// applyWorkflow returns the phases of kubeadm upgrade apply. Older releases take the same steps without naming them.
func (u *upgrade) applyWorkflow() *workflow {
	write := func(name string, run func() error) phase {
		return phase{name, func() error {
			if u.boolFlag("dry-run") {
				return nil
			}
			err := run()
			if err != nil && !u.version.Kubeadm.UpgradePhases {
				return fmt.Errorf("[upgrade/postupgrade] FATAL post-upgrade error: %w", err)
			}
			return err
		}}
	}
	list := []phase{{"preflight", u.preflight}, {"control-plane", u.applyControlPlane},
		write("upload-config/kubeadm", u.uploadKubeadmConfig), write("upload-config/kubelet", u.carryOverKubeletConfig),
		write("kubeconfig", u.logKubeconfigPhase), write("kubelet-config", u.writeKubeletConfig),
		write("bootstrap-token", u.bootstrapTokenPhase)}
	if u.version.Kubeadm.UpgradeCreatesSuperAdmin {
		list = append(list, write("super-admin", u.createSuperAdmin))
	}
	if !u.version.Kubeadm.UpgradePhases {
		list = append(list, write("addon", func() error { return u.upgradeAddons(addonNames[:]...) }))
	} else {
		for _, name := range addonNames {
			list = append(list, write("addon/"+name, func() error { return u.upgradeAddons(name) }))
		}
	}
	return &workflow{command: "upgrade apply", phases: append(list, phase{"post-upgrade", u.postUpgrade}),
		namesPhaseInErrors: u.version.Kubeadm.UpgradePhases}
}

// chooseTarget determines the target release and reads the cluster's configuration. When a single phase is run, the version argument is
// optional and defaults to the cluster's version.
func (u *upgrade) chooseTarget() (err error) {
	switch {
	case len(u.operands) == 1 && versionLabelPattern.MatchString(u.operands[0]):
		return sim.Refusalf("an upgrade to the label %s is not modelled by ksim; name a version, as %s", u.operands[0], u.version.Version())
	case len(u.operands) == 1:
		if u.targetRelease, err = parseFullVersion(u.operands[0]); err != nil {
			return err
		}
	case len(u.operands) > 1:
		return errors.New("too many arguments. Required arguments: [version]")
	case u.chosenPhase == "":
		return &statusError{exitCodeValidation, errors.New("missing one or more required arguments. Required arguments: [version]")}
	}
	if err := u.readClusterConfig(); err != nil || u.targetRelease != nil {
		return err
	}
	u.targetRelease, err = u.configuredRelease()
	return err
}

// applyControlPlane implements the control-plane phase of kubeadm upgrade apply.
func (u *upgrade) applyControlPlane() error {
	old := !u.version.Kubeadm.UpgradePhases
	if old {
		u.Printf("[upgrade/apply] Upgrading your Static Pod-hosted control plane to version %q...\n", u.targetRelease.Version())
	}
	upgradePods := u.upgradeStaticPods
	if u.boolFlag("dry-run") {
		upgradePods = u.dryRunStaticPods
	}
	if err := upgradePods(); err != nil && old {
		return fmt.Errorf("[upgrade/apply] FATAL: %w", err)
	} else if err != nil {
		return fmt.Errorf("couldn't complete the static pod upgrade: %w", err)
	}
	return u.migrateRoleLabels()
}

// unreleasedVersionPattern matches the pre-releases of Kubernetes, and the names of builds at dl.k8s.io.
var unreleasedVersionPattern = regexp.MustCompile(`^(v?1\.\d+\.\d+-(alpha|beta|rc)\..+|(ci|release)/.+)$`)

// parseFullVersion parses a version such as v1.36.0 or 1.36.0. It rejects releases that ksim does not know.
func parseFullVersion(text string) (*api.Release, error) {
	if _, err := api.ParseRelease(text); err != nil && unreleasedVersionPattern.MatchString(text) {
		return nil, sim.Refusalf("the version %s is not modelled by ksim: %w", text, err)
	}
	if strings.Count(text, ".") != 2 {
		return nil, fmt.Errorf("couldn't parse version %q: %q is not a full version, as v1.36.0", text, text)
	}
	return api.ParseRelease(text)
}

// readClusterConfig connects to the cluster and checks that this kubeadm supports its configuration.
func (u *upgrade) readClusterConfig() error {
	old := !u.version.Kubeadm.UpgradePhases
	tag := "upgrade"
	if old {
		tag = u.version.Kubeadm.UpgradeConfigLogTag
		u.Printf("[preflight] Running pre-flight checks.\n")
		u.Printf("[upgrade] Making sure the cluster is healthy:\n")
	}
	if err := u.connect(adminConf); err != nil {
		return err
	}
	if old {
		u.Printf("[upgrade/config] Making sure the configuration is correct:\n[upgrade/config] Reading configuration "+
			"from the "+
			"cluster...\n[upgrade/config] FYI: You can look at this config file with '%s'\n", viewConfigCommand)
	} else {
		u.Printf("[upgrade] Reading configuration from the \"kubeadm-config\" ConfigMap in namespace \"kube-system\"...\n" +
			"[upgrade] Use 'kubeadm init phase upload-config kubeadm --config your-config-file' to re-upload it.\n")
	}
	return u.checkClusterSupported(tag)
}

// preflight performs the steps before the first change: checking health and version policy, asking for confirmation and
// pulling images.
func (u *upgrade) preflight() error {
	old := !u.version.Kubeadm.UpgradePhases
	if !old {
		u.Printf("[upgrade/preflight] Running preflight checks\n[upgrade] Running cluster health checks\n")
	}
	if err := u.checkHealth(); err != nil {
		return err
	}
	if err := u.enforceVersionSkewPolicy(); err != nil {
		return err
	}
	question := "[upgrade] Are you sure you want to proceed?"
	if old {
		question = "[upgrade/confirm] Are you sure you want to proceed with the upgrade?"
	}
	if !u.boolFlag("yes") && !u.boolFlag("force") {
		if err := u.confirm(question); err != nil {
			return err
		}
	}
	return u.pullImages()
}

// checkClusterSupported rejects a cluster whose configured release this kubeadm cannot deploy, even with --force
// (NormalizeKubernetesVersion in app/util/config/common.go).
func (r *invocation) checkClusterSupported(tag string) error {
	now, err := r.configuredRelease()
	if api.IsNotFound(err) { // as in kubeadm's enforceRequirements
		r.Printf("[upgrade/config] In order to upgrade, a ConfigMap called \"kubeadm-config\" in the kube-system namespace " +
			"must exist.\n[upgrade/config] Without this information, 'kubeadm upgrade' won't know how to configure your " +
			"upgraded cluster.\n")
		err = errors.New("the ConfigMap \"kubeadm-config\" in the kube-system namespace used for getting configuration " +
			"information was not found")
	}
	if err == nil {
		err = r.checkCanDeploy(now)
	}
	if err == nil {
		err = r.checkNodeRegistration()
	}
	if err != nil {
		return fmt.Errorf("[%s] FATAL: %w", tag, err)
	}
	return nil
}

// checkConfiguredRelease reads the cluster's configuration, and rejects it if its release is too old for this kubeadm. A version
// that ksim cannot parse passes, because kubeadm also accepts labels and suffixes, as in stable-1 or v1.34.0-rc.1.
func (r *invocation) checkConfiguredRelease() error {
	cluster, err := r.clusterConfiguration()
	if err != nil {
		return err
	}
	if release, err := api.ParseRelease(cluster.KubernetesVersion); err == nil {
		return r.checkCanDeploy(release)
	}
	return nil
}

// checkCanDeploy rejects a release that is more than one minor release older than this kubeadm.
func (r *invocation) checkCanDeploy(release *api.Release) error {
	if release.Minor < r.version.Minor-1 {
		return fmt.Errorf("this version of kubeadm only supports deploying clusters with the control plane version >= "+
			"1.%d.0. Current version: %s", r.version.Minor-1, release.Version())
	}
	return nil
}

// checkNodeRegistration looks up the Node named by the client certificate in kubelet.conf (GetNodeRegistration in
// app/util/config/cluster.go, v1.30), and then its API server's pod. If the file has no usable certificate, it reports that as
// unmodeled and succeeds, because the fallback of the real kubeadm differs between releases.
func (r *invocation) checkNodeRegistration() error {
	config, err := controlplane.ReadKubeconfig(r.process, kubeletKubeconfigFile)
	if err != nil || config.User == "" {
		r.process.ReportUnmodeled("kubeadm upgrade continues even though "+kubeletKubeconfigFile+" has no usable client certificate",
			"the real one reads the name of the node from it, and most releases stop if they cannot")
		return nil
	}
	name := strings.TrimPrefix(config.User, "system:node:")
	if _, err := r.getObjectWithRetries(api.Nodes, "", name); err != nil {
		return fmt.Errorf("failed to get node registration: failed to get corresponding node: %w", err)
	}
	return r.checkAPIServerPod(name)
}

const viewConfigCommand = "kubectl -n kube-system get cm kubeadm-config -o yaml"

// imagePullDuration is how long it takes to pull the control plane images. An estimate for about 150 MB over a fast connection;
// not measured.
const imagePullDuration = 15 * time.Second

// pullImages waits as long as pulling the control plane images would take. It fails if the container runtime is down.
func (u *upgrade) pullImages() error {
	if u.boolFlag("dry-run") {
		u.Printf("[upgrade/preflight] Would pull the required images (like 'kubeadm config images pull')\n")
		return nil
	}
	if u.version.Kubeadm.PrepullsByComponent {
		u.Printf("[upgrade/prepull] Will prepull images for components %v\n", slices.Concat(controlPlaneComponents, []string{"etcd"}))
	} else {
		tag := "upgrade/preflight"
		if !u.version.Kubeadm.UpgradePhases {
			tag = "upgrade/prepull"
		}
		u.Printf("[%s] Pulling images required for setting up a Kubernetes cluster\n[%s] This might take a minute or two, "+
			"depending on the speed of your internet connection\n[%s] You can also perform this action beforehand using "+
			"'kubeadm config images pull'\n", tag, tag, tag)
	}
	if runtime := admin.ClusterOf(u.Env).Containerd(u.Env.Machine.Name); runtime != nil {
		if up, _ := runtime.Up(); !up {
			return u.reportChecks([]checkResult{{name: "ImagePull", err: fmt.Errorf("failed to pull image: %w", runtime.UnavailableError())}})
		}
	}
	u.proc.Sleep(imagePullDuration)
	if u.version.Kubeadm.PrepullsByComponent {
		u.Printf("[upgrade/prepull] Successfully prepulled the images for all the control plane components\n")
	}
	return nil
}

// runConfigImages implements kubeadm config images list and pull.
func (r *invocation) runConfigImages() error {
	release := r.version
	registry := r.stringFlag("image-repository")
	version := r.stringFlag("kubernetes-version")
	file, err := r.readConfig()
	if err != nil {
		return err
	}
	if file != nil && file.Cluster != nil {
		version, registry = file.Cluster.KubernetesVersion, file.Cluster.ImageRepository
	}
	if version = r.resolveVersionLabel(version); version != "" {
		if release, err = parseFullVersion(version); err != nil {
			return err
		}
	}
	if len(r.operands) != 1 || r.operands[0] != "list" && r.operands[0] != "pull" {
		return errors.New("missing subcommand; \"kubeadm config images\" is not meant to be run on its own")
	}
	registry = cmp.Or(registry, release.Kubeadm.ImageRegistry)
	for _, image := range []string{registry + "/kube-apiserver:" + release.Version(),
		registry + "/kube-controller-manager:" + release.Version(), registry + "/kube-scheduler:" + release.Version(),
		registry + "/kube-proxy:" + release.Version(), addons.DNSImage(registry, release),
		registry + "/pause:" + release.Pause, registry + "/etcd:" + phases.EtcdRelease(r.version, release).Etcd} {
		if file != nil && file.Cluster != nil && slices.ContainsFunc(addonNames[:], func(name string) bool {
			return isAddonDisabled(file.Cluster, name) && strings.Contains(image, "/"+name+":")
		}) {
			continue
		}
		if r.operands[0] == "list" {
			r.Printf("%s\n", image)
			continue
		}
		if err := r.pullImage(image); err != nil {
			return err
		}
		r.Printf("[config/images] Pulled %s\n", image)
	}
	return nil
}

// pullImage has the machine's container runtime pull one of the seven images of a control plane node.
func (r *invocation) pullImage(image string) error {
	runtime := admin.ClusterOf(r.Env).Containerd(r.Env.Machine.Name)
	err := errors.New("dial unix /var/run/containerd/containerd.sock: connect: no such file or directory") // none is installed
	if runtime != nil {
		_, err = runtime.PullImage(r.proc, image, containerd.ContainerBehavior{PullDuration: imagePullDuration / 7})
	}
	if err != nil {
		return fmt.Errorf("failed to pull image %q: %w", image, err)
	}
	return nil
}

var gitVersionPattern = regexp.MustCompile(`"gitVersion": *"([^"]+)"`)

// clusterVersion returns the version of the API server that responds to the request.
func (r *invocation) clusterVersion() (*api.Release, error) {
	var resp *api.Response
	var err error
	r.pollUntil(time.Minute, time.Second, func() bool {
		resp, err = r.client.Do(r.proc, &api.Request{Verb: api.Get, Path: "/version", Timeout: requestTimeout})
		return err == nil
	})
	if err != nil {
		return nil, err
	}
	found := gitVersionPattern.FindStringSubmatch(resp.Body)
	if found == nil {
		return nil, errors.New("the server does not tell its version")
	}
	return api.ParseRelease(found[1])
}

// enforceVersionSkewPolicy checks the version skew policy, like EnforceVersionPolicies (phases/upgrade/policy.go).
func (u *upgrade) enforceVersionSkewPolicy() error {
	what := "[upgrade/preflight] You have chosen to upgrade"
	if !u.version.Kubeadm.UpgradePhases {
		what = "[upgrade/version] You have chosen to change"
	}
	to := u.targetRelease.Version()
	u.Printf("%s the cluster version to %q\n", what, to)
	now, err := u.clusterVersion()
	if err != nil {
		return fmt.Errorf("the version argument is invalid due to these fatal errors:\n\n\t- Unable to fetch cluster "+
			"version: "+
			"%w\n\nPlease fix the misalignments highlighted above and try upgrading again", err)
	}
	u.Printf("[upgrade/versions] Cluster version: %s\n[upgrade/versions] kubeadm version: %s\n", now.Version(),
		u.version.Version())
	var mandatory, skippable []string
	if u.targetRelease.Minor < u.version.Minor-1 {
		mandatory = append(mandatory, fmt.Sprintf("Specified version to upgrade to %q is equal to or lower than the minimum "+
			"supported version %q. Please specify a higher version to upgrade to", to, now.Version()))
	}
	if u.targetRelease.Minor > now.Minor+1 {
		mandatory = append(mandatory, fmt.Sprintf("Specified version to upgrade to %q is too high; kubeadm can upgrade "+
			"only 1 "+
			"minor version at a time", to))
	}
	if u.targetRelease.Minor < now.Minor-1 {
		mandatory = append(mandatory, fmt.Sprintf("Specified version to downgrade to %q is too low; kubeadm can downgrade "+
			"only 1 minor version at a time", to))
	}
	switch {
	case u.targetRelease.Minor > u.version.Minor:
		mandatory = append(mandatory, fmt.Sprintf("Specified version to upgrade to %q is at least one minor release higher "+
			"than the kubeadm minor release (%d > %d). Such an upgrade is not supported", to, u.targetRelease.Minor, u.version.Minor))
	case u.targetRelease.Minor == u.version.Minor && u.targetRelease.Patch > u.version.Patch:
		skippable = append(skippable, fmt.Sprintf("Specified version to upgrade to %q is higher than the kubeadm version "+
			"%q. "+
			"Upgrade kubeadm first using the tool you used to install kubeadm", to, u.version.Version()))
	case u.targetRelease.Minor < u.version.Minor:
		skippable = append(skippable, fmt.Sprintf("Kubeadm version %s can only be used to upgrade to Kubernetes version 1.%d",
			u.version.Version(), u.version.Minor))
	}
	if old := u.tooOldKubelets(); len(old) > 0 {
		skippable = append(skippable, fmt.Sprintf("There are kubelets in this cluster that are too old that have these "+
			"versions %v", old))
	}
	if u.proc.Kernel().Broken("upgrade policy") {
		return nil
	}
	err = u.reportPolicyViolations(mandatory, skippable)
	if err != nil {
		u.advice = advice.ForRefusedKubeadmUpgrade(u.Env.Machine, now, u.version, u.targetRelease)
	}
	return err
}

// reportPolicyViolations returns an error for mandatory violations, and for skippable ones unless --force is set.
func (u *upgrade) reportPolicyViolations(mandatory, skippable []string) error {
	argument, prefix := "the version argument", ""
	if !u.version.Kubeadm.UpgradePhases {
		argument, prefix = "the --version argument", "[upgrade/version] FATAL: "
	}
	list := func(errs []string) string { return "\t- " + strings.Join(errs, "\n\t- ") + "\n" }
	switch {
	case len(mandatory) > 0:
		return fmt.Errorf("%s%s is invalid due to these fatal errors:\n\n%s\nPlease fix the misalignments highlighted above "+
			"and try upgrading again", prefix, argument, list(mandatory))
	case len(skippable) > 0 && !u.boolFlag("force"):
		return fmt.Errorf("%s%s is invalid due to these errors:\n\n%s\nCan be bypassed if you pass the --force flag", prefix,
			argument, list(skippable))
	case len(skippable) > 0:
		u.Printf("[upgrade/version] Found %d potential version compatibility errors but skipping since the --force flag is "+
			"set: \n\n%s", len(skippable), list(skippable))
	}
	return nil
}

// tooOldKubelets returns the kubelet versions in the cluster that kubeadm's skew policy does not allow with the target
// release.
func (u *upgrade) tooOldKubelets() []string {
	nodes, err := u.listNodes()
	if err != nil {
		return nil // kubeadm skips this check if it cannot list the Nodes
	}
	var old []string
	for _, n := range nodes {
		version := n.Status.NodeInfo.KubeletVersion
		r, err := api.ParseRelease(version)
		if err == nil && u.targetRelease.Minor > r.Minor+u.version.Kubeadm.MaxPreflightKubeletSkew && !slices.Contains(old, version) {
			old = append(old, version)
		}
	}
	slices.Sort(old)
	return old
}

// upgradedNode returns this machine with the cluster's configuration as it is after the upgrade.
func (u *upgrade) upgradedNode() (*phases.Node, error) {
	cluster, err := u.clusterConfiguration()
	if err != nil {
		return nil, err
	}
	cluster.KubernetesVersion = u.targetRelease.Version()
	return u.nodeWithAdvertisedAddress(cluster, u.targetRelease), nil
}

// uploadKubeadmConfig implements the upload-config/kubeadm phase of an upgrade.
func (u *upgrade) uploadKubeadmConfig() error {
	n, err := u.upgradedNode()
	if err != nil {
		return err
	}
	u.logStoringConfig()
	own, _ := n.ConfigMaps()
	return u.uploadConfigMap(own.Name, own.Data)
}

// carryOverKubeletConfig implements the upload-config/kubelet phase of an upgrade. It copies the cluster's kubelet settings to the new
// release's ConfigMap, whose name changes with each release up to v1.24.
func (u *upgrade) carryOverKubeletConfig() error {
	n, err := u.upgradedNode()
	if err != nil {
		return err
	}
	previous, err := u.configuredRelease()
	if err != nil {
		return err
	}
	if n.KubeletConfig, err = u.downloadKubeletConfig(previous); err != nil && !api.IsNotFound(err) {
		return err
	}
	return u.uploadKubeletConfig(n)
}

// logKubeconfigPhase implements the kubeconfig phase of an upgrade.
func (u *upgrade) logKubeconfigPhase() error {
	if u.version.Kubeadm.UpgradePhases {
		u.Printf("[upgrade/kubeconfig] The kubeconfig files for this node were successfully upgraded!\n")
	}
	return nil
}

// createSuperAdmin replaces admin.conf and super-admin.conf with new files, as kubeadm init would write them.
func (u *upgrade) createSuperAdmin() error {
	if u.hasExternalCA("ca") {
		u.process.ReportUnmodeled("kubeadm upgrade continues even though it cannot sign super-admin.conf without ca.key",
			"the real one fails up to v1.29.4, and later explains how to create the file")
		return nil
	}
	n, err := u.upgradedNode()
	if err != nil {
		return err
	}
	return n.ReplaceAdminKubeconfigs()
}

// bootstrapTokenPhase implements the bootstrap-token phase of an upgrade, which restores kubeadm's RBAC rules.
func (u *upgrade) bootstrapTokenPhase() (err error) {
	if u.version.Kubeadm.UpgradePhases {
		u.Printf("[upgrade/bootstrap-token] Configuring bootstrap token and cluster-info RBAC rules\n")
	}
	u.pollUntil(time.Minute, apiRetryInterval, func() bool {
		err = u.createOrUpdate(u.nodeForPhases(nil, u.targetRelease).RBACRequests())
		return err == nil
	})
	return err
}

// uploadConfigMap creates or replaces a ConfigMap in kube-system, retrying for up to a minute.
func (r *invocation) uploadConfigMap(name string, data map[string]string) error {
	var err error
	r.pollUntil(time.Minute, apiRetryInterval, func() bool {
		object := &corev1.ConfigMap{Name: name, Namespace: metav1.NamespaceSystem, Data: data}
		if _, getErr := r.getObject(api.ConfigMaps, metav1.NamespaceSystem, name); getErr == nil {
			_, err = api.UpdateObject(r.proc, r.client, object)
		} else {
			_, err = api.CreateObject(r.proc, r.client, object)
		}
		return err == nil
	})
	return err
}
