package kubeadm

import (
	"strings"

	"ksim/sim/cluster/kubeadm/phases"
)

// Models --dry-run of join, reset and upgrades (cmd/phases/join, reset and upgrade, util/dryrun, v1.36): the checks
// really run, and the other steps are only printed. Leaves out: the full text of the requests that would be sent.

// printDryRunFiles prints the manifests that would be written (dryrunutil.PrintDryRunFiles).
func (r *invocation) printDryRunFiles(pods []*phases.StaticPod) {
	for _, pod := range pods {
		r.Printf("[dryrun] Would write file %q with content:\n", pod.Path())
		for line := range strings.Lines(string(pod.Manifest().Generate())) {
			r.Printf("\t%s", line)
		}
	}
}

// dryRunReset prints what kubeadm reset would do.
func (r *invocation) dryRunReset(dirs, files []string) {
	r.Printf("[dryrun] Would stop the kubelet service\n[dryrun] Would unmount mounted directories in "+
		"\"/var/lib/kubelet\"\n[dryrun] Would remove Kubernetes-managed containers\n[dryrun] Would delete contents of "+
		"directories: %v\n[dryrun] Would delete files: %v\n", dirs, files)
}

// dryRunJoin prints what kubeadm join would do after discovering the cluster.
func (r *invocation) dryRunJoin(control bool) error {
	if control {
		cluster, err := r.clusterConfiguration()
		if err != nil {
			return err
		}
		r.printDryRunFiles(r.nodeForPhases(cluster, r.version).StaticPods())
	}
	r.Printf("[kubelet-start] Would stop the kubelet\n[kubelet-start] Writing kubelet configuration to file %q\n"+
		"[kubelet-start] Would start the kubelet\n[kubelet-wait] Would wait for the kubelet to be bootstrapped\n",
		kubeletConfigFile)
	if control {
		r.Printf("[control-plane-join] Would ensure that %q directory is present\n[control-plane-join] Would mark node %s "+
			"as a control-plane\n", phases.EtcdDataDir, r.nodeName)
	}
	return nil
}

// dryRunStaticPods prints what an upgrade of this machine's control plane would do.
func (u *upgrade) dryRunStaticPods() error {
	cluster, err := u.clusterConfiguration()
	if err != nil {
		return err
	}
	u.Printf("[dryrun] Would upgrade your static Pod-hosted control plane to version %q\n", u.targetRelease.Version())
	u.printDryRunFiles(u.nodeWithAdvertisedAddress(cluster, u.targetRelease).StaticPods())
	return nil
}

// dryRunPostUpgrade prints the cluster-wide steps that would follow the control plane upgrade.
func (u *upgrade) dryRunPostUpgrade() {
	u.Printf("[dryrun] Would upload the kubeadm ClusterConfiguration to a ConfigMap\n[dryrun] Would upload the kubelet " +
		"configuration to a ConfigMap\n[dryrun] Would write the CRISocket annotation for the control-plane node\n[dryrun] " +
		"Would configure bootstrap token and cluster-info RBAC rules\n[upgrade/successful] Finished dryrunning " +
		"successfully!\n")
}
