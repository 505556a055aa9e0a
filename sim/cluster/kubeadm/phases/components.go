package phases

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/pki"
)

// Default ports of the API server (--secure-port) and of etcd's client and peer URLs.
const (
	APIServerPort = 6443
	etcdPort      = 2379
	etcdPeerPort  = 2380
)

// PeerURL returns the peer URL of the etcd member on a host, which is a name or an address.
func PeerURL(host string) string { return fmt.Sprintf("https://%s:%d", host, etcdPeerPort) }

// ClientURL returns the client URL of the etcd member on a host, which is a name or an address.
func ClientURL(host string) string { return fmt.Sprintf("https://%s:%d", host, etcdPort) }

// The annotations from which kubeadm learns the addresses of running components (constants.go, since v1.18).
const (
	EtcdClientURLsAnnotation    = "kubeadm.kubernetes.io/etcd.advertise-client-urls"
	APIServerEndpointAnnotation = "kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint"
)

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

// EtcdRelease returns the Kubernetes release whose bundled etcd version kubeadm installs: the control plane's release, or kubeadm's if its
// minor version is older (EtcdSupportedVersion in constants.go).
func EtcdRelease(kubeadm, controlPlane *api.Release) *api.Release {
	if kubeadm.Minor < controlPlane.Minor {
		return kubeadm
	}
	return controlPlane
}

// EtcdPod returns the static pod of an etcd member (cmd/kubeadm/app/phases/etcd/local.go getEtcdCommand, v1.36). With no
// members and no state, it is configured as a single-member cluster. kubeadm init writes that form, and so does upgrade
// on every node, which is safe because etcd reads these flags only when it has no data.
func (n *Node) EtcdPod(members []string, state string) *StaticPod {
	local := cmp.Or(n.ClusterConfig.Etcd.Local, &config.LocalEtcd{})
	const certs = pki.Dir + "etcd/"
	member := EtcdMember{Name: n.Machine.Name, Host: n.AdvertiseAddress(), DataDir: EtcdDataDirOf(n.ClusterConfig),
		InitialCluster: members, State: state, CAFile: certs + "ca.crt", ServerCert: certs + "server", PeerCert: certs + "peer"}
	release := EtcdRelease(n.KubeadmRelease, n.Release)
	flags := member.Flags(release)
	switch {
	case release.Kubeadm.EtcdStableFlagNames:
		flags = append(flags, "feature-gates=InitialCorruptCheck=true", "watch-progress-notify-interval=5s")
	case release.Kubeadm.EtcdProgressNotify:
		flags = append(flags, "experimental-initial-corrupt-check=true", "experimental-watch-progress-notify-interval=5s")
	case release.Kubeadm.EtcdCorruptCheck:
		flags = append(flags, "experimental-initial-corrupt-check=true")
	}
	sortFlags(flags)
	image := n.image("etcd", cmp.Or(local.ImageTag, release.Etcd))
	if local.ImageRepository != "" {
		image = local.ImageRepository + image[strings.LastIndex(image, "/"):]
	}
	return &StaticPod{Component: "etcd", image: image, Command: CommandLine("etcd", local.ExtraArgs.Flags, flags...), port: 2381,
		scheme: corev1.URISchemeHTTP, host: "127.0.0.1", probes: release.Kubeadm.Probes.Etcd, cpu: "100m", memory: "100Mi",
		kubeadmRelease: n.KubeadmRelease, env: local.ExtraEnvs,
		annotations: map[string]string{EtcdClientURLsAnnotation: ClientURL(member.Host)},
		volumes: []config.HostPathMount{
			{Name: "etcd-data", HostPath: member.DataDir, MountPath: member.DataDir, PathType: corev1.HostPathDirectoryOrCreate},
			{Name: "etcd-certs", HostPath: path.Clean(certs), MountPath: path.Clean(certs), PathType: corev1.HostPathDirectoryOrCreate},
		}}
}

// EtcdDataDirOf returns the data directory of a stacked etcd in a configuration, which may be nil.
func EtcdDataDirOf(c *config.ClusterConfiguration) string {
	if c == nil || c.Etcd.Local == nil {
		return EtcdDataDir
	}
	return cmp.Or(c.Etcd.Local.DataDir, EtcdDataDir)
}

// EtcdMember describes an etcd member, whether it runs as a static pod or as a service.
type EtcdMember struct {
	Name, DataDir        string
	Host                 string   // the name or address that it advertises
	ListensEverywhere    bool     // listen on all addresses; if false, on Host, which must then be an IP address
	InitialCluster       []string // NAME=URL entries; empty for a cluster of one
	State                string   // --initial-cluster-state; "" omits the flag
	CAFile               string
	ServerCert, PeerCert string // paths without the extensions .crt and .key
}

