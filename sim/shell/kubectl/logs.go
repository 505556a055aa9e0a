package kubectl

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"ksim/sim/api"
)

// Models kubectl logs (pkg/cmd/logs, pkg/polymorphichelpers, v0.36). Following a log is simulated with repeated
// requests.

const logsUsage = "expected 'logs [-f] [-p] (POD | TYPE/NAME) [-c CONTAINER]'.\n" +
	"POD or TYPE/NAME is a required argument for the logs command"

func runLogs(k *kubectl, args []string) error {
	selector := k.stringFlag("selector")
	switch {
	case len(args) == 0 && selector == "", len(args) > 2:
		return usageErrorWithHelpf("logs", "%s", logsUsage)
	case len(args) == 1 && selector != "":
		return usageErrorWithHelpf("logs", "only a selector (-l) or a POD name is allowed")
	case len(args) == 2 && k.flags.Changed("container"):
		return usageErrorf("only one of -c or an inline [CONTAINER] arg is allowed")
	case k.boolFlag("all-containers") && (k.flags.Changed("container") || len(args) == 2):
		return usageErrorf("--all-containers=true should not be specified with container name %s", k.stringFlag("container"))
	case k.podRunningTimeout() <= 0:
		return usageErrorf("--pod-running-timeout must be higher than zero")
	}
	container := k.stringFlag("container")
	if len(args) == 2 {
		container = args[1]
	}
	pods, err := k.podsForLogs(args, selector)
	if err != nil {
		return err
	}
	var streams []*logStream
	for _, pod := range pods {
		names := []string{container}
		if k.boolFlag("all-containers") {
			names = containerNames(pod)
		} else if names[0], err = k.chooseContainer(pod, container); err != nil {
			return err
		}
		for _, name := range names {
			streams = append(streams, &logStream{kubectl: k, pod: pod, container: name})
		}
	}
	most, _ := k.flags.GetInt("max-log-requests") // cannot fail: the command defines this flag
	if k.boolFlag("follow") && len(streams) > max(most, 1) {
		return fmt.Errorf("you are attempting to follow %d log streams, but maximum allowed concurrency is %d, use "+
			"--max-log-requests to increase the limit", len(streams), most)
	}
	for _, s := range streams {
		if err := k.applyIgnoreErrorsFlag(s.printInitial()); err != nil {
			return err
		}
	}
	if !k.boolFlag("follow") {
		return nil
	}
	return k.followLogs(streams)
}

func (k *kubectl) podRunningTimeout() time.Duration {
	timeout, _ := k.flags.GetDuration("pod-running-timeout") // an undefined flag yields 0
	return timeout
}

// applyIgnoreErrorsFlag prints err and returns nil if --ignore-errors is set. Otherwise it returns err.
func (k *kubectl) applyIgnoreErrorsFlag(err error) error {
	if err == nil || !k.boolFlag("ignore-errors") {
		return err
	}
	k.Printf("error: %v\n", err)
	return nil
}

// podsForLogs returns the pods whose logs were requested.
func (k *kubectl) podsForLogs(args []string, selector string) ([]*corev1.Pod, error) {
	if selector != "" {
		byLabel, _, err := k.parseSelectorFlags()
		if err != nil {
			return nil, err
		}
		found, err := k.list(api.Pods, byLabel, nil)
		if len(found) == 0 && err == nil {
			k.Failf(0, "No resources found in %s namespace.", k.namespace)
		}
		return podsOf(found), err
	}
	return k.podsNamed(args[0], k.boolFlag("all-pods"))
}

func podsOf(objects []api.Object) []*corev1.Pod {
	var pods []*corev1.Pod
	for _, obj := range objects {
		pods = append(pods, obj.(*corev1.Pod))
	}
	return pods
}

