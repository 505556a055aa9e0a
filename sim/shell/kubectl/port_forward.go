package kubectl

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// Models kubectl port-forward (pkg/cmd/portforward and client-go tools/portforward, v0.36). It stays bound to the pod
// that it first chose, and notices the pod's termination only on the next request. Each request passes through the API
// server and the kubelet, and it ends when its connection to them does.
// Leaves out: requests other than GET, waiting for a pod (--pod-running-timeout), and the four-hour idle timeout.

// portForwarder is the state of one kubectl port-forward.
type portForwarder struct {
	*kubectl
	pod            *corev1.Pod
	sandbox        string // the ID of the pod's sandbox in the container runtime
	loopbackOnly   bool   // the ports listen only on the loopback address
	connectionLost *sim.Future[struct{}]
}

func runPortForward(k *kubectl, args []string) error {
	if len(args) < 2 {
		return usageErrorWithHelpf("port-forward", "TYPE/NAME and list of ports are required for port-forward")
	}
	obj, err := k.objectNamed(args[0])
	if err != nil {
		return err
	}
	pods, err := k.podsFor(obj)
	if err != nil {
		return err
	}
	f := &portForwarder{kubectl: k, pod: pods[0], connectionLost: sim.NewFuture[struct{}]()}
	var ports [][2]int
	for _, arg := range args[1:] {
		local, remote, err := forwardedPorts(arg, obj, f.pod)
		if err != nil {
			return err
		}
		ports = append(ports, [2]int{local, remote})
	}
	if f.pod.Status.Phase != corev1.PodRunning {
		return fmt.Errorf("unable to forward port because pod is not running. Current status=%v", f.pod.Status.Phase)
	}
	if f.sandbox, err = k.callPodSubresource(f.pod, "portforward", "", nil); err != nil {
		return fmt.Errorf("error upgrading connection: %v", err)
	}
	listening := false
	for _, port := range ports {
		listening = f.listen(port[0], port[1]) || listening
	}
	if !listening {
		return fmt.Errorf("unable to listen on any of the requested ports: %s",
			strings.NewReplacer("[[", "[{", "]]", "}]", "] [", "} {").Replace(fmt.Sprint(ports)))
	}
	// This request detects a lost connection: the kubelet never answers it, so it completes only when a connection between kubectl and the
	// kubelet closes.
	k.client.Start(&api.Request{Verb: api.Get, Resource: api.Pods, Subresource: "portforward", Namespace: f.pod.Namespace,
		Name: f.pod.Name, Path: "?hold"}, func(*api.Response, error) { f.connectionLost.Resolve(struct{}{}, nil) })
	_, _ = f.connectionLost.Await(k.proc, sim.NoTimeout) // cannot fail: there is no deadline
	if !k.clientRelease().Kubectl.PortForwardExitsOnError {
		k.klog("E", "portforward.go:233", "lost connection to pod")
		return nil
	}
	return errors.New("lost connection to pod")
}

// forwardedPorts parses [LOCAL:]REMOTE. A local port of 0 lets the system choose one.
func forwardedPorts(arg string, obj api.Object, pod *corev1.Pod) (local, remote int, err error) {
	localPort, remotePort, both := strings.Cut(arg, ":")
	if !both {
		remotePort = localPort
	}
	if remotePort == "" {
		return 0, 0, errors.New("remote port cannot be empty")
	}
	named := 0 // the number of the Service or pod port that the argument names
	if service, ok := obj.(*corev1.Service); ok {
		named, remote, err = targetPort(service, pod, remotePort)
	} else {
		remote, err = podPort(pod, remotePort)
		named = remote
	}
	if err != nil || localPort == remotePort {
		return named, remote, err
	}
	n, err := strconv.ParseUint(localPort, 10, 16)
	if err != nil && localPort != "" {
		return 0, 0, fmt.Errorf("error parsing local port '%s': %w", localPort, err)
	}
	return int(n), remote, nil
}

// podPort resolves a TCP port of a pod by name or number.
func podPort(pod *corev1.Pod, name string) (int, error) {
	number, notNumber := strconv.Atoi(name)
	udp := false
	for _, c := range slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers) {
		for _, p := range c.Ports {
			if p.Name != name && int(p.ContainerPort) != number {
				continue
			}
			udp = p.Protocol == corev1.ProtocolUDP
			if !udp {
				return int(p.ContainerPort), nil
			}
		}
	}
	switch {
	case udp:
		return 0, fmt.Errorf("UDP protocol is not supported for %s", name)
	case notNumber != nil:
		return 0, fmt.Errorf("Pod '%s' does not have a named port '%s'", pod.Name, name)
	case number <= 0:
		return 0, errors.New("remote port must be > 0")
	}
	return number, nil
}

