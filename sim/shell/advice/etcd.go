package advice

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/raft"
	"ksim/sim/userland/program"
)

// EtcdCall is an invocation of etcdctl, etcdutl or etcd. Its methods suggest a command line that corrects all known
// mistakes at once, so that a single suggestion is enough.
type EtcdCall struct {
	Cluster          MachineLookup
	Env              *program.Environment
	Args             []string // Args[0] is the program
	EtcdMinorVersion int      // the minor version of etcd, such as 6 for v3.6
}

// certificateFlags pairs each TLS flag of etcdctl with the etcd flag that names a suitable file. In both kubeadm and
// binary installations, the server certificates are also valid as client certificates.
func certificateFlags() [][2]string {
	return [][2]string{{"cacert", "trusted-ca-file"}, {"cert", "cert-file"}, {"key", "key-file"}}
}

// etcdctlCommand returns the command prefix that runs etcdctl with the v3 API, which is the default since v3.4.
func (e EtcdCall) etcdctlCommand() string {
	if e.EtcdMinorVersion < 4 || e.EtcdMinorVersion < 6 && e.Env.VarValue("ETCDCTL_API") == "2" {
		return "ETCDCTL_API=3 etcdctl"
	}
	return "etcdctl"
}

// argsWithoutTrailingComment returns the call's arguments without a trailing comment. The shell passes a comment on as arguments if it
// follows a backslash, as in "\ # text".
func (e EtcdCall) argsWithoutTrailingComment() []string {
	args := slices.Clone(e.Args[1:])
	comment := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, " #") })
	if comment >= 0 {
		return args[:comment]
	}
	return args
}

// cutFlag removes a flag that takes a value from args, in both forms: --name=value and --name value.
func cutFlag(args []string, name string) (value string, rest []string) {
	for i := 0; i < len(args); i++ {
		if attached, found := strings.CutPrefix(args[i], "--"+name+"="); found {
			value = attached
		} else if args[i] == "--"+name && i+1 < len(args) {
			i++
			value = args[i]
		} else {
			rest = append(rest, args[i])
		}
	}
	return value, rest
}

// etcdServerFlagValue returns the value of a flag in the unit or manifest of etcd on a machine, or "".
func etcdServerFlagValue(m *hardware.Machine, name string) string {
	text, err := m.Disk().ReadFile(unitOrManifestFile(m, "etcd"))
	if err != nil {
		return ""
	}
	match := regexp.MustCompile(`\s--` + name + `=(\S+)`).FindSubmatch(text)
	if match == nil {
		return ""
	}
	return string(match[1])
}

// LacksCertificates reports whether etcd requires client certificates and the call does not name an existing CA,
// certificate and key file.
func (e EtcdCall) LacksCertificates() bool {
	host := findComponentHost(e.Cluster, e.Env.Machine, "etcd")
	if host == nil || etcdServerFlagValue(host, "trusted-ca-file") == "" {
		return false
	}
	for _, names := range certificateFlags() {
		file, _ := cutFlag(e.argsWithoutTrailingComment(), names[0])
		if file == "" {
			file, _ = e.Env.Getenv(envVarForFlag(names[0]))
		}
		if file == "" && names[0] == "cacert" && slices.Contains(e.Args, "--insecure-skip-tls-verify") {
			continue
		}
		if file == "" || !e.Env.Machine.Disk().Exists(e.Env.PathOnMachine(file)) {
			return true
		}
	}
	return false
}

func envVarForFlag(flag string) string { return "ETCDCTL_" + strings.ToUpper(flag) }

