package kubeadm

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/sim/api"
	"ksim/sim/cluster/kubeadm/config"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/shell/admin"
)

// Models kubeadm init (cmd/kubeadm/app/cmd/init.go, cmd/phases/init, v1.12 to v1.36): its phases, in the order and with
// the messages of the release, on a machine that has containerd and kubelet. Leaves out: external authorities,
// patches, what differs in the words of v1.11.

// initialization is one run of kubeadm init, or of one of its phases.
type initialization struct {
	*run
	release *api.Release    // of the cluster
	cluster *config.Cluster // its configuration
	token   string          // that nodes join with
	key     string          // that control plane nodes join with; "": certificates are not uploaded
	dry     bool
}

// phase is a step of init by the name that --skip-phases has for it.
type phase struct {
	name string
	run  func(*initialization) error
}

// initPhases lists the phases of a release in their order.
func initPhases(minor int) []phase {
	kubelet := phase{"kubelet-start", (*initialization).startKubelet}
	certificates := []phase{{"certs", (*initialization).certificates}, {"kubeconfig", (*initialization).kubeconfigs}}
	components, etcd := phase{"control-plane", (*initialization).components}, phase{"etcd", (*initialization).localEtcd}
	list := []phase{{"preflight", (*initialization).preflight}}
	switch {
	case minor < 19:
		list = append(append(append(list, kubelet), certificates...), components, etcd)
	case minor < 28:
		list = append(append(list, certificates...), kubelet, components, etcd)
	default:
		list = append(append(list, certificates...), etcd, components, kubelet)
	}
	list = append(list, phase{"wait-control-plane", (*initialization).wait},
		phase{"upload-config", (*initialization).uploadConfig})
	if minor >= 14 {
		list = append(list, phase{"upload-certs", (*initialization).uploadCertificates})
	}
	list = append(list, phase{"mark-control-plane", (*initialization).mark},
		phase{"bootstrap-token", (*initialization).bootstrapToken})
	if minor >= 17 {
		list = append(list, phase{"kubelet-finalize", (*initialization).finalizeKubelet})
	}
	return append(list, phase{"addon", (*initialization).installAddons},
		phase{"show-join-command", (*initialization).done})
}

// initialize is kubeadm init.
func (r *run) initialize() error {
	if len(r.words) > 0 {
		return fmt.Errorf("unknown command %q for \"kubeadm init\"", r.words[0])
	}
	i, err := r.newInitialization()
	if err != nil {
		return err
	}
	if admin.Of(r.Env).Spec().Topology == spec.External && i.cluster.Etcd.External == nil {
		return errors.New("ksim runs no etcd on this machine: name the cluster's external etcd in --config")
	}
	skipped, _ := r.flags.GetStringSlice("skip-phases") // the flag exists
	phases := initPhases(r.version.Minor)
	for _, name := range skipped {
		top, _, _ := strings.Cut(name, "/")
		if !slices.ContainsFunc(phases, func(p phase) bool { return p.name == top }) {
			return fmt.Errorf("invalid phase name: %s", name)
		}
		if top != name && top != "addon" {
			return fmt.Errorf("ksim skips whole phases of kubeadm init, and those of addon; not %s", name)
		}
	}
	using := "Using"
	if r.version.Minor < 13 {
		using = "using"
	}
	r.Printf("[init] %s Kubernetes version: %s\n", using, i.release.Version())
	for _, p := range phases {
		if slices.Contains(skipped, p.name) {
			continue
		}
		if err := p.run(i); err != nil {
			var known *failure
			if errors.As(err, &known) && r.version.Minor < 13 {
				return err
			}
			return wrapPhase(p.name, err)
		}
	}
	return nil
}

// partsOf are the parts of a phase that can be run alone (cmd/kubeadm/app/cmd/phases/init, v1.36).
func partsOf(phase string) []string {
	switch phase {
	case "control-plane":
		return []string{"apiserver", "controller-manager", "scheduler"}
	case "kubeconfig":
		return []string{"admin", "super-admin", "kubelet", "controller-manager", "scheduler"}
	}
	return nil
}

func orOneOf(parts []string) string {
	if len(parts) == 0 {
		return ""
	}
	return ", or one of its parts: " + strings.Join(parts, ", ")
}