// Flags returns the member's flags for the etcd of a Kubernetes release, in the form that CommandLine takes.
func (m EtcdMember) Flags(release *api.Release) []string {
	metrics := "http://127.0.0.1:2381"
	if !release.Kubeadm.EtcdMetricsURL {
		metrics = ""
	}
	client, peer := ClientURL(m.Host), PeerURL(m.Host)
	listenClient, listenPeer := ClientURL("127.0.0.1")+","+client, peer
	if m.ListensEverywhere {
		listenClient, listenPeer = ClientURL("0.0.0.0"), PeerURL("0.0.0.0")
	}
	return []string{
		"advertise-client-urls=" + client,
		"cert-file=" + m.ServerCert + ".crt",
		"client-cert-auth=true",
		"data-dir=" + m.DataDir,
		"initial-advertise-peer-urls=" + peer,
		"initial-cluster=" + cmp.Or(strings.Join(m.InitialCluster, ","), m.Name+"="+peer),
		"initial-cluster-state=" + m.State,
		"key-file=" + m.ServerCert + ".key",
		"listen-client-urls=" + listenClient,
		"listen-metrics-urls=" + metrics,
		"listen-peer-urls=" + listenPeer,
		"name=" + m.Name,
		"peer-cert-file=" + m.PeerCert + ".crt",
		"peer-client-cert-auth=true",
		"peer-key-file=" + m.PeerCert + ".key",
		"peer-trusted-ca-file=" + m.CAFile,
		"snapshot-count=10000",
		"trusted-ca-file=" + m.CAFile,
	}
}

func readOnlyDir(name, dir string) config.HostPathMount {
	return config.HostPathMount{Name: name, HostPath: dir, MountPath: dir, ReadOnly: true, PathType: corev1.HostPathDirectoryOrCreate}
}

func kubeconfigVolume(file string) config.HostPathMount {
	return config.HostPathMount{Name: "kubeconfig", HostPath: file, MountPath: file, ReadOnly: true, PathType: corev1.HostPathFileOrCreate}
}

// certificateVolumes returns the volumes for a component's certificates and for the system CA directories that exist on the machine
// (phases/controlplane/volumes.go, v1.34).
func (n *Node) certificateVolumes() []config.HostPathMount {
	volumes := []config.HostPathMount{readOnlyDir("ca-certs", "/etc/ssl/certs"), readOnlyDir("k8s-certs", path.Clean(pki.Dir))}
	for _, dir := range []string{"etc/ca-certificates", "usr/local/share/ca-certificates", "usr/share/ca-certificates"} {
		if n.Machine.Disk().IsDir("/" + dir) {
			volumes = append(volumes, readOnlyDir(strings.ReplaceAll(dir, "/", "-"), "/"+dir))
		}
	}
	return volumes
}

// componentPod returns the static pod of a Kubernetes component with the user's settings applied. An extra volume replaces
// the default one of the same name.
func (n *Node) componentPod(name string, settings *config.Component, flags []string, volumes ...config.HostPathMount) *StaticPod {
	for _, extra := range settings.ExtraVolumes {
		volumes = append(slices.DeleteFunc(volumes, func(v config.HostPathMount) bool { return v.Name == extra.Name }), extra)
	}
	slices.SortFunc(volumes, func(a, b config.HostPathMount) int { return strings.Compare(a.Name, b.Name) })
	sortFlags(flags)
	return &StaticPod{Component: name, image: n.image(name, n.Release.Version()), scheme: corev1.URISchemeHTTPS, host: "127.0.0.1",
		Command: CommandLine(name, settings.ExtraArgs.Flags, flags...), volumes: volumes, env: settings.ExtraEnvs,
		kubeadmRelease: n.KubeadmRelease}
}

