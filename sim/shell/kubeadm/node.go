package kubeadm

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

const (
	kubeletKubeconfigFile = phases.KubeletConf
	kubeletConfigFile     = phases.KubeletConfigPath
)

// upgradeNode implements kubeadm upgrade node, for workers and additional control plane nodes. Up to v1.14 there were
// two commands instead: experimental-control-plane, and config --kubelet-version for the kubelet's configuration.
func (r *invocation) upgradeNode() error {
	if len(r.operands) > 0 && r.operands[0] == "config" {
		return r.upgradeNodeConfig()
	}
	if len(r.operands) > 0 && r.operands[0] == "experimental-control-plane" && r.version.Kubeadm.UpgradeControlPlaneCommand {
		return r.upgradeControlPlane()
	}
	u := &upgrade{invocation: r}
	control := r.hasAPIServerManifest()
	w := u.nodeWorkflow(control)
	if _, err := r.takePhaseOperands(w); err != nil {
		return err
	}
	switch {
	case len(r.operands) > 0:
		return fmt.Errorf("unknown command %q for \"kubeadm upgrade node\"", r.operands[0])
	case !r.version.Kubeadm.UpgradeNodeCommand:
		r.advice = program.Advice{
			Reason:  "before v1.15 a worker is upgraded with a subcommand",
			Command: "kubeadm upgrade node config --kubelet-version " + r.version.Version(),
		}
		if control {
			r.advice = program.Advice{
				Reason:  "before v1.15 a further control plane node is upgraded with a subcommand",
				Command: "kubeadm upgrade node experimental-control-plane",
			}
		}
		return errors.New("invalid subcommand; \"kubeadm upgrade node\" wants config or experimental-control-plane")
	}
	if err := r.configureUpgrade("node"); err != nil {
		return err
	}
	path := kubeletKubeconfigFile
	if control {
		path = adminConf
	}
	if err := r.connect(path); err != nil {
		return err
	}
	tag := "upgrade/config"
	if r.version.Kubeadm.UpgradePhases {
		tag = "upgrade"
	}
	r.Printf("[%s] Reading configuration from the \"kubeadm-config\" ConfigMap in namespace \"kube-system\"...\n", tag)
	r.Printf("[%s] Use 'kubeadm init phase upload-config kubeadm --config your-config-file' to re-upload it.\n", tag)
	var err error
	u.targetRelease, err = r.configuredRelease()
	if err == nil && (control || r.version.Kubeadm.FetchesNodeWithoutAPIServer) {
		err = r.checkNodeRegistration()
	}
	if err == nil {
		err = r.checkCanDeploy(u.targetRelease)
	}
	if err != nil {
		return fmt.Errorf("unable to fetch the kubeadm-config ConfigMap: %w", err)
	}
	return r.runWorkflow(w)
}

// nodeWorkflow returns the phases of kubeadm upgrade node on a control plane node or a worker.
func (u *upgrade) nodeWorkflow(control bool) *workflow {
	old := !u.version.Kubeadm.UpgradePhases
	preflightTag, controlPlaneTag := "upgrade/preflight", "upgrade/control-plane"
	if old {
		preflightTag, controlPlaneTag = "preflight", "upgrade"
	}
	list := []phase{{"preflight", func() error {
		if u.version.Kubeadm.UpgradeNodePreflight {
			u.Printf("[%s] Running pre-flight checks\n", preflightTag)
		}
		if control {
			return u.pullImages()
		}
		if u.version.Kubeadm.UpgradeNodePreflight {
			u.Printf("[%s] Skipping prepull. Not a control plane node.\n", preflightTag)
		}
		return nil
	}}, {"control-plane", func() error {
		if control {
			return u.upgradeControlPlaneInstance()
		}
		u.Printf("[%s] Skipping phase. Not a control plane node.\n", controlPlaneTag)
		return nil
	}}, {"kubelet-config", func() error {
		err := u.writeKubeletConfig()
		if err == nil && old && !u.boolFlag("dry-run") {
			u.Printf("[upgrade] The configuration for this node was successfully updated!\n[upgrade] Now you should go ahead " +
				"and upgrade the kubelet package using your package manager.\n")
		}
		return err
	}}}
	if !old {
		for _, name := range addonNames {
			list = append(list, phase{"addon/" + name, func() error {
				if !control {
					u.Printf("[upgrade/addon] Skipping the addon/%s phase. Not a control plane node.\n", name)
				}
				if !control || u.boolFlag("dry-run") {
					return nil
				}
				return u.upgradeAddons(name)
			}})
		}
		list = append(list, phase{"post-upgrade", u.postUpgrade})
	}
	return &workflow{command: "upgrade node", phases: list, namesPhaseInErrors: u.version.Kubeadm.UpgradeNodeCommand}
}

