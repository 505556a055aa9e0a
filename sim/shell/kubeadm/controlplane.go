package kubeadm

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/hardware"
	"ksim/sim/raft"
	"ksim/sim/shell/kubeadm/etcd"
)

// Models what join and reset do to control plane nodes (cmd/kubeadm/app/cmd/phases/join, reset,
// phases/copycerts, v1.36): certificates from the cluster, the etcd member, manifests, the node's labels.

const notReadyToJoinMessage = `
One or more conditions for hosting a new control plane instance is not satisfied.

%w

Please ensure that:
* The cluster has a stable controlPlaneEndpoint address.
* The certificates that must be shared among control plane instances are provided.

`

// checkCanJoinControlPlane checks that the cluster has a controlPlaneEndpoint, and that the machine has the shared certificates or can
// download them (checkIfReadyForAdditionalControlPlane).
func (j *joinRun) checkCanJoinControlPlane() error {
	if j.node.ClusterConfig.ControlPlaneEndpoint == "" {
		return errors.New("unable to add a new control plane instance to a cluster that doesn't have a stable controlPlaneEndpoint address")
	}
	if j.stringFlag("certificate-key") != "" {
		return nil
	}
	return j.node.CheckSharedCertificates()
}

// downloadCertsPhase implements the control-plane-prepare/download-certs phase.
func (j *joinRun) downloadCertsPhase() error {
	if key := j.stringFlag("certificate-key"); key != "" {
		return j.downloadCerts(j.node.ClusterConfig, key)
	}
	return nil
}

// certsPhase implements the control-plane-prepare/certs phase.
func (j *joinRun) certsPhase() error {
	j.Printf("[certs] Using certificateDir folder \"/etc/kubernetes/pki\"\n")
	return j.node.WriteCertificates()
}

// kubeconfigPhase implements the control-plane-prepare/kubeconfig phase.
func (j *joinRun) kubeconfigPhase() error {
	j.Printf("[kubeconfig] Generating kubeconfig files\n[kubeconfig] Using kubeconfig folder \"/etc/kubernetes\"\n")
	return j.node.WriteKubeconfigs("")
}

// manifestsPhase implements the control-plane-prepare/control-plane phase, which writes all manifests except etcd's.
func (j *joinRun) manifestsPhase() error {
	j.Printf("[control-plane] Using manifest folder \"/etc/kubernetes/manifests\"\n")
	for _, pod := range j.node.ControlPlanePods() {
		j.Printf("[control-plane] Creating static Pod manifest for %q\n", pod.Component)
		if err := j.Env.Machine.Disk().WriteWithMode(pod.Path(), pod.Manifest(), hardware.PrivateFileMode); err != nil {
			return err
		}
	}
	return nil
}

// checkEtcdPhase implements the check-etcd phase.
func (j *joinRun) checkEtcdPhase() error {
	if j.node.ClusterConfig.Etcd.External != nil {
		j.Printf("[check-etcd] Skipping etcd check in external mode\n")
		return nil
	}
	j.Printf("[check-etcd] Checking that the etcd cluster is healthy\n")
	return j.checkEtcd()
}

// checkEtcd requires a response from every member that etcd lists, even one whose machine is permanently gone
// (CheckLocalEtcdClusterStatus in phases/etcd/local.go, v1.36).
func (r *invocation) checkEtcd() error {
	members, err := r.etcdClient()
	if err != nil {
		return err
	}
	if err := members.CheckHealth(); err != nil {
		return fmt.Errorf("etcd cluster is not healthy: %w", err)
	}
	return nil
}

// etcdClient returns a client for all members of a stacked etcd, discovering them through their static pods
// (NewFromCluster).
func (r *invocation) etcdClient() (*etcd.Client, error) {
	var found []string
	var err error
	if !r.pollUntil(etcdDiscoveryTimeout, apiRetryInterval, func() bool {
		var pods []*corev1.Pod
		pods, _, err = api.ListObjects[*corev1.Pod](r.proc, r.client, metav1.NamespaceSystem, api.ListOptions{})
		for _, p := range pods {
			if p.Labels["component"] == etcdComponentName {
				found = append(found, cmp.Or(p.Annotations[phases.EtcdClientURLsAnnotation],
					phases.ClientURL(cmp.Or(p.Status.HostIP, p.Spec.NodeName))))
			}
		}
		return len(found) > 0
	}) {
		return nil, fmt.Errorf("could not retrieve the list of etcd endpoints: %w", cmp.Or(err, errWaitTimeout))
	}
	client, err := etcd.New(r.process, r.proc, r.version, found)
	if err != nil {
		return nil, err
	}
	return client, client.SyncEndpoints()
}

// etcdDiscoveryTimeout is how long kubeadm waits to find etcd's pods (EtcdAPICall in constants.go, v1.36).
const etcdDiscoveryTimeout = 2 * time.Minute

