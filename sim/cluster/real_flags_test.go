package cluster

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/knowndiff"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
)

// programRig runs a component by hand on a machine of a v1.34 cluster, in place of its service.
type programRig struct {
	t       *testing.T
	cluster *Cluster
	host    *host
	program string
	args    []string // those of the service
}

func newProgramRig(t *testing.T, program string) *programRig {
	s := newClusterSpec(spec.TopologySingle, spec.InstallSystemd, 1)
	s.KubernetesVersion = "v1.34"
	r := &programRig{t: t, cluster: startCluster(t, 1, s), program: program}
	r.host = r.cluster.hostsByName["cp-1"]
	if program == "kubelet" || program == "kube-proxy" {
		r.host = r.cluster.hostsByName["worker-1"]
	}
	status, err := r.host.systemdManager.Status(program)
	require.NoError(t, err)
	r.args = status.Argv[1:]
	require.NoError(t, r.host.systemdManager.Stop(program, func() {}))
	r.runFor(2 * time.Minute)
	return r
}

func (r *programRig) runFor(d time.Duration) {
	require.NoError(r.t, r.cluster.kernel.RunUntil(r.cluster.kernel.Now().Add(d)))
}

// try changes the command line as starts.txt describes, and returns the program's result in that file's form and its new
// notices. A word such as NAME=value sets an environment variable.
func (r *programRig) try(change string) (result string, notices []string) {
	name := func(arg string) string {
		name, _, _ := strings.Cut(strings.TrimLeft(arg, "-!"), "=")
		return name
	}
	args, environment := slices.Clone(r.args), map[string]string{}
	for word := range strings.FieldsSeq(change) {
		args = slices.DeleteFunc(args, func(arg string) bool { return name(arg) == name(word) })
		if variable, value, ok := strings.Cut(word, "="); ok && word[0] != '-' {
			environment[variable] = value
		} else if word[0] != '!' {
			args = append(args, word)
		}
	}
	main := r.cluster.controlPlanePrograms(r.cluster.release, "")[r.program]
	if main == nil {
		main = r.cluster.nodePrograms(r.host, r.cluster.release)[r.program]
	}
	earlier := len(r.cluster.kernel.Notices())
	p := r.host.machine.StartProcess(r.program, func(p *hardware.Process) { main(p, args) })
	p.SetEnvironment(func() map[string]string { return environment })
	result = "starts"
	p.Wait(r.cluster.kernel.Root(), func(s hardware.ExitStatus) { result = fmt.Sprintf("exits %d: %s", s.Code, s.Reason) })
	r.runFor(25 * time.Second) // enough to give up on etcd, or to take over a Lease
	outcome := result
	p.Signal(hardware.SIGKILL)
	r.runFor(time.Second)
	for _, notice := range r.cluster.kernel.Notices()[earlier:] {
		notices = append(notices, notice.What)
	}
	return outcome, notices
}

func (r *programRig) writeFile(path, text string) {
	require.NoError(r.t, r.host.machine.Disk().WriteFileSync(path, []byte(text)))
}

// withoutLogMessage turns `exits 1: "command failed" err="cause"` into `exits 1: cause`.
func withoutLogMessage(result string) string {
	before, quoted, _ := strings.Cut(result, `" err=`)
	cause, err := strconv.Unquote(quoted)
	if err != nil {
		return result
	}
	status, _, _ := strings.Cut(before, `"`)
	return status + cause
}

// The known differences name a case and say whether ksim disagrees on its "outcome" (starts or exits) or only on the
// "message" or exit status.
func TestComponentsStartAndFailLikeTheRealOnes(t *testing.T) {
	const dir = "../controlplane/flagtable/testdata/"
	recording, err := os.ReadFile(dir + "starts.txt")
	require.NoError(t, err)
	var rig *programRig
	var differences []string
	for line := range strings.Lines(string(recording)) {
		row := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(row) != 3 || row[1] == "manifest" {
			continue
		}
		program, change, want := row[0], row[1], withoutLogMessage(row[2])
		if rig == nil || rig.program != program {
			rig = newProgramRig(t, program)
			rig.writeFile("/dev/null", "")
			if program == "kube-controller-manager" {
				rig.args = append(rig.args, "--allocate-node-cidrs=true", "--cluster-cidr=10.244.0.0/16")
			}
		}
		got, _ := rig.try(change)
		switch {
		case got == want || strings.HasPrefix(want, "exits 0") && strings.HasPrefix(got, "exits 0"):
			continue
		case got == "starts" || want == "starts":
			differences = append(differences, "outcome "+program+" "+change)
		default:
			differences = append(differences, "message "+program+" "+change)
		}
		t.Logf("%s %s\nreal: %s\nksim: %s", program, change, want, got)
	}
	knowndiff.Check(t, dir+"starts.differences", differences)
}

