package table

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	batchv1 "k8s.io/api/batch/v1"
	certificatesv1 "k8s.io/api/certificates/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	nodev1 "k8s.io/api/node/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// Models the kubectl get tables of less common kinds (pkg/printers/internalversion/printers.go, v1.11 to v1.37) and the
// default table for kinds without their own (apiserver pkg/registry/rest/table.go, v0.36). Leaves out: the columns of
// rarely used kinds, which get only NAME and AGE.

// withoutColumnsIf returns the table with the named columns removed if absent is true. It is used for columns that a release
// lacks.
func (t table) withoutColumnsIf(absent bool, names ...string) table {
	if !absent {
		return t
	}
	var kept []int
	less := table{}
	for i, c := range t.columns {
		if !slices.Contains(names, c.Name) {
			kept, less.columns = append(kept, i), append(less.columns, c)
		}
	}
	less.cells = func(obj api.Object, now time.Time) []string {
		var cells []string
		all := t.cells(obj, now)
		for _, i := range kept {
			cells = append(cells, all[i])
		}
		return cells
	}
	return less
}

// lessCommonResourceTable returns the table of a resource that tableOf does not handle itself.
func lessCommonResourceTable(res *api.Resource, release *api.Release) table {
	const bindings = "Name Role Age|Users Groups ServiceAccounts"
	switch res {
	case api.ComponentStatuses:
		return newTable("Name Status Message Error", componentStatusCells)
	case api.Jobs:
		return newTable("Name Status Completions Duration Age|Containers Images Selector", jobCells).
			withoutColumnsIf(!release.Printers.JobStatus, "Status")
	case api.CronJobs:
		return newTable("Name Schedule Timezone Suspend:bool Active:int Last_Schedule Age"+workloadWideColumns, cronJobCells).
			withoutColumnsIf(!release.Printers.CronJobTimezone, "Timezone")
	case api.PodDisruptionBudgets:
		return newTable("Name Min_Available Max_Unavailable Allowed_Disruptions:int Age", pdbCells)
	case api.ReplicationControllers:
		return newTable("Name Desired:int Current:int Ready:int Age|Containers Images Selector", replicationControllerCells)
	case api.Ingresses:
		return newTable("Name Class Hosts Address Ports Age", ingressCells).withoutColumnsIf(!release.Printers.IngressClass, "Class")
	case api.IngressClasses:
		return newTable("Name Controller Parameters Age", ingressClassCells)
	case api.NetworkPolicies:
		return newTable("Name Pod-Selector Age", networkPolicyCells)
	case api.Endpoints:
		return newTable("Name Endpoints Age", endpointsCells)
	case api.EndpointSlices:
		return newTable("Name AddressType Ports Endpoints Age", endpointSliceCells)
	case api.PersistentVolumeClaims:
		return newTable("Name Status Volume Capacity Access_Modes StorageClass VolumeAttributesClass Age|VolumeMode",
			claimCells).withoutColumnsIf(!release.Printers.VolumeAttributesClass, "VolumeAttributesClass").
			withoutColumnsIf(!release.Printers.VolumeMode, "VolumeMode")
	case api.PersistentVolumes:
		return newTable("Name Capacity Access_Modes Reclaim_Policy Status Claim StorageClass VolumeAttributesClass Reason "+
			"Age|VolumeMode", volumeCells).withoutColumnsIf(!release.Printers.VolumeAttributesClass, "VolumeAttributesClass").
			withoutColumnsIf(!release.Printers.VolumeMode, "VolumeMode")
	case api.StorageClasses:
		return newTable("Name Provisioner ReclaimPolicy VolumeBindingMode AllowVolumeExpansion# Age", storageClassCells).
			withoutColumnsIf(!release.Printers.StorageClassPolicies, "ReclaimPolicy", "VolumeBindingMode", "AllowVolumeExpansion")
	case api.HorizontalPodAutoscalers:
		return newTable("Name Reference Targets MinPods MaxPods# Replicas# Age",
			func(obj api.Object, now time.Time) []string { return autoscalerCells(obj, now, release) })
	case api.RoleBindings, api.ClusterRoleBindings:
		return newTable(bindings, roleBindingCells)
	case api.Secrets:
		return newTable("Name Type Data# Age", func(obj api.Object, now time.Time) []string {
			s := obj.(*corev1.Secret)
			return []string{s.Name, string(s.Type), strconv.Itoa(len(s.Data)), age(s, now)}
		})
	case api.ServiceAccounts:
		return newTable("Name Secrets# Age", func(obj api.Object, now time.Time) []string {
			return []string{obj.GetName(), strconv.Itoa(len(obj.(*corev1.ServiceAccount).Secrets)), age(obj, now)}
		}).withoutColumnsIf(!release.Printers.ServiceAccountSecrets, "Secrets")
	}
	return rareResourceTable(res, release)
}

