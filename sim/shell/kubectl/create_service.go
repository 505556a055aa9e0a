package kubectl

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"ksim/sim/api"
)

// Models kubectl create service (pkg/cmd/create/create_service.go, v0.36).

func (k *kubectl) newService(name string, kind corev1.ServiceType) (api.Object, error) {
	pairs, _ := k.flags.GetStringSlice("tcp") // cannot fail: the command defines this flag
	s := &corev1.Service{}
	s.Labels = map[string]string{"app": name}
	s.Spec.Type, s.Spec.Selector = kind, map[string]string{"app": name}
	nodePort := 0
	switch kind {
	case corev1.ServiceTypeClusterIP:
		s.Spec.ClusterIP = k.stringFlag("clusterip")
	case corev1.ServiceTypeNodePort:
		nodePort, _ = k.flags.GetInt("node-port") // cannot fail: the command defines this flag
	case corev1.ServiceTypeExternalName:
		if err := requireFlag(k, "external-name"); err != nil {
			return nil, err
		}
		s.Spec.ExternalName = k.stringFlag("external-name")
		if len(validation.IsDNS1123Subdomain(s.Spec.ExternalName)) > 0 {
			return nil, fmt.Errorf("invalid service external name %s", s.Spec.ExternalName)
		}
	}
	if len(pairs) == 0 && s.Spec.ClusterIP != corev1.ClusterIPNone && kind != corev1.ServiceTypeExternalName {
		return nil, errors.New("at least one tcp port specifier must be provided")
	}
	for _, pair := range pairs {
		port, target, err := parsePorts(pair)
		if err != nil {
			return nil, err
		}
		s.Spec.Ports = append(s.Spec.Ports, corev1.ServicePort{Name: strings.ReplaceAll(pair, ":", "-"), Port: port,
			TargetPort: target, Protocol: corev1.ProtocolTCP, NodePort: int32(nodePort)})
	}
	return s, nil
}

// parsePorts parses PORT or PORT:TARGET.
func parsePorts(text string) (int32, intstr.IntOrString, error) {
	first, second, both := strings.Cut(text, ":")
	port, err := strconv.ParseUint(first, 10, 16)
	if err != nil {
		return 0, intstr.IntOrString{}, err
	}
	if !both {
		return int32(port), intstr.FromInt32(int32(port)), nil
	}
	target := intstr.Parse(second)
	wrong := validation.IsValidPortNum(target.IntValue())
	if target.Type == intstr.String {
		wrong = validation.IsValidPortName(second)
	}
	if len(wrong) > 0 {
		return 0, target, errors.New(strings.Join(wrong, ","))
	}
	return int32(port), target, nil
}
