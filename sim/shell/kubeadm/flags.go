package kubeadm

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/pki"
)

// Models the flags of kubeadm's commands (kubeadm --help, v1.34), with the common ones that were removed earlier.

// commonFlags are the flags of every command.
const commonFlags = "v vmodule rootfs help"

// commandFlags lists the flags of each command.
var commandFlags = map[string]string{
	"init":        initFlags,
	"init phase":  initFlags + " kubeconfig kubeconfig-dir print-manifest",
	"alpha phase": initFlags + " kubeconfig",
	"join": "apiserver-advertise-address apiserver-bind-port certificate-key config control-plane experimental-control-plane " +
		"cri-socket discovery-file discovery-token discovery-token-ca-cert-hash discovery-token-unsafe-skip-ca-verification dry-run " +
		"ignore-preflight-errors node-name patches skip-phases tls-bootstrap-token token",
	"reset": "cert-dir cleanup-tmp-dir config cri-socket dry-run force ignore-preflight-errors kubeconfig skip-phases",
	"upgrade apply": upgradeFlags + " allow-experimental-upgrades allow-release-candidate-upgrades certificate-renewal dry-run " +
		"feature-gates force patches print-config skip-phases yes",
	"upgrade node":     upgradeFlags + " certificate-renewal dry-run kubelet-version patches skip-phases",
	"upgrade plan":     upgradeFlags + " allow-experimental-upgrades allow-release-candidate-upgrades print-config " + outputFlags,
	"token create":     "certificate-key config description dry-run groups kubeconfig print-join-command ttl usages",
	"token list":       "dry-run kubeconfig " + outputFlags,
	"token delete":     "dry-run kubeconfig",
	"token generate":   "dry-run kubeconfig",
	"certs":            "cert-dir config kubeconfig " + outputFlags,
	"alpha certs":      "cert-dir config kubeconfig",
	"kubeconfig user":  kubeconfigUserFlags,
	"alpha kubeconfig": kubeconfigUserFlags + " apiserver-advertise-address apiserver-bind-port cert-dir",
	"config images":    "config cri-socket feature-gates image-repository kubeconfig kubernetes-version " + outputFlags,
	"config print":     "component-configs kubeconfig",
	"config validate":  "allow-deprecated-api allow-experimental-api config kubeconfig",
	"config migrate":   "allow-experimental-api kubeconfig new-config old-config",
	"version":          "output",
}

// subcommandFlags lists the flags of the subcommands that accept fewer flags than commandFlags lists for their parent command.
var subcommandFlags = map[string]string{
	"certs certificate-key":       "",
	"certs renew":                 "cert-dir config kubeconfig",
	"alpha certs certificate-key": "",
}

// flagNames returns the flags of the command that is being run, without commonFlags.
func (r *invocation) flagNames() []string {
	if len(r.operands) > 0 {
		if names, found := subcommandFlags[r.command+" "+r.operands[0]]; found {
			return strings.Fields(names)
		}
	}
	return strings.Fields(commandFlags[r.command])
}

const (
	initFlags = "apiserver-advertise-address apiserver-bind-port apiserver-cert-extra-sans cert-dir certificate-key config " +
		"control-plane-endpoint cri-socket dry-run feature-gates ignore-preflight-errors image-repository kubernetes-version " +
		"node-name patches pod-network-cidr service-cidr service-dns-domain skip-certificate-key-print skip-phases " +
		"skip-token-print token token-ttl upload-certs experimental-upload-certs"
	upgradeFlags        = "config etcd-upgrade ignore-preflight-errors kubeconfig"
	outputFlags         = "allow-missing-template-keys output show-managed-fields"
	kubeconfigUserFlags = "client-name config org token validity-period"
)