func TestSettingsAreReadRefusedOrReported(t *testing.T) {
	const (
		policy    = "apiVersion: audit.k8s.io/v1\nkind: Policy\n"
		kubelet   = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
		installed = kubelet + "cgroupDriver: systemd\nclusterDNS: [10.96.0.10]\nclusterDomain: cluster.local\nrotateCertificates: true\n"
		proxy     = "apiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\n" +
			"clientConnection: {kubeconfig: " + phases.ProxyConf + "}\n"
		scheduler = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n"
		connected = scheduler + "clientConnection: {kubeconfig: /etc/kubernetes/scheduler.conf}\n"
	)
	var rig *programRig
	for _, tt := range []struct {
		program, change string
		file            string // the content of /f
		notice          string // the only notice, without "has no effect"
		failure         string // a part of the message with which the program exits
	}{
		{"kube-apiserver", "--goaway-chance=0.0 --profiling --max-requests-inflight=400 --kubelet-timeout=5000ms", "", "", ""},
		{"kube-apiserver", "--goaway-chance=0.001", "", "kube-apiserver --goaway-chance", ""},
		{"kube-apiserver", "-v=4", "", "kube-apiserver --v", ""},
		{"kube-apiserver", "!allow-privileged", "", "leaving out kube-apiserver --allow-privileged", ""},
		{"kube-apiserver", "--audit-policy-file=/f", policy + "rules: [{level: None}]", "kube-apiserver --audit-policy-file", ""},
		{"kube-apiserver", "--audit-policy-file=/f", policy, "", "loaded illegal policy with 0 rules"},
		{"kube-apiserver", "--encryption-provider-config=/f", "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n" +
			"resources: [{resources: [secrets], providers: [{aescbc: {keys: [{name: k, secret: YWJj}]}}]}]", "", "got 3, expected one of"},
		{"kube-apiserver", "--audit-policy-file=/f", "junk", "", "loading audit policy file"},
		{"kube-apiserver", "--feature-gates=APIServerIdentity=true,APIResponseCompression=false", "",
			"kube-apiserver --feature-gates=APIResponseCompression", ""},
		{"kube-apiserver", "--enable-admission-plugins=NodeRestriction,AlwaysDeny", "",
			"kube-apiserver --enable-admission-plugins=AlwaysDeny", ""},
		{"kube-apiserver", "HTTPS_PROXY=http://proxy:3128 KUBE_DNS_PORT=53", "", "HTTPS_PROXY in the environment of kube-apiserver", ""},
		{"kube-apiserver", "GOMEMLIMIT=1G", "", "", "malformed GOMEMLIMIT"},
		{"kube-controller-manager", "--controllers=*,-ttl,-job", "", "kube-controller-manager --controllers=-ttl", ""},
		{"kube-controller-manager", "!allocate-node-cidrs --cluster-cidr=10.244.0.0/16", "",
			"leaving out kube-controller-manager --allocate-node-cidrs", ""},
		{"kube-scheduler", "--config=/f", connected + "profiles: [{schedulerName: default-scheduler}]\nparallelism: 16", "", ""},
		{"kube-scheduler", "--config=/f", connected + "profiles: [{schedulerName: mine}]", "kube-scheduler configuration field profiles", ""},
		{"kube-scheduler", "--config=/f", connected + "parallelism: 0", "", "greater than zero"},
		{"kube-scheduler", "--config=/f", connected + "paralelism: 1", "", `unknown field "paralelism"`},
		{"kube-scheduler", "--config=/f", scheduler, "", "no configuration has been provided"},
		{"kubelet", "--config=/f --cgroup-driver=systemd", installed + "healthzPort: 10248\nlogging: {flushFrequency: 0}", "", ""},
		{"kubelet", "--config=/f", installed + "registryPullQPS: 0", "kubelet configuration field registryPullQPS", ""},
		{"kubelet", "--config=/f", strings.Replace(installed, "cgroupDriver: systemd\n", "", 1),
			"leaving out kubelet configuration field cgroupDriver", ""},
		{"kubelet", "--config=/f", installed + "imageGCHighThresholdPercent: 50", "", "must be less than imageGCHighThresholdPercent"},
		{"kubelet", "--config=/f", installed + "featureGates: {Nonsense: true}", "", "unrecognized feature gate: Nonsense"},
		{"kubelet", "--cgroup-driver=cgroupfs", "", "kubelet --cgroup-driver", ""},
		{"kubelet", "--sync-frequency=0s", "", "", "invalid sync frequency"},
		{"kubelet", "--node-status-update-frequency=-1s", "", "kubelet --node-status-update-frequency=-1s", ""},
		{"kubelet", "--root-dir=/data", "", "kubelet --root-dir", ""},
		{"kubelet", "--address=ba%na", "", "", "is not a valid IP address"},
		{"kubelet", "--network-plugin=cni", "", "", "unknown flag: --network-plugin"},
		{"kubelet", "--node-labels=node-role.kubernetes.io/worker=", "", "", "unknown 'kubernetes.io' or 'k8s.io' labels"},
		{"kubelet", "--config-dir=/missing", "", "", "failed to walk through kubelet dropin directory"},
		{"kubelet", "word", "", "", "unknown command word"},
		{"kube-proxy", "--proxy-mode=iptables", "", "", ""},
		{"kube-proxy", "--proxy-mode=ipvs", "", "kube-proxy --proxy-mode", ""},
		{"kube-proxy", "--config=/f", proxy + "conntrack: {maxPerCore: 0}", "kube-proxy configuration field conntrack.maxPerCore", ""},
		{"kube-proxy", "--config=/f", proxy + "mode: fast", "", "must be iptables, ipvs"},
	} {
		if rig == nil || rig.program != tt.program {
			rig = newProgramRig(t, tt.program)
		}
		rig.writeFile("/f", tt.file)
		result, notices := rig.try(tt.change)
		assert.Contains(t, result, cmp.Or(tt.failure, "starts"), tt)
		if tt.notice == "" {
			assert.Empty(t, notices, tt)
		} else {
			assert.Equal(t, []string{tt.notice + " has no effect"}, notices, tt)
		}
	}
}
