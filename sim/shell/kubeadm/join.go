package kubeadm

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/pki"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
)

const nodeJoinedMessage = `
This node has joined the cluster:
* Certificate signing request was sent to apiserver and a response was received.
* The Kubelet was informed of the new secure connection details.

Run 'kubectl get nodes' on the control-plane to see this node join the cluster.

`

// joinRun is the state of one run of kubeadm join, or of one of its phases.
type joinRun struct {
	*invocation
	node   *phases.Node // nil until the cluster has been discovered
	caCert hardware.Certificate
}

// discoveryToken returns the token with which kubeadm join verifies cluster-info.
func (r *invocation) discoveryToken() string {
	return cmp.Or(r.stringFlag("discovery-token"), r.stringFlag("token"))
}

// checkDiscovery validates the arguments that tell kubeadm join how to discover the cluster.
func (r *invocation) checkDiscovery() error {
	switch token := r.discoveryToken(); {
	case r.stringFlag("tls-bootstrap-token") != "" && !validToken(r.stringFlag("tls-bootstrap-token")):
		return errInvalidTLSBootstrapToken
	case r.stringFlag("discovery-file") != "":
		r.process.ReportUnmodeled("kubeadm join cannot discover the cluster from a file", "the real kubeadm can")
		return sim.Refusalf("ksim models only discovery with a token")
	case len(r.operands) != 1 || token == "":
		return errNoDiscovery
	case cmp.Or(r.stringFlag("tls-bootstrap-token"), token) != token:
		r.process.ReportUnmodeled("kubeadm join --tls-bootstrap-token has no effect", "a real kubelet requests its certificate with it")
	}
	trustsCA := len(r.listFlag("discovery-token-ca-cert-hash")) > 0 || r.boolFlag("discovery-token-unsafe-skip-ca-verification")
	return checkTokenDiscovery(r.discoveryToken(), r.operands[0], trustsCA)
}

// Errors of ValidateDiscovery (cmd/kubeadm/app/apis/kubeadm/validation/validation.go).
var (
	errNoDiscovery    = &statusError{exitCodeValidation, errors.New(`discovery: Invalid value: "": bootstrapToken or file must be set`)}
	errTwoDiscoveries = &statusError{exitCodeValidation,
		errors.New(`discovery: Invalid value: "": bootstrapToken and file cannot both be set`)}
	errInvalidTLSBootstrapToken = &statusError{exitCodeValidation,
		errors.New(`discovery.tlsBootstrapToken: Invalid value: "": the bootstrap token is invalid`)}
)

// checkTokenDiscovery validates a bootstrap token and the address of an API server. trustsCA says whether there is a hash of the CA's
// certificate, or its verification is turned off.
func checkTokenDiscovery(token, address string, trustsCA bool) error {
	switch {
	case !validToken(token):
		return &statusError{exitCodeValidation, errors.New("discovery.bootstrapToken.token: Invalid value: \"\": the bootstrap " +
			"token is invalid")}
	case !trustsCA:
		return &statusError{exitCodeValidation, errors.New("discovery.bootstrapToken: Invalid value: \"\": using " +
			"token-based discovery without caCertHashes can be unsafe. Set unsafeSkipCAVerification as true in your kubeadm " +
			"config file or pass --discovery-token-unsafe-skip-ca-verification flag to continue")}
	case strings.Count(address, ":") != 1 && !strings.Contains(address, "]:"):
		problem := "too many colons"
		if !strings.Contains(address, ":") {
			problem = "missing port"
		}
		return &statusError{exitCodeValidation,
			fmt.Errorf("discovery.bootstrapToken.apiServerEndpoint: Invalid value: %[1]q: address %[1]s: %[2]s in address", address, problem)}
	}
	return nil
}

