package kubeadm

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilversion "k8s.io/apimachinery/pkg/util/version"
	"sigs.k8s.io/yaml"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/hardware"
	"ksim/sim/shell/kubeadm/etcd"
)

const (
	manifestDir            = phases.ManifestDir + "/"
	apiServerComponentName = "kube-apiserver"
	configHashAnnotation   = "kubernetes.io/config.hash"
	// upgradeManifestTimeout is kubeadm's UpgradeManifestTimeout (constants.go).
	upgradeManifestTimeout = 5 * time.Minute
)

// controlPlaneComponents lists the components in upgrade order (constants.ControlPlaneComponents). etcd is upgraded
// before them.
var controlPlaneComponents = []string{apiServerComponentName, "kube-controller-manager", "kube-scheduler"}

// upgradeStaticPods upgrades this machine's static pods one at a time (StaticPodControlPlane). If one fails, the old
// manifests are restored.
func (u *upgrade) upgradeStaticPods() error {
	switch to := u.targetRelease.Version(); {
	case !u.version.Kubeadm.UpgradePhases: // the caller has announced the upgrade
	case u.command == "upgrade node":
		u.Printf("[upgrade/control-plane] Upgrading your Static Pod-hosted control plane instance to version %q...\n", to)
	default:
		u.Printf("[upgrade/control-plane] Upgrading your static Pod-hosted control plane to version %q (timeout: 5m0s)...\n", to)
	}
	cluster, err := u.clusterConfiguration()
	if err != nil {
		return err
	}
	s := u.newManifestUpgrader()
	s.etcdDataDir = phases.EtcdDataDirOf(cluster)
	if s.oldManifestHashes, err = s.waitForMirrorPodHashes(controlPlaneComponents...); err != nil {
		return err
	}
	pods := u.nodeWithAdvertisedAddress(cluster, u.targetRelease).StaticPods()
	s.hasStackedEtcd = len(pods) > 0 && pods[0].Component == etcdComponentName
	var members *etcd.Client
	if s.hasStackedEtcd {
		if members, err = u.etcdClient(); err != nil {
			return fmt.Errorf("failed to create etcd client: %w", err)
		}
	}
	write := func() error {
		u.Printf("[upgrade/staticpods] Writing new Static Pod manifests to %q\n", s.newManifestDir)
		for _, pod := range pods {
			if u.Env.Machine.Disk().WriteWithMode(s.newManifestDir+"/"+pod.Component+".yaml", pod.Manifest(), hardware.PrivateFileMode) != nil {
				return errors.New("error creating init static pod manifest files: no space left on device")
			}
		}
		return nil
	}
	if err := write(); err != nil {
		return err
	}
	for _, pod := range pods {
		if pod.Component == apiServerComponentName {
			unchanged, _ := s.isManifestUnchanged(pod) // upgradeComponent reports the error
			s.apiServerManifestChanges = u.version.Kubeadm.UpgradeRestartsEtcd && !unchanged
		}
	}
	for _, pod := range pods {
		switch {
		case pod.Component != etcdComponentName:
			err = s.upgradeComponent(pod)
		case s.boolFlag("etcd-upgrade"):
			err = s.upgradeEtcd(pod, members)
		}
		if err != nil {
			return err
		}
	}
	if err := s.renewAdminCertificates(); err != nil {
		return s.rollback("", err)
	}
	u.Env.Machine.Disk().Remove(s.newManifestDir) // the backup directories are kept
	if u.version.Kubeadm.UpgradePhases {
		u.Printf("[upgrade/control-plane] The control plane instance for this node was successfully upgraded!\n")
	}
	return nil
}

// manifestUpgrader replaces the static pod manifests during an upgrade and can roll them back.
type manifestUpgrader struct {
	*upgrade
	// directories for the new manifests, the old manifests and the etcd data backup
	newManifestDir, backupDir, etcdBackupDir string
	etcdDataDir                              string
	oldManifestHashes                        map[string]string // the hash of each component's manifest before the upgrade
	// the components whose old manifest has been moved to the backup directory
	backedUpComponents       []string
	apiServerManifestChanges bool // the upgrade changes the API server's manifest
	// etcd runs on this machine; otherwise kubeadm cannot renew apiserver-etcd-client, because it has no CA for an external etcd
	hasStackedEtcd bool
}

