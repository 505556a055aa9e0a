package dump

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane/flagtable"
)

// The programs whose flags a dump can reveal.
const (
	etcd              = "etcd"
	apiServer         = "kube-apiserver"
	controllerManager = "kube-controller-manager"
	scheduler         = "kube-scheduler"
	kubelet           = "kubelet"
)

// installation is what the objects reveal about how a cluster was installed. It is collected before static pods and
// kubeadm's ConfigMaps are removed from the dump.
type installation struct {
	staticPods          map[string][]*corev1.Pod     // keyed by program name
	kubeadm             *config.ClusterConfiguration // nil if the dump lacks the kubeadm-config ConfigMap
	nodeArgs            map[string]nodeArgs          // by node; empty unless the cluster is k3s or RKE2
	rancherDistribution string                       // k3s, RKE2, RKE, or "" for any other distribution
}

// readInstallation collects what the objects reveal about how the cluster was installed.
func (s *objectStore) readInstallation(notes *caveatSet) *installation {
	in := &installation{staticPods: map[string][]*corev1.Pod{}, nodeArgs: map[string]nodeArgs{}}
	for _, pod := range objectsOfType[*corev1.Pod](s) {
		if isStaticPod(pod) {
			program := staticPodProgram(pod)
			in.staticPods[program] = append(in.staticPods[program], pod)
		}
	}
	if stored, ok := s.find(api.ConfigMaps, metav1.NamespaceSystem, "kubeadm-config").(*corev1.ConfigMap); ok {
		if err := yaml.Unmarshal([]byte(stored.Data["ClusterConfiguration"]), &in.kubeadm); err != nil {
			in.kubeadm = nil
			notes.add("the ConfigMap kubeadm-config is ignored, because it cannot be read (%s)", err.Error())
		}
	}
	for _, node := range objectsOfType[*corev1.Node](s) {
		in.rancherDistribution = cmp.Or(in.rancherDistribution, rancherDistribution(node))
		args, err := readNodeArgs(node)
		if err != nil {
			notes.add("the node-args annotations of some nodes (%s) are ignored, because they cannot be read", node.Name)
		} else if args != nil {
			in.nodeArgs[node.Name] = args
		}
	}
	return in
}

// isStaticPod reports whether a pod mirrors a static pod, which its kubelet runs from a file.
func isStaticPod(pod *corev1.Pod) bool {
	_, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]
	return mirror || pod.Annotations["kubernetes.io/config.source"] == "file" || managerOf(pod).Kind == "Node"
}

// staticPodProgram returns the name of a static pod without the suffix that names its node. For a control plane pod, it
// returns the program's standard name, such as etcd, whatever the distribution calls the pod.
func staticPodProgram(pod *corev1.Pod) string {
	name := strings.TrimSuffix(pod.Name, "-"+pod.Spec.NodeName)
	if name == "etcd-manager-main" || name == "etcd-member" { // the etcd pod's name in kOps, and in OpenShift before 4.4
		return etcd
	}
	for _, program := range []string{etcd, apiServer, controllerManager, scheduler} {
		if podNameMatchesProgram(pod, name, program) || isSystemPod(pod) && pod.Labels["component"] == program {
			return program
		}
	}
	return name
}

// podNameMatchesProgram reports whether a static pod's name, given without the -NODE suffix, is that of the program. In a system namespace
// a prefix is allowed, as in openshift-kube-scheduler. Elsewhere, a pod such as edge-haproxy is the user's own.
func podNameMatchesProgram(pod *corev1.Pod, name, program string) bool {
	return name == program || isSystemPod(pod) && strings.HasSuffix(name, program)
}

// isSystemPod reports whether a pod is in a namespace that Kubernetes or OpenShift reserves.
func isSystemPod(pod *corev1.Pod) bool {
	return strings.HasPrefix(pod.Namespace, "kube-") || strings.HasPrefix(pod.Namespace, "openshift-")
}

// staticPodOn returns the static pod of a program on a node, or nil if the files have none.
func (in *installation) staticPodOn(node, program string) *corev1.Pod {
	for _, pod := range in.staticPods[program] {
		if pod.Spec.NodeName == node {
			return pod
		}
	}
	return nil
}

// flagsOn returns the flags of a program on a node, and whether the files show them. A static pod is the best source,
// since a configuration may have changed after the program was installed.
func (in *installation) flagsOn(node, program string) (flags map[string]string, known bool) {
	flags = map[string]string{}
	if program == etcd && in.rancherDistribution != "" {
		// The defaults of k3s and RKE2 (pkg/etcd/etcd.go in k3s), and of RKE (cluster/defaults.go).
		flags["heartbeat-interval"] = "500"
		flags["election-timeout"] = "5000"
	}
	args, known := in.nodeArgs[node]
	for _, arg := range args.values("--" + program + "-arg") {
		name, value, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if !hasValue {
			value = "true"
		}
		flags[name] = value
	}
	var given []spec.Flag
	if pod := in.staticPodOn(node, program); pod != nil {
		given = staticPodFlags(pod, program)
		known = true
	} else if in.kubeadm != nil {
		given = kubeadmExtraArgs(in.kubeadm, program)
		known = true
	}
	for _, flag := range given {
		flags[flag.Name] = flag.Value
	}
	return flags, known
}

