package hostctl

import (
	"cmp"
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models openssl s_client (OpenSSL 3.0) as a way to see the certificate that an API server, a kubelet or etcd presents. Leaves
// out: other servers, client certificates, the details of the session, and sending data.

// connectTimeout limits the wait for a server's certificate. The real program waits as long as TCP does.
const connectTimeout = 30 * time.Second

func (c *opensslCall) connect() int {
	address := cmp.Or(c.optionValues["-connect"], "localhost:4433")
	if len(c.operands) > 0 {
		address = c.operands[0]
	}
	options := hardware.VerifyOptions{Now: c.Env.Machine.Clock().Now()}
	if file := c.optionValues["-CAfile"]; file != "" {
		var err error
		if options.Roots, err = c.readCertificates(file, "certificate"); err != nil {
			return c.finish(err)
		}
	}
	chain, err := c.serverCertificate(address)
	switch {
	case len(chain) > 0:
	case hardware.IsConnectionError(err):
		return c.Failf(1, "BIO_connect: %v", err)
	default:
		return c.Refusef(1, "openssl s_client: ksim does not model the certificate of the server at %s", address)
	}
	c.Printf("CONNECTED(00000003)\n---\nCertificate chain\n")
	for i, link := range chain {
		c.Printf("%2d s:%s\n   i:%s\n", i, distinguishedName(link.Subject), distinguishedName(link.Issuer))
		if c.has("-showcerts") {
			c.Printf("%s", link.PEM())
		}
	}
	c.Printf("---\nServer certificate\n")
	if !c.has("-showcerts") {
		c.Printf("%s", chain[0].PEM())
	}
	code, result := 0, "ok"
	if err := chain.Verify(options); err != nil {
		code, result = verifyErrorCode(err, chain[0], options.Now)
	}
	c.Printf("subject=%s\nissuer=%s\n---\nVerify return code: %d (%s)\n---\n", distinguishedName(chain[0].Subject),
		distinguishedName(chain[0].Issuer), code, result)
	return 0
}

// serverCertificate returns the certificate chain that the server at address presents in a TLS handshake.
func (c *opensslCall) serverCertificate(address string) (chain hardware.Certificates, err error) {
	client := hardware.TLSClient{SkipVerify: true, OnServerCertificate: func(presented hardware.Certificates) { chain = presented }}
	c.RunAsProcess("openssl", func(p *hardware.Process, proc *sim.Proc) int {
		transport := hardware.NewTransport(p, hardware.TransportConfig{})
		_, err = transport.Do(proc, address, &api.Request{Verb: api.Get, Path: "/healthz", TLS: client.To(p.Machine(), address)}, connectTimeout)
		transport.Close()
		return 0
	})
	return chain, err
}