func rareResourceTable(res *api.Resource, release *api.Release) table {
	switch res {
	case api.ResourceQuotas:
		if release.Printers.QuotaAgeLast {
			return newTable("Name Request Limit Age", quotaCells)
		}
		return newTable("Name Age Request Limit", func(obj api.Object, now time.Time) []string {
			modernCells := quotaCells(obj, now)
			return []string{modernCells[0], modernCells[3], modernCells[1], modernCells[2]}
		}).withoutColumnsIf(!release.Printers.QuotaUsage, "Request", "Limit")
	case api.PriorityClasses:
		return newTable("Name Value:int Global-Default:bool Age PreemptionPolicy", priorityClassCells).
			withoutColumnsIf(!release.Printers.PreemptionPolicy, "PreemptionPolicy").
			withoutColumnsIf(!release.Printers.PriorityValue, "Value", "Global-Default")
	case api.IPAddresses:
		return newTable("Name ParentRef Age", ipAddressCells)
	case api.CertificateSigningRequests:
		return newTable("Name Age SignerName Requestor RequestedDuration Condition", signingRequestCells).
			withoutColumnsIf(!release.Printers.CSRSignerName, "SignerName").
			withoutColumnsIf(!release.Printers.CSRDuration, "RequestedDuration")
	case api.RuntimeClasses:
		return newTable("Name Handler Age", func(obj api.Object, now time.Time) []string {
			return []string{obj.GetName(), obj.(*nodev1.RuntimeClass).Handler, age(obj, now)}
		})
	case api.ControllerRevisions:
		return newTable("Name Controller Revision# Age", controllerRevisionCells)
	case api.MutatingWebhookConfigurations:
		return newTable("Name Webhooks:int Age", func(obj api.Object, now time.Time) []string {
			n := len(obj.(*admissionv1.MutatingWebhookConfiguration).Webhooks)
			return []string{obj.GetName(), strconv.Itoa(n), age(obj, now)}
		})
	case api.ValidatingWebhookConfigurations:
		return newTable("Name Webhooks:int Age", func(obj api.Object, now time.Time) []string {
			n := len(obj.(*admissionv1.ValidatingWebhookConfiguration).Webhooks)
			return []string{obj.GetName(), strconv.Itoa(n), age(obj, now)}
		})
	case api.Roles, api.ClusterRoles, api.LimitRanges, api.CustomResourceDefinitions, api.CSIStorageCapacities:
		if release.Printers.CreatedAtColumn {
			return newTable("Name Created_At:date", func(obj api.Object, _ time.Time) []string {
				return []string{obj.GetName(), obj.GetCreationTimestamp().UTC().Format(time.RFC3339)}
			})
		}
	}
	return adminResourceTable(res, release)
}

func hasJobCondition(job *batchv1.Job, kind batchv1.JobConditionType) bool {
	return slices.ContainsFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool {
		return c.Type == kind && c.Status == corev1.ConditionTrue
	})
}

