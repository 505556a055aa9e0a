package kubeadm

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
)

// Models --config and kubeadm config (cmd/kubeadm/app/cmd/config.go, validation/validation.go, v1.15 to v1.36): print,
// migrate, validate. Leaves out: component configurations, --allow-experimental-api.

// flagsAllowedWithConfig are the flags that at least one command accepts together with --config.
var flagsAllowedWithConfig = []string{"config", "ignore-preflight-errors", "dry-run", "kubeconfig", "v", "certificate-key", "token",
	"upload-certs", "experimental-upload-certs", "skip-certificate-key-print", "skip-token-print", "skip-phases", "yes",
	"force", "node-name", "control-plane", "old-config", "new-config", "allow-deprecated-api", "cri-socket", "patches",
	"kubeconfig-dir", "client-name", "org", "validity-period", "output", "print-config", "rootfs", "vmodule"}

// isAllowedWithConfig reports whether the current command accepts a flag together with --config (ValidateMixedArguments).
func (r *invocation) isAllowedWithConfig(flag string) bool {
	if r.command == "certs" || r.command == "alpha certs" { // these commands accept any flag with --config
		return true
	}
	if r.command == "init" || r.command == "join" || r.command == "reset" {
		switch flag {
		case "token", "certificate-key", "control-plane", "force":
			return false
		case "cri-socket", "patches":
			return r.version.Kubeadm.AllowsCRISocketWithConfig
		}
	}
	return slices.Contains(flagsAllowedWithConfig, flag)
}

// readConfig reads the file given by --config. It returns nil if the flag is not set.
func (r *invocation) readConfig() (*config.File, error) {
	path := r.stringFlag("config")
	if path == "" {
		return nil, nil
	}
	var mixed []string
	r.flags.Visit(func(f *pflag.Flag) {
		if !r.isAllowedWithConfig(f.Name) {
			mixed = append(mixed, f.Name)
		}
	})
	if len(mixed) > 0 {
		return nil, fmt.Errorf("can not mix '--config' with arguments %v", mixed)
	}
	return r.readConfigFile(path, false)
}

// readConfigFile reads a kubeadm configuration file and reports the fields that are not modeled.
func (r *invocation) readConfigFile(path string, strict bool) (*config.File, error) {
	text, err := r.Env.Machine.Disk().ReadFile(r.Env.PathOnMachine(path))
	if err != nil {
		return nil, fmt.Errorf("unable to read config from %q: open %s: no such file or directory", path, path)
	}
	file, err := config.Read(text, r.version, strict, func(place, text string) { r.warn(place, "%s", text) })
	if err != nil {
		return nil, err
	}
	if !strict { // only config validate and config migrate are strict, and they need no notice because they apply no settings
		r.reportUnmodeledSettings(file.UnmodeledSettings(r.nodeName))
	}
	return file, nil
}

// reportUnmodeledSettings gives a notice for each named setting of kubeadm's configuration.
func (r *invocation) reportUnmodeledSettings(names []string) {
	for _, name := range names {
		r.process.ReportUnmodeled("kubeadm's setting "+name+" has no effect", "the real kubeadm applies it")
	}
}

// configureLocalNode applies the settings that InitConfiguration and JoinConfiguration have in common.
func (r *invocation) configureLocalNode(node *config.NodeRegistration, endpoint config.Endpoint) {
	r.setFlagFromConfig("apiserver-advertise-address", endpoint.AdvertiseAddress)
	if endpoint.BindPort != 0 {
		r.setFlagFromConfig("apiserver-bind-port", fmt.Sprint(endpoint.BindPort))
	}
	r.appendToFlag("ignore-preflight-errors", node.IgnorePreflightErrors)
	r.kubeletArgs = node.KubeletExtraArgs.Flags
	r.wantsNoTaints = node.Taints != nil && len(node.Taints) == 0
}

// checkAPIEndpoint validates the address and port of the local API server.
func (r *invocation) checkAPIEndpoint() error {
	if r.stringFlag("apiserver-advertise-address") == "0.0.0.0" { // stands for the address of the default route
		_ = r.flags.Set("apiserver-advertise-address", "") // cannot fail: the flag accepts any string
	}
	return checkLocalEndpoint(r.stringFlag("apiserver-advertise-address"), r.bindPort())
}