// upgradeControlPlane upgrades the static pods of an additional control plane node (cmd/upgrade/node.go, up to v1.15).
func (r *invocation) upgradeControlPlane() error {
	if err := r.connect(adminConf); err != nil {
		return err
	}
	r.Printf("[upgrade] Reading configuration from the cluster...\n[upgrade] FYI: You can look at this config file with "+
		"'%s'\n", viewConfigCommand)
	target, err := r.configuredRelease()
	if err == nil {
		err = r.checkNodeRegistration()
	}
	if err != nil {
		return fmt.Errorf("unable to fetch the kubeadm-config ConfigMap: %w", err)
	}
	return (&upgrade{r, target}).upgradeControlPlaneInstance()
}

// upgradeControlPlaneInstance upgrades the static pods of one control plane instance, printing this release's messages.
func (u *upgrade) upgradeControlPlaneInstance() error {
	if u.boolFlag("dry-run") {
		return u.dryRunStaticPods()
	}
	if !u.version.Kubeadm.UpgradePhases {
		u.Printf("[upgrade] Upgrading your Static Pod-hosted control plane instance to version %q...\n", u.targetRelease.Version())
	}
	if err := u.upgradeStaticPods(); err != nil {
		return fmt.Errorf("couldn't complete the static pod upgrade: %w", err)
	} else if u.version.Kubeadm.UpgradePhases {
		return nil
	}
	if u.version.Kubeadm.AddonsAfterControlPlane {
		if err := u.upgradeAddons(addonNames[:]...); err != nil {
			return fmt.Errorf("failed to perform addons upgrade: %w", err)
		}
	}
	u.Printf("[upgrade] The control plane instance for this node was successfully updated!\n")
	return nil
}

// configuredRelease returns the Kubernetes release in the cluster's configuration, which is the one it was last
// upgraded to.
func (r *invocation) configuredRelease() (*api.Release, error) {
	cluster, err := r.clusterConfiguration()
	if err != nil {
		return nil, err
	}
	return api.ParseRelease(cluster.KubernetesVersion)
}

// upgradeNodeAdvice returns the advice for using the upgrade node syntax of v1.11 to v1.17 with a later release.
func upgradeNodeAdvice() program.Advice {
	return program.Advice{
		Reason:  "config and --kubelet-version are gone, because kubeadm now reads the version from the cluster",
		Command: "kubeadm upgrade node",
	}
}

// upgradeNodeConfig implements kubeadm upgrade node config, which writes the configuration for a given kubelet version
// (cmd/upgrade/node.go, v1.13).
func (r *invocation) upgradeNodeConfig() error {
	if !r.version.Kubeadm.UpgradeNodeConfigCommand {
		if r.flags.Changed("kubelet-version") {
			r.Failf(0, "Flag --kubelet-version has been deprecated, This flag is deprecated and will be removed in a "+
				"future version.")
		}
		r.advice = upgradeNodeAdvice()
		return errors.New(`unknown command "config" for "kubeadm upgrade node"`)
	}
	if r.stringFlag("kubelet-version") == "" {
		return errors.New("the --kubelet-version argument is required")
	}
	target, err := parseFullVersion(r.stringFlag("kubelet-version"))
	if err != nil {
		return err
	}
	if err := r.connect(kubeletKubeconfigFile); err != nil {
		return err
	}
	name := config.KubeletConfigMap(target)
	r.Printf("[kubelet] Downloading configuration for the kubelet from the %q ConfigMap in the kube-system "+
		"namespace\n", name)
	text, err := r.downloadKubeletConfig(target)
	if err != nil {
		// Forbidden also indicates a missing ConfigMap, because the Role for reading it is created along with it.
		if api.IsNotFound(err) || apierrors.IsForbidden(err) {
			r.advice.Reason = fmt.Sprintf("the upgrade of the control plane creates this ConfigMap; first run "+
				"kubeadm upgrade apply %s on a control plane node", target.Version())
		}
		return err
	}
	if err := r.writeFile(kubeletConfigFile, text); err != nil {
		return err
	}
	r.recordKubeletConfigured()
	r.Printf("[kubelet-start] Writing kubelet configuration to file %q\n[upgrade] The configuration for this node was "+
		"successfully updated!\n[upgrade] Now you should go ahead and upgrade the kubelet package using your package "+
		"manager.\n", kubeletConfigFile)
	return nil
}

