package kubeadm

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"k8s.io/apimachinery/pkg/util/duration"

	"ksim/sim"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/pki"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models kubeadm certs (cmd/kubeadm/app/cmd/certs.go, phases/certs/renewal, v1.13 to v1.36; up to v1.19 it is kubeadm
// alpha certs): check-expiration, renew, certificate-key. Leaves out: generate-csr, -o json.

// renewableCert is a renewable certificate, stored either in its own file or embedded in a kubeconfig file.
type renewableCert struct {
	name, longName, signer string
	file                   *pki.Certificate // nil if the certificate is embedded in the kubeconfig file called name
}

// renewableCerts returns the certificates that kubeadm renews, sorted by name. Unless localEtcd is true, it omits etcd's certificates
// and apiserver-etcd-client, which kubeadm does not manage for an external etcd.
func (r *invocation) renewableCerts(localEtcd bool) []renewableCert {
	const inside = "certificate embedded in the kubeconfig file for the "
	admin := inside + "admin to use and for kubeadm itself"
	list := []renewableCert{{"admin.conf", admin, "ca", nil},
		{"controller-manager.conf", inside + "controller manager to use", "ca", nil},
		{"scheduler.conf", inside + "scheduler manager to use", "ca", nil}}
	if !r.version.Kubeadm.RenewalManager {
		list = nil
	}
	if r.version.Kubeadm.SuperAdminKubeconfig {
		list = append(list, renewableCert{"super-admin.conf", inside + "super-admin", "ca", nil})
	}
	for _, c := range pki.Certificates(localEtcd) {
		if !c.IsCA() {
			list = append(list, renewableCert{c.Name, c.LongName, strings.ReplaceAll(c.Signer, "/", "-"), &c})
		}
	}
	slices.SortFunc(list, func(a, b renewableCert) int { return strings.Compare(a.name, b.name) })
	return list
}

// path returns the file that holds the certificate.
func (c *renewableCert) path(r *invocation) string {
	if c.file != nil {
		return r.certDir + c.file.File + ".crt"
	}
	return "/etc/kubernetes/" + c.name
}

// read loads the current certificate from disk, with the errors of phases/certs/renewal/readwriter.go.
func (c *renewableCert) read(r *invocation) (hardware.Certificate, error) {
	if c.file == nil {
		embedded, err := r.readEmbeddedCredentials(c.path(r))
		if err != nil {
			return hardware.Certificate{}, err
		}
		return embedded.Certificate, nil
	}
	list, err := pki.ReadCertificates(r.Env.Machine, c.path(r))
	if err != nil {
		err = fmt.Errorf("failed to load existing certificate %s: %w", c.file.File, err)
	}
	return list.First(), err
}

func (r *invocation) readEmbeddedCredentials(path string) (*controlplane.EmbeddedCredentials, error) {
	text, err := r.Env.Machine.Disk().ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("failed to load kubeConfig file %s: open %[1]s: %w", path, err)
	}
	return controlplane.ParseEmbeddedCredentials(path, text)
}

// caFile returns the path of the certificate's CA in the certificate directory, without the extension.
func (c *renewableCert) caFile() string {
	if c.file == nil {
		return "ca"
	}
	return c.file.Signer
}

// chooseCertDir applies --cert-dir, once the configuration has been read (getInternalCfg). The flag is ignored if --config is
// given, and is validated only when kubeadm uses its default configuration.
func (r *invocation) chooseCertDir() error {
	dir := cmp.Or(r.stringFlag("cert-dir"), pki.Dir)
	switch {
	case r.stringFlag("config") != "", r.storedConfig != nil && !r.version.Kubeadm.CertDirOverridesConfig:
		return nil
	case r.storedConfig == nil && !strings.HasPrefix(dir, "/"):
		return &statusError{exitCodeValidation, fmt.Errorf("certificatesDir: Invalid value: %q: path is not absolute", dir)}
	}
	r.certDir = strings.TrimSuffix(r.Env.PathOnMachine(dir), "/") + "/"
	return nil
}

func yesOrNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

// renewUsingLocalCA renews the certificate, and reports whether it did. It skips the renewal if the CA is external.
func (c *renewableCert) renewUsingLocalCA(r *invocation) (bool, error) {
	if external, err := r.isExternallyManaged(c.caFile()); err != nil || external {
		return false, err
	}
	if _, err := c.read(r); err != nil {
		return false, err
	}
	// kubeadm checks the CA again, and this time its warning names the CA's file.
	if _, err := r.loadChain(certFile{c.caFile(), c.caFile()}); err != nil {
		return false, err
	}
	if err := c.renew(r); err != nil {
		return false, fmt.Errorf("failed to renew certificate %s: %w", c.name, err)
	}
	return true, nil
}

