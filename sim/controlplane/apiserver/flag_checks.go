package apiserver

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	utilnet "k8s.io/apimachinery/pkg/util/net"

	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models how kube-apiserver validates its flags (cmd/kube-apiserver/app/options, pkg/controlplane/apiserver/options,
// pkg/kubeapiserver/options, apiserver pkg/server/options, v1.36). Leaves out: the batching of audit events, and the
// versions in --runtime-config. Both give a notice.

type settings = controlplane.Settings

// addFlagChecks declares which flag values the real program rejects, and which values ksim's behavior assumes.
func addFlagChecks(f *controlplane.Flags, release *api.Release) {
	f.AddServerRules()
	f.AddRules(flagRules...)
	f.AddFileFlags(configurationFiles...)

	// ksim assumes the flag values that kubeadm writes.
	f.AssumeValues("allow-privileged", "true")
	f.AssumeValues("enable-bootstrap-token-auth", "true")
	f.AssumeValues("insecure-port", "0", "8080")
	f.AssumeValues("kubelet-preferred-address-types", "InternalIP,ExternalIP,Hostname")
	f.AssumeValues("requestheader-extra-headers-prefix", "X-Remote-Extra-")
	f.AssumeValues("requestheader-group-headers", "X-Remote-Group")
	f.AssumeValues("requestheader-username-headers", "X-Remote-User")

	f.AssumeValues("storage-backend", "", "etcd3")
	f.RestrictModeledValues("authorization-mode", func(mode string) bool { return mode != "ABAC" && mode != "Webhook" })
	f.RestrictModeledValues("endpoint-reconciler-type", func(typ string) bool { return typ != "master-count" })
	f.RestrictModeledValues("request-timeout", func(timeout string) bool { return timeout != "0s" })
	f.RestrictModeledValues("event-ttl", func(ttl string) bool { return ttl != "0s" })
	f.RestrictModeledValues("service-cluster-ip-range", func(cidr string) bool { return !strings.Contains(cidr, ":") })
	if !release.IPAddressObjects {
		f.AddRules(controlplane.RequireEach("service-cluster-ip-range",
			"specified --service-cluster-ip-range is too large; for 32-bit addresses, the mask must be >= 12", func(cidr string) bool {
				prefix, err := netip.ParsePrefix(cidr)
				return err != nil || prefix.Bits() >= 12
			}))
	}
}

func nonNegativeFlagRule(name string) controlplane.Rule {
	return controlplane.RequireBetween(name, "0", "", "--"+name+" can not be negative value")
}

// auditLogRule applies a rule only if there is an audit log.
func auditLogRule(rule controlplane.Rule) controlplane.Rule {
	return controlplane.Rule{Names: rule.Names, Check: func(s settings) error {
		if s("audit-log-path") == "" {
			return nil
		}
		return rule.Check(s)
	}}
}

func hasMode(s settings, mode string) bool {
	return slices.Contains(s.List("authorization-mode"), mode)
}

var flagRules = []controlplane.Rule{
	controlplane.RejectIf("", "--etcd-servers must be specified", func(s settings) bool { return s("etcd-servers") == "" }),
	controlplane.RequireEach("etcd-servers", `error creating storage factory: parse "{}": invalid URL escape`, func(server string) bool {
		_, err := url.PathUnescape(server)
		return err == nil
	}),
	controlplane.RequireEach("etcd-servers-overrides", "--etcd-servers-overrides invalid, must be of format: group/resource#servers, "+
		"where servers are URLs, semicolon separated", func(override string) bool {
		resource, servers, _ := strings.Cut(override, "#")
		return strings.Count(resource, "/") == 1 && servers != ""
	}),
	controlplane.RequireOneOf("storage-backend", "etcd3",
		"--storage-backend invalid, allowed values: etcd3. If not specified, it will default to 'etcd3'"),
	controlplane.RequireOneOf("storage-media-type", "application/json application/vnd.kubernetes.protobuf application/yaml",
		`--storage-media-type "{}" invalid, allowed values: application/json, application/vnd.kubernetes.protobuf, application/yaml`),
	controlplane.RequireEach("watch-cache-sizes", "invalid value of watch cache size: {}", func(entry string) bool {
		_, size, _ := strings.Cut(entry, "#")
		_, err := strconv.ParseUint(size, 10, 31)
		return err == nil
	}),
	controlplane.RejectIf("encryption-provider-config-automatic-reload",
		"--encryption-provider-config-automatic-reload must be set with --encryption-provider-config", func(s settings) bool {
			return s("encryption-provider-config-automatic-reload") == "true" && s("encryption-provider-config") == ""
		}),

	controlplane.RequireBetween("secure-port", "1", "65535",
		"--secure-port {} must be between 1 and 65535, inclusive. It cannot be turned off with 0"),
	controlplane.RequireBetween("goaway-chance", "0", "0.02", "--goaway-chance can not be less than 0 or greater than 0.02"),
	controlplane.RequireBetween("livez-grace-period", "0", "", "--livez-grace-period can not be a negative value"),
	controlplane.RequireBetween("shutdown-watch-termination-grace-period", "0", "",
		"shutdown-watch-termination-grace-period, if provided, can not be a negative value"),
	controlplane.RequireBetween("apiserver-count", "1", "", "--apiserver-count should be a positive number, but value '{}' provided"),
	nonNegativeFlagRule("max-requests-inflight"),
	nonNegativeFlagRule("max-mutating-requests-inflight"),
	nonNegativeFlagRule("request-timeout"),
	nonNegativeFlagRule("min-request-timeout"),
	nonNegativeFlagRule("storage-initialization-timeout"),
	nonNegativeFlagRule("shutdown-delay-duration"),
	controlplane.RequireOneOf("endpoint-reconciler-type", "lease master-count none", "Reconciler not implemented: {}"),
	controlplane.RequireEach("runtime-config", "runtime-config invalid key {}", func(pair string) bool {
		key, _, _ := strings.Cut(pair, "=")
		return key == "" || key == "v1" || strings.Contains(key, "/")
	}),
	{Names: []string{"runtime-config"}, Check: checkRuntimeConfigGroups},
	controlplane.RejectIf("runtime-config", "invalid key with only api/all=false",
		func(s settings) bool { return s("runtime-config") == "api/all=false" }),
	controlplane.RejectIf("admission-control", "admission-control and enable-admission-plugins/disable-admission-plugins flags are "+
		"mutually exclusive", func(s settings) bool { return s("enable-admission-plugins")+s("disable-admission-plugins") != "" }),

	{Names: []string{"service-cluster-ip-range"}, Check: checkServiceRanges},
	{Names: []string{"kubernetes-service-node-port"}, Check: checkServiceNodePort},

	controlplane.RequireOneOf("authorization-mode", "AlwaysAllow AlwaysDeny ABAC Webhook RBAC Node", `authorization-mode "{}" is not a valid mode`),
	{Names: []string{"authorization-mode"}, Check: func(s settings) error {
		if modes := s.List("authorization-mode"); len(slices.Compact(slices.Sorted(slices.Values(modes)))) < len(modes) {
			return fmt.Errorf("authorization-mode %q has mode specified more than once", modes)
		}
		return nil
	}},
	controlplane.RejectIf("authorization-mode", "authorization-mode ABAC's authorization policy file not passed",
		func(s settings) bool { return hasMode(s, "ABAC") && s("authorization-policy-file") == "" }),
	controlplane.RejectIf("authorization-mode", "authorization-mode Webhook's authorization config file not passed",
		func(s settings) bool { return hasMode(s, "Webhook") && s("authorization-webhook-config-file") == "" }),
	controlplane.RejectIf("authorization-policy-file", "cannot specify --authorization-policy-file without mode ABAC",
		func(s settings) bool { return !hasMode(s, "ABAC") && s("authorization-policy-file") != "" }),
	controlplane.RejectIf("authorization-webhook-config-file", "cannot specify --authorization-webhook-config-file without mode Webhook",
		func(s settings) bool { return !hasMode(s, "Webhook") && s("authorization-webhook-config-file") != "" }),
	controlplane.RejectIf("authorization-config", "--authorization-config can not be specified when --authorization-mode or "+
		"--authorization-webhook-* flags are defined",
		func(s settings) bool { return s("authorization-config") != "" && s("authorization-mode") != "" }),

	controlplane.RejectIf("oidc-issuer-url oidc-client-id oidc-ca-file oidc-groups-claim oidc-groups-prefix oidc-required-claim "+
		"oidc-signing-algs oidc-username-claim oidc-username-prefix",
		"oidc-issuer-url and oidc-client-id must be specified together when any oidc-* flags are set",
		func(s settings) bool { return s("oidc-issuer-url") == "" || s("oidc-client-id") == "" }),
	controlplane.RequireEach("oidc-issuer-url", `invalid authentication configuration: jwt[0].issuer.url: Invalid value: "{}": URL scheme `+
		"must be https", func(issuer string) bool { return strings.HasPrefix(issuer, "https://") }),
	controlplane.RejectIf("authentication-config", "authentication-config file and oidc-* flags are mutually exclusive",
		func(s settings) bool { return s("authentication-config") != "" && s("oidc-issuer-url") != "" }),
	{Names: []string{"service-account-max-token-expiration"}, Check: func(s settings) error {
		const name = "service-account-max-token-expiration"
		if s(name) == "0s" {
			return nil
		}
		return controlplane.RequireBetween(name, "1h", "4294967296s", "the "+name+" must be between 1 hour and 2^32 seconds").Check(s)
	}},

	auditLogRule(controlplane.RequireOneOf("audit-log-format", "legacy json", `invalid audit log format {}, allowed formats are "legacy,json"`)),
	auditLogRule(controlplane.RequireOneOf("audit-log-mode", "batch blocking blocking-strict",
		`invalid audit log mode {}, allowed modes are "batch,blocking,blocking-strict"`)),
	auditLogRule(controlplane.RequireBetween("audit-log-maxage", "0", "", "--audit-log-maxage {} can't be a negative number")),
	auditLogRule(controlplane.RequireBetween("audit-log-maxbackup", "0", "", "--audit-log-maxbackup {} can't be a negative number")),
	auditLogRule(controlplane.RequireBetween("audit-log-maxsize", "0", "", "--audit-log-maxsize {} can't be a negative number")),
}

// apiGroups lists the groups that --runtime-config may name in some release.
const apiGroups = "api apps autoscaling batch extensions policy admissionregistration.k8s.io apiextensions.k8s.io " +
	"apiregistration.k8s.io auditregistration.k8s.io authentication.k8s.io authorization.k8s.io certificates.k8s.io coordination.k8s.io " +
	"discovery.k8s.io events.k8s.io flowcontrol.apiserver.k8s.io internal.apiserver.k8s.io lifecycle.k8s.io networking.k8s.io " +
	"node.k8s.io rbac.authorization.k8s.io resource.k8s.io scheduling.k8s.io settings.k8s.io storage.k8s.io storagemigration.k8s.io"

func checkRuntimeConfigGroups(s settings) error {
	var unknown []string
	for _, pair := range s.List("runtime-config") {
		group, _, hasVersion := strings.Cut(strings.TrimSpace(pair), "/")
		if hasVersion && group != "" && !slices.Contains(strings.Fields(apiGroups), group) {
			unknown = append(unknown, group)
		}
	}
	if len(unknown) > 0 {
		slices.Sort(unknown)
		return errors.New("unknown api groups " + strings.Join(slices.Compact(unknown), ","))
	}
	return nil
}

func checkServiceRanges(s settings) error {
	var prefixes []netip.Prefix
	for i, cidr := range s.List("service-cluster-ip-range") {
		prefix, err := netip.ParsePrefix(cidr)
		switch {
		case err != nil && i == 0:
			return errors.New("service-cluster-ip-range[0] is not a valid cidr")
		case err != nil:
			return errors.New("service-cluster-ip-range[1] is not an ip net")
		case i == 0 && prefix.Addr().BitLen()-prefix.Bits() < 3:
			return errors.New("error determining service IP ranges for primary service cidr: the service cluster IP range must be " +
				"at least 8 IP addresses")
		}
		prefixes = append(prefixes, prefix)
	}
	switch {
	case len(prefixes) > 2:
		return errors.New("--service-cluster-ip-range must not contain more than two entries")
	case len(prefixes) == 2 && prefixes[0].Addr().Is4() == prefixes[1].Addr().Is4():
		return errors.New("--service-cluster-ip-range[0] and --service-cluster-ip-range[1] must be of different IP family")
	}
	return nil
}

func checkServiceNodePort(s settings) error {
	port, _ := strconv.Atoi(s("kubernetes-service-node-port")) // flag parsing has already checked the syntax of both flags
	ports, err := utilnet.ParsePortRange(s("service-node-port-range"))
	if err == nil && port != 0 && !ports.Contains(port) {
		return fmt.Errorf("kubernetes service node port range %v doesn't contain %d", ports, port)
	}
	return nil
}
