package validation

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/diff"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim/api/podresources"
)

// validatePodCreate follows ValidatePodCreate in pkg/apis/core/validation/validation.go, v1.36.
func (f *validator) validatePodCreate(p *corev1.Pod) {
	f.validatePodMetadataAndSpec(p)
	if len(p.Spec.EphemeralContainers) > 0 {
		f.addForbidden(specPath().Child("ephemeralContainers"), "cannot be set on create")
	}
	if p.Spec.NodeName != "" && len(p.Spec.SchedulingGates) > 0 {
		f.addForbidden(specPath().Child("nodeName"), "cannot be set until all schedulingGates have been cleared")
	}
}

func (f *validator) validatePodMetadataAndSpec(p *corev1.Pod) {
	f.validateMeta(p, validateSubdomainName)
	f.validatePodAnnotations(p.Annotations, &p.Spec, field.NewPath("metadata", "annotations"))
	f.validatePodSpec(&p.Spec, specPath(), true)
	if p.Spec.ServiceAccountName != "" {
		return
	}
	for i, v := range p.Spec.Volumes {
		if v.Projected == nil {
			continue
		}
		for j, s := range v.Projected.Sources {
			if s.ServiceAccountToken != nil {
				f.addForbidden(specPath().Child("volumes").Index(i).Child("projected").Child("sources").Index(j).
					Child("serviceAccountToken"), "must not be specified when serviceAccountName is not set")
			}
		}
	}
}