// newManifestUpgrader creates the working directories of an upgrade (NewKubeStaticPodPathManagerUsingTempDirs).
func (u *upgrade) newManifestUpgrader() *manifestUpgrader {
	const dir = "/etc/kubernetes/tmp/kubeadm-"
	stamp := u.Env.Machine.Clock().Now().UTC().Format("2006-01-02-15-04-05")
	s := &manifestUpgrader{upgrade: u, newManifestDir: dir + "upgraded-manifests" + strings.ReplaceAll(stamp, "-", "")[4:],
		backupDir: dir + "backup-manifests-" + stamp, etcdBackupDir: dir + "backup-etcd-" + stamp}
	for _, folder := range []string{s.newManifestDir, s.backupDir, s.etcdBackupDir} {
		u.Env.Machine.Disk().MakeDir(folder)
	}
	return s
}

// isManifestUnchanged reports whether the manifest on disk already equals the pod's new one (ManifestFilesAreEqual). It fails if
// the manifest on disk cannot be read.
func (u *manifestUpgrader) isManifestUnchanged(pod *phases.StaticPod) (bool, error) {
	wantedText := pod.Manifest().Generate()
	if !u.version.Kubeadm.UpgradeParsesManifests {
		current, err := u.Env.Machine.Disk().ReadFile(pod.Path())
		if err != nil {
			return false, fmt.Errorf("open %s: %w", pod.Path(), err)
		}
		return bytes.Equal(current, wantedText), nil
	}
	current, err := phases.ReadPod(u.Env.Machine, pod.Component)
	if err != nil {
		return false, err
	}
	wanted := &corev1.Pod{}
	if err := yaml.Unmarshal(wantedText, wanted); err != nil {
		return false, err
	}
	return reflect.DeepEqual(current, wanted), nil
}

// upgradeComponent upgrades one static pod, like kubeadm's function of the same name.
func (u *manifestUpgrader) upgradeComponent(pod *phases.StaticPod) error {
	name := pod.Component
	path := pod.Path()
	disk := u.Env.Machine.Disk()
	u.Printf("[upgrade/staticpods] Preparing for %q upgrade\n", name)
	equal, err := u.isManifestUnchanged(pod)
	if err != nil {
		return err // upstream does not roll back here either
	}
	if equal && !(name == etcdComponentName && u.apiServerManifestChanges) {
		u.Printf("[upgrade/staticpods] Current and new manifests of %s are equal, skipping upgrade\n", name)
		return nil
	}
	if err := u.renewCertificates(name); err != nil {
		return u.rollback(name, err)
	}
	old := u.backupDir + "/" + name + ".yaml"
	switch movingMessage := "[upgrade/staticpods] Moving new manifest to %q and backing up old manifest to %q\n"; {
	case equal:
		u.Printf("[upgrade/staticpods] Restarting the %s static pod and backing up its manifest to %q\n", name, old)
	case !u.version.Kubeadm.SaysMovingManifest:
		u.Printf("[upgrade/staticpods] Moved new manifest to %q and backed up old manifest to %q\n", path, old)
	default:
		u.Printf(movingMessage, path, old)
	}
	u.proc.Scope().Emit(sim.Event{Level: sim.LevelSignificant, Reason: "Upgrading", Machine: u.Env.Machine.Name, Component: "kubeadm",
		Object: "pod/kube-system/" + name + "-" + u.Env.Machine.Name, Message: "kubeadm replaces " + name,
		Name: name})
	if err := disk.Rename(path, old); err != nil {
		return u.rollback(name, err)
	}
	u.backedUpComponents = append(u.backedUpComponents, name)
	if equal { // give the kubelet time to notice that the manifest was removed
		u.proc.Sleep(time.Second)
	}
	if err := disk.Rename(u.newManifestDir+"/"+name+".yaml", path); err != nil {
		return u.rollback(name, err)
	}
	wait := "This can take up to 5m0s"
	if !u.version.Kubeadm.SaysMovingManifest {
		wait = "This might take a minute or longer depending on the component/version gap (timeout 5m0s)"
	}
	u.Printf("[upgrade/staticpods] Waiting for the kubelet to restart the component\n[upgrade/staticpods] %s\n", wait)
	if !equal {
		if err := u.waitForHashChange(name); err != nil {
			return u.rollback(name, err)
		}
	}
	if err := u.waitForPodsRunning(name); err != nil {
		return u.rollback(name, err)
	}
	u.Printf("[upgrade/staticpods] Component %q upgraded successfully!\n", name)
	return nil
}