// renew issues a new certificate for the same user and server.
func (c *renewableCert) renew(r *invocation) error {
	validity := r.certValidity
	validity.StartsAtCreation = r.version.Kubeadm.CertsStartAtCreation
	if c.file != nil {
		return c.file.Renew(r.Env.Machine, r.certDir, validity)
	}
	path := c.path(r)
	embedded, err := r.readEmbeddedCredentials(path)
	if err != nil {
		return err
	}
	id, err := pki.ClientIdentityIn(r.Env.Machine, r.certDir, embedded.Certificate.Subject, validity)
	if err != nil {
		return err
	}
	if !r.version.Kubeadm.RenewalReplacesCA {
		id.RootCAs = nil
	}
	text, err := embedded.Replace(id)
	if err != nil {
		return err
	}
	return r.Env.Machine.Disk().WriteFile(path, text)
}

// runCertsCommand implements kubeadm certs, which older releases call kubeadm alpha certs.
func (r *invocation) runCertsCommand() error {
	if !r.version.Kubeadm.CertsCommand && r.command == "certs" {
		return errors.New("unknown command \"certs\" for \"kubeadm\"")
	}
	if len(r.operands) == 0 {
		return errors.New("missing subcommand; \"kubeadm certs\" is not meant to be run on its own")
	}
	file, err := r.readConfig()
	if err != nil {
		return err
	}
	if file != nil && file.Cluster != nil {
		r.certValidity = phases.CertValidity(file.Cluster)
		r.configOverride = file.Cluster
	}
	switch r.operands[0] {
	case "certificate-key":
		r.Printf("%s\n", r.newCertificateKey())
		return nil
	case "check-expiration":
		r.loadConfigOrDefaults("check-expiration")
		if err := r.chooseCertDir(); err != nil {
			return err
		}
		return r.checkCertExpiration()
	case "renew":
		if len(r.operands) == 2 {
			return r.renewCertificate(r.operands[1])
		}
		return errors.New("missing subcommand; \"kubeadm certs renew\" is not meant to be run on its own")
	}
	return sim.Refusalf("kubeadm certs %s is not modelled by ksim; there are check-expiration, renew, certificate-key",
		r.operands[0])
}

// runAlphaCertsCommand implements kubeadm alpha certs, the name of kubeadm certs up to v1.19.
func (r *invocation) runAlphaCertsCommand() error {
	if !r.version.Kubeadm.AlphaCertsCommand {
		return sim.Refusalf("ksim has kubeadm alpha certs from v1.13 to v1.19; since then it is  kubeadm certs")
	}
	if !r.version.Kubeadm.RenewalManager && len(r.operands) > 0 && r.operands[0] != "renew" {
		return fmt.Errorf("kubeadm %s has only  kubeadm alpha certs renew; the other commands came with v1.15", r.version.MinorVersion())
	}
	return r.runCertsCommand()
}

// logReadingConfig prints the message that the cluster's configuration is being read (util/config/cluster.go).
func (r *invocation) logReadingConfig(tag string) {
	if r.version.Kubeadm.ReuploadConfigHint {
		r.Printf("[%s] Reading configuration from the \"kubeadm-config\" ConfigMap in namespace \"kube-system\"...\n[%[1]s] "+
			"Use 'kubeadm init phase upload-config kubeadm --config your-config-file' to re-upload it.\n", tag)
		return
	}
	r.Printf("[%s] Reading configuration from the cluster...\n[%[1]s] FYI: You can look at this config file with '%s'\n",
		tag, viewConfigCommand)
}

// loadConfigOrDefaults reads the cluster's configuration and logs that it does so. If the API server is unreachable or the
// cluster is too old for this kubeadm, it falls back to the defaults (getInternalCfg). Without a usable kubeconfig file, it does that
// silently.
func (r *invocation) loadConfigOrDefaults(tag string) {
	if !r.version.Kubeadm.CertsReadClusterConfig || r.stringFlag("config") != "" {
		return
	}
	// The command goes on even if the API fails, so that failure is not the cause of what it does next.
	k := r.Env.Machine.Datacenter().Kernel()
	defer k.SetCause(k.Cause())
	defaultValidity := r.certValidity
	if r.connect(adminConf) != nil {
		return
	}
	err := r.checkConfiguredRelease()
	r.logReadingConfig(tag)
	if err != nil {
		r.storedConfig, r.certValidity = nil, defaultValidity
		r.Printf("[%s] Error reading configuration from the Cluster. Falling back to default configuration\n", tag)
	}
	r.Printf("\n")
}

// hasLocalEtcd reports whether kubeadm manages etcd. It returns true if no cluster configuration has been read.
func (r *invocation) hasLocalEtcd() bool {
	known := cmp.Or(r.configOverride, r.storedConfig)
	return known == nil || known.Etcd.External == nil
}

