package describe

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim/api"
	"ksim/sim/api/podresources"
)

func (p *describer) configMap(c *corev1.ConfigMap) {
	p.header(c)
	p.printf(0, "\nData\n====\n")
	for _, key := range slices.Sorted(maps.Keys(c.Data)) {
		p.printf(0, "%s:\n----\n%s\n\n", key, c.Data[key])
	}
	p.printf(0, "\nBinaryData\n====\n")
	for _, key := range slices.Sorted(maps.Keys(c.BinaryData)) {
		p.printf(0, "%s: %d bytes\n", key, len(c.BinaryData[key]))
	}
	p.printf(0, "\n")
	p.events(c)
}

func (p *describer) secret(s *corev1.Secret) {
	p.header(s)
	p.printf(0, "\nType:\t%s\n\nData\n====\n", s.Type)
	for _, key := range slices.Sorted(maps.Keys(s.Data)) {
		if key == corev1.ServiceAccountTokenKey && s.Type == corev1.SecretTypeServiceAccountToken {
			p.field(0, key, string(s.Data[key]))
		} else {
			p.field(0, key, fmt.Sprintf("%d bytes", len(s.Data[key])))
		}
	}
}

func (p *describer) namespace(n *corev1.Namespace) error {
	p.field(0, "Name", n.Name)
	p.labelsAndAnnotations(n)
	p.field(0, "Status", n.Status.Phase)
	if len(n.Status.Conditions) > 0 {
		p.printf(0, "Conditions:\n  Type\tStatus\tLastTransitionTime\tReason\tMessage\n"+
			"  ----\t------\t------------------\t------\t-------\n")
	}
	for _, c := range n.Status.Conditions {
		p.printf(1, "%s\t%s\t%s\t%s\t%s\n", c.Type, c.Status, formatDate(c.LastTransitionTime), c.Reason, c.Message)
	}
	quotas, err := p.Search(api.ResourceQuotas, n.Name, nil, nil)
	if err != nil {
		return err
	}
	if len(quotas) == 0 {
		p.printf(0, "\nNo resource quota.\n")
	} else {
		p.printf(0, "\nResource Quotas\n")
	}
	for _, obj := range quotas {
		q := obj.(*corev1.ResourceQuota)
		p.field(1, "Name", q.Name)
		p.printf(1, "Resource\tUsed\tHard\n  --------\t---\t---\n")
		p.quotaRows(1, q)
	}
	ranges, err := p.Search(api.LimitRanges, n.Name, nil, nil)
	if err != nil {
		return err
	}
	if len(ranges) == 0 {
		p.printf(0, "\nNo LimitRange resource.\n")
		return nil
	}
	p.printf(0, "\nResource Limits\n "+limitRangeHeader+" "+limitRangeUnderline)
	for _, obj := range ranges {
		p.writeLimitRangeRows(" ", obj.(*corev1.LimitRange))
	}
	return nil
}

const (
	limitRangeHeader    = "Type\tResource\tMin\tMax\tDefault Request\tDefault Limit\tMax Limit/Request Ratio\n"
	limitRangeUnderline = "----\t--------\t---\t---\t---------------\t-------------\t-----------------------\n"
)

func (p *describer) quotaRows(level int, q *corev1.ResourceQuota) {
	for _, name := range slices.Sorted(maps.Keys(q.Status.Hard)) {
		hard, used := q.Status.Hard[name], q.Status.Used[name]
		p.printf(level, "%s\t%s\t%s\n", name, used.String(), hard.String())
	}
}

func (p *describer) quota(q *corev1.ResourceQuota) {
	p.field(0, "Name", q.Name)
	p.field(0, "Namespace", q.Namespace)
	var scopes []string
	for _, s := range q.Spec.Scopes {
		scopes = append(scopes, string(s))
	}
	slices.Sort(scopes)
	if scopes != nil {
		p.field(0, "Scopes", strings.Join(scopes, ", "))
	}
	p.printf(0, "Resource\tUsed\tHard\n--------\t----\t----\n")
	p.quotaRows(0, q)
}

func (p *describer) limitRange(l *corev1.LimitRange) {
	p.field(0, "Name", l.Name)
	p.field(0, "Namespace", l.Namespace)
	p.printf(0, limitRangeHeader+limitRangeUnderline)
	p.writeLimitRangeRows("", l)
}

