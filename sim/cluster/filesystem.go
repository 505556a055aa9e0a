package cluster

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/cespare/xxhash/v2"

	"ksim/sim/hardware"
	"ksim/sim/node/netplan"
)

// Models the files on a machine before Kubernetes is installed: the Ubuntu 24.04 directories, devices, sockets and
// files that pods mount with hostPath. Leaves out: most of /proc and /sys, and links to directories; /var/run is a
// real directory, and a hostPath below it is looked up in /run.

// systemDirectories lists the directories of a freshly installed OS, including those created by the CNI and containerd
// packages.
const systemDirectories = `/bin /boot /dev/disk/by-id /dev/disk/by-path /dev/dri /dev/mapper /dev/mqueue /dev/net
/dev/pts /dev/shm /dev/snd /etc/apparmor.d /etc/apt /etc/cni/net.d /etc/containerd /etc/default
/etc/init.d /etc/modprobe.d
/etc/modules-load.d /etc/network /etc/pam.d /etc/security /etc/ssh /etc/ssl/certs /etc/ssl/private
/etc/sysctl.d /etc/systemd/system /etc/udev/rules.d /home/ubuntu /lib/modules /lib/systemd/system /lib64 /media /mnt
/opt/cni/bin /proc/sys/fs/inotify /proc/sys/kernel /proc/sys/net/core /proc/sys/net/netfilter /proc/sys/vm
/root /run/containerd /run/dbus /run/lock /run/systemd /run/udev /run/user /sbin
/srv /sys/bus/pci /sys/class/net /sys/devices/system/cpu /sys/firmware /sys/fs/bpf /sys/fs/cgroup
/sys/kernel/debug /sys/kernel/security /sys/kernel/tracing /sys/module /tmp /usr/bin /usr/include
/usr/lib/modules /usr/local/bin /usr/local/share/ca-certificates /usr/sbin /usr/share/ca-certificates
/usr/share/zoneinfo /usr/src /var/cache /var/lib/apt /var/lib/containerd /var/lib/dbus /var/lib/dpkg
/var/lib/systemd /var/log/journal /var/mail /var/run /var/spool/cron /var/tmp`

const (
	characterDevices = `/dev/console /dev/full /dev/fuse /dev/kmsg /dev/loop-control /dev/null /dev/net/tun /dev/ptmx
/dev/random /dev/tty /dev/urandom /dev/vfio/vfio /dev/zero`
	blockDevices      = "/dev/loop0 /dev/sda /dev/sda1"
	systemSocketPaths = "/run/dbus/system_bus_socket /run/systemd/journal/socket /run/systemd/notify /run/udev/control"
)

// kubeletDirectories lists the directories that the kubelet creates at startup (pkg/kubelet/kubelet.go setupDataDirs,
// v1.36) or with its first pod.
const kubeletDirectories = `/var/lib/kubelet/checkpoints /var/lib/kubelet/device-plugins /var/lib/kubelet/plugins
/var/lib/kubelet/plugins_registry /var/lib/kubelet/pod-resources /var/lib/kubelet/pods /var/log/containers
/var/log/pods`

// osRelease is the /etc/os-release file of Ubuntu 24.04.3, without its URLs.
const osRelease = `PRETTY_NAME="Ubuntu 24.04.3 LTS"
NAME="Ubuntu"
VERSION_ID="24.04"
VERSION="24.04.3 LTS (Noble Numbat)"
VERSION_CODENAME=noble
ID=ubuntu
ID_LIKE=debian
UBUNTU_CODENAME=noble
`

// installOSFiles writes the operating system's files to the machine's disk.
func (h *host) installOSFiles() {
	disk := h.machine.Disk()
	makeAll := func(list string) {
		for dir := range strings.FieldsSeq(list) {
			disk.MakeDir(dir)
		}
	}
	makeAll(systemDirectories)
	special := map[hardware.SpecialFile]string{hardware.CharDevice: characterDevices, hardware.BlockDevice: blockDevices,
		hardware.SocketFile: systemSocketPaths}
	if h.runtime != nil {
		makeAll(kubeletDirectories)
		special[hardware.SocketFile] += " /run/containerd/containerd.sock"
	}
	for kind, list := range special { // any order: each kind of special file has its own paths
		for path := range strings.FieldsSeq(list) {
			h.writeContent(path, kind)
		}
	}
	h.writeFile(netplan.ConfigPath, []byte(netplan.Config(h.machine)))
	h.machine.SetBootAddresses(func() []netip.Prefix { return netplan.BootAddresses(h.machine) })
	h.writeContent("/proc/swaps", &hardware.ProcFile{Text: h.machine.ProcSwaps})
	h.writeContent("/proc/meminfo", &hardware.ProcFile{Text: h.machine.ProcMeminfo})
	id := machineID(h.Name)
	for path, text := range map[string]string{ // any order: each entry writes a different file
		"/etc/hostname": h.Name + "\n", "/etc/os-release": osRelease, "/usr/lib/os-release": osRelease,
		"/etc/hosts": "127.0.0.1\tlocalhost\n127.0.1.1\t" + h.Name + "\n", "/etc/machine-id": id + "\n",
		"/var/lib/dbus/machine-id": id + "\n", "/etc/timezone": "Etc/UTC\n", "/etc/localtime": "TZif2",
		"/etc/resolv.conf": "nameserver 10.0.0.1\n", "/etc/passwd": "root:x:0:0:root:/root:/bin/bash\n",
		"/etc/group": "root:x:0:\n", "/etc/fstab": "", "/etc/ssl/certs/ca-certificates.crt": "",
		"/etc/nsswitch.conf": "hosts: files dns\n",
		"/boot/vmlinuz":      "MZ", "/boot/grub/grub.cfg": "linux /vmlinuz root=/dev/sda1 ro\n",
		// Simulated machines behave as if the kernel parameters in Kubernetes' installation guide were set.
		"/proc/sys/net/ipv4/ip_forward": "1\n", "/proc/sys/net/bridge/bridge-nf-call-iptables": "1\n",
		"/proc/sys/net/bridge/bridge-nf-call-ip6tables": "1\n",
	} {
		h.writeFile(path, []byte(text))
	}
}

// machineID returns the content of /etc/machine-id, which is unique to each machine name and deterministic.
func machineID(name string) string {
	return fmt.Sprintf("%016x%016x", xxhash.Sum64String(name), xxhash.Sum64String("machine-id of "+name))
}
