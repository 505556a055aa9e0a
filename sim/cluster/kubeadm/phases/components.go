package phases

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/cluster/pki"
	"ksim/sim/cluster/spec"
)

// Default ports of the API server (--secure-port) and of etcd's client and peer URLs.
const (
	APIServerPort = 6443
	etcdPort      = 2379
	etcdPeerPort  = 2380
)

// PeerURL returns the peer URL of the etcd member on a machine.
func PeerURL(machine string) string { return fmt.Sprintf("https://%s:%d", machine, etcdPeerPort) }

// ClientURL returns the client URL of the etcd member on a machine.
func ClientURL(machine string) string { return fmt.Sprintf("https://%s:%d", machine, etcdPort) }

// StaticPods returns the static pods that kubeadm init and upgrade write, starting with etcd unless it is external.
func (n *Node) StaticPods() []*StaticPod {
	if n.ClusterConfig.Etcd.External != nil {
		return n.ControlPlanePods()
	}
	return append([]*StaticPod{n.EtcdPod(nil, "")}, n.ControlPlanePods()...)
}

// ControlPlanePods returns the static pods of the API server, the controller manager and the scheduler.
func (n *Node) ControlPlanePods() []*StaticPod {
	return []*StaticPod{n.apiServerPod(), n.controllerManagerPod(), n.schedulerPod()}
}

func (n *Node) image(name, tag string) string {
	return cmp.Or(n.ClusterConfig.ImageRepository, "registry.k8s.io") + "/" + name + ":" + tag
}

// JoiningEtcdPod returns the static pod of an etcd member that joins an existing cluster. members holds NAME=URL entries,
// including the new member's.
func (n *Node) JoiningEtcdPod(members []string) *StaticPod { return n.EtcdPod(members, "existing") }

// EtcdPod returns the static pod of an etcd member (cmd/kubeadm/app/phases/etcd/local.go getEtcdCommand, v1.36). With no
// members and no state, it is configured as a single-member cluster. kubeadm init writes that form, and so does upgrade
// on every node, which is safe because etcd reads these flags only when it has no data.
func (n *Node) EtcdPod(members []string, state string) *StaticPod {
	name := n.Machine.Name
	client, peer := ClientURL(name), PeerURL(name)
	if len(members) == 0 {
		members = []string{name + "=" + peer}
	}
	var extra []spec.Flag
	if local := n.ClusterConfig.Etcd.Local; local != nil {
		extra = local.ExtraArgs.Flags
	}
	command := CommandLine("etcd", extra,
		"advertise-client-urls="+client,
		"cert-file="+pki.Dir+"etcd/server.crt",
		"client-cert-auth=true",
		"data-dir="+EtcdDataDir,
		"initial-advertise-peer-urls="+peer,
		"initial-cluster="+strings.Join(members, ","),
		"initial-cluster-state="+state,
		"key-file="+pki.Dir+"etcd/server.key",
		"listen-client-urls="+ClientURL("127.0.0.1")+","+client,
		"listen-metrics-urls=http://127.0.0.1:2381",
		"listen-peer-urls="+peer,
		"name="+name,
		"snapshot-count=10000",
		"trusted-ca-file="+pki.Dir+"etcd/ca.crt")
	return &StaticPod{Component: "etcd", image: n.image("etcd", n.Release.Etcd), Command: command, port: 2381,
		scheme: corev1.URISchemeHTTP, host: "127.0.0.1", probes: n.Release.Probes.Etcd, cpu: "100m", memory: "100Mi",
		volumes: []hostPath{{"etcd-certs", pki.Dir + "etcd"}, {"etcd-data", EtcdDataDir}}}
}

// certificateVolumes returns the volumes that hold a component's certificates.
func certificateVolumes() []hostPath {
	return []hostPath{{"ca-certs", "/etc/ssl/certs"}, {"k8s-certs", path.Clean(pki.Dir)}}
}

