package kubelet

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
	"ksim/sim/node/containerd"
	"ksim/sim/userland/program"
)

// Models the pod settings that are visible inside a container (v1.36): environment variables
// (pkg/kubelet/kubelet_pods.go makeEnvironmentVariables, pkg/kubelet/envvars), $(NAME) expansion in commands and values
// (third_party/forked/golang/expansion), /etc/hosts and /etc/resolv.conf. Leaves out: the
// kubelet's clusterDomain setting.

// configMapOrSecretData returns the data of a ConfigMap or Secret in the kubelet's cache. If the object has been deleted, it returns no
// data for an optional reference. For a required one it returns the last known data, because a volume that cannot be updated keeps its
// files.
func (kl *Kubelet) configMapOrSecretData(key configMapOrSecretKey, optional *bool) map[string]string {
	held := kl.configMapSecretCache[key]
	data := map[string]string{}
	if held == nil || held.isAbsent && ptr.Deref(optional, false) {
		return data
	}
	switch o := held.object.(type) {
	case *corev1.ConfigMap:
		maps.Copy(data, o.Data)
		for name, value := range o.BinaryData { // any order: the entries are copied into another map
			data[name] = string(value)
		}
	case *corev1.Secret:
		for name, value := range o.Data { // any order: the entries are copied into another map
			data[name] = string(value)
		}
	}
	return data
}

// environ returns a function that yields a container's environment variables. They are computed lazily, unless they
// come from objects that could change in the meantime.
func (w *podWorker) environ(o *containerStartSpec) func() map[string]string {
	spec, sandbox := o.spec, o.sandbox
	services := w.kubelet.services() // a container never learns of Services that are created after it
	var variables func() map[string]string
	collect := func(pod *corev1.Pod) {
		if pod.Status.PodIP == "" || pod.Status.HostIP == "" { // the addresses may not be in the status before the container has started
			known := *pod
			known.Status.HostIP = w.kubelet.hostIP()
			known.Status.PodIP = cmp.Or(pod.Status.PodIP, sandbox.IP, known.Status.HostIP)
			pod = &known
		}
		variables = w.kubelet.environmentVariables(pod, spec, services)
	}
	if len(spec.EnvFrom) > 0 || slices.ContainsFunc(spec.Env, func(v corev1.EnvVar) bool { return v.ValueFrom != nil }) {
		collect(o.pod)
	}
	return func() map[string]string {
		if variables == nil {
			collect(w.pod)
		}
		return variables()
	}
}

// environmentVariables returns a function that yields the environment variables that a container would get now. The variables
// of Services are added only when it is called, because a large namespace has tens of thousands.
func (kl *Kubelet) environmentVariables(pod *corev1.Pod, spec *corev1.Container, services *api.Snapshot) func() map[string]string {
	hostname := kl.hostname(pod)
	all := map[string]string{}
	complete := false
	withDefaults := func() map[string]string {
		if !complete {
			own := all
			all = defaultEnvVars(pod, hostname, services)
			maps.Copy(all, own)
			complete = true
		}
		return all
	}
	for _, from := range spec.EnvFrom {
		key := configMapOrSecretKey{namespace: pod.Namespace}
		var optional *bool
		switch {
		case from.ConfigMapRef != nil:
			key.name, optional = from.ConfigMapRef.Name, from.ConfigMapRef.Optional
		case from.SecretRef != nil:
			key.isSecret = true
			key.name, optional = from.SecretRef.Name, from.SecretRef.Optional
		}
		for name, value := range kl.configMapOrSecretData(key, optional) { // any order: the entries are copied into another map
			all[from.Prefix+name] = value
		}
	}
	for _, env := range spec.Env {
		from := env.ValueFrom
		value := ""
		set := true
		switch {
		case from == nil:
			value = expandVariables(env.Value, withDefaults)
		case from.ConfigMapKeyRef != nil:
			r := from.ConfigMapKeyRef
			value, set = kl.configMapOrSecretData(configMapOrSecretKey{false, pod.Namespace, r.Name}, r.Optional)[r.Key]
		case from.SecretKeyRef != nil:
			r := from.SecretKeyRef
			value, set = kl.configMapOrSecretData(configMapOrSecretKey{true, pod.Namespace, r.Name}, r.Optional)[r.Key]
		case from.FieldRef != nil:
			value, set = podFieldValue(pod, from.FieldRef.FieldPath)
		case from.ResourceFieldRef != nil:
			value = kl.resourceFieldValue(pod, spec.Name, from.ResourceFieldRef)
		default:
			set = false
		}
		if set {
			all[env.Name] = value
		}
	}
	return withDefaults
}