func (r *invocation) checkCertExpiration() error {
	if r.version.Kubeadm.KubeconfigNeedsCAKey && r.hasExternalCA("ca") && r.Env.Machine.Disk().Exists(adminConf) {
		_, err := pki.LoadCA(r.Env.Machine, r.certDir+"ca")
		return err
	}
	now := r.Env.Machine.Clock().Now()
	left := func(c hardware.Certificate) string {
		until := c.NotAfter.Sub(now)
		if r.version.Kubeadm.PreciseResidualTime {
			return duration.HumanDuration(until)
		}
		return duration.ShortHumanDuration(until)
	}
	const date = "Jan 02, 2006 15:04 MST"
	w := tabwriter.NewWriter(r.Stdout, 10, 4, 3, ' ', 0)
	authorities := r.version.Kubeadm.ExpirationListsCAs
	if authorities {
		fmt.Fprintln(w, "CERTIFICATE\tEXPIRES\tRESIDUAL TIME\tCERTIFICATE AUTHORITY\tEXTERNALLY MANAGED")
	} else {
		fmt.Fprintln(w, "CERTIFICATE\tEXPIRES\tRESIDUAL TIME\tEXTERNALLY MANAGED")
	}
	for _, c := range r.renewableCerts(r.hasLocalEtcd()) {
		if authorities && !r.Env.Machine.Disk().Exists(c.path(r)) {
			fmt.Fprintf(w, "!MISSING! %s\t\t\t\t\n", c.name)
			continue
		}
		external, err := r.isExternallyManaged(c.caFile())
		if err != nil {
			return err
		}
		switch found, err := c.read(r); {
		case err != nil:
			return err
		case authorities:
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%-8v\n", c.name, found.NotAfter.UTC().Format(date), left(found), c.signer, yesOrNo(external))
		default:
			fmt.Fprintf(w, "%s\t%s\t%s\t%-8v\n", c.name, found.NotAfter.UTC().Format(date), left(found), yesOrNo(external))
		}
	}
	if !authorities {
		return w.Flush()
	}
	fmt.Fprintln(w, "\nCERTIFICATE AUTHORITY\tEXPIRES\tRESIDUAL TIME\tEXTERNALLY MANAGED")
	all := pki.Certificates(r.hasLocalEtcd())
	slices.SortFunc(all, func(a, b pki.Certificate) int { return strings.Compare(a.Name, b.Name) })
	for _, c := range all {
		if !c.IsCA() {
			continue
		}
		if !r.Env.Machine.Disk().Exists(r.certDir + c.File + ".crt") {
			fmt.Fprintf(w, "!MISSING! %s\t\t\t\n", c.Name)
			continue
		}
		external, err := r.isExternallyManaged(c.File)
		if err != nil {
			return err
		}
		found, err := c.ReadIn(r.Env.Machine, r.certDir)
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%-8v\n", c.Name, found.NotAfter.UTC().Format(date), left(found), yesOrNo(external))
	}
	return w.Flush()
}

// renewCertificate renews the named certificate, or all of them if name is "all".
func (r *invocation) renewCertificate(name string) error {
	list := r.renewableCerts(true)
	if name != "all" {
		list = slices.DeleteFunc(list, func(c renewableCert) bool { return c.name != name })
		if len(list) == 0 {
			return fmt.Errorf("unknown command %q for \"kubeadm certs renew\"", name)
		}
	}
	r.loadConfigOrDefaults("renew")
	if err := r.chooseCertDir(); err != nil {
		return err
	}
	managed := r.renewableCerts(r.hasLocalEtcd())
	if name == "all" {
		list = managed
	}
	for _, c := range list {
		if !r.version.Kubeadm.RenewalManager {
			if err := c.renew(r); err != nil {
				return fmt.Errorf("failed to renew certificate %s: %w", c.name, err)
			}
			continue
		}
		isManaged := slices.ContainsFunc(managed, func(other renewableCert) bool { return other.name == c.name })
		if !isManaged || !r.Env.Machine.Disk().Exists(c.path(r)) {
			r.Printf("MISSING! %s\n", c.longName)
			continue
		}
		switch renewed, err := c.renewUsingLocalCA(r); {
		case err != nil:
			return err
		case renewed:
			r.Printf("%s renewed\n", c.longName)
		default:
			r.Printf("Detected external %s, %s can't be renewed\n", c.caFile(), c.longName)
		}
	}
	if name == "all" && r.version.Kubeadm.RenewalRestartHint {
		r.Printf("\nDone renewing certificates. You must restart the kube-apiserver, kube-controller-manager, " +
			"kube-scheduler and etcd, so that they can use the new certificates.\n")
	}
	return nil
}

// componentCertificates maps each component to the certificates that are renewed with it (renewCertsByComponent in
// phases/upgrade/staticpods.go).
var componentCertificates = map[string][]string{"etcd": {"etcd-server", "etcd-peer", "etcd-healthcheck-client"},
	apiServerComponentName:    {"apiserver", "apiserver-kubelet-client", "front-proxy-client", "apiserver-etcd-client"},
	"kube-controller-manager": {"controller-manager.conf"}, "kube-scheduler": {"scheduler.conf"}}
