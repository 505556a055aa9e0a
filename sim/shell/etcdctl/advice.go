package etcdctl

import (
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"ksim/sim/hardware"
	"ksim/sim/raft"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/advice"
	"ksim/sim/userland/program"
)

// toAdviceEtcdCall describes this invocation for package advice.
func (c *invocation) toAdviceEtcdCall() advice.EtcdCall {
	return advice.EtcdCall{Cluster: admin.ClusterOf(c.Env), Env: c.Env, Args: c.Args, EtcdMinorVersion: c.etcdMinorVersion}
}

// printAdvice prints the pending advice, at most once per invocation.
func (c *invocation) printAdvice() {
	if !c.advicePrinted && c.advice.Reason != "" {
		c.advicePrinted = true
		c.PrintAdvice(c.advice)
	}
}

// adviseAtExit prints advice if the command failed or did nothing.
func (c *invocation) adviseAtExit(status int) {
	call := c.toAdviceEtcdCall()
	failed := status != 0
	switch {
	case call.SnapshotVerb() != "":
		// Since v3.6, etcdctl responds to these commands by printing its help and exiting with status 0.
		failed = failed || c.Args[0] == "etcdctl" && c.etcdMinorVersion >= 6
		c.advice = call.AdviseOnSnapshotError()
	case c.Args[0] == "etcd" && len(c.Args) > 1 && c.Args[1] == "snapshot":
		c.advice = call.AdviseOnClientError("etcd is the server, and its client is etcdctl", nil)
	}
	if failed {
		c.printAdvice()
	}
}

// adviseOnUnknownFlag suggests the flag that was probably meant, such as --endpoints for --endpoint.
func (c *invocation) adviseOnUnknownFlag(cmd *command, err error) {
	typed, unknown := strings.CutPrefix(err.Error(), "unknown flag: ")
	if !unknown || c.Args[0] != "etcdctl" {
		return
	}
	var known []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, "--"+f.Name) })
	if intended := program.NearestWord(typed, known); intended != "" {
		reason := fmt.Sprintf("the flag is called %s", intended)
		c.advice = c.toAdviceEtcdCall().AdviseOnClientError(reason, map[string]string{typed: intended})
	}
}

// connectionFailed is called after each failed connection attempt. It checks whether a mistake on the command line
// explains the failure.
func (c *invocation) connectionFailed(endpoint string, err error) {
	call := c.toAdviceEtcdCall()
	switch {
	case c.rejectsBracketedIPv4() && raft.HasBracketedIPv4(endpoint):
		c.advice = call.AdviseOnClientError("this etcdctl accepts brackets only around IPv6 addresses", nil)
	case call.LacksCertificates():
		c.advice = call.AdviseOnClientError("etcd requires a client certificate", nil)
	}
	if !hardware.IsConnectionError(err) {
		c.handshakeError = err
	}
	if c.connectsWithoutTimeout && c.advice.Reason != "" {
		c.advice.Reason += ", so this command waits until you press Ctrl-C"
		c.printAdvice()
	}
}
