package cluster

import (
	"bytes"
	"slices"
	"strings"

	"ksim/sim/hardware"
)

// Many files on a simulated machine look real and can be edited, but no simulated program reads them. The code in this file reports
// a sim.Notice when such a file changes. An installed file counts as unread unless fileChangeEffects names its readers, so forgetting to list
// a new file causes at worst a needless notice. test/scenarios/damage_test.go checks that the files listed as read really are.

// fileChangeEffect says what a change to a file does in ksim.
type fileChangeEffect struct {
	path string // the path of a file; a path that ends in a slash stands for all files below that directory
	// readBy names the simulated programs that read the file, so that a change has its real effect. "" means that none does.
	readBy string
	// realEffect says what changing the file might do on a real machine. It is for files that ksim does not read.
	realEffect string
	// isHarmless, if not nil, reports whether an unread file is now in a state in which it changes nothing on a real machine.
	isHarmless func(disk *hardware.Disk, path string) bool
}

// fileChangeEffects lists the installed files that ksim reads, and the configuration files, installed or not, that only a real machine reads.
// The first match counts.
var fileChangeEffects = []fileChangeEffect{
	{path: "/var/lib/kubelet/pods", realEffect: podDirectoryEffect, isHarmless: isNotAFile},
	{path: "/var/log/pods", realEffect: podDirectoryEffect, isHarmless: isNotAFile},

	{path: "/etc/kubernetes/", readBy: "the control plane, the kubelet, kubeadm, kubectl and etcdctl"},
	{path: "/etc/etcd/", readBy: "etcd, its clients and openssl"},
	{path: "/var/lib/etcd/", readBy: "etcd"},
	{path: "/var/lib/kubelet/", readBy: "the kubelet"},
	{path: "/var/lib/kube-proxy/", readBy: "kube-proxy"},
	{path: "/var/lib/rancher/k3s/", readBy: "the k3s agent"},
	{path: "/root/", readBy: "kubectl and bash"},
	{path: "/etc/cni/net.d/", readBy: "containerd"},
	{path: "/opt/cni/bin/", readBy: "containerd"},
	{path: "/etc/containerd/config.toml", readBy: "containerd"},
	{path: "/etc/netplan/", readBy: "netplan, also when the machine boots"},
	{path: "/etc/haproxy/", readBy: "haproxy"},
	{path: "/etc/nginx/", readBy: "nginx"},
	{path: "/etc/keepalived/", readBy: "keepalived"},
	{path: "/etc/default/kubelet", readBy: "systemd"},
	{path: "/etc/systemd/system/", readBy: "systemd"},
	{path: "/usr/lib/systemd/system/", readBy: "systemd"},
	{path: "/usr/bin/", readBy: "systemd and bash"},
	{path: "/usr/sbin/", readBy: "systemd and bash"},
	{path: "/usr/local/bin/", readBy: "systemd and bash"},
	{path: "/etc/apt/sources.list.d/", readBy: "apt"},
	{path: "/etc/apt/keyrings/", readBy: "apt"},
	{path: "/var/lib/apt/lists/", readBy: "apt"},
	{path: "/var/lib/dpkg/status", readBy: "apt and dpkg"},
	{path: "/etc/fstab", readBy: "systemd and swapon"},
	{path: "/etc/hosts", readBy: "the resolver"},
	{path: "/etc/machine-id", readBy: "the kubelet and hostnamectl"},
	{path: "/etc/os-release", readBy: "the kubelet and hostnamectl"},

	{path: "/etc/hostname", realEffect: "after a reboot, a real machine has the new name, and a kubelet on it registers a Node of that name"},
	{path: "/etc/resolv.conf", realEffect: "a real machine, its image pulls and CoreDNS use the name servers in it"},
	{path: "/etc/nsswitch.conf", realEffect: "it decides whether a real machine looks up names in /etc/hosts and in DNS"},
	{path: "/etc/ssl/certs/", realEffect: "a real machine needs these certificates to pull images and packages"},
	{path: "/usr/local/share/ca-certificates/", realEffect: "a real machine can be made to trust these certificates"},
	{path: "/etc/containerd/certs.d/", realEffect: "a real containerd reads mirrors and certificates of registries from it"},
	{path: "/etc/crictl.yaml", realEffect: "a real crictl reads its endpoint from it"},
	{path: "/etc/sysctl.conf", realEffect: sysctlEffect, isHarmless: setsOnlyRequiredParameters},
	{path: "/etc/sysctl.d/", realEffect: sysctlEffect, isHarmless: setsOnlyRequiredParameters},
	{path: "/usr/lib/sysctl.d/", realEffect: sysctlEffect, isHarmless: setsOnlyRequiredParameters},
	{path: "/proc/sys/", realEffect: sysctlEffect},
	{path: "/proc/sysrq-trigger", realEffect: "a real kernel can crash, reboot or power off at once; in ksim, use fault crash"},
	{path: "/sys/", realEffect: "it changes a setting of a real kernel"},
	{path: "/etc/modules", realEffect: modulesEffect, isHarmless: loadsOnlyRequiredModules},
	{path: "/etc/modules-load.d/", realEffect: modulesEffect, isHarmless: loadsOnlyRequiredModules},
	{path: "/etc/modprobe.d/", realEffect: modulesEffect},
	{path: "/etc/default/grub", realEffect: grubEffect},
	{path: "/etc/default/grub.d/", realEffect: grubEffect},
	{path: "/boot/", realEffect: "a real machine boots from these files"},
	{path: "/etc/apt/apt.conf.d/", realEffect: "a real apt reads its settings from it, such as a proxy"},
	{path: "/etc/apt/preferences.d/", realEffect: "it decides which versions a real apt installs"},
	{path: "/usr/local/lib/systemd/", realEffect: "a real systemd also reads units from there"},
	{path: "/var/lib/cni/", realEffect: "a real network plugin records there which pod addresses are in use"},
	{path: "/etc/network/", realEffect: "a real machine may configure its interfaces from it"},
	{path: "/etc/systemd/", realEffect: "a real systemd reads its own settings from it"},
	{path: "/etc/tmpfiles.d/", realEffect: "it decides which files a real machine creates and removes when it boots"},
	{path: "/etc/iptables/", realEffect: "a real machine may load these rules when it boots"},
	{path: "/etc/nftables.conf", realEffect: "a real machine may load these rules when it boots"},
	{path: "/etc/crontab", realEffect: cronEffect},
	{path: "/etc/cron.d/", realEffect: cronEffect},
	{path: "/etc/cron.daily/", realEffect: cronEffect},
	{path: "/etc/cron.hourly/", realEffect: cronEffect},
	{path: "/var/spool/cron/", realEffect: cronEffect},
	{path: "/etc/rc.local", realEffect: "a real machine runs it when it boots"},
	{path: "/etc/environment", realEffect: "a real login sets these variables"},
	{path: "/etc/profile", realEffect: "a real login shell runs it"},
	{path: "/etc/profile.d/", realEffect: "a real login shell runs it"},
	{path: "/etc/passwd", realEffect: loginEffect},
	{path: "/etc/group", realEffect: loginEffect},
	{path: "/etc/ssh/", realEffect: loginEffect},
	{path: "/etc/pam.d/", realEffect: loginEffect},
	{path: "/etc/security/", realEffect: "it sets the limits of real processes, such as the number of open files"},
	{path: "/etc/apparmor.d/", realEffect: "a real machine loads these profiles, which pods can ask for"},
	{path: "/etc/udev/", realEffect: "a real machine names and sets up its devices by these rules"},
	{path: "/etc/localtime", realEffect: "it sets the time zone of a real machine's logs"},
	{path: "/etc/timezone", realEffect: "it sets the time zone of a real machine's logs"},
	{path: "/run/containerd/containerd.sock", realEffect: "a real kubelet and crictl reach containerd through this socket"},
}