func jobCells(obj api.Object, now time.Time) []string {
	job := obj.(*batchv1.Job)
	completions := fmt.Sprintf("%d/1", job.Status.Succeeded)
	if n := job.Spec.Completions; n != nil {
		completions = fmt.Sprintf("%d/%d", job.Status.Succeeded, *n)
	} else if n := ptr.Deref(job.Spec.Parallelism, 0); n > 1 {
		completions = fmt.Sprintf("%d/1 of %d", job.Status.Succeeded, n)
	}
	took := ""
	switch start, end := job.Status.StartTime, job.Status.CompletionTime; {
	case start == nil:
	case end == nil:
		took = duration.HumanDuration(now.Sub(start.Time))
	default:
		took = duration.HumanDuration(end.Sub(start.Time))
	}
	status := "Running"
	switch {
	case hasJobCondition(job, batchv1.JobComplete):
		status = "Complete"
	case hasJobCondition(job, batchv1.JobFailed):
		status = "Failed"
	case job.DeletionTimestamp != nil:
		status = "Terminating"
	case hasJobCondition(job, batchv1.JobSuspended):
		status = "Suspended"
	case hasJobCondition(job, batchv1.JobFailureTarget):
		status = "FailureTarget"
	case hasJobCondition(job, batchv1.JobSuccessCriteriaMet):
		status = "SuccessCriteriaMet"
	}
	names, images := containerAndImageCells(&job.Spec.Template.Spec)
	return []string{job.Name, status, completions, took, age(job, now), names, images,
		metav1.FormatLabelSelector(job.Spec.Selector)}
}

func cronJobCells(obj api.Object, now time.Time) []string {
	c := obj.(*batchv1.CronJob)
	last, zone := "<none>", "<none>"
	if t := c.Status.LastScheduleTime; t != nil {
		last = formatAgeSince(*t, now)
	}
	if c.Spec.TimeZone != nil {
		zone = *c.Spec.TimeZone
	}
	names, images := containerAndImageCells(&c.Spec.JobTemplate.Spec.Template.Spec)
	return []string{c.Name, c.Spec.Schedule, zone, boolCell(c.Spec.Suspend), strconv.Itoa(len(c.Status.Active)), last,
		age(c, now), names, images, metav1.FormatLabelSelector(c.Spec.JobTemplate.Spec.Selector)}
}

func boolCell(b *bool) string {
	if b == nil {
		return "<unset>"
	}
	if *b {
		return "True"
	}
	return "False"
}

func pdbCells(obj api.Object, now time.Time) []string {
	b := obj.(*policyv1.PodDisruptionBudget)
	least, most := "N/A", "N/A"
	if b.Spec.MinAvailable != nil {
		least = b.Spec.MinAvailable.String()
	}
	if b.Spec.MaxUnavailable != nil {
		most = b.Spec.MaxUnavailable.String()
	}
	return []string{b.Name, least, most, formatInt32(b.Status.DisruptionsAllowed), age(b, now)}
}

func replicationControllerCells(obj api.Object, now time.Time) []string {
	rc := obj.(*corev1.ReplicationController)
	names, images := "", ""
	if rc.Spec.Template != nil {
		names, images = containerAndImageCells(&rc.Spec.Template.Spec)
	}
	return []string{rc.Name, formatInt32(ptr.Deref(rc.Spec.Replicas, 0)), formatInt32(rc.Status.Replicas),
		formatInt32(rc.Status.ReadyReplicas), age(rc, now), names, images, labels.FormatLabels(rc.Spec.Selector)}
}

// joinFirstThree joins the first three items of list and appends the number of remaining items.
func joinFirstThree(list []string) string {
	const shown = 3
	if len(list) <= shown {
		return strings.Join(list, ",")
	}
	return fmt.Sprintf("%s + %d more...", strings.Join(list[:shown], ","), len(list)-shown)
}

func ingressCells(obj api.Object, now time.Time) []string {
	i := obj.(*networkingv1.Ingress)
	class, ports := "<none>", "80"
	if i.Spec.IngressClassName != nil {
		class = *i.Spec.IngressClassName
	}
	var hosts []string
	for _, r := range i.Spec.Rules {
		if r.Host != "" {
			hosts = append(hosts, r.Host)
		}
	}
	if hosts == nil {
		hosts = []string{"*"}
	}
	if len(i.Spec.TLS) > 0 {
		ports = "80, 443"
	}
	var addresses []string
	for _, a := range i.Status.LoadBalancer.Ingress {
		addresses = append(addresses, a.IP+a.Hostname)
	}
	return []string{i.Name, class, joinFirstThree(hosts), strings.Join(addresses, ","), ports, age(i, now)}
}

