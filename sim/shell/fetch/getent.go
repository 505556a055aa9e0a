package fetch

import (
	"net/netip"
	"slices"
	"strings"
)

// Models getent hosts and ahosts (glibc 2.39): the addresses that programs get for a name. Leaves out: the other databases
// and IPv6.

// getentExitNotFound is the exit status if a key is not in the database (getent(1)).
const getentExitNotFound = 2

func getent(c *programCall) int {
	if len(c.Args) < 2 {
		return c.Failf(1, "getent: wrong number of arguments\nTry `getent --help' or `getent --usage' for more information.")
	}
	database, keys := c.Args[1], c.Args[2:]
	if database != "hosts" && database != "ahosts" && database != "ahostsv4" {
		return c.Refusef(1, "getent %s is not modelled by ksim; there are hosts, ahosts and ahostsv4", database)
	}
	if len(keys) == 0 {
		for _, entry := range hostsFileEntries(c) {
			c.Printf("%-15s %s\n", entry[0], strings.Join(entry[1:], " "))
		}
	}
	status := 0
	for _, key := range keys {
		if strings.HasPrefix(key, "-") {
			return c.Refusef(1, "getent: the option %s is not modelled by ksim", key)
		}
		addresses, name := lookUpAddresses(c, key), key
		if slices.Contains(addresses, key) && database == "hosts" {
			name = lookUpName(c, key)
		}
		if len(addresses) == 0 || name == "" {
			ReportIfOutsideSimulation(c, key)
			status = getentExitNotFound
			continue
		}
		for _, address := range addresses {
			if database == "hosts" {
				c.Printf("%-15s %s\n", address, name)
			} else {
				c.Printf("%-15s STREAM %s\n%-15[1]s DGRAM  \n%-15[1]s RAW    \n", address, name)
				name = "" // only the first result of getaddrinfo has a name
			}
		}
	}
	return status
}

// hostsFileEntries returns the lines of /etc/hosts, each as an address followed by its names.
func hostsFileEntries(c *programCall) [][]string {
	text, _ := c.Env.Machine.Disk().ReadFile(c.Env.PathOnMachine("/etc/hosts")) // a missing file has no entries
	var entries [][]string
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		if words := strings.Fields(line); len(words) > 1 {
			entries = append(entries, words)
		}
	}
	return entries
}

// lookUpAddresses returns the addresses of a name, or nil if it has none. An IP address is returned unchanged.
func lookUpAddresses(c *programCall, name string) []string {
	if _, err := netip.ParseAddr(name); err == nil {
		return []string{name}
	}
	if c.Env.ContainerToHostPath != nil && name != "localhost" {
		addresses, _ := ResolveAddresses(c, name) // nil on failure
		return addresses
	}
	m := c.Env.Machine
	if addresses := m.Datacenter().ResolveDNS(m.LookupHostsFile(name)).Addresses; len(addresses) > 0 {
		return addresses
	}
	if address, _, _ := m.Ping(name); address != "" { // Ping returns the resolved address even if the host does not answer
		return []string{address}
	}
	return nil
}

// lookUpName returns the names of an address, or "" if it has none.
func lookUpName(c *programCall, address string) string {
	for _, entry := range hostsFileEntries(c) {
		if entry[0] == address {
			return strings.Join(entry[1:], " ")
		}
	}
	if m := c.Env.Machine.Datacenter().Machine(address); m != nil {
		return m.Name
	}
	return ""
}
