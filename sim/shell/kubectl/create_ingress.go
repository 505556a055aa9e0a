package kubectl

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"ksim/sim/api"
)

// Models kubectl create ingress (pkg/cmd/create/create_ingress.go, v0.36).

// ingressRulePattern matches a --rule value: HOST/PATH=SERVICE:PORT[,tls[=SECRET]].
const ingressRulePattern = `^[\w*\-.]*/.*=[\w\-]+:[\w\-]+(,tls=?[\w\-]*)?`

func newIngress(k *kubectl, _ string, _ []string) (api.Object, error) {
	rules := k.stringArrayFlag("rule")
	notes := k.stringArrayFlag("annotation")
	backend := k.stringFlag("default-backend")
	if backend == "" && len(rules) == 0 {
		return nil, errors.New("not enough information provided: every ingress has to either specify a default-backend " +
			"(which catches all traffic) or a list of rules (which catch specific paths)")
	}
	ingress := &networkingv1.Ingress{}
	pattern := regexp.MustCompile(ingressRulePattern)
	for _, rule := range rules {
		if !pattern.MatchString(rule) {
			return nil, fmt.Errorf("rule %s is invalid and should be in format host/path=svcname:svcport[,tls[=secret]]", rule)
		}
		addIngressRule(&ingress.Spec, rule)
	}
	for _, note := range notes {
		key, value, ok := strings.Cut(note, "=")
		if !ok {
			return nil, fmt.Errorf("annotation %s is invalid and should be in format key=[value]", note)
		}
		if ingress.Annotations == nil {
			ingress.Annotations = map[string]string{}
		}
		ingress.Annotations[key] = value
	}
	if backend != "" {
		if strings.Count(backend, ":") != 1 {
			return nil, errors.New("default-backend should be in format servicename:serviceport")
		}
		service := ingressBackend(backend)
		ingress.Spec.DefaultBackend = &service
	}
	if class := k.stringFlag("class"); class != "" {
		ingress.Spec.IngressClassName = &class
	}
	return ingress, nil
}

// addIngressRule adds a path to the rule for its host and, for TLS, adds the host to its secret's entry unless it is
// already listed.
func addIngressRule(spec *networkingv1.IngressSpec, rule string) {
	route, tls, secured := strings.Cut(rule, ",")
	host, rest, _ := strings.Cut(route, "/")
	at, service, _ := strings.Cut(rest, "=")
	kind := networkingv1.PathTypeExact
	if before, ok := strings.CutSuffix(at, "*"); ok {
		at, kind = before, networkingv1.PathTypePrefix
	}
	path := networkingv1.HTTPIngressPath{Path: "/" + at, PathType: &kind, Backend: ingressBackend(service)}
	i := slices.IndexFunc(spec.Rules, func(r networkingv1.IngressRule) bool { return r.Host == host })
	if i < 0 {
		i = len(spec.Rules)
		spec.Rules = append(spec.Rules, networkingv1.IngressRule{Host: host,
			HTTP: &networkingv1.HTTPIngressRuleValue{}})
	}
	spec.Rules[i].HTTP.Paths = append(spec.Rules[i].HTTP.Paths, path)
	known := slices.ContainsFunc(spec.TLS, func(t networkingv1.IngressTLS) bool { return slices.Contains(t.Hosts, host) })
	if !secured || known {
		return
	}
	_, secret, _ := strings.Cut(tls, "=")
	i = slices.IndexFunc(spec.TLS, func(t networkingv1.IngressTLS) bool { return t.SecretName == secret })
	switch {
	case i >= 0:
		spec.TLS[i].Hosts = append(spec.TLS[i].Hosts, host)
	case host != "":
		spec.TLS = append(spec.TLS, networkingv1.IngressTLS{Hosts: []string{host}, SecretName: secret})
	case secret != "":
		spec.TLS = append(spec.TLS, networkingv1.IngressTLS{SecretName: secret})
	}
}

// ingressBackend parses SERVICE:PORT, where the port is a number or a name.
func ingressBackend(text string) networkingv1.IngressBackend {
	name, port, _ := strings.Cut(text, ":")
	service := &networkingv1.IngressServiceBackend{Name: name}
	if number, err := strconv.Atoi(port); err == nil {
		service.Port.Number = int32(number)
	} else {
		service.Port.Name = port
	}
	return networkingv1.IngressBackend{Service: service}
}