// AdviseOnClientError returns advice for an etcdctl command that contacts a member and has failed for the given reason. renamed maps
// mistyped flags to the intended ones.
func (e EtcdCall) AdviseOnClientError(reason string, renamed map[string]string) program.Advice {
	args := e.argsWithoutTrailingComment()
	for i, arg := range args {
		flag, _, _ := strings.Cut(arg, "=")
		if intended := renamed[flag]; intended != "" {
			args[i] = intended + strings.TrimPrefix(arg, flag)
		}
	}
	corrected := e
	corrected.Args = append([]string{e.Args[0]}, args...)
	lacksCertificates := corrected.LacksCertificates()

	var variables, flags []string
	// set overrides a flag's value. etcdctl rejects a flag whose environment variable is also set, so in that case set
	// overrides the variable instead.
	set := func(name, value string) {
		if _, isSet := e.Env.Getenv(envVarForFlag(name)); isSet {
			variables = append(variables, envVarForFlag(name)+"="+value)
		} else {
			flags = append(flags, "--"+name+"="+value)
		}
	}
	endpoints, args := cutFlag(args, "endpoints")
	if endpoints == "" {
		endpoints, _ = e.Env.Getenv(envVarForFlag("endpoints"))
	}
	if endpoints != "" {
		if lacksCertificates {
			endpoints = strings.ReplaceAll(endpoints, "http://", "https://")
		}
		set("endpoints", regexp.MustCompile(`\[([^:\]]*)\]`).ReplaceAllString(endpoints, "$1"))
	}
	host := e.Env.Machine
	if lacksCertificates {
		host = findComponentHost(e.Cluster, e.Env.Machine, "etcd")
		for _, names := range certificateFlags() {
			_, args = cutFlag(args, names[0])
			set(names[0], etcdServerFlagValue(host, names[1]))
		}
	}
	command := program.QuoteCommandLine(variables) + " " + e.etcdctlCommand() + " " + program.QuoteCommandLine(append(flags, args...))
	return program.Advice{Reason: reason, Command: commandOnHost(host, e.Env.Machine, strings.TrimSpace(command))}
}

// SnapshotVerb returns "restore" or "status" if the call is one of these snapshot commands, which operate on a file
// without contacting a member. Otherwise it returns "".
func (e EtcdCall) SnapshotVerb() string {
	args := e.argsWithoutTrailingComment()
	at := slices.Index(args, "snapshot")
	if at < 0 || at+1 == len(args) || args[at+1] != "restore" && args[at+1] != "status" {
		return ""
	}
	return args[at+1]
}

// AdviseOnSnapshotError returns advice for a failed "snapshot restore" or "snapshot status". The advice is empty if the failure has
// no known cause.
func (e EtcdCall) AdviseOnSnapshotError() program.Advice {
	verb := e.SnapshotVerb()
	tool, toolReason := e.snapshotTool(verb)
	args := e.argsWithoutTrailingComment()
	at := slices.Index(args, "snapshot")
	args = slices.Delete(args, at, at+2)
	for _, name := range []string{"endpoints", "endpoint", "cacert", "cert", "key"} {
		_, args = cutFlag(args, name)
	}
	var membershipReason, commentReason string
	if verb == "restore" {
		args, membershipReason = e.fixMembershipFlags(args)
	}
	if len(e.argsWithoutTrailingComment()) < len(e.Args)-1 {
		commentReason = "a comment cannot follow a backslash"
	}
	file, args := cutFirstPositionalArg(args)
	if file == "" {
		return program.Advice{Reason: toolReason}
	}
	file, fileReason := e.guessIntendedFile(file)

	reasons := slices.DeleteFunc([]string{toolReason, commentReason, membershipReason, fileReason},
		func(reason string) bool { return reason == "" })
	if len(reasons) == 0 {
		return program.Advice{}
	}
	return program.Advice{
		Reason:  strings.Join(reasons, ", and "),
		Command: tool + " " + program.QuoteCommandLine(append([]string{"snapshot", verb, file}, args...)),
	}
}

// snapshotTool returns the program that provides the snapshot command in this etcd release. If the user called a
// different program, reason explains why that fails.
func (e EtcdCall) snapshotTool(verb string) (tool, reason string) {
	tool = "etcdutl"
	if e.EtcdMinorVersion < 5 {
		tool = e.etcdctlCommand()
	}
	api, _ := e.Env.Getenv("ETCDCTL_API")
	switch called := path.Base(e.Args[0]); {
	case called == "etcd":
		reason = "etcd is the server, which has no snapshot command"
	case called == "etcdutl" && e.EtcdMinorVersion < 5:
		reason = "etcdutl was added in etcd v3.5"
	case called == "etcdctl" && e.EtcdMinorVersion >= 6:
		reason = fmt.Sprintf("since etcd v3.6 only etcdutl has snapshot %s", verb)
	case called == "etcdctl" && (api == "2" || api == "" && e.EtcdMinorVersion < 4):
		reason = ReasonNeedsEtcdctlAPI3
	}
	return tool, reason
}