// targetPort resolves a TCP port of a Service by name or number, and returns it with the pod port that it maps to.
func targetPort(service *corev1.Service, pod *corev1.Pod, name string) (port, target int, err error) {
	number, notNumber := strconv.Atoi(name)
	err = fmt.Errorf("Service %s does not have a service port %s", service.Name, name)
	if notNumber != nil {
		err = fmt.Errorf("Service '%s' does not have a named port '%s'", service.Name, name)
	}
	for _, p := range service.Spec.Ports {
		switch {
		case p.Name != name && int(p.Port) != number:
		case p.Protocol == corev1.ProtocolUDP:
			err = fmt.Errorf("UDP protocol is not supported for %s", name)
		case service.Spec.ClusterIP == corev1.ClusterIPNone:
			return int(p.Port), int(p.Port), nil
		case p.TargetPort.StrVal == "":
			return int(p.Port), p.TargetPort.IntValue(), nil
		default:
			target, err = podPort(pod, p.TargetPort.StrVal)
			return int(p.Port), target, err
		}
	}
	return 0, 0, err
}

// listen opens a local port and reports whether it succeeded.
func (f *portForwarder) listen(local, remote int) bool {
	if local == 0 {
		const first, last = 32768, 60999 // the default of net.ipv4.ip_local_port_range
		local = first + f.proc.Kernel().Rand("kubectl").IntN(last-first)
	}
	addresses, _ := f.flags.GetStringSlice("address") // cannot fail: the command defines this flag
	if len(addresses) == 0 {
		addresses = []string{"localhost"}
	}
	if at := slices.Index(addresses, "localhost"); at >= 0 {
		addresses = slices.Replace(addresses, at, at+1, "127.0.0.1", "[::1]")
	}
	f.loopbackOnly = !slices.ContainsFunc(addresses, func(a string) bool { return a != "127.0.0.1" && a != "[::1]" })
	_, err := f.process.Listen(local, func(conn *hardware.Conn) {
		if f.loopbackOnly && conn.RemoteName() != f.Env.Machine.Name {
			conn.Abort()
			return
		}
		f.Printf("Handling connection for %d\n", local)
		hardware.NewServer(func(call *hardware.Call) {
			f.process.Go("forward", func(p *sim.Proc) { f.forward(p, conn, call, [2]int{local, remote}) })
		}).Accept(conn)
	})
	if err != nil {
		f.Failf(0, "Unable to listen on port %d: Listeners failed to create with the following errors: [unable to create "+
			"listener: Error listen tcp4 127.0.0.1:%[1]d: bind: address already in use unable to create listener: Error "+
			"listen tcp6 [::1]:%[1]d: bind: address already in use]", local)
		return false
	}
	for _, address := range addresses {
		f.Printf("Forwarding from %s:%d -> %d\n", address, local, remote)
	}
	return true
}

// forward relays one request to the pod. Since v1.23, an error terminates the command.
func (f *portForwarder) forward(p *sim.Proc, conn *hardware.Conn, call *hardware.Call, ports [2]int) {
	options := url.Values{"sandbox": {f.sandbox}, "port": {strconv.Itoa(ports[1])}}
	if get, ok := call.Request.(hardware.HTTPGet); ok {
		options.Set("path", get.HTTPPath())
	}
	resp, err := f.client.Do(p, &api.Request{Verb: api.Get, Resource: api.Pods, Subresource: "portforward",
		Namespace: f.pod.Namespace, Name: f.pod.Name, Path: "?" + options.Encode()})
	if page := (&containerd.HTTPPage{}); err == nil && json.Unmarshal([]byte(resp.Body), page) == nil {
		call.Reply(page)
		return
	}
	conn.Close()
	if api.IsNotFound(err) {
		err = containerd.SandboxNotFoundError(f.sandbox)
	}
	text := fmt.Sprintf("an error occurred forwarding %d -> %d: error forwarding port %[2]d to pod %s, uid : %v", ports[0],
		ports[1], f.sandbox, err)
	if f.clientRelease().StructuredUnhandledErrors {
		text = fmt.Sprintf(`"Unhandled Error" err=%q`, text)
	}
	f.Failf(0, "E%s %7d portforward.go:424] %s", f.Env.Machine.Clock().Now().UTC().Format("0102 15:04:05.000000"),
		f.process.PID, text)
	if f.clientRelease().Kubectl.PortForwardExitsOnError {
		f.connectionLost.Resolve(struct{}{}, nil)
	}
}