// recordKubeletConfigured records in the machine's upgrade history that this kubeadm has written the kubelet's configuration.
func (r *invocation) recordKubeletConfigured() {
	admin.ClusterOf(r.Env).RecordKubeletConfigured(r.Env.Machine.Name, r.version)
}

func (r *invocation) writeFile(path, text string) error {
	if err := r.Env.Machine.Disk().Write(path, hardware.FileBytes(text)); err != nil {
		return fmt.Errorf("failed to write %q: %w", path, err)
	}
	return nil
}

// writeKubeletConfig implements the kubelet-config phase. It rewrites the configuration file, which the kubelet reads
// on its next restart.
func (u *upgrade) writeKubeletConfig() error {
	text, err := u.downloadKubeletConfig(u.targetRelease)
	if err != nil {
		return fmt.Errorf("failed to get component configs: %w", err)
	}
	if u.boolFlag("dry-run") {
		u.Printf("[dryrun] Would write file %q with content:\n\t%s\n", kubeletConfigFile,
			strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n\t"))
		return nil
	}
	if u.version.Kubeadm.BacksUpKubeletConfig {
		stamp := u.Env.Machine.Clock().Now().UTC().Format("2006-01-02-15-04-05")
		u.Printf("[upgrade] Backing up kubelet config file to "+
			"/etc/kubernetes/tmp/kubeadm-kubelet-config-%s/config.yaml\n", stamp)
		if old, err := u.Env.Machine.Disk().ReadFile(kubeletConfigFile); err == nil {
			if err := u.writeFile("/etc/kubernetes/tmp/kubeadm-kubelet-config-"+stamp+"/config.yaml", string(old)); err != nil {
				return err
			}
		}
	}
	if u.version.Kubeadm.MovesCRIEndpoint {
		// kubeadm moves --container-runtime-endpoint to instance-config.yaml (WriteKubeletConfigFiles in phases/upgrade/postupgrade.go,
		// v1.34). ksim has no such file, so it removes the flag only if its value is the kubelet's default.
		if err := u.removeKubeletFlags(func(name, value string) bool {
			return name == "--container-runtime-endpoint" && config.IsContainerdSocket(value)
		}); err != nil {
			return err
		}
	}
	if err := u.writeFile(kubeletConfigFile, text); err != nil {
		return err
	}
	u.recordKubeletConfigured()
	u.Printf("[kubelet-start] Writing kubelet configuration to file %q\n", kubeletConfigFile)
	if u.version.Kubeadm.UpgradePhases {
		u.Printf("[upgrade/kubelet-config] The kubelet configuration for this node was successfully upgraded!\n")
	}
	return nil
}

// postUpgrade implements the post-upgrade phase. In v1.35 it removes --pod-infra-container-image, which the kubelet no longer accepts; no
// release updates that flag's value (cmd/phases/upgrade/postupgrade.go, v1.35 and v1.36). Leaves out: the backup of kubeadm-flags.env.
func (u *upgrade) postUpgrade() error {
	if !u.version.Kubeadm.RemovesPauseImageFlag || u.boolFlag("dry-run") {
		return nil
	}
	return u.removeKubeletFlags(func(name, _ string) bool { return name == "--pod-infra-container-image" })
}

// removeKubeletFlags rewrites kubeadm-flags.env if it has unwanted flags of the form --NAME=VALUE.
func (u *upgrade) removeKubeletFlags(isUnwanted func(name, value string) bool) error {
	const prefix = "KUBELET_KUBEADM_ARGS="
	text, err := u.Env.Machine.Disk().ReadFile(phases.KubeletFlagsPath)
	quoted, found := strings.CutPrefix(strings.TrimSpace(string(text)), prefix)
	if err != nil || !found {
		u.process.ReportUnmodeled("kubeadm upgrade continues even though it cannot read "+phases.KubeletFlagsPath, "the real one may stop")
		return nil
	}
	all := strings.Fields(strings.Trim(quoted, `"`))
	kept := slices.DeleteFunc(slices.Clone(all), func(arg string) bool {
		name, value, hasValue := strings.Cut(arg, "=")
		return hasValue && isUnwanted(name, value)
	})
	if len(kept) == len(all) {
		return nil
	}
	u.Printf("[kubelet-start] Writing kubelet environment file with flags to file %q\n", phases.KubeletFlagsPath)
	return u.writeFile(phases.KubeletFlagsPath, prefix+`"`+strings.Join(kept, " ")+"\"\n")
}

// Models how kubeadm upgrade apply of v1.20 to v1.25 changes control plane Nodes (cmd/upgrade/apply.go,
// phases/upgrade/postupgrade.go): the "master" label and taint are replaced by "control-plane" in four steps, one per
// release.

const noScheduleSuffix = ":NoSchedule"

// migrateRoleLabels performs this release's step, if any, of the migration from "master" to "control-plane". It fails
// if a Node cannot be updated within a minute.
func (u *upgrade) migrateRoleLabels() error {
	master, plane := api.LabelMaster, api.LabelControlPlane
	selected := master
	var change func(*corev1.Node)
	switch u.version.Kubeadm.RoleMigration {
	case api.NoRoleMigration:
		return nil
	case api.MigrationAddsLabel:
		u.Printf("[upgrade/postupgrade] Applying label %s='' to Nodes with label %s='' (deprecated)\n", plane, master)
		change = func(n *corev1.Node) { n.Labels[plane] = "" }
		if u.version.Kubeadm.AddsLoadBalancerLabel {
			u.Printf("[upgrade/postupgrade] Applying label %s='' to control plane Nodes\n", corev1.LabelNodeExcludeBalancers)
			change = func(n *corev1.Node) { n.Labels[plane], n.Labels[corev1.LabelNodeExcludeBalancers] = "", "" }
		}
	case api.MigrationAddsTaint:
		u.Printf("[upgrade/postupgrade] Removing the deprecated label %s='' from all control plane Nodes. After this step "+
			"only the label %s='' will be present on control plane Nodes.\n", master, plane)
		if err := u.patchNodes(master, func(n *corev1.Node) { delete(n.Labels, master) }); err != nil {
			return err
		}
		u.Printf("[upgrade/postupgrade] Adding the new taint %s to all control plane Nodes. After this step both taints "+
			"%[1]s and %s should be present on control plane Nodes.\n", plane+noScheduleSuffix, master+noScheduleSuffix)
		selected, change = plane, func(n *corev1.Node) {
			taint := corev1.Taint{Key: plane, Effect: corev1.TaintEffectNoSchedule}
			if !slices.Contains(n.Spec.Taints, taint) {
				n.Spec.Taints = append(n.Spec.Taints, taint)
			}
		}
	default:
		u.Printf("[upgrade/postupgrade] Removing the old taint %s from all control plane Nodes. After this step only the %s "+
			"taint will be present on control plane Nodes.\n", master+noScheduleSuffix, plane+noScheduleSuffix)
		selected, change = plane, func(n *corev1.Node) {
			n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, func(t corev1.Taint) bool {
				return t.Key == master && t.Value == "" && t.Effect == corev1.TaintEffectNoSchedule
			})
		}
	}
	return u.patchNodes(selected, change)
}

// patchNodes applies change to every Node that has the given label.
func (u *upgrade) patchNodes(label string, change func(*corev1.Node)) error {
	nodes, err := u.listNodes()
	if err != nil {
		return fmt.Errorf("could not list nodes labeled with %q: %w", label, err)
	}
	if u.boolFlag("dry-run") {
		return nil
	}
	for _, node := range nodes {
		if value, ok := node.Labels[label]; !ok || value != "" {
			continue
		}
		u.pollUntil(time.Minute, apiRetryInterval, func() bool {
			var now *corev1.Node
			if now, err = api.GetObject[*corev1.Node](u.proc, u.client, "", node.Name); err != nil {
				return false
			}
			now = now.DeepCopy()
			change(now)
			_, err = api.UpdateObject(u.proc, u.client, now)
			return err == nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