// discoverCluster runs the token discovery of kubeadm join. It returns the API server's URL and the cluster's CA.
func (r *invocation) discoverCluster() (server string, authority hardware.Certificate, err error) {
	server = "https://" + r.operands[0]
	user := "system:bootstrap:" + r.discoveryToken()[:6]
	client := controlplane.ClientConfig{Server: server, User: user, UserAgent: "kubeadm/" + r.version.Version()}
	r.client = admin.ClusterOf(r.Env).Client(r.process, client)
	info, err := r.fetchSignedClusterInfo()
	if err != nil {
		return "", authority, fmt.Errorf("couldn't validate the identity of the API Server: %w", err)
	}
	authority = controlplane.ReadClusterInfoCA(info)
	hashes := r.listFlag("discovery-token-ca-cert-hash")
	if pin := caHash(authority); len(hashes) > 0 && !slices.Contains(hashes, pin) {
		return "", authority, fmt.Errorf("couldn't validate the identity of the API Server: "+
			"cluster CA found in cluster-info ConfigMap is invalid: none of the public keys %q are pinned", pin)
	}
	// Fetch cluster-info again, this time verifying the server's certificate (retrieveValidatedConfigInfo in
	// discovery/token).
	client.TLS = &hardware.TLSClient{RootCAs: hardware.Certificates{authority}}
	r.client = admin.ClusterOf(r.Env).Client(r.process, client)
	if !r.pollUntil(discoveryTimeout, discoveryRetryInterval, func() bool {
		_, err = r.getObject(api.ConfigMaps, metav1.NamespacePublic, phases.ClusterInfoConfigMap)
		return err == nil || api.IsNotFound(err)
	}) {
		return "", authority, fmt.Errorf("couldn't validate the identity of the API Server: "+
			"failed to request the cluster-info ConfigMap: %w", err)
	}
	if err := r.authenticateWithToken(); err != nil {
		return "", authority, fmt.Errorf("unable to fetch the kubeadm-config ConfigMap: failed to get config map: %w", err)
	}
	// From here on, kubeadm uses the address in cluster-info. If each node has a local API proxy, ksim keeps the proxy's address, because
	// real installers switch back to it afterward.
	if found := kubeconfigServerPattern.FindSubmatch(info); found != nil && string(found[1]) != server && !r.usesLocalProxies() {
		server = string(found[1])
		client.Server = server
		r.client = admin.ClusterOf(r.Env).Client(r.process, client)
	}
	return server, authority, nil
}

// kubeconfigServerPattern matches the server's URL in a kubeconfig file.
var kubeconfigServerPattern = regexp.MustCompile(`(?m)^\s*server: *"?([^\s"]+)`)

// usesLocalProxies reports whether nodes reach the API through a proxy of their own.
func (r *invocation) usesLocalProxies() bool {
	return admin.ClusterOf(r.Env).Spec().LoadBalancerKind() == spec.BalancerPerNode
}

// Timeout and retry interval of cluster discovery in kubeadm join (DiscoveryTimeout and DiscoveryRetryInterval in
// constants.go).
const (
	discoveryTimeout       = 5 * time.Minute
	discoveryRetryInterval = 5 * time.Second
)

func (r *invocation) joinsControlPlane() bool {
	return r.boolFlag("control-plane") || r.boolFlag("experimental-control-plane")
}

// join implements kubeadm join, which adds this machine to a cluster as a worker or control plane node.
func (r *invocation) join() error {
	j := &joinRun{invocation: r}
	w := j.workflow()
	single, err := r.takePhaseOperands(w)
	if err == nil && len(r.operands) > 1 {
		err = fmt.Errorf("accepts at most 1 arg(s), received %d", len(r.operands))
	}
	if err == nil {
		err = r.configureJoin()
	}
	if err == nil {
		err = r.checkAPIEndpoint()
	}
	if err != nil {
		return err
	}
	if single && (strings.HasPrefix(r.chosenPhase, "control-plane-") || r.chosenPhase == "etcd-join") {
		r.setFlagFromConfig("control-plane", "true")
	}
	if !j.readsAdminConf() {
		if err := r.checkDiscovery(); err != nil {
			return err
		}
	}
	if r.boolFlag("dry-run") {
		if err := j.preflight(); err != nil {
			return wrapPhaseError("preflight", err)
		}
		return r.dryRunJoin(r.joinsControlPlane())
	}
	if err := r.runWorkflow(w); err != nil || single {
		return err
	}
	switch {
	case !r.joinsControlPlane():
		r.Printf(nodeJoinedMessage)
	case j.node != nil && j.node.ClusterConfig.Etcd.External != nil:
		r.Printf("%s", strings.Replace(controlPlaneJoinedMessage, "* A new etcd member was added to the local/stacked etcd cluster.\n", "", 1))
	default:
		r.Printf(controlPlaneJoinedMessage)
	}
	return nil
}

// readsAdminConf reports whether join uses an existing admin.conf instead of discovery. It does so when a single phase runs on a control
// plane node and no API server address was given.
func (j *joinRun) readsAdminConf() bool {
	return j.chosenPhase != "" && j.joinsControlPlane() && len(j.operands) == 0 && j.Env.Machine.Disk().Exists(adminConf)
}