func ingressClassCells(obj api.Object, now time.Time) []string {
	c := obj.(*networkingv1.IngressClass)
	name, parameters := c.Name, "<none>"
	if c.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true" {
		name += " (default)"
	}
	if p := c.Spec.Parameters; p != nil {
		parameters = p.Kind
		if p.APIGroup != nil {
			parameters += "." + *p.APIGroup
		}
		parameters += "/" + p.Name
	}
	return []string{name, c.Spec.Controller, parameters, age(c, now)}
}

func networkPolicyCells(obj api.Object, now time.Time) []string {
	p := obj.(*networkingv1.NetworkPolicy)
	return []string{p.Name, metav1.FormatLabelSelector(&p.Spec.PodSelector), age(p, now)}
}

func endpointsCells(obj api.Object, now time.Time) []string {
	e := obj.(*corev1.Endpoints)
	var list []string
	for _, subset := range e.Subsets {
		for _, address := range subset.Addresses {
			if len(subset.Ports) == 0 {
				list = append(list, address.IP)
			}
		}
		for _, port := range subset.Ports {
			for _, address := range subset.Addresses {
				list = append(list, fmt.Sprintf("%s:%d", address.IP, port.Port))
			}
		}
	}
	if len(e.Subsets) == 0 {
		list = []string{"<none>"}
	}
	return []string{e.Name, joinFirstThree(list), age(e, now)}
}

func endpointSliceCells(obj api.Object, now time.Time) []string {
	s := obj.(*discoveryv1.EndpointSlice)
	var ports, addresses []string
	for _, p := range s.Ports {
		switch {
		case p.Port != nil:
			ports = append(ports, strconv.Itoa(int(*p.Port)))
		case p.Name != nil:
			ports = append(ports, *p.Name)
		default:
			ports = append(ports, "*")
		}
	}
	for _, e := range s.Endpoints {
		addresses = append(addresses, e.Addresses...)
	}
	return []string{s.Name, string(s.AddressType), orUnsetCell(joinFirstThree(ports)), orUnsetCell(joinFirstThree(addresses)), age(s, now)}
}

func orUnsetCell(text string) string {
	if text == "" {
		return "<unset>"
	}
	return text
}

func componentStatusCells(obj api.Object, _ time.Time) []string {
	status := obj.(*corev1.ComponentStatus)
	for _, c := range status.Conditions {
		if c.Type == corev1.ComponentHealthy {
			health := "Unhealthy"
			if c.Status == corev1.ConditionTrue {
				health = "Healthy"
			}
			return []string{obj.GetName(), health, c.Message, c.Error}
		}
	}
	return []string{obj.GetName(), "Unknown", "", ""}
}

func signingRequestCells(obj api.Object, now time.Time) []string {
	r := obj.(*certificatesv1.CertificateSigningRequest)
	has := func(kind certificatesv1.RequestConditionType) bool {
		return slices.ContainsFunc(r.Status.Conditions,
			func(c certificatesv1.CertificateSigningRequestCondition) bool { return c.Type == kind })
	}
	state, lasts := "Pending", "<none>"
	switch {
	case has(certificatesv1.CertificateDenied):
		state = "Denied"
	case has(certificatesv1.CertificateApproved):
		state = "Approved"
	}
	if has(certificatesv1.CertificateFailed) {
		state += ",Failed"
	}
	if len(r.Status.Certificate) > 0 {
		state += ",Issued"
	}
	if r.Spec.ExpirationSeconds != nil {
		lasts = duration.HumanDuration(time.Duration(*r.Spec.ExpirationSeconds) * time.Second)
	}
	return []string{r.Name, age(r, now), r.Spec.SignerName, r.Spec.Username, lasts, state}
}
