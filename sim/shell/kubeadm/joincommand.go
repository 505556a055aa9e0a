package kubeadm

import (
	"errors"
	"fmt"
	"strings"

	"ksim/sim/controlplane"
)

// Models the final output of kubeadm init (cmd/init.go, cmd/phases/init/showjoincommand.go, cmd/util/join.go, v1.12 to
// v1.36).

var errPreflight = errors.New("preflight checks failed")

const initSuccessMessage = `
Your Kubernetes %s has initialized successfully!

To start using your cluster, you need to run the following as a regular user:

  mkdir -p $HOME/.kube
  sudo cp -i /etc/kubernetes/admin.conf $HOME/.kube/config
  sudo chown $(id -u):$(id -g) $HOME/.kube/config

`

const rootUserKubeconfigHint = `Alternatively, if you are the root user, you can run:

  export KUBECONFIG=/etc/kubernetes/admin.conf

`

const podNetworkMessage = `You should now deploy a pod network to the cluster.
Run "kubectl apply -f [podnetwork].yaml" with one of the options listed at:
  https://kubernetes.io/docs/concepts/cluster-administration/addons/

`

const joinWithCertKeyMessage = `You can now join any number of the control-plane node running the following command on each as root:

  %s

Please note that the certificate-key gives access to cluster sensitive data, keep it secret!
As a safeguard, uploaded-certs will be deleted in two hours; If necessary, you can use
"kubeadm init phase upload-certs --%supload-certs" to reload certs afterward.

`

const joinWithCopiedCertsMessage = `You can now join any number of control-plane nodes by copying certificate authorities
and service account keys on each node and then running the following as root:

  %s

`

// showJoinCommandPhase implements the show-join-command phase.
func (i *initRun) showJoinCommandPhase() error {
	if i.dryRun {
		i.Printf("[dryrun] Finished dry-running successfully. Above are the resources that would be created\n")
		return nil
	}
	admin, err := controlplane.ReadKubeconfig(i.process, adminConf)
	if err != nil {
		return fmt.Errorf("failed to load kubeconfig: %w", err)
	}
	token, key := i.token, i.certificateKey
	if i.boolFlag("skip-token-print") {
		token = "<value withheld>"
	}
	if key != "" && i.boolFlag("skip-certificate-key-print") {
		key = "<value withheld>"
	}
	server, pin := strings.TrimPrefix(admin.Server, "https://"), caHash(admin.CA())
	if i.version.Kubeadm.SuccessSaysMaster {
		i.Printf(initSuccessMessage+podNetworkMessage, "master")
		i.Printf("You can now join any number of machines by running the following on each node\nas root:\n\n  kubeadm join "+
			"%s --token %s --discovery-token-ca-cert-hash %s\n\n", server, token, pin)
		return nil
	}
	i.Printf(initSuccessMessage, "control-plane")
	if i.version.Kubeadm.RootKubeconfigHint {
		i.Printf(rootUserKubeconfigHint)
	}
	i.Printf(podNetworkMessage)
	experimental := ""
	if i.version.Kubeadm.ExperimentalHAFlags {
		experimental = "experimental-"
	}
	join := fmt.Sprintf("kubeadm join %s --token %s \\\n\t--discovery-token-ca-cert-hash %s ", server, token, pin)
	control := fmt.Sprintf("%s\\\n\t--%scontrol-plane ", join, experimental)
	switch {
	case i.clusterConfig.ControlPlaneEndpoint == "":
	case key != "":
		text := joinWithCertKeyMessage
		if i.version.Kubeadm.JoinHintSaysNodes {
			text = strings.Replace(text, "the control-plane node", "control-plane nodes", 1)
		}
		i.Printf(text, control+"--certificate-key "+key, experimental)
	default:
		i.Printf(joinWithCopiedCertsMessage, control)
	}
	i.Printf("Then you can join any number of worker nodes by running the following on each as root:\n\n%s\n", join)
	return nil
}