// apiServerPod returns the static pod of an API server (cmd/kubeadm/app/phases/controlplane/manifests.go, v1.36). It
// uses only the local member of a stacked etcd, but all members of an external one.
func (n *Node) apiServerPod() *StaticPod {
	c, volumes := n.ClusterConfig, n.certificateVolumes()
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
		var dirs []string
		for _, file := range []string{ca, cert, key} { // as in upstream's getEtcdCertVolumes (phases/controlplane/volumes.go)
			if dir := path.Dir(file); file != "" && !strings.HasPrefix(file, pki.Dir) && !slices.Contains(dirs, dir) {
				volumes = append(volumes, readOnlyDir(fmt.Sprintf("etcd-certs-%d", len(dirs)), dir))
				dirs = append(dirs, dir)
			}
		}
	}
	flags := []string{
		"advertise-address=" + n.AdvertiseAddress(),
		"allow-privileged=true",
		"authorization-mode=Node,RBAC",
		"client-ca-file=" + pki.Dir + "ca.crt",
		"enable-admission-plugins=NodeRestriction",
		"enable-bootstrap-token-auth=true",
		"etcd-cafile=" + ca,
		"etcd-certfile=" + cert,
		"etcd-keyfile=" + key,
		"etcd-servers=" + strings.Join(servers, ","),
		"kubelet-client-certificate=" + pki.Dir + "apiserver-kubelet-client.crt",
		"kubelet-client-key=" + pki.Dir + "apiserver-kubelet-client.key",
		"kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname",
		"proxy-client-cert-file=" + pki.Dir + "front-proxy-client.crt",
		"proxy-client-key-file=" + pki.Dir + "front-proxy-client.key",
		"requestheader-allowed-names=front-proxy-client",
		"requestheader-client-ca-file=" + pki.Dir + "front-proxy-ca.crt",
		"requestheader-extra-headers-prefix=X-Remote-Extra-",
		"requestheader-group-headers=X-Remote-Group",
		"requestheader-username-headers=X-Remote-User",
		fmt.Sprintf("secure-port=%d", n.APIServerPort()),
		"service-account-key-file=" + pki.Dir + "sa.pub",
		"service-cluster-ip-range=" + c.Networking.ServiceSubnet,
		"tls-cert-file=" + pki.Dir + "apiserver.crt",
		"tls-private-key-file=" + pki.Dir + "apiserver.key",
	}
	if n.Release.Kubeadm.ServiceAccountIssuerFlags {
		flags = append(flags, "service-account-issuer=https://kubernetes.default.svc."+c.Networking.DNSDomain,
			"service-account-signing-key-file="+pki.Dir+"sa.key")
	}
	if n.Release.Kubeadm.InsecurePortFlag {
		flags = append(flags, "insecure-port=0")
	}
	s := n.componentPod("kube-apiserver", &c.APIServer.Component, flags, volumes...)
	s.host, s.port = n.AdvertiseAddress(), n.APIServerPort()
	s.probes = n.Release.Kubeadm.Probes.APIServer
	s.cpu = "250m"
	s.annotations = map[string]string{APIServerEndpointAnnotation: fmt.Sprintf("%s:%d", s.host, s.port)}
	return s
}

func (n *Node) controllerManagerPod() *StaticPod {
	const kubeconfig = KubernetesDir + "controller-manager.conf"
	c := n.ClusterConfig
	flags := append(managerFlags(kubeconfig),
		"client-ca-file="+pki.Dir+"ca.crt",
		"cluster-name="+c.ClusterName,
		"cluster-signing-cert-file="+pki.Dir+"ca.crt",
		"cluster-signing-key-file="+pki.Dir+"ca.key",
		"controllers=*,bootstrapsigner,tokencleaner",
		"requestheader-client-ca-file="+pki.Dir+"front-proxy-ca.crt",
		"root-ca-file="+pki.Dir+"ca.crt",
		"service-account-private-key-file="+pki.Dir+"sa.key",
		"use-service-account-credentials=true")
	if c.Networking.PodSubnet != "" {
		flags = append(flags, "allocate-node-cidrs=true", "cluster-cidr="+c.Networking.PodSubnet,
			"service-cluster-ip-range="+c.Networking.ServiceSubnet)
	}
	flexVolumes := readOnlyDir("flexvolume-dir", "/usr/libexec/kubernetes/kubelet-plugins/volume/exec")
	flexVolumes.ReadOnly = false
	s := n.componentPod("kube-controller-manager", &c.ControllerManager, flags,
		append(n.certificateVolumes(), flexVolumes, kubeconfigVolume(kubeconfig))...)
	s.port = 10257
	s.probes = n.Release.Kubeadm.Probes.ControllerManager
	s.cpu = "200m"
	if n.Release.Kubeadm.InsecureManagerPorts {
		s.port, s.scheme = 10252, corev1.URISchemeHTTP
	}
	return s
}

// managerFlags returns the flags that the controller manager and the scheduler have in common.
func managerFlags(kubeconfig string) []string {
	return []string{"authentication-kubeconfig=" + kubeconfig, "authorization-kubeconfig=" + kubeconfig, "bind-address=127.0.0.1",
		"kubeconfig=" + kubeconfig, "leader-elect=true"}
}

func (n *Node) schedulerPod() *StaticPod {
	const kubeconfig = KubernetesDir + "scheduler.conf"
	s := n.componentPod("kube-scheduler", &n.ClusterConfig.Scheduler, managerFlags(kubeconfig), kubeconfigVolume(kubeconfig))
	s.port = 10259
	s.probes = n.Release.Kubeadm.Probes.Scheduler
	s.cpu = "100m"
	if n.Release.Kubeadm.InsecureManagerPorts {
		s.port, s.scheme = 10251, corev1.URISchemeHTTP
	}
	return s
}
