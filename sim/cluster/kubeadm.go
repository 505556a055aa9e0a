package cluster

import (
	"maps"
	"slices"
	"time"

	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/provisioner"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/pki"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// Models how a cluster is created with kubeadm (kubernetes.io, "Creating Highly Available Clusters with kubeadm"): init
// on the first control plane node, then one join after another, with manually copied certificates, using the same
// phases as the interactive kubeadm commands. Leaves out: the waits between phases. Files and etcd data are written
// before the machines power on and objects are created once the API responds, so any etcd member may become the first
// leader.

// mustSucceed asserts that an installation step did not fail. None can, because the disks of new machines are empty.
func mustSucceed(err error) { sim.Assert(err == nil, "the installation: %v", err) }

// kubeadmConfig returns the ClusterConfiguration that kubeadm init would have been given.
func (c *Cluster) kubeadmConfig() *config.ClusterConfiguration {
	clusterConfig := &config.ClusterConfiguration{KubernetesVersion: c.release.Version(), ControlPlaneEndpoint: c.spec.ControlPlaneEndpoint(),
		Networking: config.Networking{PodSubnet: "10.244.0.0/16"}}
	if !c.hasKubeadmEtcd() {
		endpoints := localEtcdEndpoint()
		if !c.spec.HasStackedEtcd() {
			endpoints = nil
			for _, h := range c.etcdHosts() {
				endpoints = append(endpoints, phases.ClientURL(h.Name))
			}
		}
		clusterConfig.Etcd.External = map[string]any{"endpoints": endpoints, "caFile": etcdPkiDir + "ca.crt",
			"certFile": pki.Dir + "apiserver-etcd-client.crt", "keyFile": pki.Dir + "apiserver-etcd-client.key"}
	}
	clusterConfig.APIServer.CertSANs = c.extraAPIServerNames()
	clusterConfig.SetDefaults(c.release)
	args := map[string]*config.Args{"kube-apiserver": &clusterConfig.APIServer.ExtraArgs,
		"kube-controller-manager": &clusterConfig.ControllerManager.ExtraArgs, "kube-scheduler": &clusterConfig.Scheduler.ExtraArgs}
	if clusterConfig.Etcd.Local != nil {
		args["etcd"] = &clusterConfig.Etcd.Local.ExtraArgs
	}
	for component, to := range args { // any order: each component's flags are set independently
		to.Flags = slices.Clone(c.spec.Flags[component])
	}
	return clusterConfig
}

// extraAPIServerNames returns the names and addresses by which clients reach the API servers, other than those that kubeadm
// puts into their certificates by itself.
func (c *Cluster) extraAPIServerNames() (names []string) {
	if c.spec.LoadBalancerKind() == spec.BalancerPerNode || c.spec.InstallMethod != spec.InstallKubeadm {
		names = append(names, "localhost", "127.0.0.1")
	}
	if c.spec.HasVirtualIP() || c.spec.LoadBalancerKind().IsCloud() {
		names = append(names, virtualIP)
	}
	for _, h := range c.hosts {
		if h.HasRole(spec.RoleLoadBalancer) && c.spec.HasVirtualIP() {
			names = append(names, h.Name)
		}
	}
	return names
}

// hasKubeadmEtcd reports whether etcd is stacked on the control plane and managed by kubeadm. Otherwise every member is a
// systemd service, as kubespray installs it, and kubeadm regards etcd as external.
func (c *Cluster) hasKubeadmEtcd() bool {
	return c.spec.InstallMethod == spec.InstallKubeadm && c.spec.HasStackedEtcd()
}

// etcdHosts returns the machines that run an etcd member.
func (c *Cluster) etcdHosts() []*host {
	return slices.DeleteFunc(slices.Clone(c.controlPlaneOrEtcdHosts), func(h *host) bool { return !h.HasRole(spec.RoleEtcd) })
}

// etcdPeerURL returns the peer URL of a machine's etcd member. kubeadm uses addresses; the units of an etcd that was
// installed by hand use host names.
func (c *Cluster) etcdPeerURL(h *host) string {
	if c.hasKubeadmEtcd() {
		return phases.PeerURL(h.machine.IP())
	}
	return phases.PeerURL(h.Name)
}

// initialClusterPeers returns the NAME=URL entries of --initial-cluster for the given machines.
func (c *Cluster) initialClusterPeers(hosts []*host) (list []string) {
	for _, h := range hosts {
		list = append(list, h.Name+"="+c.etcdPeerURL(h))
	}
	return list
}

// kubeadmNode returns the context for running kubeadm's phases on a machine.
func (c *Cluster) kubeadmNode(h *host) *phases.Node {
	n := &phases.Node{Machine: h.machine, KubeadmRelease: c.release, Release: c.release, APIServerURL: c.serverURL(h),
		IsInit: h == c.hosts[0] && c.spec.InstallMethod == spec.InstallKubeadm}
	if h.HasRole(spec.RoleControlPlane) {
		n.ClusterConfig = c.clusterConfiguration
	}
	return n
}

// controlPlaneNode is like kubeadmNode, for generating the commands of a machine's control plane. Its API server uses the
// etcd member on the same machine if there is one, and otherwise all members.
func (c *Cluster) controlPlaneNode(h *host) *phases.Node {
	n := c.kubeadmNode(h)
	if h.HasRole(spec.RoleEtcd) && !c.hasKubeadmEtcd() {
		own := *c.clusterConfiguration
		own.Etcd.External = maps.Clone(own.Etcd.External)
		own.Etcd.External["endpoints"] = localEtcdEndpoint()
		n.ClusterConfig = &own
	}
	return n
}

// localEtcdEndpoint returns the etcd endpoints of an API server that uses only the member on its own machine.
func localEtcdEndpoint() []any { return []any{phases.ClientURL("127.0.0.1")} }

// writeCredentials writes the certificates and kubeconfig files of a control plane node, backdated by the cluster's
// age.
func (c *Cluster) writeCredentials(h *host) {
	n, first := c.kubeadmNode(h), c.hosts[0]
	h.machine.Clock().AddSkew(-c.spec.CertificateAge)
	if !c.hasKubeadmEtcd() {
		c.writeEtcdCertificates(h)
		client := hardware.Certificate{Subject: "kube-apiserver-etcd-client", Usage: hardware.ClientAuth}
		client = pki.Issue(h.machine, c.etcdCA(), client, pki.ValidityPeriods{})
		mustSucceed(pki.WriteKeyPair(h.machine, pki.Dir+"apiserver-etcd-client", client))
	}
	for _, file := range phases.SharedCertFiles(c.clusterConfiguration) {
		if h != first {
			h.copyFile(first, file.Path, file.Path)
		}
	}
	mustSucceed(n.WriteCertificates())
	mustSucceed(n.WriteKubeconfigs(""))
	h.machine.Clock().AddSkew(c.spec.CertificateAge)
	h.copyFile(h, phases.AdminConf, rootKubeconfig)
}

// caCertificate returns the cluster's CA certificate.
func (c *Cluster) caCertificate() hardware.Certificate {
	authority, err := c.kubeadmNode(c.hosts[0]).CACertificate()
	mustSucceed(err)
	return authority
}

// installStaticPods writes a control plane node's manifests, as kubeadm init does on the first node and kubeadm join on
// the others. The controller manager and scheduler manifests are held back until every API server and their kubeconfig's
// endpoint have loaded their RBAC roles, so that neither program is refused at startup. A manifest that exists by then is kept.
func (c *Cluster) installStaticPods(h *host) {
	n := c.controlPlaneNode(h)
	pods := n.StaticPods()
	if c.hasKubeadmEtcd() && !n.IsInit {
		members := c.etcdHosts()
		pods[0] = n.JoiningEtcdPod(c.initialClusterPeers(members[:slices.Index(members, h)+1]))
	}
	pods, managers := pods[:len(pods)-2], pods[len(pods)-2:]
	for _, pod := range pods {
		h.writeManifest(pod)
	}
	c.atFirstBoot(h, func(i *kubeadmInstaller) {
		servers := []string{n.ControllerManagerServerURL()}
		for _, other := range c.controlPlaneOrEtcdHosts {
			if other.HasRole(spec.RoleControlPlane) && !other.StartsPoweredOff {
				servers = append(servers, c.kubeadmNode(other).LocalAPIServerURL())
			}
		}
		for _, server := range servers {
			// Wait until the controller manager's user can make a read that only RBAC allows. A request as the administrator would prove nothing:
			// before v1.29 that user is in system:masters, and is authorized before the server has loaded its RBAC roles.
			i.retryRequestAs("system:kube-controller-manager", server, &api.Request{Verb: api.Get, Resource: api.ConfigMaps,
				Namespace: metav1.NamespaceSystem, Name: "extension-apiserver-authentication"})
		}
		for _, pod := range managers {
			if !h.machine.Disk().Exists(pod.Path()) {
				h.writeManifest(pod)
			}
		}
	})
}

// writeJoinedEtcdData writes the data directories of a stacked etcd as they would be after all nodes have joined. A
// single member initializes its own.
func (c *Cluster) writeJoinedEtcdData() {
	if !c.hasKubeadmEtcd() || len(c.etcdHosts()) == 1 {
		return
	}
	var joined []raft.JoinedMember
	for _, h := range c.etcdHosts() {
		joined = append(joined, raft.JoinedMember{Disk: h.machine.Disk(), Flags: c.kubeadmNode(h).EtcdPod(nil, "").Command[1:]})
	}
	raft.WriteDataOfJoinedMembers(c.kernel, c.release.EtcdVersion(), c.kernel.WallClockTime(0).Add(-c.spec.CertificateAge), joined)
}

// installRetryInterval is how often kubeadm retries an API call (kubeadmconstants.KubernetesAPICallRetryInterval,
// v1.36).
const installRetryInterval = 500 * time.Millisecond

// kubeadmInstaller is the kubeadm process that runs during a machine's first boot.
type kubeadmInstaller struct {
	cluster *Cluster
	process *hardware.Process
	proc    *sim.Proc
}

// atFirstBoot runs an installation step on a machine after its first boot.
func (c *Cluster) atFirstBoot(h *host, install func(*kubeadmInstaller)) {
	h.machine.OnBoot(func() {
		if h.machine.BootCount() > 1 {
			return
		}
		h.machine.StartProcess("kubeadm", func(p *hardware.Process) {
			p.Go("install", func(proc *sim.Proc) {
				install(&kubeadmInstaller{c, p, proc})
				p.Exit(0, "done")
			})
		})
	})
}

// retryAdminRequest sends a request as the administrator until the server accepts it.
func (i *kubeadmInstaller) retryAdminRequest(server string, r *api.Request) {
	i.retryRequestAs("kubernetes-admin", server, r)
}

// retryRequestAs sends a request as the given user until the server accepts it.
func (i *kubeadmInstaller) retryRequestAs(user, server string, r *api.Request) {
	client := i.cluster.Client(i.process, controlplane.ClientConfig{Server: server, User: user,
		UserAgent: "kubeadm/" + i.cluster.release.Version()})
	r.Timeout = 10 * time.Second
	for {
		if _, err := client.Do(i.proc, r); err == nil || api.IsAlreadyExists(err) {
			return
		}
		i.proc.Sleep(installRetryInterval)
	}
}

// defaultStorageClass returns the cluster's default StorageClass. Like those of the major clouds, it provisions a disk
// when the first pod uses it, in that pod's zone.
func defaultStorageClass() *storagev1.StorageClass {
	return &storagev1.StorageClass{Name: "standard",
		Annotations: map[string]string{api.DefaultClassAnnotation: "true"}, Provisioner: provisioner.SyntheticDiskDriver,
		VolumeBindingMode: ptr.To(storagev1.VolumeBindingWaitForFirstConsumer)}
}

// bootstrapTokenTTL is the --token-ttl of the installation. It is arbitrarily short, because the token is needed only
// for the initial joins.
const bootstrapTokenTTL = time.Hour

// runFinalKubeadmPhases sends the requests of kubeadm's upload-config, mark-control-plane and bootstrap-token phases, and
// creates the default StorageClass that most distributions include.
func (c *Cluster) runFinalKubeadmPhases(admin *host) {
	var requests []*api.Request
	if c.spec.RestoredState == nil || !c.spec.RestoredState.HasDefaultStorageClass {
		requests = append(requests, phases.NewCreateRequest(api.StorageClasses, defaultStorageClass()))
	}
	if c.spec.InstallMethod == spec.InstallKubeadm {
		n := c.kubeadmNode(c.hosts[0])
		own, kubelets := n.ConfigMaps()
		requests = append(requests, phases.NewCreateRequest(api.ConfigMaps, own), phases.NewCreateRequest(api.ConfigMaps, kubelets))
		bootstrap, err := n.BootstrapTokenRequests(n.NewToken(), bootstrapTokenTTL-c.spec.CertificateAge)
		mustSucceed(err)
		// the bootstrap token would already have expired and been deleted
		if c.spec.CertificateAge >= bootstrapTokenTTL || c.spec.RestoredState != nil {
			bootstrap = bootstrap[1:]
		}
		for _, h := range c.controlPlaneOrEtcdHosts {
			// a restored Node keeps its labels and taints
			if h.HasRole(spec.RoleControlPlane) && c.originalNodeStatus(h) == nil {
				requests = append(requests, &api.Request{Verb: api.Patch, Resource: api.Nodes, Name: h.Name, Patch: n.MarkControlPlanePatch(),
					PatchType: types.StrategicMergePatchType})
			}
		}
		requests = append(requests, bootstrap...)
	}
	c.atFirstBoot(admin, func(i *kubeadmInstaller) {
		// kube-vip cannot acquire its Lease until the admin ClusterRoleBinding exists
		if b := c.spec.LoadBalancer; b != nil && b.Kind == spec.BalancerKubeVIP {
			first := slices.IndexFunc(requests, func(r *api.Request) bool { return r.Resource == api.ClusterRoleBindings })
			i.retryAdminRequest("https://"+c.hosts[0].Name+":6443", requests[first])
			requests = slices.Delete(requests, first, first+1)
		}
		for _, r := range requests {
			i.retryAdminRequest("https://"+c.spec.ControlPlaneEndpoint(), r)
		}
		c.removeRoleTaintFlags()
	})
}