// checkLocalEndpoint validates the address, which may be empty, and the port of an API server.
func checkLocalEndpoint(address string, port int32) error {
	if address != "" && !config.IsIPAddress(address) {
		return fmt.Errorf("couldn't use %q as \"apiserver-advertise-address\", must be ipv4 or ipv6 address", address)
	}
	if port < 1 || port > 65535 {
		return fmt.Errorf("localAPIEndpoint.bindPort: Invalid value: %d: port number is not valid", port)
	}
	return nil
}

// configureInit applies the --config file to a kubeadm init.
func (r *invocation) configureInit(i *initRun) error {
	file, err := r.readConfig()
	if err != nil || file == nil {
		return err
	}
	if file.Cluster == nil && file.Init == nil {
		return errors.New("no InitConfiguration or ClusterConfiguration kind was found in the configuration file")
	}
	if file.Cluster != nil {
		i.clusterConfig = file.Cluster
	}
	i.kubeletSettings = file.Kubelet
	if file.Init == nil {
		return nil
	}
	if i.certificateKey == "" {
		i.certificateKey = file.Init.CertificateKey
	}
	if len(file.Init.BootstrapTokens) > 0 {
		token := file.Init.BootstrapTokens[0]
		i.token = cmp.Or(i.token, token.Token)
		if token.TTL != "" {
			if err := r.flags.Set("token-ttl", token.TTL); err != nil {
				return fmt.Errorf("time: invalid duration %q", token.TTL)
			}
		}
		r.setFlagFromConfig("description", token.Description)
		r.appendToFlag("groups", token.Groups)
		r.appendToFlag("usages", token.Usages)
	}
	i.dryRun = i.dryRun || file.Init.DryRun
	r.configureLocalNode(&file.Init.NodeRegistration, file.Init.LocalAPIEndpoint)
	r.appendToFlag("skip-phases", file.Init.SkipPhases)
	return nil
}

// setFlagFromConfig sets a flag to a value from the configuration file, unless the value is empty or the flag was given
// explicitly.
func (r *invocation) setFlagFromConfig(flag, value string) {
	if value != "" && !r.flags.Changed(flag) {
		_ = r.flags.Set(flag, value) // cannot fail: the callers pass values that the flag accepts
	}
}

// appendToFlag appends values to a string slice flag.
func (r *invocation) appendToFlag(flag string, values []string) {
	for _, value := range values {
		_ = r.flags.Set(flag, value) // cannot fail: the flag accepts any string
	}
}

// configureJoin sets the API server address and the flags of kubeadm join from the --config file.
func (r *invocation) configureJoin() error {
	file, err := r.readConfig()
	if err != nil || file == nil {
		return err
	}
	j := file.Join
	if j == nil {
		return fmt.Errorf("no JoinConfiguration found in config file %q", r.stringFlag("config"))
	}
	if token := j.Discovery.BootstrapToken; token != nil {
		r.operands = []string{token.APIServerEndpoint}
		r.setFlagFromConfig("token", token.Token)
		r.appendToFlag("discovery-token-ca-cert-hash", token.CACertHashes)
		if token.UnsafeSkipCAVerification {
			r.setFlagFromConfig("discovery-token-unsafe-skip-ca-verification", "true")
		}
	}
	if path, _ := j.Discovery.File["kubeConfigPath"].(string); path != "" {
		r.setFlagFromConfig("discovery-file", path)
	}
	r.setFlagFromConfig("tls-bootstrap-token", j.Discovery.TLSBootstrapToken)
	var endpoint config.Endpoint
	if j.ControlPlane != nil {
		endpoint = j.ControlPlane.LocalAPIEndpoint
		r.setFlagFromConfig("control-plane", "true")
		r.setFlagFromConfig("certificate-key", j.ControlPlane.CertificateKey)
	}
	if j.DryRun {
		r.setFlagFromConfig("dry-run", "true")
	}
	r.configureLocalNode(&j.NodeRegistration, endpoint)
	r.appendToFlag("skip-phases", j.SkipPhases)
	return nil
}

