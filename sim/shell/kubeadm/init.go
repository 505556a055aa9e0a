package kubeadm

import (
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/controlplane"
	"ksim/sim/shell/admin"
)

// Models kubeadm init (cmd/kubeadm/app/cmd/init.go, cmd/phases/init, v1.12 to v1.36): its phases, with each release's
// order and messages, on a machine that has containerd and the kubelet. Leaves out: patches, and the
// different wording of v1.11.

// initRun is the state of one run of kubeadm init, or of one of its phases.
type initRun struct {
	*invocation
	release       *api.Release                 // the Kubernetes release of the new cluster
	clusterConfig *config.ClusterConfiguration // the new cluster's configuration
	token         string                       // the bootstrap token with which nodes join
	// the certificate key for joining control plane nodes; "" if certificates are not uploaded
	certificateKey  string
	dryRun          bool
	kubeletSettings map[string]any // the KubeletConfiguration of --config
	hasBoundAdmins  bool           // an earlier phase has tried to create the ClusterRoleBinding for admin.conf
}

// workflow returns the phases of kubeadm init in this release's order.
func (i *initRun) workflow() *workflow {
	kubelet := []phase{{"kubelet-start", i.startKubelet}}
	credentials := slices.Concat(i.certsPhases(), i.kubeconfigPhases())
	components := i.controlPlanePhases()
	etcd := []phase{{"etcd/local", i.etcdPhase}}
	list := []phase{{"preflight", i.preflight}}
	switch i.version.Kubeadm.KubeletStart {
	case api.KubeletBeforeCerts:
		list = slices.Concat(list, kubelet, credentials, components, etcd)
	case api.KubeletAfterCerts:
		list = slices.Concat(list, credentials, kubelet, components, etcd)
	default:
		list = slices.Concat(list, credentials, etcd, components, kubelet)
	}
	list = append(list, phase{"wait-control-plane", i.waitControlPlanePhase},
		i.apiPhase("upload-config/kubeadm", i.uploadKubeadmConfigPhase), i.apiPhase("upload-config/kubelet", i.uploadKubeletConfigPhase))
	if i.version.Kubeadm.UploadCertsPhase {
		list = append(list, i.apiPhase("upload-certs", i.uploadCertsPhase))
	}
	list = append(list, i.apiPhase("mark-control-plane", i.markControlPlanePhase), i.apiPhase("bootstrap-token", i.bootstrapTokenPhase))
	if name := i.version.Kubeadm.CertRotationPhase; name != "" {
		list = append(list, phase{"kubelet-finalize/" + name, i.finalizeKubelet})
	}
	for _, name := range addonNames {
		list = append(list, i.apiPhase("addon/"+name, func() error { return i.installAddon(name) }))
	}
	list = append(list, phase{"show-join-command", i.showJoinCommandPhase})
	return &workflow{command: "init", phases: list, namesPhaseInErrors: i.version.Kubeadm.InitPhases}
}

// apiPhase returns a phase that needs a client, and creates one first if no earlier phase has.
func (i *initRun) apiPhase(name string, run func() error) phase {
	return phase{name, func() error {
		if i.client == nil && !i.dryRun {
			if err := i.connect(adminConf); err != nil {
				return err
			}
		}
		if !i.dryRun && !i.hasBoundAdmins {
			i.hasBoundAdmins = true
			i.createAdminRoleBinding()
		}
		return run()
	}}
}

// createAdminRoleBinding gives admin.conf its permissions, in the releases in which it needs a ClusterRoleBinding. kubeadm does so when any
// phase first needs a client (initData.Client in cmd/kubeadm/app/cmd/init.go, v1.29).
func (i *initRun) createAdminRoleBinding() {
	for _, request := range i.firstNode().RBACRequests() {
		if request.Resource == api.ClusterRoleBindings && request.Name == "kubeadm:cluster-admins" {
			request.Timeout = requestTimeout
			// A server that has just started refuses all requests until it has read its roles. Other errors are left to the phase itself.
			i.pollUntil(time.Minute, apiRetryInterval, func() bool {
				_, err := i.getObject(request.Resource, "", request.Name)
				if api.IsNotFound(err) {
					_, err = i.client.Do(i.proc, request)
				}
				return !apierrors.IsForbidden(err)
			})
		}
	}
}

var errNoControlPlaneMachine = sim.Refusalf("ksim runs control planes only on the control-plane machines of a cluster made with kubeadm")

