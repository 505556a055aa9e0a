package program

import (
	"errors"
	"slices"
	"strings"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Supervisor watches all shells of a cluster, including those in containers and systemd units, and records the commands that ksim
// refuses as not modeled. In a drill it also distinguishes the learner's scripts and refused commands from the scenario's; see
// OpenPrompt. The zero value is ready for use.
type Supervisor struct {
	phase        drillPhase
	knownScripts map[string]bool // the scenario's own scripts: those that started before the learner could type
	seenRefusals map[string]bool // refusals to skip, because they come from the scenario's scripts or have already been attributed to the learner
	refusals     []sim.Notice    // the learner's refused commands
	noticeCount  int             // the number of refusals that have become notices
}

type drillPhase uint8

const (
	beforePrompt drillPhase = iota
	afterPromptOpened
	duringExamination
)

// OpenPrompt is called when the learner gets the prompt. Scripts that start later, and commands that ksim refuses, count as the learner's.
func (s *Supervisor) OpenPrompt() { s.phase = afterPromptOpened }

// BeginExamination suspends the scripts that the learner has left running. Each stops before its next command, so that a learner
// cannot delay an action until grading has stopped checking for damage, or has injected a fault. Scripts that a machine starts from
// now on run as usual: they are part of the cluster's lasting configuration.
func (s *Supervisor) BeginExamination() { s.phase = duringExamination }

// Refusals returns the commands, flags and subcommands that ksim has refused since the prompt opened because it does not model
// them, oldest first. The caller must not modify the slice.
func (s *Supervisor) Refusals() []sim.Notice { return s.refusals }

// ScriptOrigin says whether a shell runs a planted script: one that a drill's learner has set up for a machine to start, for
// example in a pod or a systemd unit.
type ScriptOrigin uint8

// The origins of a shell.
const (
	OriginDefault            ScriptOrigin = iota
	OriginLearnerInContainer              // the script can affect the cluster only with a client such as kubectl
	OriginLearnerOnMachine                // the script can change the machine's files
)

// MarkIfLearnerScript is called when a machine starts a script in this environment. identity identifies the script across restarts. If
// the script first starts while the learner has the prompt, the environment gets the given origin.
func (e *Environment) MarkIfLearnerScript(identity string, origin ScriptOrigin) {
	if e.Host == nil {
		return
	}
	switch s := e.Host.Supervisor(); {
	case s.phase == beforePrompt:
		if s.knownScripts == nil {
			s.knownScripts = map[string]bool{}
		}
		s.knownScripts[identity] = true
	case s.phase == afterPromptOpened && !s.knownScripts[identity]:
		e.Origin = origin
	}
}

// BlockIfSuspended blocks p forever if the shell must not run the named program; see Supervisor.BeginExamination. name is "" for a
// statement of the shell itself.
func (e *Environment) BlockIfSuspended(p *sim.Proc, name string) {
	if e.Origin == OriginDefault || e.Host.Supervisor().phase != duringExamination {
		return
	}
	if e.Origin == OriginLearnerInContainer && !slices.Contains([]string{"kubectl", "etcdctl", "chroot"}, name) {
		return
	}
	e.Machine.ReportUnmodeled("a script that was left running in a container or a unit is suspended during the examination",
		"on a real cluster it would go on")
	_, _ = sim.NewFuture[struct{}]().Await(p, sim.NoTimeout) // never returns: nobody resolves the future
}

// maxRefusals limits the refusals that are recorded, since a loop can produce any number. A heuristic: more than anyone reviews.
const maxRefusals = 50

// ReportRefusal records that ksim has refused something that a real machine would do. Call.Refusef does this automatically, as do
// PrintError and Call.Failf when they are passed a sim.Refusal.
//
// The refusal becomes a notice, because a script may hide the error or mistake it for a result, as in "if grep -q ... 2>/dev/null". Once a
// drill's prompt is open, the refusal is added to Supervisor.Refusals instead.
func (e *Environment) ReportRefusal(what string) { e.reportRefusal(what, what) }

// ReportUnmodeledCommand is ReportRefusal for a whole command. errorMessage is the error that the caller prints.
func (e *Environment) ReportUnmodeledCommand(name, errorMessage string) {
	e.reportRefusal("the command "+name+" is not modelled by ksim", errorMessage)
}

func (e *Environment) reportRefusal(what, errorMessage string) {
	if e.Host == nil {
		return
	}
	s := e.Host.Supervisor()
	if s.phase == beforePrompt {
		s.reportAsNotice(e.Machine, what, errorMessage)
	}
	if s.phase == duringExamination || s.seenRefusals[what] || len(s.refusals) == maxRefusals {
		return
	}
	// Before the prompt opens, remember only the unmodeled commands of scripts that machines start, which run without a Grant. Such
	// a script may repeat the command later, and that must not be attributed to the learner.
	if s.phase == beforePrompt && e.Grant != nil {
		return
	}
	if s.seenRefusals == nil {
		s.seenRefusals = map[string]bool{}
	}
	s.seenRefusals[what] = true
	if s.phase == afterPromptOpened {
		s.refusals = append(s.refusals, sim.Notice{T: e.Machine.Scope().Now(), Machine: e.Machine.Name, What: what})
	}
}

// reportAsNotice reports a refused command as a notice. At most maxRefusals distinct refusals are reported.
func (s *Supervisor) reportAsNotice(m *hardware.Machine, what, errorMessage string) {
	k := m.Scope().Kernel()
	if s.noticeCount == maxRefusals {
		const more = "further refused commands are not listed"
		k.ReportRefused("", more, more)
		return
	}
	before := len(k.Notices())
	k.ReportRefused(m.Name, what, errorMessage)
	s.noticeCount += len(k.Notices()) - before
}

// ReportIfRefusal calls ReportRefusal if err is or wraps a sim.Refusal. message is what the program prints for err, or "" if it prints
// nothing. The line of the message that shows the refusal is recorded, because it also names the program.
func (e *Environment) ReportIfRefusal(err error, message string) {
	refusal, ok := errors.AsType[*sim.Refusal](err)
	if !ok {
		return
	}
	what, _, _ := strings.Cut(refusal.Error(), "\n")
	for line := range strings.Lines(message) {
		if strings.Contains(line, what) {
			what = line
			break
		}
	}
	e.ReportRefusal(strings.TrimSuffix(strings.TrimSpace(what), "."))
}

// commonServerCommands are programs that an Ubuntu server with Kubernetes has, or that its administrators commonly install.
const commonServerCommands = `addgroup adduser apt-config apt-key arch arp at awk base32 bc blkid bridge busybox bzip2 cal calicoctl
	cfssl cfssljson chattr chroot chronyc cilium cksum cmp conntrack containerd-shim-runc-v2 csplit ctr dash debugfs dmidecode docker
	dpkg-query dpkg-reconfigure ed emacs envsubst ethtool ex expand fdisk file findmnt flock fmt fold fsck fuser gawk getfacl git
	groupadd groups haproxy helm hexdump host htop hwclock iconv ifconfig ionice iostat ip6tables ipset iptables-restore ipvsadm join
	k9s keepalived kubectx kubelet kubens kustomize last ldd link lnstat locale logger loginctl logname logrotate losetup lsattr
	lsb_release lsblk lscpu lsmod lsns lsof make mawk mkfifo mkfs mkfs.ext4 mknod mount mountpoint mtr namei ncat nerdctl networkctl
	nft nginx nice nsenter ntpdate numfmt od parted passwd patch pstree python python3 realpath rename renice resize2fs resolvectl
	rmmod route runc runuser screen script sdiff setfacl setsid sftp sha1sum sha512sum shred shuf snap socat split sponge ssh-add
	ssh-agent ssh-copy-id ssh-keyscan stdbuf strace stty sudoedit systemd-analyze systemd-cat systemd-cgls systemd-delta systemd-run
	tc tcpdump telnet tmux tput tracepath traceroute tree tty ufw ulimit umask umount unexpand unlink unshare unxz unzip
	update-alternatives update-ca-certificates useradd usermod uuidgen view vimdiff vmstat w wall whereis who xxd xz zgrep zip zstd
	caller compgen dirs disown enable getopt getopts halt init logout popd pushd builtin`

// ReportMissingCommand is called when a shell does not find a command. It reports a refusal only if real machines have the command, so
// typos are ignored. find looks up the shell's programs. Nothing is reported in a container, where the available commands depend on the
// image.
func (e *Environment) ReportMissingCommand(command string, find func(name string) *Program) {
	if e.ContainerToHostPath != nil {
		return
	}
	name := command
	if base := NameFromBinPath(command); base != "" {
		name = base
	}
	builtin := find(name)
	mayBeThere := name != command && builtin != nil && !builtin.NeedsFile && !IsPartOfShell(name) && !e.Machine.Disk().IsFile(command)
	if mayBeThere || builtin == nil && slices.Contains(strings.Fields(commonServerCommands), name) {
		e.ReportUnmodeledCommand(command, command+": command not found")
	}
}