func (p *describer) writeLimitRangeRows(indent string, l *corev1.LimitRange) {
	for _, item := range l.Spec.Limits {
		columns := [...]corev1.ResourceList{item.Min, item.Max, item.DefaultRequest, item.Default, item.MaxLimitRequestRatio}
		all := corev1.ResourceList{}
		for _, list := range columns {
			podresources.Add(all, list)
		}
		for _, name := range slices.Sorted(maps.Keys(all)) {
			p.printf(0, "%s%s\t%s", indent, item.Type, name)
			for _, list := range columns {
				cell := "-"
				if quantity, ok := list[name]; ok {
					cell = quantity.String()
				}
				p.printf(0, "\t%s", cell)
			}
			p.printf(0, "\n")
		}
	}
}

func (p *describer) serviceAccount(s *corev1.ServiceAccount) {
	p.header(s)
	var pull, own []string
	for _, r := range s.ImagePullSecrets {
		pull = append(pull, r.Name)
	}
	for _, r := range s.Secrets {
		own = append(own, r.Name)
	}
	p.writeMultilineField("Image pull secrets", pull)
	if p.Release.Kubectl.DescribesTokenSecrets {
		p.writeMultilineField("Mountable secrets", own)
		p.writeMultilineField("Tokens", own)
	}
	p.events(s)
}

func (p *describer) podDisruptionBudget(b *policyv1.PodDisruptionBudget) {
	p.field(0, "Name", b.Name)
	p.field(0, "Namespace", b.Namespace)
	if b.Spec.MinAvailable != nil {
		p.field(0, "Min available", b.Spec.MinAvailable)
	} else if b.Spec.MaxUnavailable != nil {
		p.field(0, "Max unavailable", b.Spec.MaxUnavailable)
	}
	if b.Spec.Selector == nil {
		p.field(0, "Selector", "<unset>")
	} else {
		p.field(0, "Selector", metav1.FormatLabelSelector(b.Spec.Selector))
	}
	p.printf(0, "Status:\n")
	p.field(2, "Allowed disruptions", b.Status.DisruptionsAllowed)
	p.field(2, "Current", b.Status.CurrentHealthy)
	p.field(2, "Desired", b.Status.DesiredHealthy)
	p.field(2, "Total", b.Status.ExpectedPods)
	p.events(b)
}

func (p *describer) priorityClass(c *schedulingv1.PriorityClass) {
	p.field(0, "Name", c.Name)
	p.field(0, "Value", c.Value)
	p.field(0, "GlobalDefault", c.GlobalDefault)
	writeFieldIfSet(p, "PreemptionPolicy", c.PreemptionPolicy)
	p.field(0, "Description", c.Description)
	p.field(0, "Annotations", labels.FormatLabels(c.Annotations))
	p.events(c)
}

func (p *describer) role(obj api.Object, rules []rbacv1.PolicyRule) {
	p.field(0, "Name", obj.GetName())
	p.labelsAndAnnotations(obj)
	p.printf(0, "PolicyRule:\n  Resources\tNon-Resource URLs\tResource Names\tVerbs\n"+
		"  ---------\t-----------------\t--------------\t-----\n")
	var rows []string
	for _, r := range rules {
		for _, url := range r.NonResourceURLs {
			rows = append(rows, fmt.Sprintf("\t%v\t%v\t%v", []string{url}, []string{}, r.Verbs))
		}
		for _, resource := range r.Resources {
			for _, group := range r.APIGroups {
				rows = append(rows, fmt.Sprintf("%s\t%v\t%v\t%v", ResourceWithGroup(resource, group), []string{},
					r.ResourceNames, r.Verbs))
			}
		}
	}
	slices.Sort(rows)
	for _, row := range rows {
		p.printf(1, "%s\n", row)
	}
}

// ResourceWithGroup formats a resource as kubectl does in an RBAC rule, such as deployments.apps/scale (upstream:
// CombineResourceGroup).
func ResourceWithGroup(resource, group string) string {
	plain, sub, _ := strings.Cut(resource, "/")
	if group != "" {
		plain += "." + group
	}
	if sub != "" {
		plain += "/" + sub
	}
	return plain
}

func (p *describer) roleBinding(obj api.Object, ref rbacv1.RoleRef, subjects []rbacv1.Subject) {
	p.field(0, "Name", obj.GetName())
	p.labelsAndAnnotations(obj)
	p.printf(0, "Role:\n")
	p.field(1, "Kind", ref.Kind)
	p.field(1, "Name", ref.Name)
	p.printf(0, "Subjects:\n  Kind\tName\tNamespace\n  ----\t----\t---------\n")
	for _, s := range subjects {
		p.printf(1, "%s\t%s\t%s\n", s.Kind, s.Name, s.Namespace)
	}
}