// onePhase is kubeadm init phase NAME [PART], on a machine that may be part of a cluster.
func (r *run) onePhase(name string, parts []string) error {
	i, err := r.newInitialization()
	if err != nil {
		return err
	}
	if r.Env.Machine.Disk().Exists(adminConf) {
		if err := r.connect(adminConf); err != nil {
			return err
		}
		if stored, err := r.configuration(); err == nil && r.text("config") == "" {
			i.cluster = stored
		}
	}
	all := len(parts) == 0 || len(parts) == 1 && (parts[0] == "all" || name == "etcd" && parts[0] == "local")
	if len(parts) == 1 && slices.Contains(partsOf(name), parts[0]) {
		i.only, all = parts[0], true
	}
	phases := initPhases(r.version.Minor)
	at := slices.IndexFunc(phases, func(p phase) bool { return p.name == name })
	switch {
	case at < 0 || name == "show-join-command" && r.version.Minor < 26:
		return fmt.Errorf("unknown command %q for \"kubeadm init phase\"", name)
	case !all:
		return fmt.Errorf("ksim runs all of this phase (kubeadm init phase %s all)%s", name, orOneOf(partsOf(name)))
	}
	if err := phases[at].run(i); err != nil {
		return wrapPhase(name, err)
	}
	return nil
}

// wrapPhase names the phase in which something failed (cmd/phases/workflow/runner.go).
func wrapPhase(name string, err error) error {
	var known *failure
	if errors.As(err, &known) { // its exit status is lost with its type
		err = known.error
	}
	return fmt.Errorf("error execution phase %s: %w", name, err)
}

// in names the phase of join or reset in which something failed; up to some release they had none.
func (r *run) in(phase string, since int, err error) error {
	if err == nil || r.version.Minor < since {
		return err
	}
	return wrapPhase(phase, err)
}

// newInitialization reads flags and configuration.
func (r *run) newInitialization() (*initialization, error) {
	if !r.mayBeControlPlane() {
		return nil, errors.New("ksim runs kubeadm init only on the control-plane machines of a cluster made with kubeadm")
	}
	i := &initialization{run: r, dry: r.is("dry-run"), cluster: &config.Cluster{}, token: r.text("token"),
		key: r.text("certificate-key")}
	if err := r.configure(i); err != nil {
		return nil, err
	}
	flags := map[string]*string{"control-plane-endpoint": &i.cluster.ControlPlaneEndpoint,
		"kubernetes-version": &i.cluster.KubernetesVersion, "pod-network-cidr": &i.cluster.Networking.PodSubnet,
		"service-cidr": &i.cluster.Networking.ServiceSubnet, "service-dns-domain": &i.cluster.Networking.DNSDomain,
		"image-repository": &i.cluster.ImageRepository}
	for name, field := range flags { // any order: each its own field
		if r.flags.Changed(name) {
			*field = r.text(name)
		}
	}
	if err := i.chooseRelease(); err != nil {
		return nil, err
	}
	if endpoint := i.cluster.ControlPlaneEndpoint; endpoint != "" && !strings.Contains(endpoint, ":") {
		i.cluster.ControlPlaneEndpoint = endpoint + ":6443"
	}
	i.cluster.KubernetesVersion = i.release.Version()
	i.cluster.Complete(r.version)
	if i.token == "" {
		i.token = r.here().NewToken()
	} else if !validToken(i.token) {
		return nil, fmt.Errorf("the bootstrap token %q was not of the form %q", i.token, tokenForm)
	}
	return i, nil
}

// chooseRelease is what --kubernetes-version says or, without it, the newest that this kubeadm can install.
func (i *initialization) chooseRelease() error {
	given := i.cluster.KubernetesVersion
	if given == "" || strings.HasPrefix(given, "stable") {
		i.release = i.version
		if i.version.Minor < api.NewestMinor && i.version.Minor >= 13 {
			i.tell('I', "version.go", "remote version is much newer: %s; falling back to: stable-1.%d",
				api.ReleaseOf(api.NewestMinor).Version(), i.version.Minor)
		}
		return nil
	}
	var err error
	if i.release, err = semantic(given); err != nil {
		return err
	}
	if i.release.Minor < i.version.Minor-1 {
		return fmt.Errorf("this version of kubeadm only supports deploying clusters with the control plane version >= "+
			"1.%d.0. Current version: %s", i.version.Minor-1, i.release.Version())
	}
	return nil
}

// address is where this machine's API server listens.
func (i *initialization) address() string {
	if given := i.text("apiserver-advertise-address"); given != "" {
		return given
	}
	return i.Env.Machine.IP()
}

// server is the URL in the kubeconfig files of administrators and nodes.
func (i *initialization) server() string {
	if i.cluster.ControlPlaneEndpoint != "" {
		return "https://" + i.cluster.ControlPlaneEndpoint
	}
	return "https://" + i.address() + ":6443"
}

