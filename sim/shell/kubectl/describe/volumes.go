package describe

import (
	"reflect"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Models the sources of volumes (describeVolumes). Leaves out: the details of cloud provider volumes, which are shown only by their
// field name.

func (p *describer) volumes(list []corev1.Volume, indent string) {
	if len(list) == 0 {
		p.printf(0, "%sVolumes:\t<none>\n", indent)
		return
	}
	p.printf(0, "%sVolumes:\n", indent)
	for i := range list {
		if indent != "" {
			p.printf(1, " %s:\n", list[i].Name)
		} else {
			p.printf(1, "%s:\n", list[i].Name)
		}
		p.volume(&list[i].VolumeSource)
	}
}

func (p *describer) volume(v *corev1.VolumeSource) {
	kind := func(name, what string) { p.printf(2, "Type:\t%s (%s)\n", name, what) }
	switch {
	case v.HostPath != nil:
		p.hostPath(v.HostPath)
	case v.EmptyDir != nil:
		kind("EmptyDir", "a temporary directory that shares a pod's lifetime")
		p.field(2, "Medium", v.EmptyDir.Medium)
		limit := "<unset>"
		if v.EmptyDir.SizeLimit != nil && v.EmptyDir.SizeLimit.Sign() > 0 {
			limit = v.EmptyDir.SizeLimit.String()
		}
		p.field(2, "SizeLimit", limit)
	case v.Secret != nil:
		kind("Secret", "a volume populated by a Secret")
		p.field(2, "SecretName", v.Secret.SecretName)
		p.field(2, "Optional", isTrue(v.Secret.Optional))
	case v.ConfigMap != nil:
		kind("ConfigMap", "a volume populated by a ConfigMap")
		p.field(2, "Name", v.ConfigMap.Name)
		p.field(2, "Optional", isTrue(v.ConfigMap.Optional))
	case v.PersistentVolumeClaim != nil:
		kind("PersistentVolumeClaim", "a reference to a PersistentVolumeClaim in the same namespace")
		p.field(2, "ClaimName", v.PersistentVolumeClaim.ClaimName)
		p.field(2, "ReadOnly", v.PersistentVolumeClaim.ReadOnly)
	case v.NFS != nil:
		p.nfs(v.NFS)
	case v.DownwardAPI != nil:
		kind("DownwardAPI", "a volume populated by information about the pod")
		p.printf(2, "Items:\n")
		for _, item := range v.DownwardAPI.Items {
			if item.FieldRef != nil {
				p.printf(3, "%s -> %s\n", item.FieldRef.FieldPath, item.Path)
			}
			if item.ResourceFieldRef != nil {
				p.printf(3, "%s -> %s\n", item.ResourceFieldRef.Resource, item.Path)
			}
		}
	case v.Projected != nil:
		kind("Projected", "a volume that contains injected data from multiple sources")
		p.writeVolumeProjections(v.Projected.Sources)
	default:
		p.writeUnknownVolumeSource(v)
	}
}

func (p *describer) hostPath(v *corev1.HostPathVolumeSource) {
	p.printf(2, "Type:\tHostPath (bare host directory volume)\n")
	p.field(2, "Path", v.Path)
	if v.Type == nil {
		p.field(2, "HostPathType", "<none>")
	} else {
		p.field(2, "HostPathType", *v.Type)
	}
}

func (p *describer) nfs(v *corev1.NFSVolumeSource) {
	p.printf(2, "Type:\tNFS (an NFS mount that lasts the lifetime of a pod)\n")
	p.field(2, "Server", v.Server)
	p.field(2, "Path", v.Path)
	p.field(2, "ReadOnly", v.ReadOnly)
}

func (p *describer) writeVolumeProjections(sources []corev1.VolumeProjection) {
	for _, s := range sources {
		switch {
		case s.Secret != nil:
			p.field(2, "SecretName", s.Secret.Name)
			p.field(2, "Optional", isTrue(s.Secret.Optional))
		case s.DownwardAPI != nil:
			p.field(2, "DownwardAPI", true)
		case s.ConfigMap != nil:
			p.field(2, "ConfigMapName", s.ConfigMap.Name)
			p.field(2, "Optional", isTrue(s.ConfigMap.Optional))
		case s.ServiceAccountToken != nil:
			p.field(2, "TokenExpirationSeconds", *s.ServiceAccountToken.ExpirationSeconds)
		}
	}
}

// writeUnknownVolumeSource writes the JSON field name of a volume source that has no describer of its own.
func (p *describer) writeUnknownVolumeSource(v *corev1.VolumeSource) {
	fields := reflect.ValueOf(*v)
	for i := range fields.NumField() {
		if f := fields.Field(i); f.Kind() == reflect.Pointer && !f.IsNil() {
			name, _, _ := strings.Cut(fields.Type().Field(i).Tag.Get("json"), ",")
			p.field(2, "Type", name)
			return
		}
	}
	p.printf(1, "<unknown>\n")
}
