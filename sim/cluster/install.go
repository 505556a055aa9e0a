package cluster

import (
	"bytes"
	"fmt"
	"slices"
	"sort"
	"strings"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/packages"
	"ksim/sim/cluster/pki"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/node/systemd"
)

// Paths of files that kubeadm does not manage.
const (
	etcdPkiDir     = "/etc/etcd/" // certificates of an etcd that runs as a systemd service
	rootKubeconfig = "/root/.kube/config"
)

func (h *host) writeFile(path string, text []byte) { h.writeContent(path, hardware.FileBytes(text)) }

func (h *host) writeContent(path string, content hardware.FileContent) {
	_ = h.machine.Disk().WriteSync(path, content) // cannot fail: the disk of a new machine is empty
}

// copyFile copies a file from another machine.
func (h *host) copyFile(from *host, path, to string) {
	content, err := from.machine.Disk().Read(path)
	mustSucceed(err)
	h.writeContent(to, content)
	h.machine.Disk().SetMode(to, from.machine.Disk().Mode(path))
}

// writeManifest writes the manifest of a static pod as kubeadm does.
func (h *host) writeManifest(pod *phases.StaticPod) {
	h.writeContent(pod.Path(), pod.Manifest())
	h.machine.Disk().SetMode(pod.Path(), hardware.PrivateFileMode)
}

// installPackagedService installs a systemd service whose executable comes from a package.
func (h *host) installPackagedService(name string, text []byte, program string) {
	packages.WritePackagedExecutable(h.machine, program)
	h.installService(name, text)
}

// installService writes a unit file and enables it.
func (h *host) installService(name string, text []byte) {
	if h.unitStartLimitBurst > 0 {
		text = bytes.Replace(text, []byte("[Unit]\n"), fmt.Appendf(nil, "[Unit]\nStartLimitBurst=%d\n", h.unitStartLimitBurst), 1)
	}
	h.writeFile(systemd.UnitDir+"/"+name+".service", text)
	_, _ = h.systemdManager.Enable(name) // cannot fail: the unit file was just written
}

// installRoles installs the software for each role of a machine, except for the load balancer.
func (c *Cluster) installRoles(h *host) {
	if h.HasRole(spec.RoleControlPlane) {
		c.writeCredentials(h)
	}
	if h.HasRole(spec.RoleEtcd) && !c.hasKubeadmEtcd() {
		c.installEtcd(h)
	}
	if h.HasRole(spec.RoleControlPlane) {
		c.installControlPlane(h)
	}
	if c.spec.IsNode(h.Machine) {
		c.installKubelet(h)
	}
	if h.HasRole(spec.RoleAdmin) {
		c.installAdminMachine(h)
		c.runFinalKubeadmPhases(h)
		c.labelNodes(h)
		c.installEtcdLoadGenerator(h)
	}
}

// installControlPlane installs the control plane components, either as static pods or as systemd services with the same
// commands.
func (c *Cluster) installControlPlane(h *host) {
	if c.spec.InstallMethod == spec.InstallKubeadm {
		c.installStaticPods(h)
		return
	}
	for _, pod := range c.controlPlaneNode(h).ControlPlanePods() {
		c.installBinary(h, pod)
	}
}

// installBinary installs a component as a systemd service, with the unit typical of an installation from binaries
// (Kubernetes the Hard Way).
func (c *Cluster) installBinary(h *host, pod *phases.StaticPod, settings ...string) {
	packages.InstallBinaries(h.machine, c.release, pod.Component)
	h.installService(pod.Component, systemdUnitText(pod.Component, formatExecStart(packages.BinDir, pod.Command),
		append(settings, "Restart=on-failure", "RestartSec=5")...))
}