// runInit implements kubeadm init.
func (r *invocation) runInit() error {
	if len(r.operands) > 0 {
		return fmt.Errorf("unknown command %q for \"kubeadm init\"", r.operands[0])
	}
	if !r.mayBeControlPlane() {
		return sim.Refusalf("ksim runs kubeadm init only on the control-plane machines of a cluster made with kubeadm")
	}
	i, err := r.newInitRun()
	if err != nil {
		return err
	}
	if !admin.ClusterOf(r.Env).Spec().HasStackedEtcd() && i.clusterConfig.Etcd.External == nil {
		return errors.New("kubeadm does not manage etcd here: name the cluster's external etcd in --config")
	}
	w := i.workflow()
	if _, err := r.selectPhases(w); err != nil {
		return err
	}
	i.printMessageForRelease("[init] using Kubernetes version: %s", "[init] Using Kubernetes version: %s", i.release.Version())
	return r.runWorkflow(w)
}

// runInitPhaseCommand implements kubeadm init phase.
func (r *invocation) runInitPhaseCommand() error {
	if !r.version.Kubeadm.InitPhases {
		return fmt.Errorf("kubeadm %s has no init phases yet: it is  kubeadm alpha phase", r.version.MinorVersion())
	}
	return r.runSinglePhase()
}

// runSinglePhase runs the phase of kubeadm init that the operands name. Like kubeadm init, it knows only its flags and
// --config: it does not read the configuration of a cluster to which the machine already belongs.
func (r *invocation) runSinglePhase() error {
	i, err := r.newInitRun()
	if err != nil {
		return err
	}
	w := i.workflow()
	r.operands = append([]string{"phase"}, r.operands...)
	if _, err := r.takePhaseOperands(w); err != nil {
		return err
	}
	if len(r.operands) > 0 {
		return fmt.Errorf("unknown command %q for \"kubeadm init phase %s\"", r.operands[0], strings.ReplaceAll(r.chosenPhase, "/", " "))
	}
	return r.runWorkflow(w)
}

// newInitRun builds the state of kubeadm init from the flags and the configuration file.
func (r *invocation) newInitRun() (*initRun, error) {
	i := &initRun{invocation: r, dryRun: r.boolFlag("dry-run"), clusterConfig: &config.ClusterConfiguration{}, token: r.stringFlag("token"),
		certificateKey: r.stringFlag("certificate-key")}
	if err := r.configureInit(i); err != nil {
		return nil, err
	}
	c := i.clusterConfig
	flags := map[string]*string{"control-plane-endpoint": &c.ControlPlaneEndpoint, "kubernetes-version": &c.KubernetesVersion,
		"pod-network-cidr": &c.Networking.PodSubnet, "service-cidr": &c.Networking.ServiceSubnet,
		"service-dns-domain": &c.Networking.DNSDomain, "image-repository": &c.ImageRepository}
	for name, field := range flags { // any order: each iteration sets a different field
		if r.flags.Changed(name) {
			*field = r.stringFlag(name)
		}
	}
	c.APIServer.CertSANs = append(c.APIServer.CertSANs, r.listFlag("apiserver-cert-extra-sans")...)
	if r.flags.Changed("feature-gates") {
		var err error
		if c.FeatureGates, err = config.ParseFeatureGates(r.stringFlag("feature-gates")); err != nil {
			return nil, err
		}
		r.reportUnmodeledSettings(c.UnmodeledSettings())
	}
	if err := r.checkAPIEndpoint(); err != nil {
		return nil, err
	}
	if err := i.chooseRelease(); err != nil {
		return nil, err
	}
	c.KubernetesVersion = i.release.Version()
	c.SetDefaults(r.version)
	i.disableSkippedAddons()
	if err := c.Validate(r.version); err != nil {
		return nil, &statusError{exitCodeValidation, err}
	}
	if err := checkCertificateKey(i.certificateKey); err != nil && r.version.Kubeadm.ValidatesCertificateKey {
		return nil, &statusError{exitCodeValidation, err}
	}
	if i.token == "" {
		i.token = r.localNode().NewToken()
	} else if !validToken(i.token) {
		return nil, fmt.Errorf("the bootstrap token %q was not of the form %q", i.token, tokenPattern)
	}
	return i, nil
}

// checkCertificateKey returns an error unless key is empty or an AES-256 key in hexadecimal.
func checkCertificateKey(key string) error {
	const keySize = 32
	switch decoded, err := hex.DecodeString(key); {
	case err != nil:
		return fmt.Errorf("certificateKey: Invalid value: %q: certificate key decoding error: %w", key, err)
	case key != "" && len(decoded) != keySize:
		return fmt.Errorf("certificateKey: Invalid value: %q: invalid certificate key size %d, the key must be an AES key of size %d",
			key, len(decoded), keySize)
	}
	return nil
}

