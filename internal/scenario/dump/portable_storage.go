package dump

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
	"ksim/sim/api/provisioner"
	"ksim/sim/controlplane/controllers"
)

// volumeTraits holds the properties of a volume that decide whether its pod can move away from a lost node.
type volumeTraits struct {
	reach       provisioner.VolumeReach
	needsAttach bool
}

// fileServerParameter is the parameter of a StorageClass that names the NFS server of its volumes.
const fileServerParameter = "server"

// applyTo makes a StorageClass create volumes with these traits in any simulated cluster.
func (t volumeTraits) applyTo(class *storagev1.StorageClass) {
	class.Provisioner = provisioner.SyntheticFileDriver
	if t.needsAttach {
		class.Provisioner = provisioner.SyntheticDiskDriver
	}
	delete(class.Parameters, fileServerParameter) // It is an address in the dump's cluster.
	class.VolumeBindingMode = ptr.To(storagev1.VolumeBindingWaitForFirstConsumer)
	metav1.SetMetaDataAnnotation(&class.ObjectMeta, provisioner.ReachAnnotation, string(t.reach))
}

// storageAdapter adapts the claims and StorageClasses of a dump to another cluster. That cluster has neither the dump's volumes nor its
// provisioners, but each claim must get a volume with the same volumeTraits as before.
type storageAdapter struct {
	dump          *Dump
	sampleByClass map[string]*corev1.PersistentVolume // a typical volume of each StorageClass in the files
	addedClasses  []api.Object                        // StorageClasses added to provision replacements for manually created volumes
}

func newStorageAdapter(d *Dump) *storageAdapter {
	s := &storageAdapter{dump: d, sampleByClass: map[string]*corev1.PersistentVolume{}}
	for _, volume := range objectsOfType[*corev1.PersistentVolume](d.objectStore) {
		class, hasClass := d.objectStore.find(api.StorageClasses, "", api.StorageClassOfVolume(volume)).(*storagev1.StorageClass)
		if !hasClass || s.sampleByClass[class.Name] != nil || volume.Annotations[synthesizedAnnotation] != "" {
			continue
		}
		// A manually created volume may name any class, so it says nothing about the class's provisioner.
		hasRealProvisioner := class.Provisioner != api.NoProvisioner && class.Provisioner != provisioner.SyntheticDiskDriver
		if !hasRealProvisioner || volume.Annotations[api.ProvisionedByAnnotation] != "" {
			s.sampleByClass[class.Name] = volume
		}
	}
	return s
}

// traitsOfClass returns the traits of a class's volumes, as far as the dump shows them.
func (s *storageAdapter) traitsOfClass(class *storagev1.StorageClass) volumeTraits {
	sample := s.sampleByClass[class.Name]
	if sample == nil {
		sample = &corev1.PersistentVolume{}
		sample.Spec.CSI = &corev1.CSIPersistentVolumeSource{Driver: class.Provisioner}
	}
	defaultReach := provisioner.ReachAnywhere
	if class.Provisioner == api.NoProvisioner { // A class without a provisioner is assumed to be for node-local volumes.
		defaultReach = provisioner.ReachOneNode
	}
	return volumeTraits{reach: cmp.Or(provisioner.ReachOf(class, nil), defaultReach), needsAttach: s.dump.needsAttach(sample)}
}

// adaptClass replaces a StorageClass's provisioner if it would create no volumes, or volumes that behave differently, in the cluster that
// the dump's workloads are moved to.
func (s *storageAdapter) adaptClass(class *storagev1.StorageClass) {
	class.AllowedTopologies = nil
	traits := s.traitsOfClass(class)
	cannotProvision := class.Provisioner == api.NoProvisioner || controllers.ProvisionerNeedsPod(class.Provisioner)
	wouldAttach := !provisioner.SkipsAttach(class.Provisioner)
	if cannotProvision || wouldAttach != traits.needsAttach {
		traits.applyTo(class)
	}
}