// ReasonNeedsEtcdctlAPI3 is the reason given when an old etcdctl rejects a v3 command because it defaults to the v2 API.
const ReasonNeedsEtcdctlAPI3 = "this etcdctl uses the v2 API unless ETCDCTL_API=3 is set"

// cutFirstPositionalArg removes the first argument that is neither a flag nor a flag's value.
func cutFirstPositionalArg(args []string) (operand string, rest []string) {
	switches := []string{"--skip-hash-check", "--mark-compacted", "--debug"}
	for i := 0; i < len(args); i++ {
		if !strings.HasPrefix(args[i], "-") {
			return args[i], slices.Concat(args[:i], args[i+1:])
		}
		if !strings.Contains(args[i], "=") && !slices.Contains(switches, args[i]) {
			i++
		}
	}
	return "", args
}

// guessIntendedFile returns the file that was probably meant, and a reason if the named one does not exist.
func (e EtcdCall) guessIntendedFile(file string) (intended, reason string) {
	disk := e.Env.Machine.Disk()
	if disk.Exists(e.Env.PathOnMachine(file)) {
		return file, ""
	}
	dir := path.Dir(e.Env.PathOnMachine(file))
	snapshots := slices.DeleteFunc(disk.DirEntries(dir), func(name string) bool {
		content, _ := disk.Read(path.Join(dir, name)) // ignore the error: a directory is not a snapshot
		_, isSnapshot := content.(*raft.Database)
		return !isSnapshot
	})
	nearest := program.NearestWord(path.Base(file), snapshots)
	if nearest == "" {
		return file, fmt.Sprintf("you must first save or copy a snapshot to %s on %s", file, e.Env.Machine.Name)
	}
	return path.Join(path.Dir(file), nearest), fmt.Sprintf("the saved file is called %q", nearest)
}

// fixMembershipFlags replaces missing or inconsistent membership flags of a restore with those of the current cluster.
// It returns a reason if the given flags were inconsistent. Without these flags, a restore creates a single-member
// cluster, which is correct only if the original had one member.
func (e EtcdCall) fixMembershipFlags(args []string) (corrected []string, reason string) {
	name, rest := cutFlag(args, "name")
	initialCluster, rest := cutFlag(rest, "initial-cluster")
	peerURLs, rest := cutFlag(rest, "initial-advertise-peer-urls")

	peerURL := func(machine string) string {
		if s := e.Cluster.Spec(); s.InstallMethod == spec.InstallKubeadm && s.HasStackedEtcd() {
			return phases.PeerURL(e.Env.Machine.Datacenter().Machine(machine).IP()) // kubeadm's peer URLs use IP addresses, not host names
		}
		return phases.PeerURL(machine)
	}
	var members []string
	for _, m := range e.Cluster.Spec().Machines() {
		if m.HasRole(spec.RoleEtcd) {
			members = append(members, m.Name+"="+peerURL(m.Name))
		}
	}
	current := e.Env.Machine.Name
	if !slices.Contains(members, current+"="+peerURL(current)) {
		return args, ""
	}
	if name != "" || initialCluster != "" || peerURLs != "" {
		if raft.CheckInitialCluster(e.Env.Machine, name, initialCluster, strings.Split(peerURLs, ",")) == nil {
			return args, ""
		}
		reason = "--initial-cluster takes one NAME=URL for each member, one of which must match --name and " +
			"--initial-advertise-peer-urls"
	} else if len(members) == 1 {
		return args, ""
	}
	return append(rest, "--name="+current, "--initial-cluster="+strings.Join(members, ","),
		"--initial-advertise-peer-urls="+peerURL(current)), reason
}