// defaultEnvVars returns the environment variables that a container has unless its spec overrides them.
func defaultEnvVars(pod *corev1.Pod, hostname string, services *api.Snapshot) map[string]string {
	all := map[string]string{"HOSTNAME": hostname, "HOME": "/root",
		"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	if services == nil { // a static pod can start before the kubelet has listed the Services
		return all
	}
	links := pod.Spec.EnableServiceLinks == nil || *pod.Spec.EnableServiceLinks
	for object := range services.All() {
		service := object.(*corev1.Service)
		if service.Namespace == metav1.NamespaceDefault && service.Name == "kubernetes" ||
			links && service.Namespace == pod.Namespace {
			addServiceEnvVars(all, service)
		}
	}
	return all
}

// addServiceEnvVars adds the environment variables through which a container discovers a Service (envvars.FromServices).
func addServiceEnvVars(into map[string]string, service *corev1.Service) {
	ip := service.Spec.ClusterIP
	if ip == "" || ip == corev1.ClusterIPNone || len(service.Spec.Ports) == 0 {
		return
	}
	variable := func(name string) string {
		name = strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(name))
		if name[0] <= '9' {
			name = "_" + name
		}
		return name
	}
	prefix := variable(service.Name)
	into[prefix+"_SERVICE_HOST"] = ip
	for i, port := range service.Spec.Ports {
		number := strconv.Itoa(int(port.Port))
		protocol := strings.ToLower(string(port.Protocol))
		url := fmt.Sprintf("%s://%s:%s", protocol, ip, number)
		if i == 0 {
			into[prefix+"_SERVICE_PORT"], into[prefix+"_PORT"] = number, url
		}
		if port.Name != "" {
			into[prefix+"_SERVICE_PORT_"+variable(port.Name)] = number
		}
		link := fmt.Sprintf("%s_PORT_%s_%s", prefix, number, strings.ToUpper(protocol))
		into[link] = url
		into[link+"_PROTO"] = protocol
		into[link+"_PORT"] = number
		into[link+"_ADDR"] = ip
	}
}

// variableReference matches $(NAME), or $$, which is an escaped $.
var variableReference = regexp.MustCompile(`\$(\$|\([^)]*\))`)

// expandVariables replaces $(NAME) references with their values. References to unset variables are left unchanged.
func expandVariables(text string, variables func() map[string]string) string {
	if !strings.Contains(text, "$") {
		return text
	}
	return variableReference.ReplaceAllStringFunc(text, func(found string) string {
		if found == "$$" {
			return "$"
		}
		if value, set := variables()[found[2:len(found)-1]]; set {
			return value
		}
		return found
	})
}

// expandCommandAndArgs returns a container's command and arguments with variables expanded (container.ExpandContainerCommandAndArgs).
func expandCommandAndArgs(spec *corev1.Container, variables func() map[string]string) []string {
	argv := append(append([]string(nil), spec.Command...), spec.Args...)
	for i := range argv {
		argv[i] = expandVariables(argv[i], variables)
	}
	return argv
}

// podFieldValue returns the downward API value of a pod field (pkg/kubelet/kubelet_pods.go
// podFieldSelectorRuntimeValue, pkg/fieldpath).
func podFieldValue(pod *corev1.Pod, field string) (value string, known bool) {
	name, subscript, hasSubscript := strings.Cut(field, "['")
	switch name {
	case "metadata.labels", "metadata.annotations":
		all := pod.Labels
		if name == "metadata.annotations" {
			all = pod.Annotations
		}
		if hasSubscript {
			return all[strings.TrimSuffix(subscript, "']")], true
		}
		var lines []string
		for _, key := range slices.Sorted(maps.Keys(all)) {
			lines = append(lines, fmt.Sprintf("%s=%q", key, all[key]))
		}
		return strings.Join(lines, "\n"), true
	case "metadata.name":
		return pod.Name, true
	case "metadata.namespace":
		return pod.Namespace, true
	case "metadata.uid":
		return string(pod.UID), true
	case "spec.nodeName":
		return pod.Spec.NodeName, true
	case "spec.serviceAccountName":
		return pod.Spec.ServiceAccountName, true
	case "status.podIP", "status.podIPs": // a simulated pod has only one address
		return pod.Status.PodIP, true
	case "status.hostIP", "status.hostIPs":
		return pod.Status.HostIP, true
	}
	return "", false
}

