package fetch

import (
	"slices"
	"strings"
)

// commonTopLevelDomains mark a name as one on the internet. Others, such as dev and prod, are more often the namespace in SERVICE.NAMESPACE.
var commonTopLevelDomains = []string{"com", "org", "net", "io", "edu", "gov", "co", "de", "uk", "fr", "cn", "jp", "in"}

// publicNameServers are the addresses with which people usually test their connection to the internet.
var publicNameServers = []string{"8.8.8.8", "8.8.4.4", "1.1.1.1", "1.0.0.1", "9.9.9.9"}

// ReportIfOutsideSimulation gives a notice if a name or address that a program could not resolve or reach would probably work from
// a real machine.
func ReportIfOutsideSimulation(c *programCall, host string) {
	switch m := c.Env.Machine; {
	case host == datacenterDNSAddress:
		m.ReportUnmodeled("the gateway "+host+" answers only DNS queries", "a real one usually answers ping")
	case slices.Contains(publicNameServers, host) || isInternetName(host):
		m.ReportUnmodeled("hosts on the internet cannot be resolved or reached, except to download Kubernetes and etcd",
			"a real machine or pod may reach "+host)
	}
}

// isInternetName reports whether a host name probably exists on the internet. Names below the example domains of RFC 2606 do not.
func isInternetName(host string) bool {
	labels := strings.Split(strings.ToLower(strings.TrimSuffix(host, ".")), ".")
	n := len(labels)
	if n < 2 || !slices.Contains(commonTopLevelDomains, labels[n-1]) {
		return false
	}
	return labels[n-2] != "example" || n == 2 || n == 3 && labels[0] == "www"
}
