package kubeadm

import (
	"errors"
	"fmt"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/shell/admin"
)

const manualCleanupMessage = `
The reset process does not perform cleanup of CNI plugin configuration,
network filtering rules and kubeconfig files.

For information on how to perform this cleanup manually, please see:
    https://k8s.io/docs/reference/setup-tools/kubeadm/kubeadm-reset/

`

// reset implements kubeadm reset, which reverts init or join on this machine. It does not delete the Node object.
// Like the real one, it ignores extra arguments.
func (r *invocation) reset() error {
	var cluster *config.ClusterConfiguration
	w := &workflow{command: "reset", namesPhaseInErrors: r.version.Kubeadm.ResetPhases, phases: []phase{
		{"preflight", r.confirmReset},
		{"remove-etcd-member", func() error { r.resetEtcd(cluster); return nil }},
		{"cleanup-node", r.cleanUpNode},
	}}
	if r.version.Kubeadm.ResetUpdateStatusPhase {
		w.phases = append(w.phases, phase{"update-cluster-status", noopPhase})
	}
	single, err := r.takePhaseOperands(w)
	if err != nil {
		return err
	}
	if err := r.configureReset(); err != nil {
		return err
	}
	cluster = r.readConfigForReset()
	if err := r.runWorkflow(w); err != nil || single || r.boolFlag("dry-run") {
		return err
	}
	r.Printf(manualCleanupMessage)
	return nil
}

// confirmReset implements the preflight phase of kubeadm reset.
func (r *invocation) confirmReset() error {
	if !r.boolFlag("force") && !r.boolFlag("dry-run") {
		const warning = "[reset] WARNING: Changes made to this host by 'kubeadm init' or 'kubeadm join' will be reverted."
		if !r.version.Kubeadm.ResetWarningUsesKlog {
			r.Printf("%s\n", warning)
		} else {
			r.warn("preflight.go:56", warning)
		}
		if err := r.confirm("[reset] Are you sure you want to proceed?"); err != nil {
			return err
		}
	}
	r.Printf("[preflight] Running pre-flight checks\n")
	return nil
}

// cleanUpNode implements the cleanup-node phase.
func (r *invocation) cleanUpNode() error {
	disk := r.Env.Machine.Disk()
	dirs := []string{"/etc/kubernetes/manifests", "/var/lib/kubelet", "/etc/kubernetes/pki"}
	if r.boolFlag("cleanup-tmp-dir") {
		dirs = append(dirs, "/etc/kubernetes/tmp")
	}
	files := []string{adminConf, "/etc/kubernetes/super-admin.conf", kubeletKubeconfigFile, "/etc/kubernetes/bootstrap-kubelet.conf",
		"/etc/kubernetes/controller-manager.conf", "/etc/kubernetes/scheduler.conf"}
	if r.boolFlag("dry-run") {
		r.dryRunReset(dirs, files)
		return nil
	}
	r.Printf("[reset] Stopping the kubelet service\n")
	stopped := sim.NewFuture[struct{}]()
	if admin.ClusterOf(r.Env).Systemd(r.nodeName).Stop("kubelet", func() { stopped.Resolve(struct{}{}, nil) }) == nil {
		_, _ = stopped.Await(r.proc, sim.NoTimeout) // cannot fail: there is no deadline
	}
	r.Printf("[reset] Unmounting mounted directories in \"/var/lib/kubelet\"\n")
	if err := removeContainers(r.proc, admin.ClusterOf(r.Env).Containerd(r.nodeName)); err != nil {
		r.Failf(0, "[reset] Failed to remove containers: %v", err)
	}
	r.Printf("[reset] Deleting contents of directories: %v\n", dirs)
	r.Env.Machine.EraseExceptVolumes(func() {
		for _, dir := range dirs {
			disk.Remove(dir)
			disk.MakeDir(dir)
		}
	})
	r.Printf("[reset] Deleting files: %v\n", files)
	for _, file := range files {
		disk.Remove(file)
	}
	return nil
}