// upgradeEtcd upgrades this machine's etcd member, provided that all members are healthy, and waits for it to become
// available (performEtcdStaticPodUpgrade).
func (u *manifestUpgrader) upgradeEtcd(pod *phases.StaticPod, members *etcd.Client) error {
	if err := members.CheckHealth(); err != nil {
		return fmt.Errorf("etcd cluster is not healthy: %w", err)
	}
	if err := u.backUpEtcdData(); err != nil {
		return err
	}
	desired, err := utilversion.ParseSemantic(tagToVersion(pod.ImageTag()))
	if err != nil {
		return fmt.Errorf("failed to parse tag %q as a semantic version: %w", pod.ImageTag(), err)
	}
	installed, err := u.installedEtcdVersion()
	if err != nil {
		return fmt.Errorf("failed to retrieve the current etcd version: %w", err)
	}
	switch order, err := desired.Compare(installed); {
	case err != nil:
		return fmt.Errorf("failed comparing the current etcd version %q to the desired one %q: %w", installed, desired, err)
	case order < 0:
		u.Printf("[upgrade/etcd] Non fatal issue encountered during upgrade: the desired etcd version %q is older than the "+
			"currently installed %q. Skipping etcd upgrade\n", desired, installed)
		return nil
	case order == 0 && !u.version.Kubeadm.UpgradeComparesEtcdManifest:
		return nil
	}
	hashes, err := u.waitForMirrorPodHashes(etcdComponentName)
	if err != nil {
		return err
	}
	u.oldManifestHashes[etcdComponentName] = hashes[etcdComponentName]
	if err := u.upgradeComponent(pod); err != nil {
		u.Printf("[upgrade/etcd] Failed to upgrade etcd: %v\n", err)
		if lost := u.waitForPreviousEtcd(members); lost != nil {
			u.restoreEtcdData()
			if lost := u.waitForPreviousEtcd(members); lost != nil {
				return u.etcdRollbackError(lost)
			}
		}
		u.Printf("[upgrade/etcd] Etcd was rolled back and is now available\n")
		return fmt.Errorf("fatal error when trying to upgrade the etcd cluster, rolled the state back to pre-upgrade "+
			"state: %w", err)
	}
	renewed, err := u.etcdClient()
	if err != nil {
		return fmt.Errorf("fatal error creating etcd client: %w", err)
	}
	u.Printf("[upgrade/etcd] Waiting for etcd to become available\n")
	if err := renewed.WaitAvailable(etcdHealthRetries, etcdHealthRetryInterval); err != nil {
		u.Printf("[upgrade/etcd] Failed to healthcheck etcd: %v\n", err)
		u.restoreEtcdData()
		u.Printf("[upgrade/etcd] Rolling back etcd manifest\n")
		_ = u.rollback(etcdComponentName, err) // ignore the result, which only wraps err
		if lost := u.waitForPreviousEtcd(members); lost != nil {
			return u.etcdRollbackError(lost)
		}
		u.Printf("[upgrade/etcd] Etcd was rolled back and is now available\n")
		return fmt.Errorf("fatal error upgrading local etcd cluster, rolled the state back to pre-upgrade state: %w", err)
	}
	return nil
}

const (
	etcdComponentName = "etcd"
	// The number of etcd health checks after an upgrade and the delay between them (retries and retryInterval upstream).
	etcdHealthRetries       = 10
	etcdHealthRetryInterval = 15 * time.Second
)

// backUpEtcdData copies the data directory that the cluster's configuration names, even if etcd's manifest names another.
func (u *manifestUpgrader) backUpEtcdData() error {
	disk := u.Env.Machine.Disk()
	if !disk.Exists(u.etcdDataDir) {
		if !u.version.Kubeadm.EtcdBackupErrorQuotesOutput {
			return errors.New("failed to back up etcd data: exit status 1")
		}
		return fmt.Errorf("failed to back up etcd data, output: %q: exit status 1",
			"cp: cannot stat '"+u.etcdDataDir+"': No such file or directory\n")
	}
	// kubeadm runs cp -r into an existing directory, hence the subdirectory
	if err := disk.CopyDir(disk, u.etcdDataDir, u.etcdBackupDir+"/etcd"); err != nil {
		return fmt.Errorf("failed to back up etcd data: %w", err)
	}
	return nil
}