// validatePodAnnotations validates the pod annotations that act as fields (upstream's ValidatePodSpecificAnnotations).
func (f *validator) validatePodAnnotations(annotations map[string]string, s *corev1.PodSpec, at *field.Path) {
	var keys []string
	for key := range annotations { // any order: the keys are sorted below
		if strings.Contains(key, ".kubernetes.io/") {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	for _, key := range keys {
		value := annotations[key]
		known := value == "runtime/default" || value == "unconfined" || strings.HasPrefix(value, "localhost/")
		name, appArmor := strings.CutPrefix(key, corev1.DeprecatedAppArmorBetaContainerAnnotationKeyPrefix)
		switch {
		case appArmor:
			named := func(c corev1.Container) bool { return c.Name == name }
			if !slices.ContainsFunc(s.Containers, named) && !slices.ContainsFunc(s.InitContainers, named) {
				f.addInvalid(at.Key(key), name, "container not found")
			}
			if !known && value != "" {
				f.addInvalid(at.Key(key), value, "invalid AppArmor profile name: "+strconv.Quote(value))
			}
		case key == corev1.SeccompPodAnnotationKey, strings.HasPrefix(key, corev1.SeccompContainerAnnotationKeyPrefix):
			if !known && value != corev1.DeprecatedSeccompProfileDockerDefault {
				f.addInvalid(at.Child(key), value, "must be a valid seccomp profile")
			}
		case key == corev1.PodDeletionCost:
			if _, err := strconv.ParseInt(value, 10, 32); err != nil {
				f.addInvalid(at.Key(key), value, "must be a 32bit integer")
			}
		}
	}
}

// validatePodTemplate follows upstream's ValidatePodTemplateSpec.
func (f *validator) validatePodTemplate(t *corev1.PodTemplateSpec, at *field.Path) {
	f.validateLabels(at.Child("labels"), t.Labels)
	f.validateAnnotations(at.Child("annotations"), t.Annotations)
	f.validatePodAnnotations(t.Annotations, &t.Spec, at.Child("annotations"))
	f.validatePodSpec(&t.Spec, at.Child("spec"), false)
	if len(t.Spec.EphemeralContainers) > 0 {
		f.addForbidden(at.Child("spec").Child("ephemeralContainers"), "ephemeral containers not allowed in pod template")
	}
}

// validatePodSpec validates the spec of a pod or pod template.
func (f *validator) validatePodSpec(s *corev1.PodSpec, at *field.Path, isPod bool) {
	if isPod {
		f.validateImagesAreTrimmed(s.Containers, at.Child("containers"))
		f.validateImagesAreTrimmed(s.InitContainers, at.Child("initContainers"))
	}
	if s.TerminationGracePeriodSeconds == nil {
		f.addRequired(at.Child("terminationGracePeriodSeconds"), "")
	}
	volumes := f.validateVolumes(s.Volumes, at.Child("volumes"))
	f.validateContainers(s, volumes, at.Child("containers"))
	f.validateInitContainers(s, volumes, at.Child("initContainers"))
	f.validateEphemeralContainerList(s, volumes, at)
	f.validateResourceClaims(s, at)
	if s.HostNetwork {
		f.validateHostNetworkPorts(s, at.Child("containers"), isPod)
	}
	validateEnum(f, at.Child("restartPolicy"), s.RestartPolicy,
		corev1.RestartPolicyAlways, corev1.RestartPolicyOnFailure, corev1.RestartPolicyNever)
	validateEnum(f, at.Child("dnsPolicy"), s.DNSPolicy,
		corev1.DNSClusterFirstWithHostNet, corev1.DNSClusterFirst, corev1.DNSDefault, corev1.DNSNone)
	f.validateLabels(at.Child("nodeSelector"), s.NodeSelector)
	f.validatePodSecurityContext(s, at)
	f.validateDNSConfig(s, at)
	f.validateAffinity(s.Affinity, at.Child("affinity"))
	for i, g := range s.ReadinessGates {
		f.validateQualifiedName(at.Child("readinessGates").Index(i).Child("conditionType"), string(g.ConditionType))
	}
	gates := map[string]bool{}
	for i, g := range s.SchedulingGates {
		f.validateQualifiedName(at.Child("schedulingGates").Index(i), g.Name)
		f.validateUnique(at.Child("schedulingGates").Index(i), gates, g.Name)
	}
	f.validateTopologySpread(s.TopologySpreadConstraints, at.Child("topologySpreadConstraints"))
	f.validatePodSpecNameFields(s, at)
	if d := s.ActiveDeadlineSeconds; d != nil && (*d < 1 || *d > math.MaxInt32) {
		f.addInvalid(at.Child("activeDeadlineSeconds"), *d, validation.InclusiveRangeError(1, math.MaxInt32))
	}
	f.validateTolerations(s.Tolerations, at.Child("tolerations"))
	if s.PriorityClassName != "" {
		f.validateDNSSubdomain(at.Child("priorityClassName"), s.PriorityClassName)
	}
	validateOptionalEnum(f, at.Child("preemptionPolicy"), s.PreemptionPolicy, corev1.PreemptLowerPriority, corev1.PreemptNever)
	for i, alias := range s.HostAliases {
		f.validateIP(at.Child("hostAliases").Index(i).Child("ip"), alias.IP)
		for j, name := range alias.Hostnames {
			f.validateDNSSubdomain(at.Child("hostAliases").Index(i).Child("hostnames").Index(j), name)
		}
	}
	if s.RuntimeClassName != nil {
		f.validateDNSSubdomain(at.Child("runtimeClassName"), *s.RuntimeClassName)
	}
	if s.Overhead != nil {
		f.validateResources(&corev1.ResourceRequirements{Limits: s.Overhead}, at.Child("overhead"))
	}
	if s.Resources != nil {
		f.validatePodLevelResources(s, at.Child("resources"))
	}
	switch {
	case s.OS == nil:
	case s.OS.Name == "":
		f.addRequired(at.Child("os", "name"), "")
	default:
		validateEnum(f, at.Child("os"), s.OS.Name, corev1.Linux, corev1.Windows)
	}
}

// validatePodLevelResources checks that the containers fit into the CPU and memory of their pod. Unlike upstream's
// validatePodResourceConsistency, it leaves out huge pages.
func (f *validator) validatePodLevelResources(s *corev1.PodSpec, at *field.Path) {
	if len(s.Resources.Claims) > 0 {
		f.addForbidden(at.Child("claims"), "claims may not be set for Resources at pod-level")
	}
	f.validateResources(s.Resources, at)
	f.validatePodLevelResourceNames(s.Resources.Limits, at.Child("limits"))
	f.validatePodLevelResourceNames(s.Resources.Requests, at.Child("requests"))
	ofContainers := podresources.OfContainers(s, podresources.Requests)
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		requested := ofContainers[name]
		podLimit, limited := s.Resources.Limits[name]
		for i := range s.Containers {
			if limit := s.Containers[i].Resources.Limits[name]; limited && limit.Cmp(podLimit) > 0 {
				f.addInvalid(at.Child("containers").Index(i).Key(string(name)).Child("limits"), limit.String(),
					"must be less than or equal to pod limits of "+podLimit.String())
			}
		}
		if podRequest, set := s.Resources.Requests[name]; set && requested.Cmp(podRequest) > 0 {
			f.addInvalid(at.Child("requests").Key(string(name)), podRequest.String(),
				"must be greater than or equal to aggregate container requests of "+requested.String())
		}
	}
}

// validatePodLevelResourceNames rejects the resources that only a container can ask for.
func (f *validator) validatePodLevelResourceNames(list corev1.ResourceList, at *field.Path) {
	for _, name := range slices.Sorted(maps.Keys(list)) {
		if name != corev1.ResourceCPU && name != corev1.ResourceMemory && !strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix) {
			f.add(field.NotSupported(at.Key(string(name)), name, []string{"cpu", corev1.ResourceHugePagesPrefix, "memory"}))
		}
	}
}

