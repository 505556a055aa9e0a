package describe

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim/api"
)

func formatAccessModes(list []corev1.PersistentVolumeAccessMode) string {
	short := strings.NewReplacer("ReadWriteOncePod", "RWOP", "ReadWriteOnce", "RWO", "ReadOnlyMany", "ROX",
		"ReadWriteMany", "RWX")
	var texts []string
	for _, mode := range list {
		texts = append(texts, short.Replace(string(mode)))
	}
	return strings.Join(texts, ",")
}

func (p *describer) writeVolumePhase(obj api.Object, phase any) {
	if gone := obj.GetDeletionTimestamp(); gone != nil {
		phase = "Terminating (lasts " + p.age(*gone) + ")"
	}
	p.field(0, "Status", phase)
}

func (p *describer) persistentVolume(v *corev1.PersistentVolume) {
	p.field(0, "Name", v.Name)
	p.labelsAndAnnotations(v)
	p.field(0, "Finalizers", v.Finalizers)
	p.field(0, "StorageClass", api.StorageClassOfVolume(v))
	p.writeVolumePhase(v, v.Status.Phase)
	claim := ""
	if v.Spec.ClaimRef != nil {
		claim = v.Spec.ClaimRef.Namespace + "/" + v.Spec.ClaimRef.Name
	}
	p.field(0, "Claim", claim)
	p.field(0, "Reclaim Policy", v.Spec.PersistentVolumeReclaimPolicy)
	p.field(0, "Access Modes", formatAccessModes(v.Spec.AccessModes))
	writeFieldIfSet(p, "VolumeMode", v.Spec.VolumeMode)
	storage := v.Spec.Capacity[corev1.ResourceStorage]
	p.field(0, "Capacity", storage.String())
	if v.Spec.NodeAffinity == nil || v.Spec.NodeAffinity.Required == nil {
		p.field(0, "Node Affinity", "<none>")
	} else {
		p.printf(0, "Node Affinity:\t\n")
		p.nodeSelectorTerms(v.Spec.NodeAffinity.Required.NodeSelectorTerms)
	}
	p.field(0, "Message", v.Status.Message)
	p.printf(0, "Source:\n")
	switch s := &v.Spec.PersistentVolumeSource; {
	case s.HostPath != nil:
		p.hostPath(s.HostPath)
	case s.NFS != nil:
		p.nfs(s.NFS)
	case s.Local != nil:
		p.printf(2, "Type:\tLocalVolume (a persistent volume backed by local storage on a node)\n")
		p.field(2, "Path", s.Local.Path)
	case s.CSI != nil:
		p.printf(2, "Type:\tCSI (a Container Storage Interface (CSI) volume source)\n")
		p.field(2, "Driver", s.CSI.Driver)
		p.field(2, "FSType", s.CSI.FSType)
		p.field(2, "VolumeHandle", s.CSI.VolumeHandle)
		p.field(2, "ReadOnly", s.CSI.ReadOnly)
		p.field(2, "VolumeAttributes", textOrNone(labels.Set(s.CSI.VolumeAttributes).String()))
	default:
		p.printf(1, "<unknown>\n")
	}
	p.events(v)
}

func (p *describer) nodeSelectorTerms(terms []corev1.NodeSelectorTerm) {
	p.printf(1, "Required Terms:\t\n")
	for i, term := range terms {
		var lines []string
		for _, e := range term.MatchExpressions {
			line := e.Key + " " + strings.ToLower(string(e.Operator))
			if len(e.Values) > 0 {
				line += " [" + strings.Join(e.Values, ", ") + "]"
			}
			lines = append(lines, line)
		}
		if lines == nil {
			lines = []string{"<none>"}
		}
		p.printf(2, "Term %d:\t%s\n", i, lines[0])
		for _, line := range lines[1:] {
			p.printf(2, "\t%s\n", line)
		}
	}
}

func (p *describer) persistentVolumeClaim(c *corev1.PersistentVolumeClaim) error {
	pods, err := p.Search(api.Pods, c.Namespace, nil, nil)
	if err != nil {
		return err
	}
	p.field(0, "Name", c.Name)
	p.field(0, "Namespace", c.Namespace)
	p.field(0, "StorageClass", api.StorageClassOfClaim(c))
	p.writeVolumePhase(c, c.Status.Phase)
	p.field(0, "Volume", c.Spec.VolumeName)
	p.labelsAndAnnotations(c)
	p.field(0, "Finalizers", c.Finalizers)
	capacity, access := "", ""
	if c.Spec.VolumeName != "" {
		storage := c.Status.Capacity[corev1.ResourceStorage]
		capacity, access = storage.String(), formatAccessModes(c.Status.AccessModes)
	}
	p.field(0, "Capacity", capacity)
	p.field(0, "Access Modes", access)
	writeFieldIfSet(p, "VolumeMode", c.Spec.VolumeMode)
	var users []string
	for _, obj := range pods {
		for _, v := range obj.(*corev1.Pod).Spec.Volumes {
			if v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == c.Name {
				users = append(users, obj.GetName())
			}
		}
	}
	p.writeMultilineField("Used By", users)
	p.events(c)
	return nil
}

func (p *describer) storageClass(c *storagev1.StorageClass) {
	p.field(0, "Name", c.Name)
	standard := "No"
	if c.Annotations["storageclass.kubernetes.io/is-default-class"] == "true" {
		standard = "Yes"
	}
	p.field(0, "IsDefaultClass", standard)
	p.field(0, "Annotations", labels.FormatLabels(c.Annotations))
	p.field(0, "Provisioner", c.Provisioner)
	p.field(0, "Parameters", labels.FormatLabels(c.Parameters))
	expands := "<unset>"
	if c.AllowVolumeExpansion != nil {
		expands = formatBool(*c.AllowVolumeExpansion)
	}
	p.field(0, "AllowVolumeExpansion", expands)
	if len(c.MountOptions) == 0 {
		p.field(0, "MountOptions", "<none>")
	} else {
		p.printf(0, "MountOptions:\n  %s\n", strings.Join(c.MountOptions, "\n  "))
	}
	writeFieldIfSet(p, "ReclaimPolicy", c.ReclaimPolicy)
	writeFieldIfSet(p, "VolumeBindingMode", c.VolumeBindingMode)
	p.events(c)
}