// resolveVersionLabel converts a label such as stable-1.35 to a version: kubeadm's own if the minor version matches, and otherwise the .0
// release. It returns "" for a label that means a recent release, such as stable or latest-1. Other text is returned unchanged.
func (r *invocation) resolveVersionLabel(text string) string {
	switch parts := versionLabelPattern.FindStringSubmatch(text); {
	case parts == nil:
		return text
	case parts[1] == "":
		return ""
	case parts[1] == strconv.Itoa(r.version.Minor):
		return r.version.Version()
	default:
		return "v1." + parts[1] + ".0"
	}
}

// versionLabelPattern matches the labels that kubeadm looks up at dl.k8s.io. The capture group is the minor version.
var versionLabelPattern = regexp.MustCompile(`^(?:stable|latest)(?:-1(?:\.(\d+))?)?$`)

// chooseRelease selects the release given by --kubernetes-version, or else the newest that this kubeadm can install.
func (i *initRun) chooseRelease() error {
	given := i.resolveVersionLabel(i.clusterConfig.KubernetesVersion)
	if given == "" {
		i.release = i.version
		if i.version.Minor < api.NewestMinor && i.version.Kubeadm.LogsVersionFallback && !slices.Contains(i.operands, "addon") {
			i.klog('I', "version.go", "remote version is much newer: %s; falling back to: stable-1.%d",
				api.ReleaseOf(api.NewestMinor).Version(), i.version.Minor)
		}
		return nil
	}
	var err error
	if i.release, err = parseFullVersion(given); err != nil {
		return err
	}
	return i.checkCanDeploy(i.release)
}

// serverURL returns the API server URL for the kubeconfig files of administrators and nodes.
func (i *initRun) serverURL() string {
	return i.nodeForPhases(i.clusterConfig, i.release).ControlPlaneURL()
}

// waitControlPlanePhase implements the wait-control-plane phase.
func (i *initRun) waitControlPlanePhase() error {
	const dir = "/etc/kubernetes/manifests"
	if i.dryRun {
		return i.printDryRunManifests()
	}
	elapsed := i.startStopwatch()
	switch {
	case !i.version.Kubeadm.InitPhases:
		i.Printf("[init] waiting for the kubelet to boot up the control plane as Static Pods from directory %q \n"+
			"[init] this might take a minute or longer if the control plane images have to be pulled\n", dir)
	case !i.version.Kubeadm.WaitsForKubeletFirst:
		i.Printf("[wait-control-plane] Waiting for the kubelet to boot up the control plane as static Pods from directory "+
			"%q. This can take up to 4m0s\n", dir)
	default:
		at := ""
		if i.version.Kubeadm.KubeletCheckNamesURL {
			at = " at http://127.0.0.1:10248/healthz"
		}
		i.Printf("[wait-control-plane] Waiting for the kubelet to boot up the control plane as static Pods from directory "+
			"%q\n[kubelet-check] Waiting for a healthy kubelet%s. This can take up to 4m0s\n", dir, at)
		if err := i.waitForKubelet(); err != nil {
			return fmt.Errorf("failed while waiting for the kubelet to start: %w", err)
		}
		i.Printf("[kubelet-check] The kubelet is healthy after %v\n", elapsed())
	}
	if err := i.connect(adminConf); err != nil {
		return err
	}
	admin, err := controlplane.ReadKubeconfig(i.process, adminConf)
	if err != nil {
		return err
	}
	if err := i.restartKubeProxy(admin.Server, admin.CA()); err != nil {
		return err
	}
	return i.waitForComponents(i.firstNode(), elapsed)
}

// startStopwatch returns a function that tells how much time has passed since the call.
func (r *invocation) startStopwatch() func() time.Duration {
	began := r.proc.Now()
	return func() time.Duration { return r.proc.Now().Sub(began).Round(time.Microsecond) }
}

// waitForKubelet waits until the kubelet is running, and prints troubleshooting hints if it does not start
// (apiclient.PrintKubeletErrorHelpScreen).
func (r *invocation) waitForKubelet() error {
	if r.pollUntil(4*time.Minute, apiRetryInterval, func() bool { return r.isPortInUse(10250) }) {
		return nil
	}
	r.Printf("[kubelet-check] The kubelet is not healthy after 4m0s\n\nUnfortunately, an error has occurred, likely caused by:\n" +
		"\t- The kubelet is not running\n\t- The kubelet is unhealthy due to a misconfiguration of the node in some way (required " +
		"cgroups disabled)\n\nIf you are on a systemd-powered system, you can try to troubleshoot the error with the following " +
		"commands:\n\t- 'systemctl status kubelet'\n\t- 'journalctl -xeu kubelet'\n\n")
	return errors.New(`The HTTP call equal to 'curl -sSL http://127.0.0.1:10248/healthz' returned error: Get ` +
		`"http://127.0.0.1:10248/healthz": dial tcp 127.0.0.1:10248: connect: connection refused`)
}