// validateDNSConfig follows upstream's validatePodDNSConfig, except for the limits on search paths.
func (f *validator) validateDNSConfig(s *corev1.PodSpec, specAt *field.Path) {
	const maxNameservers = 3
	config := s.DNSConfig
	if config == nil {
		if s.DNSPolicy == corev1.DNSNone {
			f.addRequired(specAt.Child("dnsConfig"), "must provide `dnsConfig` when `dnsPolicy` is None")
		}
		return
	}
	at := specAt.Child("dnsConfig")
	if s.DNSPolicy == corev1.DNSNone && len(config.Nameservers) == 0 {
		f.addRequired(at.Child("nameservers"), "must provide at least one DNS nameserver when `dnsPolicy` is None")
		return
	}
	if len(config.Nameservers) > maxNameservers {
		f.addInvalid(at.Child("nameservers"), config.Nameservers, fmt.Sprintf("must not have more than %d nameservers", maxNameservers))
	}
	for i, ip := range config.Nameservers {
		f.validateIP(at.Child("nameservers").Index(i), ip)
	}
	for i, search := range config.Searches {
		name := strings.TrimSuffix(search, ".")
		if f.isBeforeMinor(relaxedDNSSearchMinor) {
			f.validateDNSSubdomain(at.Child("searches").Index(i), name)
		} else if search != "." {
			f.addInvalid(at.Child("searches").Index(i), name, validation.IsDNS1123SubdomainWithUnderscore(name)...)
		}
	}
	for i, option := range config.Options {
		if option.Name == "" {
			f.addRequired(at.Child("options").Index(i), "must not be empty")
		}
	}
}

// validateResourceClaims validates a pod's claims for dynamic resource allocation, and the containers' references to them.
func (f *validator) validateResourceClaims(s *corev1.PodSpec, at *field.Path) {
	var names []string
	for i, claim := range s.ResourceClaims {
		fieldPath := at.Child("resourceClaims").Index(i)
		switch {
		case claim.Name == "":
			f.addRequired(fieldPath.Child("name"), "")
		case slices.Contains(names, claim.Name):
			f.add(field.Duplicate(fieldPath.Child("name"), claim.Name))
		default:
			f.validateDNSLabel(fieldPath.Child("name"), claim.Name)
			names = append(names, claim.Name)
		}
		switch {
		case claim.ResourceClaimName != nil && claim.ResourceClaimTemplateName != nil:
			f.addInvalid(fieldPath, claim, "at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified")
		case claim.ResourceClaimName == nil && claim.ResourceClaimTemplateName == nil && f.isAtLeastMinor(claimSourceInlineMinor):
			f.addInvalid(fieldPath, claim, "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`")
		}
	}
	f.validateClaimReferences(s.Containers, names, at, "containers")
	f.validateClaimReferences(s.InitContainers, names, at, "initContainers")
}

func (f *validator) validateClaimReferences(containers []corev1.Container, claims []string, specAt *field.Path, listName string) {
	for i := range containers {
		references := containers[i].Resources.Claims
		for j, claim := range references {
			at := specAt.Child(listName).Index(i).Child("resources", "claims").Index(j)
			if claim.Name == "" {
				f.addRequired(at, "")
				continue
			}
			if slices.Contains(references[:j], claim) {
				f.add(field.Duplicate(at, claim.Name))
			}
			if !slices.Contains(claims, claim.Name) {
				missing := field.NotFound(at, claim.Name)
				missing.Detail = "must be one of the names in pod.spec.resourceClaims: " + strings.Join(claims, ", ")
				if len(claims) == 0 {
					missing.Detail = "must be one of the names in pod.spec.resourceClaims which is empty"
				}
				f.add(missing)
			}
		}
	}
}

