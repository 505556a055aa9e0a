package kubectl

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"ksim/sim/api"
)

// Models kubectl expose (pkg/cmd/expose/expose.go, v0.36): creating a Service for the pods of an existing object.

func runExpose(k *kubectl, args []string) error {
	dry, err := k.dryRun()
	if err != nil {
		return err
	}
	found, err := k.selectObjectsToExpose(args)
	if err != nil {
		return err
	}
	_, err = k.visitResourceInfos(found, func(at *resourceInfo) error {
		switch at.resource {
		case api.Services, api.Pods, api.Deployments, api.ReplicaSets, api.ReplicationControllers:
		default:
			return fmt.Errorf("cannot expose a %v", at.resource.GVK.GroupKind())
		}
		service, err := k.serviceFor(at)
		if err != nil {
			return err
		}
		obj, err := k.applyOverrides(service)
		if err != nil {
			return err
		}
		created, err := k.createGenerated(obj, dry)
		if err != nil {
			return err
		}
		return k.printResult(created, "exposed", dry)
	})
	return err
}

// selectObjectsToExpose is like selectObjects but ignores --selector, which for expose is the new Service's selector.
func (k *kubectl) selectObjectsToExpose(args []string) ([]*resourceInfo, error) {
	selector := k.stringFlag("selector")
	defer k.flags.Set("selector", selector)
	if err := k.flags.Set("selector", ""); err != nil {
		return nil, err
	}
	return k.selectObjects(args, false)
}

// applyOverrides patches an object with the value of --overrides.
func (k *kubectl) applyOverrides(obj api.Object) (api.Object, error) {
	if k.stringFlag("overrides") == "" {
		return obj, nil
	}
	kind, known := patchTypesByName()[k.stringFlag("override-type")]
	if !known {
		return nil, fmt.Errorf("invalid override type: %v", k.stringFlag("override-type"))
	}
	next, err := patchLocally(&resourceInfo{object: obj, resource: api.ResourceOf(obj)}, kind, []byte(k.stringFlag("overrides")))
	if err != nil {
		return nil, err
	}
	next.GetObjectKind().SetGroupVersionKind(api.ResourceOf(obj).GVK)
	return next, nil
}

func (k *kubectl) serviceFor(at *resourceInfo) (*corev1.Service, error) {
	service := &corev1.Service{Name: k.stringFlag("name"), Labels: at.object.GetLabels()}
	if service.Name == "" {
		service.Name = at.name[:min(len(at.name), 63)]
	}
	var err error
	if service.Spec.Selector, err = k.podLabels(at); err != nil {
		return nil, err
	}
	if text := k.stringFlag("labels"); text != "" {
		if service.Labels, err = parseLabels(text); err != nil {
			return nil, err
		}
	}
	if service.Spec.Ports, err = k.servicePorts(at); err != nil {
		return nil, err
	}
	if ip := k.stringFlag("external-ip"); ip != "" {
		service.Spec.ExternalIPs = []string{ip}
	}
	service.Spec.Type = corev1.ServiceType(k.stringFlag("type"))
	if service.Spec.Type == corev1.ServiceTypeLoadBalancer {
		service.Spec.LoadBalancerIP = k.stringFlag("load-balancer-ip")
	}
	service.Spec.SessionAffinity = corev1.ServiceAffinity(k.stringFlag("session-affinity"))
	switch service.Spec.SessionAffinity {
	case "", corev1.ServiceAffinityNone, corev1.ServiceAffinityClientIP:
	default:
		return nil, fmt.Errorf("unknown session affinity: %s", k.stringFlag("session-affinity"))
	}
	service.Spec.ClusterIP = k.stringFlag("cluster-ip")
	return service, nil
}