// adaptClaim unbinds a claim. If its volume is unlike those of its class, as a manually created one may be, the claim gets another class.
func (s *storageAdapter) adaptClaim(claim *corev1.PersistentVolumeClaim) {
	className := api.StorageClassOfClaim(claim)
	if api.HasStorageClass(claim) {
		claim.Spec.StorageClassName = &className // The class may have been set by an annotation, and annotations are cleared below.
	}
	volume, isBound := s.dump.objectStore.find(api.PersistentVolumes, "", claim.Spec.VolumeName).(*corev1.PersistentVolume)
	if isBound && volume.Annotations[synthesizedAnnotation] == "" {
		traits := volumeTraits{reach: reachOfVolume(volume), needsAttach: s.dump.needsAttach(volume)}
		class, hasClass := s.dump.objectStore.find(api.StorageClasses, "", className).(*storagev1.StorageClass)
		if hasClass && traits.reach == provisioner.ReachAnywhere && volume.Annotations[api.ProvisionedByAnnotation] == class.Provisioner {
			// Take the topology from the StorageClass: in a cluster without zones, even a zonal disk has no node affinity.
			traits.reach = s.traitsOfClass(class).reach
		}
		if service := s.dump.serviceOfFileServer(s.dump.fileServerOf(volume)); service != nil {
			claim.Spec.StorageClassName = new(s.addClassServedBy(service))
		} else if !hasClass || s.traitsOfClass(class) != traits {
			claim.Spec.StorageClassName = new(s.addClass(traits))
		}
	}
	claim.Annotations = nil // The annotations record the claim's old binding.
	claim.Spec.VolumeName = ""
	claim.Spec.Selector = nil
	claim.Spec.DataSource = nil
	claim.Spec.DataSourceRef = nil
	ensureStorageRequest(&claim.Spec)
}

// addClass adds a StorageClass for volumes with the given traits, unless it has done so before, and returns its name.
func (s *storageAdapter) addClass(traits volumeTraits) string {
	class := &storagev1.StorageClass{}
	traits.applyTo(class)
	class.Name = string(traits.reach) + "." + class.Provisioner
	return s.addClassOnce(class)
}

// addClassServedBy is like addClass, for volumes that depend on the file server behind a Service.
func (s *storageAdapter) addClassServedBy(service *corev1.Service) string {
	host := service.Name + "." + service.Namespace + ".svc"
	class := &storagev1.StorageClass{Name: host}
	volumeTraits{reach: provisioner.ReachAnywhere}.applyTo(class)
	class.Parameters = map[string]string{fileServerParameter: host}
	return s.addClassOnce(class)
}

func (s *storageAdapter) addClassOnce(class *storagev1.StorageClass) string {
	if !slices.ContainsFunc(s.addedClasses, func(other api.Object) bool { return other.GetName() == class.Name }) {
		s.addedClasses = append(s.addedClasses, class)
	}
	return class.Name
}

// fileServerOf returns the host name or IP address of a volume's NFS or SMB server, or "" if it has none.
func (d *Dump) fileServerOf(volume *corev1.PersistentVolume) string {
	class, _ := d.objectStore.find(api.StorageClasses, "", api.StorageClassOfVolume(volume)).(*storagev1.StorageClass)
	return provisioner.FileServerOf(volume, class)
}

// serviceOfFileServer returns the Service that has the given host name or cluster IP. It returns nil if there is none, or if it is in
// kube-system, which WorkloadManifests leaves out.
func (d *Dump) serviceOfFileServer(host string) *corev1.Service {
	if service := d.serviceWithAddress(host); service != nil && service.Namespace != metav1.NamespaceSystem {
		return service
	}
	return nil
}

// serviceWithAddress returns the Service that has the given cluster IP, or host name with a namespace, or nil if there is none.
func (d *Dump) serviceWithAddress(host string) *corev1.Service {
	if host == "" {
		return nil
	}
	for _, service := range objectsOfType[*corev1.Service](d.objectStore) {
		name := service.Name + "." + service.Namespace
		if host == service.Spec.ClusterIP || host == name || strings.HasPrefix(host+".", name+".svc.") {
			return service
		}
	}
	return nil
}

// noteOmittedFileServers adds a caveat for each claim whose file server is a part of the dump's cluster that WorkloadManifests leaves out.
func (d *Dump) noteOmittedFileServers(notes *caveatSet) {
	for _, volume := range objectsOfType[*corev1.PersistentVolume](d.objectStore) {
		host, claim := d.fileServerOf(volume), volume.Spec.ClaimRef
		isOmitted := d.NodeWithAddress(host) != "" || d.serviceWithAddress(host) != nil && d.serviceOfFileServer(host) == nil
		if claim != nil && isOmitted {
			notes.add("volumes whose file server is a node or in kube-system (%s) never fail here; the real ones hang while it is down",
				claim.Namespace+"/"+claim.Name)
		}
	}
}

// ensureStorageRequest gives a default storage request to a PVC that has none, such as one that ksim synthesized. The API server would
// otherwise reject it.
func ensureStorageRequest(spec *corev1.PersistentVolumeClaimSpec) {
	if spec.Resources.Requests.Storage().IsZero() {
		spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	}
}
