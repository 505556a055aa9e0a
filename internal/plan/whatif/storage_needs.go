package whatif

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"ksim/internal/scenario/runner"
	"ksim/sim/api"
	"ksim/sim/api/provisioner"
)

// nodeDependencyPrefix begins the name of a Dependency that is met by a machine instead of by workloads, as in "node/nas-1".
const nodeDependencyPrefix = "node/"

// volumeBackend says what holds the data of a PersistentVolume.
type volumeBackend struct {
	fileServer string // the host name or IP address of the volume's NFS or SMB server; "" if it has none
	driver     string // the volume's CSI driver; "" if it has none
}

// backendsByClaim returns the backend of each bound PersistentVolumeClaim.
func (v *inventory) backendsByClaim() map[api.Key]volumeBackend {
	classes := map[string]*storagev1.StorageClass{}
	for _, class := range listObjects[*storagev1.StorageClass](v.clusterState, api.StorageClasses) {
		classes[class.Name] = class
	}
	backends := map[api.Key]volumeBackend{}
	for _, volume := range listObjects[*corev1.PersistentVolume](v.clusterState, api.PersistentVolumes) {
		claim := volume.Spec.ClaimRef
		if claim == nil || volume.Status.Phase != corev1.VolumeBound {
			continue
		}
		backend := volumeBackend{fileServer: provisioner.FileServerOf(volume, classes[api.StorageClassOfVolume(volume)])}
		if volume.Spec.CSI != nil {
			backend.driver = volume.Spec.CSI.Driver
		}
		backends[api.Key{Namespace: claim.Namespace, Name: claim.Name}] = backend
	}
	return backends
}

// findStorageDependencies makes a workload depend on the nodes and Services of the cluster that serve the NFS or SMB volumes of all its pods.
// File servers outside the cluster, and storage systems that replicate their volumes, count as always available.
func (v *inventory) findStorageDependencies(c *workloadCandidate) {
	pods := slices.DeleteFunc(c.pods(), func(pod *corev1.Pod) bool { return !isServing(v.latestVersionOf(pod)) })
	podsByServer := map[string]int{}
	for _, pod := range pods {
		for _, server := range v.fileServersOf(pod) {
			podsByServer[server]++
		}
	}
	for _, server := range slices.Sorted(maps.Keys(podsByServer)) {
		node, service := v.findFileServer(server, c.namespace())
		switch {
		case service == nil && isServiceDomain(server):
			c.whyNotExamined = cmp.Or(c.whyNotExamined, fmt.Sprintf("its volume is served by %s, but the files have no such Service", server))
		case node == "" && service == nil:
			v.externalFileServers = appendMissing(v.externalFileServers, server)
		case podsByServer[server] < len(pods):
			v.notices = append(v.notices, runner.Notice{
				What: fmt.Sprintf("only some pods of %s use the file server %s, which is in the cluster; its loss has no effect on them",
					v.displayName(c.Name), server),
				RealEffect: "they hang until the server is back"})
		case service != nil:
			v.addServiceDependency(c, service)
			v.internalFileServers = appendMissing(v.internalFileServers, "the Service "+api.KeyOf(service).String())
		case v.machinePoweredOn[node]:
			c.addDependency(Dependency{Name: nodeDependencyPrefix + node, AnyOf: []string{nodeDependencyPrefix + node}})
			v.internalFileServers = appendMissing(v.internalFileServers, "the node "+node)
		case c.whyNotExamined == "":
			c.whyNotExamined = fmt.Sprintf("its volume is served by the node %s, which is already lost", node)
		}
	}
}

// fileServersOf returns the NFS and SMB servers of a pod's volumes. It also records the pod's replicated volumes, and
// those that do not name their server, for storageAssumptions.
func (v *inventory) fileServersOf(pod *corev1.Pod) []string {
	var servers []string
	for i := range pod.Spec.Volumes {
		volume := &pod.Spec.Volumes[i]
		claim, _ := api.ClaimName(pod, volume)
		backend := v.backends[api.Key{Namespace: pod.Namespace, Name: claim}]
		switch {
		case volume.NFS != nil:
			servers = appendMissing(servers, volume.NFS.Server)
		case backend.fileServer != "":
			servers = appendMissing(servers, backend.fileServer)
		case provisioner.MountsFileServer(backend.driver):
			v.externalFileServers = appendMissing(v.externalFileServers, "the unnamed one of the claim "+pod.Namespace+"/"+claim)
		case provisioner.KeepsReplicasOnNodes(backend.driver):
			v.replicatingDrivers = appendMissing(v.replicatingDrivers, backend.driver)
		}
	}
	return servers
}

// findFileServer returns the name of the node, or else the Service, that has the given host name or IP address. It returns neither for a
// server outside the cluster. A node or CSI driver mounts the volume, not the pod, so the name of a Service must include its namespace.
func (v *inventory) findFileServer(host, namespace string) (node string, service *corev1.Service) {
	if isServiceDomain(host) {
		return "", v.serviceAt(host, namespace)
	}
	if v.dump != nil {
		if node := v.dump.NodeWithAddress(host); node != "" {
			return node, nil
		}
	}
	for _, obj := range v.manifests {
		if obj.RequestedClusterIP == host {
			return "", v.serviceAt(obj.Name+"."+obj.Namespace+".svc", namespace)
		}
	}
	if _, err := netip.ParseAddr(host); err == nil {
		return "", v.serviceAt(host, namespace)
	}
	if service := v.serviceAt(host, namespace); service != nil && host == service.Name+"."+service.Namespace {
		return "", service
	}
	return "", nil
}

// isServiceDomain reports whether a host name is in the cluster's DNS domain for Services, as in nfs.storage.svc.cluster.local.
func isServiceDomain(host string) bool { return strings.Contains(host+".", ".svc.") }

// storageAssumptions describes what findStorageDependencies has assumed about the availability of volumes.
func (v *inventory) storageAssumptions() []string {
	var sentences []string
	add := func(format string, names []string) {
		if len(names) > 0 {
			sentences = append(sentences, fmt.Sprintf(format, strings.Join(names, ", ")))
		}
	}
	add("a workload is down while the file server of its volumes is down (%s)", v.internalFileServers)
	add("file servers that are not among the nodes and Services (%s) never fail", v.externalFileServers)
	add("replicated volumes (%s) survive the loss of any nodes; real ones fail if too few of their replicas remain", v.replicatingDrivers)
	return sentences
}
