package kubectl

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"ksim/sim/api"
)

// Models kubectl create namespace, deployment, job, cronjob, poddisruptionbudget, priorityclass (pkg/cmd/create,
// v0.36).

func newNamespace(*kubectl, string, []string) (api.Object, error) { return &corev1.Namespace{}, nil }

func newDeployment(k *kubectl, name string, command []string) (api.Object, error) {
	if err := requireFlag(k, "image"); err != nil {
		return nil, err
	}
	images, _ := k.flags.GetStringSlice("image") // cannot fail: the command defines this flag
	replicas, _ := k.flags.GetInt32("replicas")  // cannot fail: the command defines this flag
	port, _ := k.flags.GetInt32("port")          // cannot fail: the command defines this flag
	if len(images) > 1 && len(command) > 0 {
		return nil, errors.New("cannot specify multiple --image options and command")
	}
	own := map[string]string{"app": name}
	d := &appsv1.Deployment{Labels: own}
	d.Spec.Replicas = &replicas
	d.Spec.Selector = &metav1.LabelSelector{MatchLabels: own}
	d.Spec.Template.Labels = own
	containers := &d.Spec.Template.Spec.Containers
	for _, image := range images {
		*containers = append(*containers, corev1.Container{Name: k.containerName(image), Image: image, Command: command})
	}
	if port >= 0 && len(*containers) > 0 {
		(*containers)[0].Ports = []corev1.ContainerPort{{ContainerPort: port}}
	}
	return d, nil
}

// containerName derives a container name from an image name. If invalid characters must be replaced, it appends a
// random suffix.
func (k *kubectl) containerName(image string) string {
	name := image[strings.LastIndexByte(image, '/')+1:]
	name, _, _ = strings.Cut(name, ":")
	name, _, _ = strings.Cut(name, "@")
	if !strings.ContainsAny(name, "_.") {
		return name
	}
	const letters = "bcdfghjklmnpqrstvwxz2456789" // the alphabet of apimachinery's pkg/util/rand
	random := k.proc.Kernel().Rand("kubectl")
	name = strings.NewReplacer("_", "-", ".", "-").Replace(name) + "-"
	for range 5 {
		name += string(letters[random.IntN(len(letters))])
	}
	return name
}

func newJob(k *kubectl, name string, command []string) (api.Object, error) {
	image, from := k.stringFlag("image"), k.stringFlag("from")
	switch {
	case (image == "") == (from == ""):
		return nil, errors.New("either --image or --from must be specified")
	case from != "" && len(command) > 0:
		return nil, errors.New("cannot specify --from and command")
	case from != "":
		return k.jobFromCronJob(from)
	}
	job := &batchv1.Job{}
	job.Spec.Template.Spec = podSpecFor(name, image, command, corev1.RestartPolicyNever)
	return job, nil
}

func podSpecFor(name, image string, command []string, restart corev1.RestartPolicy) corev1.PodSpec {
	return corev1.PodSpec{RestartPolicy: restart,
		Containers: []corev1.Container{{Name: name, Image: image, Command: command}}}
}

// jobFromCronJob builds a Job from the template of the named CronJob.
func (k *kubectl) jobFromCronJob(from string) (api.Object, error) {
	found, err := k.fetchSelectedObjects([]string{from}, false)
	switch {
	case err != nil:
		return nil, err
	case len(found) != 1:
		return nil, errors.New("from must be an existing cronjob")
	}
	cron, ok := found[0].object.(*batchv1.CronJob)
	if !ok {
		return nil, fmt.Errorf("unknown object type %T", found[0].object)
	}
	controls := true
	job := &batchv1.Job{Spec: *cron.Spec.JobTemplate.Spec.DeepCopy()}
	job.Labels = maps.Clone(cron.Spec.JobTemplate.Labels)
	job.Annotations = map[string]string{"cronjob.kubernetes.io/instantiate": "manual"}
	maps.Copy(job.Annotations, cron.Spec.JobTemplate.Annotations)
	job.OwnerReferences = []metav1.OwnerReference{{APIVersion: "batch/v1", Kind: "CronJob", Name: cron.Name, UID: cron.UID,
		Controller: &controls}}
	return job, nil
}

func newCronJob(k *kubectl, name string, command []string) (api.Object, error) {
	for _, flag := range [...]string{"image", "schedule"} {
		if err := requireFlag(k, flag); err != nil {
			return nil, err
		}
	}
	cron := &batchv1.CronJob{}
	cron.Spec.Schedule = k.stringFlag("schedule")
	cron.Spec.JobTemplate.Name = name
	cron.Spec.JobTemplate.Spec.Template.Spec = podSpecFor(name, k.stringFlag("image"), command,
		corev1.RestartPolicy(cmp.Or(k.stringFlag("restart"), string(corev1.RestartPolicyOnFailure))))
	return cron, nil
}

func newPodDisruptionBudget(k *kubectl, _ string, _ []string) (api.Object, error) {
	least, most := k.stringFlag("min-available"), k.stringFlag("max-unavailable")
	amount := regexp.MustCompile(`^[0-9]+%?$`)
	switch {
	case k.stringFlag("selector") == "":
		return nil, errors.New("a selector must be specified")
	case least == "" && most == "":
		return nil, errors.New("one of min-available or max-unavailable must be specified")
	case least != "" && most != "":
		return nil, errors.New("min-available and max-unavailable cannot be both specified")
	case least != "" && !amount.MatchString(least):
		return nil, errors.New("invalid format specified for min-available")
	case most != "" && !amount.MatchString(most):
		return nil, errors.New("invalid format specified for max-unavailable")
	}
	selector, err := metav1.ParseToLabelSelector(k.stringFlag("selector"))
	if err != nil {
		return nil, err
	}
	budget := &policyv1.PodDisruptionBudget{}
	budget.Spec.Selector = selector
	value := intstr.Parse(least + most)
	if least != "" {
		budget.Spec.MinAvailable = &value
	} else {
		budget.Spec.MaxUnavailable = &value
	}
	return budget, nil
}

func newPriorityClass(k *kubectl, _ string, _ []string) (api.Object, error) {
	value, _ := k.flags.GetInt32("value") // cannot fail: the command defines this flag
	policy := corev1.PreemptionPolicy(k.stringFlag("preemption-policy"))
	return &schedulingv1.PriorityClass{Value: value, GlobalDefault: k.boolFlag("global-default"),
		Description: k.stringFlag("description"), PreemptionPolicy: &policy}, nil
}