// installEtcd installs an etcd member as a systemd service. All such members bootstrap together as one new cluster.
func (c *Cluster) installEtcd(h *host) {
	member := phases.EtcdMember{Name: h.Name, Host: h.Name, ListensEverywhere: true, DataDir: phases.EtcdDataDir, State: "new",
		InitialCluster: c.initialClusterPeers(c.etcdHosts()), CAFile: etcdPkiDir + "ca.crt",
		ServerCert: etcdPkiDir + "etcd-server", PeerCert: etcdPkiDir + "etcd-server"}
	var settings []string
	if !h.HasRole(spec.RoleControlPlane) { // A control plane node's etcd certificates were written with its other credentials.
		c.writeEtcdCertificates(h)
		settings = []string{"Type=notify"}
	}
	command := phases.CommandLine("etcd", c.spec.Flags["etcd"], member.Flags(c.release)...)
	c.installBinary(h, &phases.StaticPod{Component: "etcd", Command: command}, settings...)
}

// writeEtcdCertificates writes the certificates for an etcd that kubeadm does not manage.
func (c *Cluster) writeEtcdCertificates(h *host) {
	c.writeEtcdKeyPairs(h, etcdPkiDir+"ca", etcdPkiDir+"etcd-server")
}

// writeEtcdKeyPairs writes etcd's CA and a member's certificate for the machine, each with its key. The paths have no
// extension. As in guides that install from binaries, the certificate is valid for all of etcd's machines, so it can be copied.
func (c *Cluster) writeEtcdKeyPairs(h *host, caPath, memberPath string) {
	ca, names := c.etcdCA(), []string{"localhost", "127.0.0.1"}
	for _, member := range c.hosts {
		if member == h || member.HasRole(spec.RoleEtcd) {
			names = append(names, member.Name, member.machine.IP())
		}
	}
	mustSucceed(pki.WriteKeyPair(h.machine, caPath, ca))
	mustSucceed(pki.WriteKeyPair(h.machine, memberPath, pki.Issue(h.machine, ca, hardware.Certificate{Subject: h.Name,
		Usage: pki.ServerAndClientAuth, AltNames: names}, pki.ValidityPeriods{})))
}

// etcdCA returns the etcd CA stored on the first machine, or a new CA if that machine has none yet.
func (c *Cluster) etcdCA() hardware.Certificate {
	path := etcdPkiDir + "ca"
	if c.hasKubeadmEtcd() {
		path = pki.Dir + "etcd/ca"
	}
	if ca, err := pki.LoadCA(c.hosts[0].machine, path); err == nil {
		return ca
	}
	return pki.NewCA(c.hosts[0].machine, pki.EtcdCASubjectName, pki.ValidityPeriods{})
}

// etcdNodeTaint is the taint that Rancher gives to a Node that runs etcd and is not a worker.
const etcdNodeTaint = "node-role.kubernetes.io/etcd=true:NoExecute"

// roleTaints returns the taints that keep ordinary pods away from a Node that is not a worker, as the kubelet's flag
// --register-with-taints takes them. A taint that the spec lists for the Node is omitted, because the caller adds it.
func (c *Cluster) roleTaints(h *host) []string {
	var taints []string
	switch {
	case h.HasRole(spec.RoleWorker):
	case h.HasRole(spec.RoleControlPlane):
		for _, key := range c.release.Kubeadm.ControlPlaneTaints {
			taints = append(taints, key+"=:NoSchedule")
		}
	case h.HasRole(spec.RoleEtcd):
		taints = append(taints, etcdNodeTaint)
	}
	for _, listed := range h.Node.Taints {
		taints = slices.DeleteFunc(taints, func(taint string) bool {
			return strings.HasPrefix(taint, listed.Key+"=") && strings.HasSuffix(taint, ":"+string(listed.Effect))
		})
	}
	return taints
}

