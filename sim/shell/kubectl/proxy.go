package kubectl

import (
	"fmt"
	"regexp"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models kubectl proxy (pkg/cmd/proxy and pkg/proxy, v0.36): a local port without TLS that forwards requests to the API
// server with the kubeconfig's credentials. Leaves out: watches, host and method filters, static files.

func runProxy(k *kubectl, _ []string) error {
	port, _ := k.flags.GetInt("port") // cannot fail: the command defines this flag
	if port == 0 {
		const first, last = 32768, 60999 // the default of net.ipv4.ip_local_port_range
		port = first + k.proc.Kernel().Rand("kubectl").IntN(last-first)
	}
	address := k.stringFlag("address")
	server := hardware.NewServer(k.proxyRequest)
	if _, err := k.process.Listen(port, func(conn *hardware.Conn) {
		if address == "127.0.0.1" && conn.RemoteName() != k.Env.Machine.Name {
			conn.Abort()
			return
		}
		server.Accept(conn)
	}); err != nil {
		return fmt.Errorf("listen tcp %s:%d: bind: address already in use", address, port)
	}
	k.Printf("Starting to serve on %s:%d\n", address, port)
	_, _ = sim.NewFuture[struct{}]().Await(k.proc, sim.NoTimeout) // block until the process is terminated
	return nil
}

// proxyRejectedPaths is the default of --reject-paths.
var proxyRejectedPaths = regexp.MustCompile(`^/api/.*/pods/.*/(exec|attach)`)

// proxyRequest forwards a request to the API server with kubectl's own credentials.
func (k *kubectl) proxyRequest(call *hardware.Call) {
	asked, ok := call.Request.(*api.Request)
	if !ok || proxyRejectedPaths.MatchString(controlplane.RequestPath(asked)) {
		call.Reply(&api.Response{Status: 403, Body: "Forbidden\n"})
		return
	}
	r := *asked
	r.User = ""
	r.Groups = nil
	r.Token = ""
	r.Impersonate = nil
	k.client.Start(&r, func(resp *api.Response, err error) {
		if err != nil {
			call.Fail(err)
			return
		}
		call.Reply(resp)
	})
}