// configureReset sets the flags of kubeadm reset from the --config file.
func (r *invocation) configureReset() error {
	file, err := r.readConfig()
	if err != nil || file == nil {
		return err
	}
	if file.Reset == nil {
		return errors.New("no ResetConfiguration found in the supplied config")
	}
	r.setFlagFromConfig("force", fmt.Sprint(file.Reset.Force))
	r.setFlagFromConfig("dry-run", fmt.Sprint(file.Reset.DryRun))
	r.setFlagFromConfig("cleanup-tmp-dir", fmt.Sprint(file.Reset.CleanupTmpDir))
	r.appendToFlag("skip-phases", file.Reset.SkipPhases)
	return nil
}

// configureUpgrade sets the flags of upgrade apply or upgrade node from the --config file. Up to v1.30, that file could
// be a ClusterConfiguration, which replaces the one stored in the cluster.
func (r *invocation) configureUpgrade(command string) error {
	file, err := r.readConfig()
	if err != nil || file == nil {
		return err
	}
	if file.Upgrade == nil && file.Cluster != nil && command == "apply" && r.version.Kubeadm.UpgradeTakesClusterConfig {
		r.configOverride = file.Cluster
		if len(r.operands) == 0 && r.configOverride.KubernetesVersion != "" {
			r.operands = []string{r.configOverride.KubernetesVersion}
		}
		if r.configOverride.KubernetesVersion == "" && len(r.operands) == 1 {
			r.configOverride.KubernetesVersion = r.operands[0]
		}
		r.configOverride.SetDefaults(r.version)
		return nil
	}
	if file.Upgrade == nil {
		return fmt.Errorf("no UpgradeConfiguration found in config file %q", r.stringFlag("config"))
	}
	step := file.Upgrade.Apply
	if command == "node" {
		step = file.Upgrade.Node
	}
	if step.KubernetesVersion != "" && len(r.operands) == 0 && command == "apply" {
		r.operands = []string{step.KubernetesVersion}
	}
	switches := map[string]*bool{"dry-run": step.DryRun, "force": step.ForceUpgrade, "etcd-upgrade": step.EtcdUpgrade,
		"certificate-renewal": step.CertificateRenewal}
	for flag, value := range switches { // any order: each iteration sets a different flag
		if value != nil {
			r.setFlagFromConfig(flag, fmt.Sprint(*value))
		}
	}
	r.appendToFlag("ignore-preflight-errors", step.IgnorePreflightErrors)
	r.appendToFlag("skip-phases", step.SkipPhases)
	return nil
}

// printDefaultConfig implements kubeadm config print init-defaults and join-defaults.
func (r *invocation) printDefaultConfig() error {
	if len(r.operands) != 1 {
		return errors.New("missing subcommand; \"kubeadm config print\" is not meant to be run on its own")
	}
	if strings.HasPrefix(r.version.Kubeadm.ConfigAPIVersion, "v1alpha") {
		return sim.Refusalf("ksim models kubeadm's configuration from v1beta1 on, which kubeadm v1.13 brought")
	}
	switch r.operands[0] {
	case "init-defaults":
		i := &config.InitConfiguration{LocalAPIEndpoint: config.Endpoint{AdvertiseAddress: "1.2.3.4"},
			NodeRegistration: config.NodeRegistration{Name: "node"}}
		i.SetDefaults(r.version)
		cluster := config.DefaultClusterConfiguration(r.version, api.ReleaseOf(r.version.Minor))
		r.Printf("%s---\n%s", config.FormatYAML(i), config.FormatYAML(cluster))
	case "join-defaults":
		j := &config.JoinConfiguration{Discovery: config.Discovery{BootstrapToken: &config.BootstrapToken{Token: config.PlaceholderToken,
			APIServerEndpoint: "kube-apiserver:6443", UnsafeSkipCAVerification: true}},
			NodeRegistration: config.NodeRegistration{Name: r.nodeName}}
		j.SetDefaults(r.version)
		r.Printf("%s", config.FormatYAML(j))
	default:
		return sim.Refusalf("ksim prints init-defaults and join-defaults, not %s", r.operands[0])
	}
	return nil
}