// validatePodSpecNameFields validates the service account name, node name, hostname and subdomain of a pod spec.
func (f *validator) validatePodSpecNameFields(s *corev1.PodSpec, at *field.Path) {
	if s.ServiceAccountName != "" {
		f.validateDNSSubdomain(at.Child("serviceAccountName"), s.ServiceAccountName)
	}
	if s.NodeName != "" {
		f.validateDNSSubdomain(at.Child("nodeName"), s.NodeName)
	}
	if s.Hostname != "" {
		f.validateDNSLabel(at.Child("hostname"), s.Hostname)
	}
	if s.Subdomain != "" {
		f.validateDNSLabel(at.Child("subdomain"), s.Subdomain)
	}
}

// validateHostNetworkPorts checks that each hostPort equals its containerPort. A template may omit hostPort, which is
// then defaulted in the pod.
func (f *validator) validateHostNetworkPorts(s *corev1.PodSpec, at *field.Path, isPod bool) {
	for i := range s.Containers {
		for j, p := range s.Containers[i].Ports {
			if (isPod || p.HostPort != 0) && p.HostPort != p.ContainerPort {
				f.addInvalid(at.Index(i).Child("ports").Index(j).Child("hostPort"), p.HostPort,
					"must match `containerPort` when `hostNetwork` is true")
			}
		}
	}
}

// validatePodUpdate checks that an update changes only the few mutable fields of a pod spec (upstream's
// ValidatePodUpdate).
func (f *validator) validatePodUpdate(p, old *corev1.Pod) {
	f.validatePodMetadataAndSpec(p)
	if !f.validateContainerUpdates(p.Spec.Containers, old.Spec.Containers, specPath().Child("containers")) ||
		!f.validateContainerUpdates(p.Spec.InitContainers, old.Spec.InitContainers, specPath().Child("initContainers")) ||
		!f.validateDeadlineUpdate(p.Spec.ActiveDeadlineSeconds, old.Spec.ActiveDeadlineSeconds) {
		return
	}
	f.validateTolerationUpdate(p.Spec.Tolerations, old.Spec.Tolerations)
	f.validateSchedulingGateUpdate(p.Spec.SchedulingGates, old.Spec.SchedulingGates)
	if equality.Semantic.DeepEqual(p.Spec, old.Spec) {
		return
	}
	munged := p.Spec.DeepCopy()
	for i := range munged.Containers {
		munged.Containers[i].Image = old.Spec.Containers[i].Image
	}
	for i := range munged.InitContainers {
		munged.InitContainers[i].Image = old.Spec.InitContainers[i].Image
	}
	munged.ActiveDeadlineSeconds = old.Spec.ActiveDeadlineSeconds
	munged.SchedulingGates = old.Spec.SchedulingGates
	munged.Tolerations = old.Spec.Tolerations
	if was := old.Spec.TerminationGracePeriodSeconds; was != nil && *was < 0 &&
		munged.TerminationGracePeriodSeconds != nil && *munged.TerminationGracePeriodSeconds == 1 {
		munged.TerminationGracePeriodSeconds = was
	}
	if len(old.Spec.SchedulingGates) > 0 {
		f.validateGatedPodUpdate(munged, &old.Spec)
	}
	if !equality.Semantic.DeepEqual(*munged, old.Spec) {
		f.addForbidden(specPath(), fmt.Sprintf("pod updates may not change fields other than %s\n%v", updatablePodFields,
			diff.Diff(old.Spec, *munged)))
	}
}

const updatablePodFields = "`spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`," +
	"`spec.tolerations` (only additions to existing tolerations)," +
	"`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)"

// validateContainerUpdates validates updated container images. It reports false if containers were added or removed, so
// that the lists cannot be compared.
func (f *validator) validateContainerUpdates(list, old []corev1.Container, at *field.Path) bool {
	if len(list) != len(old) {
		f.addForbidden(at, "pod updates may not add or remove containers")
		return false
	}
	for i := range list {
		if list[i].Image == "" {
			f.addRequired(at.Index(i).Child("image"), "")
		}
		if strings.TrimSpace(list[i].Image) != list[i].Image {
			f.addInvalid(at.Index(i).Child("image"), list[i].Image, "must not have leading or trailing whitespace")
		}
	}
	return true
}