// objectNamed fetches the object TYPE/NAME, or the pod if name has no type.
func (k *kubectl) objectNamed(name string) (api.Object, error) {
	t := resourceTarget{resource: api.Pods, name: name}
	if strings.Contains(name, "/") {
		list, err := k.parseTargets([]string{name})
		if err != nil {
			return nil, err
		}
		t = list[0]
	}
	resp, err := k.sendRequest(&api.Request{Verb: api.Get, Resource: t.resource, Name: t.name})
	if err != nil {
		return nil, err
	}
	return resp.Object, nil
}

// podsNamed returns the named pod or, for TYPE/NAME, the object's pod that podsFor ranks first. If all is true, it returns all of the
// object's pods.
func (k *kubectl) podsNamed(name string, all bool) ([]*corev1.Pod, error) {
	obj, err := k.objectNamed(name)
	if api.IsNotFound(err) && k.verb == "logs" {
		return nil, usageErrorf("error from server (NotFound): %w in namespace %q", err, k.namespace)
	}
	if err != nil {
		return nil, err
	}
	pods, err := k.podsFor(obj)
	if err != nil || all {
		return pods, err
	}
	if len(pods) > 1 && k.verb == "logs" {
		k.Failf(0, "Found %d pods, using pod/%s", len(pods), pods[0].Name)
	}
	return pods[:1], nil
}

// podsFor returns obj itself if it is a pod, or else the pods that it selects, best candidate first.
func (k *kubectl) podsFor(obj api.Object) ([]*corev1.Pod, error) {
	if pod, ok := obj.(*corev1.Pod); ok {
		return []*corev1.Pod{pod}, nil
	}
	content := k.toUnstructured(obj)
	selector := selectorOf(content.Object)
	if selector == nil {
		what := "attach to" // the wording of kubectl's AttachablePodForObjectFn
		if k.verb == "logs" {
			what = "get the logs from"
		}
		kind := "*" + content.GroupVersionKind().Version + "." + content.GetKind()
		return nil, usageErrorf("cannot %s %s: selector for %s not implemented", what, kind, kind)
	}
	found, err := k.list(api.Pods, selector, nil)
	deadline := k.proc.Now().Add(k.podRunningTimeout())
	for k.verb == "logs" && err == nil && len(found) == 0 && k.proc.Now() < deadline { // Poll until a pod appears. The real kubectl uses a watch.
		k.proc.Sleep(min(time.Second, deadline.Sub(k.proc.Now())))
		found, err = k.list(api.Pods, selector, nil)
	}
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, usageErrorf("timed out waiting for the condition")
	}
	pods := podsOf(found)
	slices.SortStableFunc(pods, comparePodsForLogs)
	return pods, nil
}

// selectorOf returns the pod selector in an object's spec, or nil if it has none.
func selectorOf(content map[string]any) labels.Selector {
	spec, _ := content["spec"].(map[string]any)
	raw, _ := spec["selector"].(map[string]any)
	if raw == nil {
		return nil
	}
	var structured metav1.LabelSelector
	if runtime.DefaultUnstructuredConverter.FromUnstructured(raw, &structured) == nil && structured.Size() > 0 {
		if selector, err := metav1.LabelSelectorAsSelector(&structured); err == nil {
			return selector
		}
	}
	set := labels.Set{}           // Services and ReplicationControllers have a plain map
	for key, value := range raw { // any order: each iteration sets a different map key
		set[key] = fmt.Sprint(value)
	}
	return labels.SelectorFromSet(set)
}

// comparePodsForLogs orders pods by how likely they are to have logs: running, ready and older pods first (ByLogging in
// pkg/util/podutils).
func comparePodsForLogs(a, b *corev1.Pod) int {
	rank := func(pod *corev1.Pod) int {
		rank := map[corev1.PodPhase]int{corev1.PodPending: 4, corev1.PodUnknown: 2}[pod.Status.Phase]
		for _, c := range pod.Status.Conditions {
			if c.Type == corev1.PodReady && c.Status != corev1.ConditionTrue {
				rank++
			}
		}
		return rank
	}
	if r := rank(a) - rank(b); r != 0 {
		return r
	}
	return a.CreationTimestamp.Compare(b.CreationTimestamp.Time)
}