// kubeletCommandLine returns the command line of a machine's kubelet. It registers its Node with the given taints and those of the spec.
func (c *Cluster) kubeletCommandLine(h *host, taints []string) []string {
	labels := map[string]string{}
	var flags []string
	if c.spec.InstallMethod != spec.InstallKubeadm { // with kubeadm, the package's systemd drop-in sets these flags
		flags = []string{"kubeconfig=" + phases.KubeletConf, "config=" + phases.KubeletConfigPath}
	}
	if h.Zone != "" {
		labels["topology.kubernetes.io/zone"] = h.Zone
	}
	for k, v := range h.Node.Labels { // any order: entries are copied into another map
		if api.KubeletMaySetLabel(k) { // labelNodes sets the labels that a kubelet is not allowed to set
			labels[k] = v
		}
	}
	for _, t := range h.Node.Taints {
		taints = append(taints, fmt.Sprintf("%s=%s:%s", t.Key, t.Value, t.Effect))
	}
	if len(labels) > 0 {
		flags = append(flags, "node-labels="+formatSortedLabels(labels))
	}
	if len(taints) > 0 {
		flags = append(flags, "register-with-taints="+strings.Join(taints, ","))
	}
	return phases.CommandLine("kubelet", c.spec.Flags["kubelet"], flags...)
}

// installKubelet installs the container runtime and the kubelet.
func (c *Cluster) installKubelet(h *host) {
	mustSucceed(c.kubeadmNode(h).WriteKubeletCredentials(c.caCertificate()))
	if c.spec.InstallMethod == spec.InstallKubeadm {
		mustSucceed(c.kubeadmNode(h).WriteKubeletFiles())
		c.RecordKubeletConfigured(h.Name, c.release)
	} else {
		h.writeFile(phases.KubeletConfigPath, []byte(packages.KubeletConfigYAML))
	}
	packages.Install(h.machine, c.release, "kubeadm", "kubectl", "kubelet")
	h.machine.Disk().MakeDir(phases.ManifestDir) // the kubelet package creates this directory
	h.installPackagedService("containerd", systemdUnitText("containerd container runtime", "/usr/bin/containerd", "Restart=always",
		"RestartSec=5", "KillMode=process"), "/usr/bin/containerd")
	h.installKubeletService(c.kubeletCommandLine(h, c.roleTaints(h)), c.spec.InstallMethod == spec.InstallKubeadm)
	h.installRuntimeConfig()
	if c.spec.Addons {
		return // with add-ons, kube-proxy runs as a DaemonSet
	}
	// Without kubeadm's add-ons, a scenario contains only the pods that its author asked for. kube-proxy then runs as a
	// systemd service until someone installs the add-on.
	c.installKubeProxy(h)
}

// installRuntimeConfig writes containerd's configuration, the CNI configuration and the CNI plugin executables.
func (h *host) installRuntimeConfig() {
	h.writeFile(containerd.ConfigPath, []byte(containerd.InstalledConfig))
	h.writeFile(containerd.CNIConfigPath, []byte(h.runtime.InstalledCNIConfig()))
	for _, name := range containerd.InstalledCNIPlugins() {
		h.writeFile(containerd.CNIPluginDir+"/"+name, []byte(containerd.CNIPluginContent))
		h.machine.Disk().SetMode(containerd.CNIPluginDir+"/"+name, hardware.ExecutableMode)
	}
}

// installKubeProxy installs kube-proxy as a systemd service.
func (c *Cluster) installKubeProxy(h *host) {
	mustSucceed(c.kubeadmNode(h).WriteProxyKubeconfig(c.caCertificate()))
	proxy := phases.CommandLine("kube-proxy", c.spec.Flags["kube-proxy"], "kubeconfig="+phases.ProxyConf,
		"hostname-override="+h.Name)
	h.installPackagedService("kube-proxy", systemdUnitText("Kubernetes Kube Proxy", formatExecStart(packages.BinDir, proxy), "Restart=always",
		"RestartSec=5"), packages.BinDir+"kube-proxy")
}

// kubeletDropIn is the systemd drop-in that the kubeadm package adds to the kubelet's unit (kubernetes/release,
// cmd/krel/templates/latest/kubeadm/10-kubeadm.conf).
const kubeletDropIn = `# Note: This dropin only works with kubeadm and kubelet v1.11+
[Service]
Environment="KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf ` +
	`--kubeconfig=/etc/kubernetes/kubelet.conf"
Environment="KUBELET_CONFIG_ARGS=--config=/var/lib/kubelet/config.yaml"
# This is a file that "kubeadm init" and "kubeadm join" generates at runtime, populating the KUBELET_KUBEADM_ARGS ` +
	`variable dynamically
EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
# This is a file that the user can use for overrides of the kubelet args as a last resort. Preferably, the user ` +
	`should use
# the .NodeRegistration.KubeletExtraArgs object in the configuration files instead. KUBELET_EXTRA_ARGS should be ` +
	`sourced from this file.
EnvironmentFile=-/etc/default/kubelet
ExecStart=
ExecStart=/usr/bin/kubelet $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
`