// readConfigForReset reads the cluster's configuration, or returns nil if the cluster is unreachable, is too old, or lacks this
// node's objects (newResetData in cmd/reset.go). The node's etcd member is then not removed.
func (r *invocation) readConfigForReset() *config.ClusterConfiguration {
	if r.connect(adminConf) != nil {
		return nil
	}
	r.logReadingConfig("reset")
	cluster, err := r.clusterConfiguration()
	if err == nil { // kubeadm also needs the Node, so the etcd member of a deleted Node is not removed
		if _, err = r.getObject(api.Nodes, "", r.nodeName); err != nil {
			err = fmt.Errorf("failed to get node registration: failed to get corresponding node: %w", err)
		}
	}
	if err == nil {
		err = r.checkAPIServerPod(r.nodeName)
	}
	if err == nil {
		err = r.checkConfiguredRelease()
	}
	if err != nil {
		r.warn("reset.go", "[reset] Unable to fetch the kubeadm-config ConfigMap from cluster: %v", err)
		return nil
	}
	return cluster
}

// resetEtcd implements the remove-etcd-member phase (cmd/phases/reset/removeetcdmember.go, v1.25 and v1.36). It removes the member
// if the cluster's configuration could be read, and deletes the member's data in any case. Leaves out: the futile attempt to remove
// a member in a cluster with external etcd.
func (r *invocation) resetEtcd(cluster *config.ClusterConfiguration) {
	disk := r.Env.Machine.Disk()
	stacked := cluster != nil && cluster.Etcd.External == nil
	dataDir := phases.EtcdDataDirOf(cluster)
	if !stacked {
		r.warn("removeetcdmember.go:106", "[reset] No kubeadm config, using etcd pod spec to get data directory")
		dataDir = r.etcdDataDirFromManifest()
	}
	if dataDir == "" {
		r.Printf("[reset] No etcd config found. Assuming external etcd\n" +
			"[reset] Please, manually reset etcd to prevent further issues\n")
		return
	}
	if r.boolFlag("dry-run") {
		if disk.Exists(manifestDir + "etcd.yaml") {
			r.Printf("[dryrun] Would remove the etcd member on this node from the etcd cluster\n[dryrun] Would delete contents "+
				"of the etcd data directory: %v\n", dataDir)
		}
		return
	}
	if stacked {
		if err := r.leaveEtcd(); err != nil {
			r.warn("removeetcdmember.go", "[reset] Failed to remove etcd member: %v, please manually remove this etcd member "+
				"using etcdctl", err)
		}
	}
	if disk.IsDir(dataDir) {
		if !stacked && len(disk.DirEntries(dataDir)) == 0 {
			return
		}
		disk.Remove(dataDir)
		disk.MakeDir(dataDir)
	}
	// The real kubeadm also prints this if the directory does not exist, as on a worker.
	r.Printf("[reset] Deleted contents of the etcd data directory: %v\n", dataDir)
}

// etcdDataDirFromManifest returns the host path of the etcd-data volume in etcd's manifest, or "" if kubeadm cannot tell.
func (r *invocation) etcdDataDirFromManifest() string {
	pod, err := phases.ReadPod(r.Env.Machine, etcdComponentName)
	if errors.Is(err, hardware.ErrNotExist) && r.version.Kubeadm.ResetAssumesEtcdDataDir {
		return phases.EtcdDataDir
	}
	if err != nil {
		return ""
	}
	for _, volume := range pod.Spec.Volumes {
		if volume.Name == "etcd-data" && volume.HostPath != nil {
			return volume.HostPath.Path
		}
	}
	return ""
}

// removeContainers stops and removes all pods on the machine, since the kubelet has been stopped.
func removeContainers(p *sim.Proc, runtime *containerd.Runtime) error {
	if runtime == nil {
		return hardware.ErrNotExist
	}
	for _, s := range runtime.Sandboxes() {
		if err := runtime.StopPodSandbox(p, s.ID); err != nil {
			return err
		}
		if err := runtime.RemovePodSandbox(p, s.ID); err != nil {
			return err
		}
	}
	return nil
}