const (
	sysctlEffect  = "it sets parameters of a real kernel, such as whether packets of pods are forwarded"
	modulesEffect = "it decides which modules a real kernel loads, such as overlay and br_netfilter"
	grubEffect    = "it sets the command line of a real kernel, such as the version of cgroups"
	cronEffect    = "a real machine runs these jobs periodically"
	loginEffect   = "on a real machine it decides who can log in"

	podDirectoryEffect = "a real kubelet cannot start pods unless this is a directory"
)

func isNotAFile(disk *hardware.Disk, path string) bool { return disk.IsDir(path) || !disk.Exists(path) }

// setsOnlyRequiredParameters reports whether a sysctl file sets only the parameters in Kubernetes' installation guide. Simulated
// machines always behave as if those were set.
func setsOnlyRequiredParameters(disk *hardware.Disk, path string) bool {
	return hasOnlyLines(disk, path, "net.ipv4.ip_forward=1", "net.bridge.bridge-nf-call-iptables=1", "net.bridge.bridge-nf-call-ip6tables=1")
}

// loadsOnlyRequiredModules reports whether a file lists only the kernel modules that Kubernetes requires.
func loadsOnlyRequiredModules(disk *hardware.Disk, path string) bool {
	return hasOnlyLines(disk, path, "overlay", "br_netfilter")
}