func (f *validator) validateDeadlineUpdate(d, old *int64) bool {
	at := specPath().Child("activeDeadlineSeconds")
	switch {
	case d == nil && old != nil:
		f.addInvalid(at, d, "must not update from a positive integer to nil value")
	case d != nil && (*d < 0 || *d > math.MaxInt32):
		f.addInvalid(at, *d, validation.InclusiveRangeError(0, math.MaxInt32))
		return false
	case d != nil && old != nil && *old < *d:
		f.addInvalid(at, *d, "must be less than or equal to previous value")
		return false
	}
	return true
}

// validateTolerationUpdate allows only adding tolerations and changing their tolerationSeconds.
func (f *validator) validateTolerationUpdate(list, old []corev1.Toleration) {
	for _, was := range old {
		kept := false
		for _, t := range list {
			t.TolerationSeconds = was.TolerationSeconds
			kept = kept || t == was
		}
		if !kept {
			f.addForbidden(specPath().Child("tolerations"),
				"existing toleration can not be modified except its tolerationSeconds")
			return
		}
	}
}

func (f *validator) validateSchedulingGateUpdate(list, old []corev1.PodSchedulingGate) {
	oldNames := make(map[string]bool, len(old))
	for _, g := range old {
		oldNames[g.Name] = true
	}
	for i, g := range list {
		if !oldNames[g.Name] {
			f.addForbidden(specPath().Child("schedulingGates").Index(i).Child("name"),
				fmt.Sprintf("only deletion is allowed, but found new scheduling gate '%s'", g.Name))
		}
	}
}

func requiredNodeTerms(s *corev1.PodSpec) []corev1.NodeSelectorTerm {
	if a := s.Affinity; a != nil && a.NodeAffinity != nil && a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution != nil {
		return a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms
	}
	return nil
}

// validateNodeAffinityOnlyNarrows checks that an update of a required node affinity only appends requirements to the existing terms
// (validateNodeAffinityMutation).
func (f *validator) validateNodeAffinityOnlyNarrows(terms, old []corev1.NodeSelectorTerm) {
	at := specPath().Child("affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms")
	if len(old) > 0 && len(terms) != len(old) {
		f.addInvalid(at, terms, "no additions/deletions to non-empty NodeSelectorTerms list are allowed")
		return
	}
	startsWith := func(list, prefix []corev1.NodeSelectorRequirement) bool {
		return len(list) >= len(prefix) && equality.Semantic.DeepEqual(list[:len(prefix)], prefix)
	}
	for i, was := range old {
		// An empty term matches no node, so adding a requirement to it would widen the affinity.
		fillsEmptyTerm := was.Size() == 0 && terms[i].Size() > 0
		if fillsEmptyTerm || !startsWith(terms[i].MatchExpressions, was.MatchExpressions) || !startsWith(terms[i].MatchFields, was.MatchFields) {
			f.addInvalid(at.Index(i), terms[i], "only additions are allowed (no mutations or deletions)")
		}
	}
}

// validateImagesAreTrimmed rejects white space around the images of a pod. A template may have it (validateContainerOnlyForPod).
func (f *validator) validateImagesAreTrimmed(containers []corev1.Container, at *field.Path) {
	for i := range containers {
		if image := containers[i].Image; image != strings.TrimSpace(image) {
			f.addInvalid(at.Index(i).Child("image"), image, "must not have leading or trailing whitespace")
		}
	}
}

// validateGatedPodUpdate allows adding node selection constraints while a scheduling gate holds the pod. It resets the
// fields that may change in munged to their old values.
func (f *validator) validateGatedPodUpdate(munged, old *corev1.PodSpec) {
	for _, key := range slices.Sorted(maps.Keys(old.NodeSelector)) {
		if value, kept := munged.NodeSelector[key]; !kept || value != old.NodeSelector[key] {
			f.addInvalid(specPath().Child("nodeSelector"), munged.NodeSelector,
				"only additions are allowed to nodeSelector (no mutations or deletions)")
			break
		}
	}
	munged.NodeSelector = old.NodeSelector
	f.validateNodeAffinityOnlyNarrows(requiredNodeTerms(munged), requiredNodeTerms(old))
	switch {
	case munged.Affinity == nil && old.Affinity != nil:
		munged.Affinity = &corev1.Affinity{NodeAffinity: old.Affinity.NodeAffinity}
	case munged.Affinity != nil && old.Affinity != nil:
		munged.Affinity.NodeAffinity = old.Affinity.NodeAffinity
	case munged.Affinity != nil && munged.Affinity.PodAffinity == nil && munged.Affinity.PodAntiAffinity == nil:
		munged.Affinity = nil
	}
}