// allContainers returns all containers of a pod: init containers first, ephemeral ones last.
func allContainers(pod *corev1.Pod) []corev1.Container {
	all := slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers)
	for i := range pod.Spec.EphemeralContainers {
		all = append(all, corev1.Container(pod.Spec.EphemeralContainers[i].EphemeralContainerCommon))
	}
	return all
}

func containerNames(pod *corev1.Pod) []string {
	var names []string
	for _, c := range allContainers(pod) {
		names = append(names, c.Name)
	}
	return names
}

// chooseContainer returns the named container, or else the pod's default container, or else its first.
func (k *kubectl) chooseContainer(pod *corev1.Pod, name string) (string, error) {
	var all []string
	for _, c := range pod.Spec.Containers {
		all = append(all, c.Name)
	}
	for i := range pod.Spec.EphemeralContainers {
		all = append(all, pod.Spec.EphemeralContainers[i].Name+" (ephem)")
	}
	for _, c := range pod.Spec.InitContainers {
		all = append(all, c.Name+" (init)")
	}
	if name == "" {
		name = pod.Annotations["kubectl.kubernetes.io/default-container"]
		if k.verb == "logs" && name != "" && !slices.Contains(containerNames(pod), name) {
			k.Failf(0, "Default container name %q not found in pod %s", name, pod.Name)
			name = ""
		}
	}
	if name == "" {
		name = pod.Spec.Containers[0].Name
		if len(all) > 1 {
			k.Failf(0, "Defaulted container %q out of: %s", name, strings.Join(all, ", "))
		}
	}
	if !slices.Contains(containerNames(pod), name) {
		return "", usageErrorf("container %s is not valid for pod %s out of: %s", name, pod.Name, strings.Join(all, ", "))
	}
	return name, nil
}

// logOptions converts the flags that select part of a log to query parameters.
func (k *kubectl) logOptions() (url.Values, error) {
	options := url.Values{}
	tail, _ := k.flags.GetInt64("tail") // cannot fail: the command defines this flag
	if tail < 0 && k.stringFlag("selector") != "" && !k.flags.Changed("tail") {
		tail = 10
	}
	limit, _ := k.flags.GetInt64("limit-bytes") // cannot fail: the command defines this flag
	since, _ := k.flags.GetDuration("since")    // cannot fail: the command defines this flag
	switch {
	case k.hasFlag("since-time") && since != 0:
		return nil, errors.New("at most one of `sinceTime` or `sinceSeconds` may be specified")
	case limit < 0:
		return nil, errors.New("--limit-bytes must be greater than 0")
	case since < 0:
		return nil, errors.New("--since must be greater than 0")
	case tail < -1:
		return nil, errors.New("--tail must be greater than or equal to -1")
	}
	if tail >= 0 {
		options.Set("tailLines", strconv.FormatInt(tail, 10))
	}
	if limit > 0 {
		options.Set("limitBytes", strconv.FormatInt(limit, 10))
	}
	if since > 0 {
		options.Set("sinceSeconds", strconv.Itoa(int(since.Round(time.Second)/time.Second)))
	}
	if text := k.stringFlag("since-time"); text != "" {
		at, err := time.Parse(time.RFC3339, text)
		if err != nil {
			return nil, err
		}
		options.Set("sinceTime", at.UTC().Format(time.RFC3339))
	}
	for _, flag := range [...]string{"previous", "timestamps"} {
		if k.boolFlag(flag) {
			options.Set(flag, "true")
		}
	}
	return options, nil
}

// callPodSubresource calls a pod subresource such as log or exec, which the API server proxies to the kubelet, and
// returns the response body.
func (k *kubectl) callPodSubresource(pod *corev1.Pod, action, name string, options url.Values) (string, error) {
	resp, err := k.sendRequest(&api.Request{Verb: api.Get, Resource: api.Pods, Subresource: action, Namespace: pod.Namespace,
		Name: pod.Name, Path: name + "?" + options.Encode()})
	if err != nil {
		return "", err
	}
	return resp.Body, nil
}