// workflow returns the phases of kubeadm join in this release's order.
func (j *joinRun) workflow() *workflow {
	anyNode := func(name string, run func() error) phase {
		return phase{name, func() error {
			if err := j.discover(); err != nil {
				return err
			}
			return run()
		}}
	}
	controlPlane := func(name string, run func() error) phase {
		return phase{name, func() error {
			if !j.joinsControlPlane() {
				return nil
			}
			return anyNode(name, run).run()
		}}
	}
	list := []phase{
		{"preflight", j.preflight},
		controlPlane("control-plane-prepare/download-certs", j.downloadCertsPhase),
		controlPlane("control-plane-prepare/certs", j.certsPhase),
		controlPlane("control-plane-prepare/kubeconfig", j.kubeconfigPhase),
		controlPlane("control-plane-prepare/control-plane", j.manifestsPhase),
		controlPlane("check-etcd", j.checkEtcdPhase),
		anyNode("kubelet-start", j.startKubelet),
	}
	// A kubelet that uses its local API server cannot register until the local etcd member has joined
	// (ControlPlaneKubeletLocalMode).
	if j.version.Kubeadm.KubeletUsesLocalAPIServer {
		list = append(list, controlPlane("etcd-join", j.joinEtcd), anyNode("kubelet-wait-bootstrap", j.waitForNode))
	}
	list = append(list, controlPlane("control-plane-join/etcd", func() error {
		if j.version.Kubeadm.KubeletUsesLocalAPIServer && j.chosenPhase == "" {
			return nil
		}
		return j.joinEtcd()
	}))
	if j.version.Kubeadm.JoinUpdateStatusPhase {
		list = append(list, phase{"control-plane-join/update-status", noopPhase})
	}
	list = append(list, controlPlane("control-plane-join/mark-control-plane", j.markControlPlanePhase),
		controlPlane("wait-control-plane", j.waitControlPlanePhase))
	return &workflow{command: "join", phases: list, namesPhaseInErrors: j.version.Kubeadm.JoinPhases}
}

// discover finds the cluster and reads its configuration, unless an earlier phase has done so.
func (j *joinRun) discover() (err error) {
	if j.node != nil {
		return nil
	}
	n := j.localNode()
	if j.readsAdminConf() {
		if j.caCert, err = n.CACertificate(); err == nil {
			err = j.connect(adminConf)
		}
	} else {
		n.APIServerURL, j.caCert, err = j.discoverCluster()
	}
	if err != nil {
		return err
	}
	j.logReadingConfig("preflight")
	if admin.ClusterOf(j.Env).Spec().InstallMethod == spec.InstallKubeadm { // only a cluster installed with kubeadm has a kubeadm-config ConfigMap
		if err := j.readClusterSettings(n); err != nil {
			return fmt.Errorf("unable to fetch the kubeadm-config ConfigMap: %w", err)
		}
	}
	if j.joinsControlPlane() && !j.mayBeControlPlane() {
		return errNoControlPlaneMachine
	}
	j.node = n
	return nil
}

// readClusterSettings gives a joining node the release and the settings that are stored in the cluster.
func (j *joinRun) readClusterSettings(n *phases.Node) error {
	cluster, err := j.clusterConfiguration()
	if err != nil {
		return err
	}
	if n.Release, err = api.ParseRelease(cluster.KubernetesVersion); err != nil {
		return err
	}
	if n.KubeletConfig, err = j.downloadKubeletConfig(n.Release); err != nil {
		return fmt.Errorf("failed to get component configs: %w", err)
	}
	if err := j.checkCanDeploy(n.Release); err != nil {
		return err
	}
	if j.joinsControlPlane() {
		n.ClusterConfig = cluster
		if !j.usesLocalProxies() || n.APIServerURL == "" {
			n.APIServerURL = n.ControlPlaneURL()
		}
	}
	return nil
}

// preflight implements the preflight phase of kubeadm join.
func (j *joinRun) preflight() error {
	j.Printf("[preflight] Running pre-flight checks\n")
	disk := j.Env.Machine.Disk()
	checks := append([]checkResult{checkFileAvailable(disk, kubeletKubeconfigFile)}, j.nodeChecks()...)
	if !j.joinsControlPlane() {
		checks = append(checks, checkFileAvailable(disk, pki.Dir+"ca.crt"))
	}
	if err := j.reportChecks(checks); err != nil {
		return err
	}
	if err := j.discover(); err != nil || !j.joinsControlPlane() {
		return err
	}
	if err := j.checkCanJoinControlPlane(); err != nil {
		return fmt.Errorf(notReadyToJoinMessage, err)
	}
	j.Printf("[preflight] Running pre-flight checks before initializing the new control plane instance\n")
	return j.reportChecks(j.controlPlaneChecks(j.node))
}