// validateConfig implements kubeadm config validate, which exists since v1.26.
func (r *invocation) validateConfig() error {
	if r.stringFlag("config") == "" {
		return errors.New("the --config flag is mandatory")
	}
	file, err := r.readConfigFile(r.stringFlag("config"), true)
	if err != nil {
		return err
	}
	if file.Cluster != nil {
		file.Cluster.SetDefaults(r.version)
		if err := file.Cluster.Validate(r.version); err != nil {
			return err
		}
	}
	if err := validateNodeConfigs(file); err != nil {
		return err
	}
	r.Printf("ok\n")
	return nil
}

// validateDiscovery checks the discovery section of a JoinConfiguration.
func validateDiscovery(d *config.Discovery) error {
	t := d.BootstrapToken
	switch {
	case t == nil && d.File == nil:
		return errNoDiscovery
	case t != nil && d.File != nil:
		return errTwoDiscoveries
	case t != nil:
		if err := checkTokenDiscovery(t.Token, t.APIServerEndpoint, len(t.CACertHashes) > 0 || t.UnsafeSkipCAVerification); err != nil {
			return err
		}
	}
	if d.TLSBootstrapToken != "" && !validToken(d.TLSBootstrapToken) {
		return errInvalidTLSBootstrapToken
	}
	return nil
}

// validateNodeConfigs checks the tokens and endpoints in the InitConfiguration and the JoinConfiguration of a file.
func validateNodeConfigs(file *config.File) error {
	var endpoints []config.Endpoint
	if i := file.Init; i != nil {
		endpoints = append(endpoints, i.LocalAPIEndpoint)
		for _, t := range i.BootstrapTokens {
			if t.Token != "" && !validToken(t.Token) {
				return fmt.Errorf("the bootstrap token %q was not of the form %q", t.Token, tokenPattern)
			}
		}
		if err := checkCertificateKey(i.CertificateKey); err != nil {
			return err
		}
	}
	if j := file.Join; j != nil {
		if j.ControlPlane != nil {
			endpoints = append(endpoints, j.ControlPlane.LocalAPIEndpoint)
			if err := checkCertificateKey(j.ControlPlane.CertificateKey); err != nil {
				return err
			}
		}
		if err := validateDiscovery(&j.Discovery); err != nil {
			return err
		}
	}
	for _, e := range endpoints {
		if err := checkLocalEndpoint(e.AdvertiseAddress, cmp.Or(e.BindPort, 6443)); err != nil {
			return err
		}
	}
	return nil
}

// migrateConfig implements kubeadm config migrate, which rewrites a file in this kubeadm's configuration version.
func (r *invocation) migrateConfig() error {
	if r.stringFlag("old-config") == "" {
		return errors.New("the --old-config flag is mandatory")
	}
	file, err := r.readConfigFile(r.stringFlag("old-config"), true)
	if err != nil {
		return err
	}
	if file.Reset != nil || file.Upgrade != nil {
		return sim.Refusalf("migrating a ResetConfiguration or an UpgradeConfiguration is not modelled by ksim")
	}
	var documents []string
	if file.Init != nil || file.Cluster != nil {
		i, c := file.Init, file.Cluster
		if i == nil {
			i = &config.InitConfiguration{}
		}
		if c == nil {
			c = &config.ClusterConfiguration{KubernetesVersion: r.version.Version()}
		}
		i.SetDefaults(r.version)
		c.SetDefaults(r.version)
		documents = append(documents, config.FormatYAML(i), config.FormatYAML(c))
	}
	if file.Join != nil {
		file.Join.SetDefaults(r.version)
		documents = append(documents, config.FormatYAML(file.Join))
	}
	text := strings.Join(documents, "---\n")
	if to := r.stringFlag("new-config"); to != "" {
		return r.writeFile(r.Env.PathOnMachine(to), text)
	}
	r.Printf("%s", text)
	return nil
}