// waitForComponents waits until the API server is healthy and, since v1.33, the controller manager and scheduler as
// well. Leaves out: that the components are checked in parallel, and that kubeadm init asks the local API server since v1.34.2.
func (r *invocation) waitForComponents(n *phases.Node, elapsed func() time.Duration) error {
	healthy := func() bool {
		_, err := r.client.Do(r.proc, &api.Request{Verb: api.Get, Path: "/healthz", Timeout: requestTimeout})
		return err == nil
	}
	apiServerURL, _ := r.componentEndpoint(apiServerComponentName, "advertise-address", n.AdvertiseAddress(), int(n.APIServerPort()))
	managerURL, managerPort := r.componentEndpoint("kube-controller-manager", "bind-address", "127.0.0.1", 10257)
	schedulerURL, schedulerPort := r.componentEndpoint("kube-scheduler", "bind-address", "127.0.0.1", 10259)
	switch {
	case r.version.Kubeadm.WaitsForAllComponents:
		r.Printf("[control-plane-check] Waiting for healthy control plane components. This can take up to 4m0s\n"+
			"[control-plane-check] Checking kube-apiserver at %s/livez\n[control-plane-check] Checking "+
			"kube-controller-manager at %s/healthz\n[control-plane-check] Checking kube-scheduler at %s/livez\n",
			apiServerURL, managerURL, schedulerURL)
	case r.version.Kubeadm.WaitsForKubeletFirst:
		r.Printf("[api-check] Waiting for a healthy API server. This can take up to 4m0s\n")
	}
	checks := []struct {
		name string
		done func() bool
	}{{"kube-controller-manager", func() bool { return r.isPortInUse(managerPort) }},
		{"kube-scheduler", func() bool { return r.isPortInUse(schedulerPort) }}, {apiServerComponentName, healthy}}
	if !r.version.Kubeadm.WaitsForAllComponents {
		checks = checks[2:]
	}
	for _, check := range checks {
		if !r.pollUntil(4*time.Minute, apiRetryInterval, check.done) {
			return r.reportUnhealthy(check.name, elapsed())
		}
		switch {
		case r.version.Kubeadm.WaitsForAllComponents:
			r.Printf("[control-plane-check] %s is healthy after %v\n", check.name, elapsed())
		case r.version.Kubeadm.WaitsForKubeletFirst:
			r.Printf("[api-check] The API server is healthy after %v\n", elapsed())
		default:
			r.Printf("[apiclient] All control plane components are healthy after %d.%06d seconds\n", elapsed()/time.Second,
				elapsed()%time.Second/time.Microsecond)
		}
	}
	return nil
}

// componentEndpoint returns the URL and the port at which kubeadm checks a component. The flags in its manifest override the
// given host and port (getControlPlaneComponents in util/apiclient/wait.go, v1.36).
func (r *invocation) componentEndpoint(component, hostFlag, host string, port int) (string, int) {
	for _, arg := range phases.ReadContainer(r.Env.Machine, component).Command {
		name, value, _ := strings.Cut(arg, "=")
		if number, err := strconv.Atoi(value); name == "--secure-port" && err == nil {
			port = number
		} else if name == "--"+hostFlag && value != "" {
			host = value
		}
	}
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return fmt.Sprintf("https://%s:%d", host, port), port
}

// reportUnhealthy prints troubleshooting hints and returns the error for a component that did not start
// (apiclient.PrintControlPlaneErrorHelpScreen).
func (r *invocation) reportUnhealthy(component string, after time.Duration) error {
	if r.version.Kubeadm.WaitsForAllComponents {
		r.Printf("[control-plane-check] %s is not healthy after %v\n", component, after)
	}
	r.Printf("\nA control plane component may have crashed or exited when started by the container runtime.\nTo " +
		"troubleshoot, list all containers using your preferred container runtimes CLI.\nHere is one example how you may " +
		"list all running Kubernetes containers by using crictl:\n\t- 'crictl ps -a | grep kube | grep -v pause'\n\tOnce " +
		"you have found the failing container, you can inspect its logs with:\n\t- 'crictl logs CONTAINERID'\n\n")
	if !r.version.Kubeadm.WaitsForKubeletFirst {
		return errors.New("couldn't initialize a Kubernetes cluster")
	}
	return errors.New("failed while waiting for the control plane to start: timed out waiting for the condition")
}

// isPortInUse reports whether a process on the machine listens on the port, by trying to bind it.
func (r *invocation) isPortInUse(port int) bool {
	listener, err := r.process.Listen(port, func(*simulatedConn) {})
	if err != nil {
		return true
	}
	listener.Close()
	return false
}