// resourceFieldValue returns the downward API value of a container resource (pkg/api/v1/resource/helpers.go). An unset
// limit defaults to the pod's, or else to the node's allocatable amount.
func (kl *Kubelet) resourceFieldValue(pod *corev1.Pod, container string, ref *corev1.ResourceFieldSelector) string {
	spec := containerSpec(pod, cmp.Or(ref.ContainerName, container))
	if spec == nil {
		return "0"
	}
	kind, name, _ := strings.Cut(ref.Resource, ".")
	value := spec.Resources.Requests[corev1.ResourceName(name)]
	if kind == "limits" {
		value = containerLimits(pod, spec)[corev1.ResourceName(name)]
		if nodes := kl.nodes.List(); value.IsZero() && len(nodes) > 0 {
			value = nodes[0].Status.Allocatable[corev1.ResourceName(name)]
		}
	}
	divisor := cmp.Or(ref.Divisor.MilliValue(), 1000)
	return strconv.FormatInt((value.MilliValue()+divisor-1)/divisor, 10)
}

// hostname returns the hostname that a pod sees (pkg/kubelet/util GetNodenameForKernel).
func (kl *Kubelet) hostname(pod *corev1.Pod) string {
	if pod.Spec.HostNetwork {
		return kl.machine.Name
	}
	name, fqdn := podHostnames(pod)
	if fqdn != "" && ptr.Deref(pod.Spec.SetHostnameAsFQDN, false) {
		return fqdn
	}
	return name
}

// podHostnames returns a pod's short hostname, and its fully qualified name if it has one (GeneratePodHostNameAndDomain).
func podHostnames(pod *corev1.Pod) (name, fqdn string) {
	if override := pod.Spec.HostnameOverride; override != nil {
		return *override, ""
	}
	name = cmp.Or(pod.Spec.Hostname, pod.Name)
	if pod.Spec.Subdomain == "" {
		return name, ""
	}
	return name, fmt.Sprintf("%s.%s.%s.svc.cluster.local", name, pod.Spec.Subdomain, pod.Namespace)
}

// maxKernelHostnameLength is the longest hostname that Linux accepts (HOST_NAME_MAX).
const maxKernelHostnameLength = 64

// checkFQDNLength returns an error if a pod asks for a fully qualified hostname that the kernel cannot hold.
func checkFQDNLength(pod *corev1.Pod) error {
	if pod.Spec.HostNetwork || !ptr.Deref(pod.Spec.SetHostnameAsFQDN, false) {
		return nil
	}
	if _, fqdn := podHostnames(pod); len(fqdn) > maxKernelHostnameLength {
		return fmt.Errorf("failed to construct FQDN from pod hostname and cluster domain, FQDN %s is too long "+
			"(%d characters is the max, %d characters requested)", fqdn, maxKernelHostnameLength, len(fqdn))
	}
	return nil
}

// hostsFile returns the content of a pod's /etc/hosts (pkg/kubelet/kubelet_pods.go managedHostsFileContent).
func (kl *Kubelet) hostsFile(pod *corev1.Pod, ip string) string {
	text := "# Kubernetes-managed hosts file.\n127.0.0.1\tlocalhost\n"
	switch name, fqdn := podHostnames(pod); {
	case pod.Spec.HostNetwork:
		own, _ := kl.machine.Disk().ReadFile("/etc/hosts") // the machine may have no hosts file
		text = "# Kubernetes-managed hosts file (host network).\n" + string(own)
	case fqdn != "":
		text += ip + "\t" + fqdn + "\t" + name + "\n"
	default:
		text += ip + "\t" + name + "\n"
	}
	if len(pod.Spec.HostAliases) > 0 {
		text += "\n# Entries added by HostAliases.\n"
	}
	for _, alias := range pod.Spec.HostAliases {
		text += alias.IP + "\t" + strings.Join(alias.Hostnames, "\t") + "\n"
	}
	return text
}