// startKubelet implements the kubelet-start phase of kubeadm join.
func (j *joinRun) startKubelet() error {
	// Ignore the error: either the Node does not exist, or waitForNode will run into the same problem.
	existing, _ := j.getObject(api.Nodes, "", j.nodeName)
	if node, ok := existing.(*corev1.Node); ok && isNodeReady(node) && j.version.Kubeadm.JoinRefusesReadyNode {
		return fmt.Errorf("a Node with name %q and status \"Ready\" already exists in the cluster. You must delete the existing Node "+
			"or change the name of this new joining Node", j.nodeName)
	}
	if err := j.waitForCertificateSigner(); err != nil {
		return err
	}
	if err := cmp.Or(j.node.WriteKubeletFiles(), j.node.WriteKubeletCredentials(j.caCert)); err != nil {
		return err
	}
	j.recordKubeletConfigured()
	if err := j.restartKubeProxy(j.node.APIServerURL, j.caCert); err != nil {
		return err
	}
	j.Printf("[kubelet-start] Writing kubelet configuration to file %q\n[kubelet-start] Starting the "+
		"kubelet\n", kubeletConfigFile)
	if err := admin.ClusterOf(j.Env).Systemd(j.nodeName).Restart("kubelet", nil); err != nil ||
		j.version.Kubeadm.KubeletUsesLocalAPIServer {
		return err
	}
	return j.waitForNode()
}

// tlsBootstrapTimeout is how long kubeadm join waits for the kubelet's certificate (TLSBootstrapTimeout in constants.go).
const tlsBootstrapTimeout = 5 * time.Minute

const waitingForTLSBootstrapMessage = "[kubelet-start] Waiting for the kubelet to perform the TLS Bootstrap\n"

// waitForCertificateSigner waits until a controller manager is active. It stands in for the kubelet's certificate signing request,
// which only the controller manager approves and signs.
func (j *joinRun) waitForCertificateSigner() error {
	world := admin.ClusterOf(j.Env).World()
	if j.pollUntil(tlsBootstrapTimeout, time.Second, func() bool { return len(world.ActingLeaders("kube-controller-manager")) > 0 }) {
		return nil
	}
	j.Printf(waitingForTLSBootstrapMessage)
	j.process.ReportUnmodeled("kubeadm join leaves no kubelet running if no controller manager signs its certificate",
		"a real kubelet keeps waiting for the certificate, and may register its Node later")
	return errWaitTimeout
}

// waitForNode waits until the kubelet has registered its Node.
func (j *joinRun) waitForNode() error {
	if err := j.waitForKubelet(); err != nil {
		return err
	}
	j.Printf(waitingForTLSBootstrapMessage)
	if !j.pollUntil(tlsBootstrapTimeout, time.Second, func() bool {
		_, err := j.getObject(api.Nodes, "", j.nodeName)
		return err == nil
	}) {
		return errWaitTimeout
	}
	return nil
}

// waitControlPlanePhase implements the wait-control-plane phase (cmd/phases/join/waitcontrolplane.go, v1.33 and v1.36).
func (j *joinRun) waitControlPlanePhase() error {
	if !j.version.Kubeadm.WaitsForAllComponents {
		return nil
	}
	client, err := controlplane.ReadKubeconfig(j.process, adminConf)
	if err != nil {
		return err
	}
	client.UserAgent = "kubeadm/" + j.version.Version()
	if j.version.Kubeadm.JoinChecksLocalAPIServer {
		client.Server = j.node.LocalAPIServerURL()
	}
	j.client = admin.ClusterOf(j.Env).Client(j.process, client)
	return j.waitForComponents(j.node, j.startStopwatch())
}

// restartKubeProxy points kube-proxy at the newly joined cluster if it runs as a systemd service. The kube-proxy DaemonSet
// that kubeadm installs has its own kubeconfig.
func (r *invocation) restartKubeProxy(server string, authority hardware.Certificate) error {
	if admin.ClusterOf(r.Env).Spec().Addons {
		return nil
	}
	n := r.localNode()
	n.APIServerURL = server
	if err := n.WriteProxyKubeconfig(authority); err != nil {
		return err
	}
	return admin.ClusterOf(r.Env).Systemd(r.nodeName).Restart("kube-proxy", nil)
}
