package cluster

import (
	"slices"
	"time"

	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/pki"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// Models how a cluster is made with kubeadm (kubernetes.io, "Creating Highly Available Clusters with kubeadm"): init on
// the first control plane node, then one join after the other, with certificates that were copied by hand. The phases
// are those of the typed commands. Leaves out: the waiting between them. Files and etcd's data are written before the
// machines are switched on, and the objects are stored when the API answers; so any member of etcd may lead first.

// installed stops at an error of the installation. There is none, because the disks of new machines are empty.
func installed(err error) { sim.Assert(err == nil, "the installation: %v", err) }

// configuration is what kubeadm init was told.
func (c *Cluster) configuration() *config.Cluster {
	made := &config.Cluster{KubernetesVersion: c.release.Version(), ControlPlaneEndpoint: c.spec.Endpoint(),
		Networking: config.Networking{PodSubnet: "10.244.0.0/16"}}
	if !c.stacked() {
		endpoints := []any{phases.ClientURL("127.0.0.1")} // a service of the same machine
		if c.spec.Topology == spec.External {
			endpoints = nil
			for _, h := range c.members() {
				endpoints = append(endpoints, phases.ClientURL(h.Name))
			}
		}
		made.Etcd.External = map[string]any{"endpoints": endpoints, "caFile": etcdPkiDir + "ca.crt",
			"certFile": pki.Dir + "apiserver-etcd-client.crt", "keyFile": pki.Dir + "apiserver-etcd-client.key"}
	}
	made.Complete(c.release)
	args := map[string]*config.Args{"kube-apiserver": &made.APIServer.ExtraArgs,
		"kube-controller-manager": &made.ControllerManager.ExtraArgs, "kube-scheduler": &made.Scheduler.ExtraArgs}
	if made.Etcd.Local != nil {
		args["etcd"] = &made.Etcd.Local.ExtraArgs
	}
	for component, to := range args { // any order: each its own
		to.Flags = slices.Clone(c.spec.Flags[component])
	}
	return made
}

// stacked reports whether kubeadm has installed etcd.
func (c *Cluster) stacked() bool {
	return c.spec.Install == spec.Kubeadm && c.spec.Topology != spec.External
}

// members returns the machines that have a member of etcd.
func (c *Cluster) members() []*host {
	return slices.DeleteFunc(slices.Clone(c.core), func(h *host) bool { return !h.Member })
}

// peers returns the members on these machines, as --initial-cluster names them.
func peers(hosts []*host) (list []string) {
	for _, h := range hosts {
		list = append(list, h.Name+"="+phases.PeerURL(h.Name))
	}
	return list
}

// node returns what kubeadm knows on a machine.
func (c *Cluster) node(h *host) *phases.Node {
	n := &phases.Node{Machine: h.machine, Kubeadm: c.release, Release: c.release, Server: c.server(h),
		First: h == c.hosts[0] && c.spec.Install == spec.Kubeadm}
	if h.Role == spec.RoleControlPlane {
		n.Cluster = c.config
	}
	return n
}

// credentials writes the certificates and kubeconfig files of a control plane, with the dates of the cluster's age.
func (c *Cluster) credentials(h *host) {
	n, first := c.node(h), c.hosts[0]
	h.machine.Clock().Skew(-c.spec.Age)
	if !c.stacked() {
		h.etcdCertificates()
		installed(pki.Issue(h.machine, pki.Dir+"apiserver-etcd-client", "kube-apiserver-etcd-client", pki.EtcdAuthority))
	}
	for _, file := range phases.Shared(c.config) {
		if h != first {
			h.copy(first, file.Path, file.Path)
		}
	}
	installed(n.Certificates(""))
	installed(n.Kubeconfigs(""))
	h.machine.Clock().Skew(c.spec.Age)
	h.copy(h, phases.AdminConf, ownKubeconfig)
}

// authority returns the certificate of the cluster's authority.
func (c *Cluster) authority() hardware.Certificate {
	authority, err := c.node(c.hosts[0]).Authority()
	installed(err)
	return authority
}

// installStaticPods writes the manifests of a control plane node: those of init on the first, those of join on others.
// The controller manager and the scheduler come when what they read at their start can be read, at each API server and
// where their kubeconfigs lead, so that they do not restart until then. A manifest that is there by then stays.
func (c *Cluster) installStaticPods(h *host) {
	n := c.node(h)
	pods := n.Pods()
	if h.Member && !n.First {
		members := c.members()
		pods[0] = n.JoinedEtcd(peers(members[:slices.Index(members, h)+1]))
	}
	pods, managers := pods[:len(pods)-2], pods[len(pods)-2:]
	for _, pod := range pods {
		h.put(pod.Path(), pod.Manifest())
	}
	c.atFirstBoot(h, func(i *installer) {
		servers := []string{n.ManagersServer()}
		for _, other := range c.core {
			if other.Role == spec.RoleControlPlane {
				servers = append(servers, c.node(other).OwnServer())
			}
		}
		for _, server := range servers {
			// The controller manager exits if this lookup is refused. The administrator is no stand-in for it: as a
			// member of system:masters (before v1.29), it is let in before the server has loaded its roles.
			i.untilAs("system:kube-controller-manager", server, &api.Request{Verb: api.Get, Resource: api.ConfigMaps,
				Namespace: metav1.NamespaceSystem, Name: "extension-apiserver-authentication"})
		}
		for _, pod := range managers {
			if !h.machine.Disk().Exists(pod.Path()) {
				h.put(pod.Path(), pod.Manifest())
			}
		}
	})
}

// joinEtcd leaves the data directories of a stacked etcd as the joins do. A single member makes its own.
func (c *Cluster) joinEtcd() {
	if !c.stacked() || c.spec.ControlPlanes == 1 {
		return
	}
	var joined []raft.Joined
	for _, h := range c.members() {
		joined = append(joined, raft.Joined{Disk: h.machine.Disk(), Command: c.node(h).Etcd(nil, "").Command[1:]})
	}
	raft.WriteJoined(c.kernel, c.release.EtcdVersion(), c.kernel.Wall(0).Add(-c.spec.Age), joined)
}

// markEvery is how often kubeadm looks for the Node (kubeadmconstants.KubernetesAPICallRetryInterval, v1.36).
const markEvery = 500 * time.Millisecond

// installer is the process kubeadm of a machine's first boot.
type installer struct {
	cluster *Cluster
	process *hardware.Process
	proc    *sim.Proc
}

// atFirstBoot runs a part of the installation on a machine when it has booted for the first time.
func (c *Cluster) atFirstBoot(h *host, install func(*installer)) {
	h.machine.OnBoot(func() {
		if h.machine.Boots() > 1 {
			return
		}
		h.machine.Start("kubeadm", func(p *hardware.Process) {
			p.Go("install", func(proc *sim.Proc) {
				install(&installer{c, p, proc})
				p.Exit(0, "done")
			})
		})
	})
}

// until repeats a request as the administrator until a server has accepted it.
func (i *installer) until(server string, r *api.Request) { i.untilAs("kubernetes-admin", server, r) }

// untilAs repeats a request as the given user until a server has accepted it.
func (i *installer) untilAs(user, server string, r *api.Request) {
	client := i.cluster.Client(i.process, controlplane.ClientConfig{Server: server, User: user,
		UserAgent: "kubeadm/" + i.cluster.release.Version()})
	r.Within = 10 * time.Second
	for {
		if _, err := client.Do(i.proc, r); err == nil || api.IsAlreadyExists(err) {
			return
		}
		i.proc.Sleep(markEvery)
	}
}

// defaultClass is the StorageClass of claims that name none. Its disks are made for the first pod that uses them, as
// the default classes of the large clouds do.
func defaultClass() *storagev1.StorageClass {
	return &storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "standard",
		Annotations: map[string]string{api.DefaultClassAnnotation: "true"}}, Provisioner: "disk.csi.ksim.dev",
		VolumeBindingMode: ptr.To(storagev1.VolumeBindingWaitForFirstConsumer)}
}