const controlPlaneJoinedMessage = `
This node has joined the cluster and a new control plane instance was created:

* Certificate signing request was sent to apiserver and approval was received.
* The Kubelet was informed of the new secure connection details.
* Control plane label and taint were applied to the new node.
* The Kubernetes control plane instances scaled up.
* A new etcd member was added to the local/stacked etcd cluster.

To start administering your cluster from this node, you need to run the following as a regular user:

	mkdir -p $HOME/.kube
	sudo cp -i /etc/kubernetes/admin.conf $HOME/.kube/config
	sudo chown $(id -u):$(id -g) $HOME/.kube/config

Run 'kubectl get nodes' to see this node join the cluster.

`

// joinEtcd implements the etcd-join phase, which adds this machine's member to etcd. In releases that use learner mode,
// the member is promoted once it has caught up (CreateStackedEtcdStaticPodManifestFile).
func (j *joinRun) joinEtcd() error {
	if j.node.ClusterConfig.Etcd.External != nil {
		return nil
	}
	if err := j.addEtcdMember(j.node); err != nil {
		return fmt.Errorf("error creating local etcd static pod manifest file: %w", err)
	}
	return nil
}

func (r *invocation) addEtcdMember(n *phases.Node) error {
	learner, specified := n.ClusterConfig.FeatureGates["EtcdLearnerMode"]
	if !specified {
		learner = r.version.Kubeadm.EtcdLearnerJoin
	}
	client, err := r.etcdClient()
	if err != nil {
		return err
	}
	peer := phases.PeerURL(n.AdvertiseAddress())
	members, err := client.AddMember(r.nodeName, peer, learner)
	if err != nil {
		return err
	}
	r.Printf("[etcd] Announced new etcd member joining to the existing etcd cluster\n" +
		"[etcd] Creating static Pod manifest for \"etcd\"\n")
	var all []string
	for _, m := range members {
		all = append(all, m.Name+"="+m.PeerURLs[0])
	}
	pod := n.JoiningEtcdPod(all)
	if err := r.Env.Machine.Disk().WriteWithMode(pod.Path(), pod.Manifest(), hardware.PrivateFileMode); err != nil {
		return err
	}
	if learner {
		if err := client.PromoteLearner(peer); err != nil {
			return err
		}
	}
	r.Printf("[etcd] Waiting for the new etcd member to join the cluster. This can take up to 40s\n")
	client.Endpoints = append(client.Endpoints, phases.ClientURL(n.AdvertiseAddress()))
	return client.WaitAvailable(8, 5*time.Second)
}

// markControlPlanePhase implements the control-plane-join/mark-control-plane phase.
func (j *joinRun) markControlPlanePhase() error {
	if err := j.connect(adminConf); err != nil {
		return err
	}
	return j.markNodeAsControlPlane()
}

// markNodeAsControlPlane applies this release's control plane labels and taints to the machine's Node.
func (r *invocation) markNodeAsControlPlane() error {
	r.logControlPlaneMarking()
	if err := r.patchNode(r.nodeName, types.StrategicMergePatchType, json.RawMessage(r.localNode().MarkControlPlanePatch())); err != nil {
		return err
	}
	if r.wantsNoTaints {
		return nil
	}
	var err error
	r.pollUntil(time.Minute, apiRetryInterval, func() bool {
		err = r.addControlPlaneTaints()
		return err == nil
	})
	return err
}

// addControlPlaneTaints adds this release's control plane taints to the machine's Node. It fails if the Node changes meanwhile.
func (r *invocation) addControlPlaneTaints() error {
	object, err := r.getObject(api.Nodes, "", r.nodeName)
	if err != nil {
		return err
	}
	node := object.(*corev1.Node).DeepCopy()
	var missing []corev1.Taint
	for _, key := range r.version.Kubeadm.ControlPlaneTaints {
		taint := corev1.Taint{Key: key, Effect: corev1.TaintEffectNoSchedule}
		if !slices.ContainsFunc(node.Spec.Taints, func(other corev1.Taint) bool { return other.MatchTaint(&taint) }) {
			missing = append(missing, taint)
		}
	}
	if missing == nil {
		return nil
	}
	node.Spec.Taints = append(missing, node.Spec.Taints...)
	_, err = r.client.Do(r.proc, &api.Request{Verb: api.Update, Resource: api.Nodes, Name: node.Name, Object: node, Timeout: requestTimeout})
	return err
}

// patchNode patches a Node, retrying for up to a minute (apiclient.PatchNode).
func (r *invocation) patchNode(name string, kind types.PatchType, change any) error {
	patch, err := json.Marshal(change)
	if err != nil {
		return err
	}
	r.pollUntil(time.Minute, apiRetryInterval, func() bool {
		_, err = r.client.Do(r.proc, &api.Request{Verb: api.Patch, Resource: api.Nodes, Name: name, Patch: patch,
			PatchType: kind, Timeout: requestTimeout})
		return err == nil
	})
	return err
}