// defaultClusterDNS is the IP address of the kube-dns Service in kubeadm's default Service range. A kubelet without a
// configuration file is assumed to use it.
const defaultClusterDNS = "10.96.0.10"

// resolvConf returns the content of a pod's /etc/resolv.conf (pkg/kubelet/network/dns/dns.go GetPodDNS). If the kubelet
// knows no cluster DNS server, the pod gets the machine's settings.
func (kl *Kubelet) resolvConf(pod *corev1.Pod, sandbox *containerd.Sandbox) (text string) {
	var servers, search, options []string
	policy := pod.Spec.DNSPolicy
	wantsClusterDNS := policy == corev1.DNSClusterFirstWithHostNet ||
		policy != corev1.DNSDefault && policy != corev1.DNSNone && !pod.Spec.HostNetwork
	if wantsClusterDNS && len(sandbox.ClusterDNS) > 0 {
		servers, options = slices.Clone(sandbox.ClusterDNS), []string{"ndots:5"}
		search = []string{pod.Namespace + ".svc.cluster.local", "svc.cluster.local", "cluster.local"}
	} else if policy != corev1.DNSNone {
		machines, _ := kl.machine.Disk().ReadFile("/etc/resolv.conf") // if the file is missing, the pod has no name server
		text = string(machines)
	}
	if own := pod.Spec.DNSConfig; own != nil {
		servers, search = append(servers, own.Nameservers...), append(search, own.Searches...)
		for _, o := range own.Options {
			options = slices.DeleteFunc(options, func(was string) bool { return strings.HasPrefix(was, o.Name+":") })
			options = append(options, o.Name)
			if o.Value != nil {
				options[len(options)-1] += ":" + *o.Value
			}
		}
	}
	if len(search) > 0 {
		text += "search " + strings.Join(search, " ") + "\n"
	}
	for _, server := range servers {
		text += "nameserver " + server + "\n"
	}
	if len(options) > 0 {
		text += "options " + strings.Join(options, " ") + "\n"
	}
	return text
}

// containerUserAndGroups returns the user and groups that a container runs as (pkg/securitycontext DetermineEffectiveSecurityContext).
// All images default to root here.
func containerUserAndGroups(pod *corev1.Pod, spec *corev1.Container) (user program.User) {
	if s := pod.Spec.SecurityContext; s != nil {
		user = program.User{UID: ptr.Deref(s.RunAsUser, 0), GID: ptr.Deref(s.RunAsGroup, 0), Groups: s.SupplementalGroups}
		if s.FSGroup != nil {
			user.Groups = append([]int64{*s.FSGroup}, user.Groups...)
		}
	}
	if s := spec.SecurityContext; s != nil {
		user.UID, user.GID = ptr.Deref(s.RunAsUser, user.UID), ptr.Deref(s.RunAsGroup, user.GID)
	}
	return user
}

// verifyRunAsNonRoot returns an error if a container must not run as root, but its runAsUser is 0 (kuberuntime/security_context_others.go).
// Without a runAsUser, the user of the image decides, which ksim does not know.
func verifyRunAsNonRoot(pod *corev1.Pod, spec *corev1.Container) error {
	var nonRoot *bool
	var user *int64
	if s := pod.Spec.SecurityContext; s != nil {
		nonRoot, user = s.RunAsNonRoot, s.RunAsUser
	}
	if s := spec.SecurityContext; s != nil {
		nonRoot, user = cmp.Or(s.RunAsNonRoot, nonRoot), cmp.Or(s.RunAsUser, user)
	}
	if ptr.Deref(nonRoot, false) && user != nil && *user == 0 {
		return fmt.Errorf("container's runAsUser breaks non-root policy (pod: \"%s_%s(%s)\", container: %s)",
			pod.Name, pod.Namespace, pod.UID, spec.Name)
	}
	return nil
}

// targetContainerOf returns the container whose process namespace the named ephemeral container joins, or "".
func targetContainerOf(pod *corev1.Pod, name string) string {
	for i := range pod.Spec.EphemeralContainers {
		if e := &pod.Spec.EphemeralContainers[i]; e.Name == name {
			return e.TargetContainerName
		}
	}
	return ""
}