// installedEtcdVersion returns the version in the image tag of etcd's manifest, or "" if the image has no tag.
func (u *manifestUpgrader) installedEtcdVersion() (string, error) {
	pod, err := phases.ReadPod(u.Env.Machine, etcdComponentName)
	if err != nil || len(pod.Spec.Containers) == 0 {
		return "", err
	}
	image, _, _ := strings.Cut(pod.Spec.Containers[0].Image, "@")
	_, tag, _ := strings.Cut(path.Base(image), ":")
	return tagToVersion(tag), nil
}

// tagToVersion converts an image tag to a semantic version. A tag cannot contain a plus sign, so it has an underscore instead.
func tagToVersion(tag string) string { return strings.Replace(tag, "_", "+", 1) }

// waitForPreviousEtcd waits until etcd is healthy again with its old manifest.
func (u *manifestUpgrader) waitForPreviousEtcd(members *etcd.Client) error {
	u.Printf("[upgrade/etcd] Waiting for previous etcd to become available\n")
	err := members.WaitAvailable(etcdHealthRetries, etcdHealthRetryInterval)
	if err != nil {
		u.Printf("[upgrade/etcd] Failed to healthcheck previous etcd: %v\n", err)
	}
	return err
}

// restoreEtcdData copies the etcd data backup back, like rollbackEtcdData. Because `cp -r` is given an existing directory,
// the copy ends up in a subdirectory and has no effect on etcd.
func (u *manifestUpgrader) restoreEtcdData() {
	u.Printf("[upgrade/etcd] Rolling back etcd data\n")
	_, name := path.Split(u.etcdBackupDir)
	if disk := u.Env.Machine.Disk(); disk.CopyDir(disk, u.etcdBackupDir, u.etcdDataDir+"/"+name) == nil {
		u.Printf("[upgrade/etcd] Etcd data rollback successful\n")
	}
}

func (u *manifestUpgrader) etcdRollbackError(err error) error {
	return fmt.Errorf("fatal error rolling back local etcd cluster manifest, the backup of etcd database is stored "+
		"here:(%s): %w", u.etcdBackupDir, err)
}

// renewCertificates renews the certificates of a component as part of its upgrade.
func (u *manifestUpgrader) renewCertificates(component string) error {
	if !u.version.Kubeadm.UpgradeRenewsCerts || !u.boolFlag("certificate-renewal") {
		return nil
	}
	all := u.renewableCerts(true)
	for _, name := range componentCertificates[component] {
		if name == "apiserver-etcd-client" && !u.hasStackedEtcd {
			continue
		}
		c := all[slices.IndexFunc(all, func(c renewableCert) bool { return c.name == name })]
		u.Printf("[upgrade/staticpods] Renewing %s certificate\n", name)
		if err := u.renewUnlessExternal(&c); err != nil {
			return fmt.Errorf("failed to renew certificates for component %q: %w", component, err)
		}
	}
	return nil
}

// renewAdminCertificates renews the certificates in admin.conf and super-admin.conf, as at the end of
// StaticPodControlPlane. Copies of these files keep their old certificates.
func (u *manifestUpgrader) renewAdminCertificates() error {
	if !u.version.Kubeadm.UpgradeRenewsCerts || !u.boolFlag("certificate-renewal") {
		return nil
	}
	for _, c := range u.renewableCerts(true) {
		// only the node on which kubeadm init ran has a super-admin.conf
		if c.name == "admin.conf" || c.name == "super-admin.conf" && u.Env.Machine.Disk().Exists(phases.KubernetesDir+c.name) {
			if err := u.renewUnlessExternal(&c); err != nil {
				return fmt.Errorf("failed to upgrade the %s certificates: %w", c.name, err)
			}
		}
	}
	return nil
}

// renewUnlessExternal renews a certificate, or prints a message and skips it if its CA is external.
func (u *manifestUpgrader) renewUnlessExternal(c *renewableCert) error {
	renewed, err := c.renewUsingLocalCA(u.invocation)
	if err == nil && !renewed {
		u.Printf("[upgrade/staticpods] External CA detected, %s certificate can't be renewed\n", c.name)
	}
	return err
}