// kubeadmExtraArgs returns the flags that kubeadm's configuration adds to a program.
func kubeadmExtraArgs(c *config.ClusterConfiguration, program string) []spec.Flag {
	switch {
	case program == apiServer:
		return c.APIServer.ExtraArgs.Flags
	case program == controllerManager:
		return c.ControllerManager.ExtraArgs.Flags
	case program == scheduler:
		return c.Scheduler.ExtraArgs.Flags
	case program == etcd && c.Etcd.Local != nil:
		return c.Etcd.Local.ExtraArgs.Flags
	}
	return nil
}

// staticPodFlags returns the flags of the program in a static pod. It also finds them if the pod starts the program from a shell script.
func staticPodFlags(pod *corev1.Pod, program string) []spec.Flag {
	if len(pod.Spec.Containers) == 0 {
		return nil
	}
	named := slices.IndexFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == program })
	container := &pod.Spec.Containers[max(named, 0)]
	var flags []spec.Flag
	for _, variable := range container.Env {
		name, ok := strings.CutPrefix(variable.Name, "ETCD_")
		name = strings.ToLower(strings.ReplaceAll(name, "_", "-"))
		if _, copied := copyableFlagRanges[etcd][name]; ok && copied && program == etcd {
			flags = append(flags, spec.Flag{Name: name, Value: variable.Value})
		}
	}
	words := strings.Fields(strings.Join(slices.Concat(container.Command, container.Args), " "))
	for i, word := range words {
		word, isFlag := strings.CutPrefix(word, "--")
		name, value, hasValue := strings.Cut(word, "=")
		if !isFlag || name == "" {
			continue
		}
		if !hasValue {
			real, _ := flagtable.Lookup(program, name)
			value = "true"
			if !real.IsBool() && i+1 < len(words) && !strings.HasPrefix(words[i+1], "-") {
				value = words[i+1]
			}
		}
		flags = append(flags, spec.Flag{Name: name, Value: strings.Trim(value, `"'`)})
	}
	return flags
}

// rancherDistribution returns k3s, RKE2 or RKE if a node belongs to one of them, and "" otherwise.
func rancherDistribution(node *corev1.Node) string {
	version := node.Status.NodeInfo.KubeletVersion
	switch {
	case node.Annotations["k3s.io/node-args"] != "" || strings.Contains(version, "+k3s"):
		return "k3s"
	case node.Annotations["rke2.io/node-args"] != "" || strings.Contains(version, "+rke2"):
		return "RKE2"
	case node.Annotations["rke.cattle.io/internal-ip"] != "":
		return "RKE"
	}
	return ""
}

// nodeArgs holds the arguments of k3s or RKE2 on a node, including those of its configuration file. The first is server
// or agent. Flags and their values are separate words (pkg/nodeconfig/nodeconfig.go in k3s).
type nodeArgs []string

// readNodeArgs returns the arguments in a node's annotations, or nil if it has none.
func readNodeArgs(node *corev1.Node) (nodeArgs, error) {
	text := cmp.Or(node.Annotations["k3s.io/node-args"], node.Annotations["rke2.io/node-args"])
	if text == "" {
		return nil, nil
	}
	var words []string
	if err := json.Unmarshal([]byte(text), &words); err != nil {
		return nil, err
	}
	var args nodeArgs
	for _, word := range words {
		if name, value, joined := strings.Cut(word, "="); joined && strings.HasPrefix(word, "--") {
			args = append(args, name, value)
		} else {
			args = append(args, word)
		}
	}
	if strings.Contains(node.Annotations["k3s.io/node-env"]+node.Annotations["rke2.io/node-env"], "_DATASTORE_ENDPOINT") {
		args = append(args, "--datastore-endpoint", "********")
	}
	return args, nil
}

// values returns the values of all occurrences of a flag. A value that is itself a flag of a Kubernetes program, such as
// --v=2, has been split in two, and is joined again.
func (a nodeArgs) values(flag string) []string {
	var values []string
	for i := 1; i < len(a); i++ {
		if a[i-1] != flag {
			continue
		}
		value := a[i]
		if strings.HasPrefix(value, "--") && !strings.Contains(value, "=") && i+1 < len(a) && !strings.HasPrefix(a[i+1], "--") {
			value += "=" + a[i+1]
		}
		values = append(values, value)
	}
	return values
}

// isFlagEnabled reports whether a flag is present and not set to "false" or "".
func (a nodeArgs) isFlagEnabled(flag string) bool {
	i := slices.Index(a, flag)
	return i >= 0 && (i == len(a)-1 || a[i+1] != "false" && a[i+1] != "")
}

// isServer reports whether the node is a server rather than an agent.
func (a nodeArgs) isServer() bool { return len(a) > 0 && a[0] == "server" }