// hasOnlyLines reports whether every line of a file is in allowed, ignoring comments and spaces.
func hasOnlyLines(disk *hardware.Disk, path string, allowed ...string) bool {
	text, _ := disk.ReadFile(path) // a missing file has no lines
	for line := range strings.Lines(string(text)) {
		line = strings.Join(strings.Fields(line), "")
		if line != "" && line[0] != '#' && line[0] != ';' && !slices.Contains(allowed, line) {
			return false
		}
	}
	return true
}

// unmodeledSystemServices lists the services that a real machine runs and depends on, but a simulated one lacks.
var unmodeledSystemServices = []string{"dbus", "ssh", "sshd", "systemd-journald", "systemd-networkd", "systemd-resolved", "systemd-timesyncd",
	"systemd-udevd"}

// effectOfUnreadSystemFile returns the real effect of a systemd unit or executable that ksim ignores although it reads other files
// in the same directory. It returns "" for any other file.
func effectOfUnreadSystemFile(path string) string {
	if dir, below, ok := strings.Cut(path, "/systemd/system/"); ok && slices.Contains([]string{"/etc", "/run", "/usr/lib", "/lib"}, dir) {
		if strings.HasPrefix(below, "service.d/") {
			return "a real systemd applies it to every service"
		}
		if below == "default.target" {
			return "it decides which services a real machine starts when it boots"
		}
		if name, _, _ := strings.Cut(below, "."); slices.Contains(unmodeledSystemServices, name) {
			return "a real machine runs " + name + " and may depend on it"
		}
	}
	dir, name, _ := strings.Cut(path, "bin/")
	if (name == "runc" || strings.HasPrefix(name, "containerd-shim")) &&
		slices.Contains([]string{"/", "/usr/", "/usr/local/"}, strings.TrimSuffix(dir, "s")) {
		return "a real containerd starts containers with this program"
	}
	return ""
}

// effectOfChangingFile returns the entry of fileChangeEffects for a path, if there is one.
func effectOfChangingFile(path string) (use fileChangeEffect, listed bool) {
	if effect := effectOfUnreadSystemFile(path); effect != "" {
		return fileChangeEffect{path: path, realEffect: effect}, true
	}
	for _, use := range fileChangeEffects {
		if path == use.path || strings.HasSuffix(use.path, "/") && strings.HasPrefix(path, use.path) {
			return use, true
		}
	}
	return fileChangeEffect{realEffect: "a real machine may depend on it"}, false
}

// reportChangesToUnreadFiles starts reporting a notice for each change to a file that no simulated program reads. It covers only
// files that are installed or listed in fileChangeEffects, so it must be called when the machine's installation is complete.
func (h *host) reportChangesToUnreadFiles() {
	disk := h.machine.Disk()
	installed := map[string]hardware.FileContent{}
	for _, path := range disk.List("/") {
		if use, _ := effectOfChangingFile(path); use.readBy == "" {
			installed[path], _ = disk.Read(path) // cannot fail: the path was just listed
		}
	}
	disk.ObserveChanges(func(path string) {
		use, listed := effectOfChangingFile(path)
		original, isInstalled := installed[path]
		switch {
		case use.readBy != "", !listed && !isInstalled:
			return
		case h.isBeingReinstalled, isInstalled && hasContent(disk, path, original):
			return
		case use.isHarmless != nil && use.isHarmless(disk, path):
			return
		}
		h.machine.ReportUnmodeled("the change to "+path+" has no effect", use.realEffect)
	})
}

// hasContent reports whether path is an ordinary file with the given content.
func hasContent(disk *hardware.Disk, path string, content hardware.FileContent) bool {
	current, err := disk.Read(path)
	if err != nil {
		return false
	}
	have, isText := hardware.FileBytesOf(current)
	want, wasText := hardware.FileBytesOf(content)
	return isText && wasText && bytes.Equal(have, want)
}