// mirrorPodHash returns the manifest hash recorded on a component's mirror pod.
func (u *manifestUpgrader) mirrorPodHash(component string) (string, error) {
	pod, err := u.getObject(api.Pods, metav1.NamespaceSystem, component+"-"+u.nodeName)
	if err != nil {
		return "", fmt.Errorf("failed to obtain static Pod hash for component %s on Node %s: %w", component, u.nodeName, err)
	}
	return pod.GetAnnotations()[configHashAnnotation], nil
}

// waitForMirrorPodHashes waits up to five minutes for each component's mirror pod and returns their hashes
// (WaitForStaticPodControlPlaneHashes).
func (u *manifestUpgrader) waitForMirrorPodHashes(components ...string) (map[string]string, error) {
	found := map[string]string{}
	for _, name := range components {
		var err error
		if !u.pollUntil(upgradeManifestTimeout, apiRetryInterval, func() bool {
			found[name], err = u.mirrorPodHash(name)
			return err == nil
		}) {
			return nil, err
		}
	}
	return found, nil
}

// waitForHashChange waits until the kubelet has replaced a component's mirror pod (WaitForStaticPodHashChange).
func (u *manifestUpgrader) waitForHashChange(component string) error {
	var err error
	if u.pollUntil(upgradeManifestTimeout, apiRetryInterval, func() bool {
		var now string
		now, err = u.mirrorPodHash(component)
		return err == nil && now != u.oldManifestHashes[component]
	}) || err != nil {
		return err
	}
	return fmt.Errorf("static Pod hash for component %s on Node %s did not change after %v: %w", component, u.nodeName,
		upgradeManifestTimeout, u.timeoutError())
}

// errWaitTimeout is returned when a wait times out without a more specific error, like wait.ErrWaitTimeout.
var errWaitTimeout = errors.New("timed out waiting for the condition")

// timeoutError returns the error of a wait for a static pod that has timed out.
func (u *manifestUpgrader) timeoutError() error {
	if u.version.Kubeadm.TimeoutSaysContextDeadline {
		return errors.New("context deadline exceeded")
	}
	return errWaitTimeout
}

// waitForPodsRunning waits until all pods of a component are running (WaitForPodsWithLabel).
func (u *manifestUpgrader) waitForPodsRunning(component string) error {
	lastCount := -1
	if u.pollUntil(upgradeManifestTimeout, apiRetryInterval, func() bool {
		pods, _, err := api.ListObjects[*corev1.Pod](u.proc, u.client, metav1.NamespaceSystem, api.ListOptions{})
		if err != nil {
			return false
		}
		pods = slices.DeleteFunc(pods, func(p *corev1.Pod) bool { return p.Labels["component"] != component })
		if len(pods) != lastCount {
			lastCount = len(pods)
			u.Printf("[apiclient] Found %d Pods for label selector component=%s\n", lastCount, component)
		}
		return len(pods) > 0 && !slices.ContainsFunc(pods, func(p *corev1.Pod) bool {
			return p.Status.Phase != corev1.PodRunning
		})
	}) {
		return nil
	}
	return u.timeoutError()
}

// rollback restores the old manifests after a component has failed. etcd's manifest is restored only if etcd itself
// failed (rollbackOldManifests).
func (u *manifestUpgrader) rollback(failed string, err error) error {
	message := "kubeadm fails to upgrade " + failed
	if slices.Contains(u.backedUpComponents, failed) {
		message += ", and restores the old manifests"
	}
	u.proc.Scope().Emit(sim.Event{Level: sim.LevelSignificant, Reason: "UpgradeRolledBack", Machine: u.Env.Machine.Name,
		Component: "kubeadm", Object: "machine/" + u.Env.Machine.Name, Message: message})
	for _, name := range u.backedUpComponents {
		if name != etcdComponentName || failed == etcdComponentName {
			// cannot fail: the manifest was moved to the backup earlier
			_ = u.Env.Machine.Disk().Rename(u.backupDir+"/"+name+".yaml", manifestDir+name+".yaml")
		}
	}
	return fmt.Errorf("couldn't upgrade control plane. kubeadm has tried to recover everything into the earlier state. "+
		"Errors faced: %w", err)
}