// apiServerPod returns the static pod of an API server (cmd/kubeadm/app/phases/controlplane/manifests.go, v1.36). It
// uses only the local member of a stacked etcd, but all members of an external one.
func (n *Node) apiServerPod() *StaticPod {
	c, volumes := n.ClusterConfig, certificateVolumes()
	servers := []string{ClientURL("127.0.0.1")}
	ca := pki.Dir + "etcd/ca.crt"
	cert := pki.Dir + "apiserver-etcd-client.crt"
	key := pki.Dir + "apiserver-etcd-client.key"
	if c.Etcd.External != nil {
		servers = nil
		ca = externalEtcdFile(c, "caFile")
		cert = externalEtcdFile(c, "certFile")
		key = externalEtcdFile(c, "keyFile")
		endpoints, _ := c.Etcd.External["endpoints"].([]any)
		for _, endpoint := range endpoints {
			servers = append(servers, fmt.Sprint(endpoint))
		}
		if ca != "" && !strings.HasPrefix(ca, pki.Dir) { // as in upstream's getEtcdCertVolumes (phases/controlplane/volumes.go)
			volumes = append(volumes, hostPath{"etcd-certs-0", path.Dir(ca)})
		}
	}
	command := CommandLine("kube-apiserver", c.APIServer.ExtraArgs.Flags,
		"advertise-address="+n.Machine.IP(),
		"allow-privileged=true",
		"authorization-mode=Node,RBAC",
		"client-ca-file="+pki.Dir+"ca.crt",
		"enable-admission-plugins=NodeRestriction",
		"enable-bootstrap-token-auth=true",
		"etcd-cafile="+ca,
		"etcd-certfile="+cert,
		"etcd-keyfile="+key,
		"etcd-servers="+strings.Join(servers, ","),
		fmt.Sprintf("secure-port=%d", APIServerPort),
		"service-account-issuer=https://kubernetes.default.svc.cluster.local",
		"service-cluster-ip-range="+c.Networking.ServiceSubnet,
		"tls-cert-file="+pki.Dir+"apiserver.crt",
		"tls-private-key-file="+pki.Dir+"apiserver.key")
	return &StaticPod{Component: "kube-apiserver", image: n.image("kube-apiserver", n.Release.Version()),
		Command: command, port: APIServerPort, scheme: corev1.URISchemeHTTPS, host: n.Machine.IP(),
		probes: n.Release.Probes.APIServer, cpu: "250m", volumes: volumes}
}

func (n *Node) controllerManagerPod() *StaticPod {
	const name, kubeconfig = "kube-controller-manager", KubernetesDir + "controller-manager.conf"
	c, allocates := n.ClusterConfig, ""
	if c.Networking.PodSubnet != "" {
		allocates = "true"
	}
	command := CommandLine(name, c.ControllerManager.ExtraArgs.Flags,
		"allocate-node-cidrs="+allocates,
		"authentication-kubeconfig="+kubeconfig,
		"authorization-kubeconfig="+kubeconfig,
		"bind-address=127.0.0.1",
		"client-ca-file="+pki.Dir+"ca.crt",
		"cluster-cidr="+c.Networking.PodSubnet,
		"cluster-name=kubernetes",
		"cluster-signing-cert-file="+pki.Dir+"ca.crt",
		"cluster-signing-key-file="+pki.Dir+"ca.key",
		"controllers=*,bootstrapsigner,tokencleaner",
		"kubeconfig="+kubeconfig,
		"leader-elect=true",
		"service-cluster-ip-range="+c.Networking.ServiceSubnet,
		"use-service-account-credentials=true")
	s := &StaticPod{Component: name, image: n.image(name, n.Release.Version()), Command: command, port: 10257,
		scheme: corev1.URISchemeHTTPS, host: "127.0.0.1", probes: n.Release.Probes.ControllerManager, cpu: "200m",
		volumes: append(certificateVolumes(), hostPath{"kubeconfig", kubeconfig})}
	if n.Release.InsecureManagerPorts {
		s.port, s.scheme = 10252, corev1.URISchemeHTTP
	}
	return s
}

func (n *Node) schedulerPod() *StaticPod {
	const name, kubeconfig = "kube-scheduler", KubernetesDir + "scheduler.conf"
	command := CommandLine(name, n.ClusterConfig.Scheduler.ExtraArgs.Flags,
		"authentication-kubeconfig="+kubeconfig,
		"authorization-kubeconfig="+kubeconfig,
		"bind-address=127.0.0.1",
		"kubeconfig="+kubeconfig,
		"leader-elect=true")
	s := &StaticPod{Component: name, image: n.image(name, n.Release.Version()), Command: command, port: 10259,
		scheme: corev1.URISchemeHTTPS, host: "127.0.0.1", probes: n.Release.Probes.Scheduler, cpu: "100m",
		volumes: []hostPath{{"kubeconfig", kubeconfig}}}
	if n.Release.InsecureManagerPorts {
		s.port, s.scheme = 10251, corev1.URISchemeHTTP
	}
	return s
}