// podLabels returns the selector of the new Service, from --selector or from the exposed object.
func (k *kubectl) podLabels(at *resourceInfo) (map[string]string, error) {
	if text := k.stringFlag("selector"); text != "" {
		return parseLabels(text)
	}
	const failed = "couldn't retrieve selectors via --selector flag or introspection: "
	var found map[string]string
	switch obj := at.object.(type) {
	case *corev1.Pod:
		found = obj.Labels
		if len(found) == 0 {
			return nil, errors.New(failed + "the pod has no labels and cannot be exposed")
		}
		return found, nil
	case *corev1.Service:
		found = obj.Spec.Selector
		if found == nil {
			return nil, errors.New(failed + "the service has no pod selector set")
		}
		return found, nil
	case *corev1.ReplicationController:
		return obj.Spec.Selector, nil
	}
	selector := podSelectorOf(at.object)
	if selector == nil {
		return nil, fmt.Errorf("%sinvalid %s: no selectors, therefore cannot be exposed", failed, strings.ToLower(at.resource.GVK.Kind))
	}
	if len(selector.MatchExpressions) > 0 {
		return nil, fmt.Errorf("%scouldn't convert expressions - \"%+v\" to map-based selector format", failed,
			selector.MatchExpressions)
	}
	return selector.MatchLabels, nil
}

// parseLabels parses KEY=VALUE,KEY=VALUE.
func parseLabels(text string) (map[string]string, error) {
	found := map[string]string{}
	for pair := range strings.SplitSeq(text, ",") {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || strings.Contains(value, "=") {
			return nil, fmt.Errorf("unexpected label spec: %s", pair)
		}
		if key == "" {
			return nil, errors.New("unexpected empty label key")
		}
		found[key] = value
	}
	return found, nil
}

// servicePorts returns the ports given by --port, or else all ports that the exposed object declares, with their
// protocols.
func (k *kubectl) servicePorts(at *resourceInfo) ([]corev1.ServicePort, error) {
	declared, protocols := declaredPorts(at.object)
	wanted := strings.Split(k.stringFlag("port"), ",")
	if k.stringFlag("port") == "" {
		wanted = nil
		for _, port := range declared {
			wanted = append(wanted, strconv.Itoa(int(port)))
		}
		if len(wanted) == 0 && k.stringFlag("cluster-ip") != corev1.ClusterIPNone {
			return nil, errors.New("couldn't find port via --port flag or introspection")
		}
	}
	var ports []corev1.ServicePort
	for i, text := range wanted {
		number, err := strconv.Atoi(text)
		if err != nil {
			return nil, err
		}
		name := ""
		if len(wanted) > 1 {
			name = fmt.Sprintf("port-%d", i+1)
		}
		protocolNames := protocols[int32(number)]
		switch {
		case k.stringFlag("protocol") != "":
			protocolNames = []corev1.Protocol{corev1.Protocol(k.stringFlag("protocol"))}
		case len(protocolNames) == 0:
			protocolNames = []corev1.Protocol{corev1.ProtocolTCP}
		}
		for _, protocol := range protocolNames {
			port := corev1.ServicePort{Name: name, Port: int32(number), Protocol: protocol,
				TargetPort: intstr.FromInt32(int32(number))}
			if len(protocolNames) > 1 {
				port.Name = fmt.Sprintf("port-%d-%s", i+1, strings.ToLower(string(protocol)))
			}
			if target := k.stringFlag("target-port"); target != "" {
				port.TargetPort = intstr.Parse(target)
			}
			ports = append(ports, port)
		}
	}
	return ports, nil
}

// declaredPorts returns the distinct ports that an object declares, in their order, and the protocols of each.
func declaredPorts(obj api.Object) (ports []int32, protocols map[int32][]corev1.Protocol) {
	protocols = map[int32][]corev1.Protocol{}
	add := func(port int32, protocol corev1.Protocol) {
		if protocol == "" {
			protocol = corev1.ProtocolTCP
		}
		if protocols[port] == nil {
			ports = append(ports, port)
		}
		protocols[port] = append(protocols[port], protocol)
	}
	if service, ok := obj.(*corev1.Service); ok {
		for _, p := range service.Spec.Ports {
			add(p.Port, p.Protocol)
		}
	} else if spec := podSpecOf(obj); spec != nil {
		for _, c := range spec.Containers {
			for _, p := range c.Ports {
				add(p.ContainerPort, p.Protocol)
			}
		}
	}
	return ports, protocols
}