// markControlPlanePhase implements the mark-control-plane phase.
func (i *initRun) markControlPlanePhase() error {
	if i.dryRun {
		i.logControlPlaneMarking()
		return nil
	}
	return i.markNodeAsControlPlane()
}

// logControlPlaneMarking prints the labels and taints that the node is about to get.
func (r *invocation) logControlPlaneMarking() {
	tag := "mark-control-plane"
	role := "control-plane"
	labels := r.localNode().Labels()
	if !r.version.Kubeadm.InitPhases {
		tag, role = "markmaster", "master"
	}
	var labelText string
	switch r.version.Kubeadm.RoleLabelsMessage {
	case api.OneRoleLabel:
		labelText = fmt.Sprintf(" \"%s=''\"", labels[0])
	case api.TwoRoleLabels:
		labelText = "s \"node-role.kubernetes.io/master=''\" and \"node-role.kubernetes.io/control-plane='' (deprecated)\""
	default:
		labelText = fmt.Sprintf("s: %v", labels)
	}
	var taints []string
	for _, key := range r.version.Kubeadm.ControlPlaneTaints {
		taints = append(taints, key+":NoSchedule")
	}
	r.Printf("[%s] Marking the node %s as %s by adding the label%s\n", tag, r.nodeName, role, labelText)
	if !r.wantsNoTaints {
		r.Printf("[%s] Marking the node %s as %s by adding the taints %v\n", tag, r.nodeName, role, taints)
	}
}

// leaveEtcd removes this machine's member from etcd, unless it is the last one. Up to v1.18, kubeadm tries for 50s to
// remove the last member as well, which etcd refuses.
func (r *invocation) leaveEtcd() error {
	client, err := r.etcdClient()
	if err != nil {
		return err
	}
	members, err := client.Members()
	if err != nil || len(members) == 1 && r.version.Kubeadm.ResetKeepsLastEtcdMember {
		return err
	}
	own := phases.PeerURL(r.nodeWithAdvertisedAddress(nil, r.version).AdvertiseAddress())
	for _, m := range members {
		if raft.SameURLs(r.Env.Machine, m.PeerURLs, []string{own}) {
			return client.RemoveMember(m.ID)
		}
	}
	return nil
}

// hasAPIServerManifest reports whether the API server's manifest exists, which is how kubeadm recognizes a control plane node.
func (r *invocation) hasAPIServerManifest() bool {
	return r.Env.Machine.Disk().Exists(manifestDir + apiServerComponentName + ".yaml")
}

// checkAPIServerPod waits for the mirror pod of a node's API server, from which kubeadm reads the node's address whenever it
// fetches the configuration of an installed node (getAPIEndpoint in util/config/cluster.go, v1.22 to v1.36).
func (r *invocation) checkAPIServerPod(nodeName string) error {
	behavior := &r.version.Kubeadm
	if behavior.MirrorPodTimeout == 0 || behavior.FetchesNodeWithoutAPIServer && !r.hasAPIServerManifest() {
		return nil
	}
	selection := api.ListOptions{
		LabelSelector: labels.SelectorFromSet(labels.Set{"component": apiServerComponentName, "tier": "control-plane"}),
		FieldSelector: fields.OneTermEqualSelector("spec.nodeName", nodeName),
	}
	if r.pollUntil(behavior.MirrorPodTimeout, apiRetryInterval, func() bool {
		pods, _, err := api.ListObjects[*corev1.Pod](r.proc, r.client, metav1.NamespaceSystem, selection)
		return err == nil && len(pods) == 1
	}) {
		return nil
	}
	return fmt.Errorf("failed to getAPIEndpoint: could not retrieve API endpoints for node %q using pod annotations: %s", nodeName,
		behavior.MirrorPodTimeoutError)
}

// endpointAnnotationPattern matches the API server's advertise address and port in its manifest.
var endpointAnnotationPattern = regexp.MustCompile(regexp.QuoteMeta(phases.APIServerEndpointAnnotation) + `: *["']?([0-9.]+):(\d+)`)

// nodeWithAdvertisedAddress returns this machine as a phases.Node with the address that its API server advertises. kubeadm reads that
// from an annotation of the mirror pod (getAPIEndpoint in util/config/cluster.go, v1.34); ksim reads it from the manifest.
func (r *invocation) nodeWithAdvertisedAddress(cluster *config.ClusterConfiguration, release *api.Release) *phases.Node {
	n := r.nodeForPhases(cluster, release)
	// ignore the error: a worker has no API server manifest.
	text, _ := r.Env.Machine.Disk().ReadFile(manifestDir + apiServerComponentName + ".yaml")
	if found := endpointAnnotationPattern.FindSubmatch(text); found != nil {
		port, _ := strconv.ParseUint(string(found[2]), 10, 16) // ignore the error: an out-of-range port becomes 65535
		n.Address, n.BindPort = string(found[1]), int32(port)
	}
	return n
}