// installKubeletService installs the kubelet's unit, either from the kubelet and kubeadm packages or for a standalone
// binary.
func (h *host) installKubeletService(argv []string, kubeadm bool) {
	// As in the Debian package's unit: Restart=always, StartLimitInterval=0, RestartSec=10.
	unit := func(start string) []byte {
		return systemdUnitText("kubelet: The Kubernetes Node Agent", start, "Restart=always", "StartLimitInterval=0",
			"RestartSec=10")
	}
	if !kubeadm {
		h.installPackagedService("kubelet", unit(formatExecStart(packages.BinDir, argv)), packages.BinDir+"kubelet")
		return
	}
	h.writeFile("/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf", []byte(kubeletDropIn))
	h.writeFile(kubeletExtraArgsPath, []byte(formatKubeletExtraArgs(argv)))
	h.installPackagedService("kubelet", unit(packages.UsrBin+"kubelet"), packages.UsrBin+"kubelet")
}

// kubeletExtraArgsPath is the file from which kubeadm's drop-in takes additional flags for the kubelet.
const kubeletExtraArgsPath = "/etc/default/kubelet"

func formatKubeletExtraArgs(argv []string) string {
	return "KUBELET_EXTRA_ARGS=" + strings.Join(argv[1:], " ") + "\n"
}

// removeRoleTaintFlags removes the control plane taint from the kubelets' configuration, once their Nodes exist. kubeadm sets that taint
// through the API, so a Node that registers again lacks it. The installation uses the flag only so that no pod can come before the taint.
func (c *Cluster) removeRoleTaintFlags() {
	if c.spec.InstallMethod != spec.InstallKubeadm {
		return
	}
	for _, h := range c.controlPlaneOrEtcdHosts {
		if !h.HasRole(spec.RoleControlPlane) {
			continue
		}
		installed, wanted := formatKubeletExtraArgs(c.kubeletCommandLine(h, c.roleTaints(h))), formatKubeletExtraArgs(c.kubeletCommandLine(h, nil))
		if installed != wanted && h.machine.Disk().ReadText(kubeletExtraArgsPath) == installed { // A scenario may bring its own file.
			h.writeFile(kubeletExtraArgsPath, []byte(wanted))
		}
	}
}

func formatSortedLabels(labels map[string]string) string {
	pairs := make([]string, 0, len(labels))
	for k, v := range labels { // any order: the pairs are sorted below
		pairs = append(pairs, k+"="+v)
	}
	sort.Strings(pairs)
	return strings.Join(pairs, ",")
}

func (c *Cluster) installAdminMachine(h *host) {
	h.copyFile(c.hosts[0], phases.AdminConf, rootKubeconfig)
	c.writeEtcdKeyPairs(h, pki.Dir+"etcd/ca", pki.Dir+"etcd/server")
	if !c.hasKubeadmEtcd() {
		c.writeEtcdCertificates(h)
	}
	packages.Install(h.machine, c.release, "kubectl")
	if h.kubeProxyRules != nil {
		c.installKubeProxy(h)
	}
}

// systemdUnitText returns the text of a systemd unit file. settings are extra lines for its [Service] section.
func systemdUnitText(description, execStart string, settings ...string) []byte {
	return []byte(fmt.Sprintf("[Unit]\nDescription=%s\n\n[Service]\nExecStart=%s\n%s\n\n"+
		"[Install]\nWantedBy=multi-user.target\n",
		description, execStart, strings.Join(settings, "\n")))
}

// formatExecStart formats a command for a unit file, with one flag per line.
func formatExecStart(dir string, argv []string) string {
	return dir + strings.Join(argv, " \\\n  ")
}
