package validation

import (
	"fmt"
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
)

// Models the validation of security contexts (pkg/apis/core/validation/validation.go, v1.34). Leaves out: Windows options,
// the other rules for user namespaces, and the agreement of profiles with their deprecated annotations.

const maxSysctlLength = 253

var sysctlNamePattern = regexp.MustCompile(`^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$`)

func isPrivileged(c *corev1.Container) bool {
	return c.SecurityContext != nil && ptr.Deref(c.SecurityContext.Privileged, false)
}

func (f *validator) validatePodSecurityContext(spec *corev1.PodSpec, specAt *field.Path) {
	if spec.HostPID && ptr.Deref(spec.ShareProcessNamespace, false) {
		f.addInvalid(specAt.Child("securityContext", "shareProcessNamespace"), true, "ShareProcessNamespace and HostPID cannot both be enabled")
	}
	if f.isAtLeastMinor(procMountMinor) && ptr.Deref(spec.HostUsers, true) {
		f.validateMaskedProcMount(spec.Containers, specAt, "containers")
		f.validateMaskedProcMount(spec.InitContainers, specAt, "initContainers")
	}
	s := spec.SecurityContext
	if s == nil || s.Size() == 0 { // fast path: most pods have an empty security context
		return
	}
	at := specAt.Child("securityContext")
	f.validateUnixID(at.Child("fsGroup"), s.FSGroup)
	f.validateUnixID(at.Child("runAsUser"), s.RunAsUser)
	f.validateUnixID(at.Child("runAsGroup"), s.RunAsGroup)
	for i := range s.SupplementalGroups {
		f.validateUnixID(at.Child("supplementalGroups").Index(i), &s.SupplementalGroups[i])
	}
	sysctls := map[string]bool{}
	for i, sysctl := range s.Sysctls {
		fieldPath := at.Child("sysctls").Index(i).Child("name")
		f.validateRequired(fieldPath, sysctl.Name)
		if sysctl.Name != "" && (len(sysctl.Name) > maxSysctlLength || !sysctlNamePattern.MatchString(sysctl.Name)) {
			f.addInvalid(fieldPath, sysctl.Name, fmt.Sprintf("must have at most %d characters and match regex %s", maxSysctlLength, sysctlNamePattern))
		}
		f.validateUnique(fieldPath, sysctls, sysctl.Name)
	}
	validateOptionalEnum(f, at.Child("fsGroupChangePolicy"), s.FSGroupChangePolicy, corev1.FSGroupChangeAlways,
		corev1.FSGroupChangeOnRootMismatch)
	f.validateSeccompProfile(s.SeccompProfile, at.Child("seccompProfile"))
	f.validateAppArmorProfile(s.AppArmorProfile, at.Child("appArmorProfile"))
	validateOptionalEnum(f, at.Child("supplementalGroupsPolicy"), s.SupplementalGroupsPolicy, corev1.SupplementalGroupsPolicyMerge,
		corev1.SupplementalGroupsPolicyStrict)
	validateOptionalEnum(f, at.Child("seLinuxChangePolicy"), s.SELinuxChangePolicy, corev1.SELinuxChangePolicyMountOption,
		corev1.SELinuxChangePolicyRecursive)
}

// validateMaskedProcMount rejects containers with procMount: Unmasked. It applies to pods in the host's user namespace.
func (f *validator) validateMaskedProcMount(containers []corev1.Container, specAt *field.Path, listName string) {
	for i := range containers {
		if s := containers[i].SecurityContext; s != nil && ptr.Deref(s.ProcMount, "") == corev1.UnmaskedProcMount {
			f.addInvalid(specAt.Child(listName).Index(i).Child("securityContext", "procMount"), *s.ProcMount,
				"`hostUsers` must be false to use `Unmasked`")
		}
	}
}

func (f *validator) validateSecurityContext(s *corev1.SecurityContext, at *field.Path) {
	f.validateUnixID(at.Child("runAsUser"), s.RunAsUser)
	f.validateUnixID(at.Child("runAsGroup"), s.RunAsGroup)
	validateOptionalEnum(f, at.Child("procMount"), s.ProcMount, corev1.DefaultProcMount, corev1.UnmaskedProcMount)
	f.validateSeccompProfile(s.SeccompProfile, at.Child("seccompProfile"))
	if !ptr.Deref(s.AllowPrivilegeEscalation, true) {
		if ptr.Deref(s.Privileged, false) {
			f.addInvalid(at, s, "cannot set `allowPrivilegeEscalation` to false and `privileged` to true")
		}
		if s.Capabilities != nil && slices.Contains(s.Capabilities.Add, "CAP_SYS_ADMIN") {
			f.addInvalid(at, s, "cannot set `allowPrivilegeEscalation` to false and `capabilities.Add` CAP_SYS_ADMIN")
		}
	}
	f.validateAppArmorProfile(s.AppArmorProfile, at.Child("appArmorProfile"))
}

// validateUnixID validates an optional user or group ID.
func (f *validator) validateUnixID(at *field.Path, id *int64) {
	if id != nil {
		f.addInvalid(at, *id, validation.IsValidUserID(*id)...)
	}
}

func (f *validator) validateSeccompProfile(p *corev1.SeccompProfile, at *field.Path) {
	if p == nil {
		return
	}
	if p.Type == "" {
		f.addRequired(at.Child("type"), "type is required when seccompProfile is set")
	} else {
		validateEnum(f, at.Child("type"), p.Type, corev1.SeccompProfileTypeLocalhost, corev1.SeccompProfileTypeRuntimeDefault,
			corev1.SeccompProfileTypeUnconfined)
	}
	local := p.Type == corev1.SeccompProfileTypeLocalhost
	fieldPath := at.Child("localhostProfile")
	switch {
	case local && p.LocalhostProfile == nil:
		f.addRequired(fieldPath, "must be set when seccomp type is Localhost")
	case local:
		f.validateRelativePath(fieldPath, *p.LocalhostProfile)
	case p.LocalhostProfile != nil:
		f.addInvalid(fieldPath, p, "can only be set when seccomp type is Localhost")
	}
}

func (f *validator) validateAppArmorProfile(p *corev1.AppArmorProfile, at *field.Path) {
	if p == nil {
		return
	}
	switch p.Type {
	case corev1.AppArmorProfileTypeLocalhost:
		if ptr.Deref(p.LocalhostProfile, "") == "" {
			f.addRequired(at.Child("localhostProfile"), "must be set when AppArmor type is Localhost")
		}
	case corev1.AppArmorProfileTypeRuntimeDefault, corev1.AppArmorProfileTypeUnconfined:
		if p.LocalhostProfile != nil {
			f.addInvalid(at.Child("localhostProfile"), p.LocalhostProfile, "can only be set when AppArmor type is Localhost")
		}
	case "":
		f.addRequired(at.Child("type"), "type is required when appArmorProfile is set")
	default:
		validateEnum(f, at.Child("type"), p.Type, corev1.AppArmorProfileTypeLocalhost, corev1.AppArmorProfileTypeRuntimeDefault,
			corev1.AppArmorProfileTypeUnconfined)
	}
}