// newFlagSet returns the flags of all commands, so that code can read any of them.
func newFlagSet() *pflag.FlagSet {
	f := pflag.NewFlagSet("kubeadm", pflag.ContinueOnError)
	f.SetOutput(io.Discard)
	for name := range strings.FieldsSeq(`apiserver-advertise-address certificate-key client-name config control-plane-endpoint
		cri-socket description discovery-file discovery-token feature-gates image-repository kubeconfig kubelet-version
		kubernetes-version new-config node-name old-config patches pod-network-cidr rootfs tls-bootstrap-token token vmodule`) {
		f.String(name, "", "")
	}
	for name := range strings.FieldsSeq(`allow-deprecated-api allow-experimental-api allow-experimental-upgrades
		allow-release-candidate-upgrades cleanup-tmp-dir control-plane discovery-token-unsafe-skip-ca-verification dry-run
		experimental-control-plane experimental-upload-certs print-config print-join-command print-manifest show-managed-fields
		skip-certificate-key-print skip-token-print upload-certs`) {
		f.Bool(name, false, "")
	}
	for name := range strings.FieldsSeq(`apiserver-cert-extra-sans component-configs discovery-token-ca-cert-hash groups
		ignore-preflight-errors org skip-phases usages`) {
		f.StringSlice(name, nil, "")
	}
	f.Bool("allow-missing-template-keys", true, "")
	f.Int32("apiserver-bind-port", 6443, "")
	f.String("cert-dir", strings.TrimSuffix(pki.Dir, "/"), "")
	f.Bool("certificate-renewal", true, "")
	f.Bool("etcd-upgrade", true, "")
	f.BoolP("force", "f", false, "")
	f.BoolP("help", "h", false, "")
	f.String("kubeconfig-dir", "/etc/kubernetes", "")
	f.StringP("output", "o", "", "")
	f.String("service-cidr", "10.96.0.0/12", "")
	f.String("service-dns-domain", "cluster.local", "")
	f.Duration("token-ttl", 24*time.Hour, "")
	f.Duration("ttl", 24*time.Hour, "")
	f.IntP("v", "v", 0, "")
	f.Duration("validity-period", pki.DefaultValidity, "")
	f.BoolP("yes", "y", false, "")
	return f
}

// unmodeledFlags maps each flag that ksim ignores to a description of its effect in the real kubeadm.
var unmodeledFlags = map[string]string{
	"cert-dir":          "the real kubeadm keeps the certificates there, not in " + pki.Dir,
	"component-configs": "the real kubeadm prints those configurations too",
	"cri-socket":        "the real kubeadm uses that container runtime, and fails if there is none",
	"kubeconfig-dir":    "the real kubeadm writes the kubeconfig files there, not to /etc/kubernetes",
	"node-name":         "the real kubeadm gives the Node that name instead of the machine's",
	"output":            "the real kubeadm prints in that format",
	"patches":           "the real kubeadm applies those patches to the manifests and the kubelet's configuration",
	"print-config":      "the real kubeadm prints the configuration that it uses",
	"rootfs":            "the real kubeadm reads and writes all files below that directory",
	"v":                 "the real kubeadm logs more",
	"vmodule":           "the real kubeadm logs more",
}

// checkFlags refuses the flags that a command does not have, and reports those that ksim ignores.
func (r *invocation) checkFlags(command string) error {
	known := append(r.flagNames(), strings.Fields(commonFlags)...)
	var given []*pflag.Flag
	r.flags.Visit(func(f *pflag.Flag) { given = append(given, f) })
	for _, f := range given {
		if !slices.Contains(known, f.Name) {
			return fmt.Errorf("unknown flag: --%s", f.Name)
		}
	}
	if r.flags.Changed("kubelet-version") && !r.version.Kubeadm.KubeletVersionFlag {
		r.advice = upgradeNodeAdvice()
		return errors.New("unknown flag: --kubelet-version")
	}
	if r.boolFlag("print-manifest") {
		return sim.Refusalf("ksim does not model --print-manifest")
	}
	for _, f := range given {
		if effect := unmodeledFlags[f.Name]; effect != "" && !r.matchesDefaultBehavior(command, f) {
			r.process.ReportUnmodeled("kubeadm --"+f.Name+" has no effect", effect)
		}
	}
	return nil
}

// matchesDefaultBehavior reports whether a flag in unmodeledFlags asks for what ksim does anyway, so that it needs no notice.
func (r *invocation) matchesDefaultBehavior(command string, f *pflag.Flag) bool {
	value := strings.TrimSuffix(f.Value.String(), "/")
	switch f.Name {
	case "node-name":
		return strings.EqualFold(value, r.nodeName)
	case "cert-dir":
		return value == f.DefValue || command == "certs" || command == "alpha certs" // the certs commands support --cert-dir; see chooseCertDir
	case "cri-socket":
		return config.IsContainerdSocket(value)
	case "output":
		return command == "version" || value == "text"
	}
	return value == f.DefValue
}

func (r *invocation) boolFlag(name string) bool {
	value, _ := r.flags.GetBool(name) // cannot fail: the flag is always defined
	return value
}

func (r *invocation) stringFlag(name string) string {
	value, _ := r.flags.GetString(name) // cannot fail: the flag is always defined
	return value
}

func (r *invocation) listFlag(name string) []string {
	value, _ := r.flags.GetStringSlice(name) // cannot fail: the flag is always defined
	return value
}

func (r *invocation) durationFlag(name string) time.Duration {
	value, _ := r.flags.GetDuration(name) // cannot fail: the flag is always defined
	return value
}

// bindPort returns the value of --apiserver-bind-port.
func (r *invocation) bindPort() int32 {
	value, _ := r.flags.GetInt32("apiserver-bind-port") // cannot fail: the flag is always defined
	return value
}
