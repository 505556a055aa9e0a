package kubeadm

import (
	"errors"
	"fmt"
	"strings"

	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/pki"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models kubeadm kubeconfig user (cmd/kubeadm/app/cmd/kubeconfig.go, v1.34; up to v1.21 it is kubeadm alpha kubeconfig
// user). Leaves out: that v1.20 to v1.25 require --config.

// printAlphaUserKubeconfig implements kubeadm alpha kubeconfig user.
func (r *invocation) printAlphaUserKubeconfig() error {
	if !r.version.Kubeadm.AlphaKubeconfigCommand || len(r.operands) == 0 || r.operands[0] != "user" {
		return errors.New(`unknown command "kubeconfig" for "kubeadm alpha"`)
	}
	r.operands = r.operands[1:]
	return r.printUserKubeconfig()
}

// printUserKubeconfig implements kubeadm kubeconfig user. Without --config, the file names this machine's address and not
// the cluster's controlPlaneEndpoint.
func (r *invocation) printUserKubeconfig() error {
	user := r.stringFlag("client-name")
	switch {
	case r.command == "kubeconfig user" && !r.version.Kubeadm.KubeconfigCommand:
		return errors.New(`unknown command "kubeconfig" for "kubeadm"`)
	case len(r.operands) > 0:
		return fmt.Errorf("unknown command %q for \"kubeadm kubeconfig user\"", r.operands[0])
	case user == "":
		return errors.New(`required flag(s) "client-name" not set`)
	}
	i := &initRun{invocation: r, clusterConfig: config.DefaultClusterConfiguration(r.version, r.version)}
	if err := r.configureInit(i); err != nil {
		return err
	}
	validity := phases.CertValidity(i.clusterConfig)
	if r.flags.Changed("validity-period") {
		validity.Certificate = r.durationFlag("validity-period")
	}
	id, err := pki.ClientIdentity(r.Env.Machine, hardware.CertificateSubject(user, r.listFlag("org")), validity)
	if err != nil {
		return err
	}
	text := string(controlplane.KubeconfigWithCertificates(i.serverURL(), user, id).Generate())
	if token := r.stringFlag("token"); token != "" {
		text, _, _ = strings.Cut(text, "    client-certificate-data:")
		text += "    token: " + token + "\n"
	}
	r.Printf("%s\n", text)
	return nil
}