// tokenTerm is the --token-ttl of the installation. chosen: it needs the token only for its own joins.
const tokenTerm = time.Hour

// finishCluster sends the requests of kubeadm's phases upload-config, mark-control-plane and bootstrap-token, and
// creates the default StorageClass that most distributions bring.
func (c *Cluster) finishCluster(admin *host) {
	requests := []*api.Request{phases.Create(api.StorageClasses, defaultClass())}
	if c.spec.Install == spec.Kubeadm {
		n := c.node(c.hosts[0])
		own, kubelets := n.Configuration()
		requests = append(requests, phases.Create(api.ConfigMaps, own), phases.Create(api.ConfigMaps, kubelets))
		bootstrap, err := n.Bootstrap(n.NewToken(), tokenTerm-c.spec.Age)
		installed(err)
		if c.spec.Age >= tokenTerm || c.spec.Restored != nil { // the token has expired, and was deleted
			bootstrap = bootstrap[1:]
		}
		for _, h := range c.core {
			if h.Role == spec.RoleControlPlane {
				requests = append(requests, &api.Request{Verb: api.Patch, Resource: api.Nodes, Name: h.Name, Patch: n.Mark(),
					PatchType: types.StrategicMergePatchType})
			}
		}
		requests = append(requests, bootstrap...)
	}
	c.atFirstBoot(admin, func(i *installer) {
		if b := c.spec.LoadBalancer; b != nil && b.Kind == spec.KubeVIP { // it gets no Lease before there is a binding
			first := slices.IndexFunc(requests, func(r *api.Request) bool { return r.Resource == api.ClusterRoleBindings })
			i.until("https://"+c.hosts[0].Name+":6443", requests[first])
			requests = slices.Delete(requests, first, first+1)
		}
		for _, r := range requests {
			i.until("https://"+c.spec.Endpoint(), r)
		}
	})
}