// wait is the phase wait-control-plane.
func (i *initialization) wait() error {
	const dir = "/etc/kubernetes/manifests"
	if i.dry {
		return i.showFiles()
	}
	began := i.proc.Now()
	elapsed := func() time.Duration { return i.proc.Now().Sub(began).Round(time.Microsecond) }
	switch {
	case i.version.Minor < 13:
		i.Printf("[init] waiting for the kubelet to boot up the control plane as Static Pods from directory %q \n"+
			"[init] this might take a minute or longer if the control plane images have to be pulled\n", dir)
	case i.version.Minor < 30:
		i.Printf("[wait-control-plane] Waiting for the kubelet to boot up the control plane as static Pods from directory "+
			"%q. This can take up to 4m0s\n", dir)
	default:
		at := ""
		if i.version.Minor >= 31 {
			at = " at http://127.0.0.1:10248/healthz"
		}
		i.Printf("[wait-control-plane] Waiting for the kubelet to boot up the control plane as static Pods from directory "+
			"%q\n[kubelet-check] Waiting for a healthy kubelet%s. This can take up to 4m0s\n", dir, at)
		i.until(4*time.Minute, pollEvery, func() bool { return i.listens(10250) })
		i.Printf("[kubelet-check] The kubelet is healthy after %v\n", elapsed())
	}
	if err := i.connect(adminConf); err != nil {
		return err
	}
	admin, err := controlplane.ReadKubeconfig(i.process, adminConf)
	if err != nil {
		return err
	}
	if err := i.restartProxy(admin.Server, admin.Authority); err != nil {
		return err
	}
	return i.waitForComponents(elapsed)
}

// waitForComponents waits until the API server answers, from v1.33 on also for the others.
func (i *initialization) waitForComponents(elapsed func() time.Duration) error {
	healthy := func() bool {
		_, err := i.client.Do(i.proc, &api.Request{Verb: api.Get, Path: "/healthz", Within: requestWithin})
		return err == nil
	}
	switch {
	case i.version.Minor >= 33:
		i.Printf("[control-plane-check] Waiting for healthy control plane components. This can take up to 4m0s\n"+
			"[control-plane-check] Checking kube-apiserver at https://%s:6443/livez\n[control-plane-check] Checking "+
			"kube-controller-manager at https://127.0.0.1:10257/healthz\n[control-plane-check] Checking kube-scheduler at "+
			"https://127.0.0.1:10259/livez\n", i.address())
	case i.version.Minor >= 30:
		i.Printf("[api-check] Waiting for a healthy API server. This can take up to 4m0s\n")
	}
	checks := []struct {
		name string
		done func() bool
	}{{"kube-controller-manager", func() bool { return i.listens(10257) }},
		{"kube-scheduler", func() bool { return i.listens(10259) }}, {apiServer, healthy}}
	if i.version.Minor < 33 {
		checks = checks[2:]
	}
	for _, check := range checks {
		if !i.until(4*time.Minute, pollEvery, check.done) {
			return i.unhealthy(check.name, elapsed())
		}
		switch {
		case i.version.Minor >= 33:
			i.Printf("[control-plane-check] %s is healthy after %v\n", check.name, elapsed())
		case i.version.Minor >= 30:
			i.Printf("[api-check] The API server is healthy after %v\n", elapsed())
		default:
			i.Printf("[apiclient] All control plane components are healthy after %d.%06d seconds\n", elapsed()/time.Second,
				elapsed()%time.Second/time.Microsecond)
		}
	}
	return nil
}

// unhealthy says where to look (apiclient.PrintControlPlaneErrorHelpScreen).
func (i *initialization) unhealthy(component string, after time.Duration) error {
	if i.version.Minor >= 33 {
		i.Printf("[control-plane-check] %s is not healthy after %v\n", component, after)
	}
	i.Printf("\nA control plane component may have crashed or exited when started by the container runtime.\nTo " +
		"troubleshoot, list all containers using your preferred container runtimes CLI.\nHere is one example how you may " +
		"list all running Kubernetes containers by using crictl:\n\t- 'crictl ps -a | grep kube | grep -v pause'\n\tOnce " +
		"you have found the failing container, you can inspect its logs with:\n\t- 'crictl logs CONTAINERID'\n\n")
	if i.version.Minor < 30 {
		return errors.New("couldn't initialize a Kubernetes cluster")
	}
	return errors.New("failed while waiting for the control plane to start: timed out waiting for the condition")
}

// listens reports whether some program of the machine has a port, as net.Listen finds out.
func (r *run) listens(port int) bool {
	listener, err := r.process.Listen(port, func(*hardwareConn) {})
	if err != nil {
		return true
	}
	listener.Close()
	return false
}
