// Package netplan models how Ubuntu 24.04 configures a machine's addresses from /etc/netplan (netplan 1.0, src/parse.c).
//
// It reads the addresses and dhcp4 of eth0. It leaves out all other settings and devices,
// which give a notice. Start reading at Addresses.
package netplan

import (
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"ksim/sim/hardware"
)

// Dir is netplan's configuration directory, and ConfigPath is the file that a new machine comes with.
const (
	Dir        = "/etc/netplan"
	ConfigPath = Dir + "/50-cloud-init.yaml"
)

// Config returns the installed configuration of a machine.
func Config(m *hardware.Machine) string {
	return `network:
  version: 2
  ethernets:
    eth0:
      addresses:
        - ` + m.InitialAddress().String() + `
      routes:
        - to: default
          via: ` + hardware.DefaultGatewayIP + `
      nameservers:
        addresses:
          - ` + hardware.DefaultGatewayIP + "\n"
}

// BootAddresses returns the addresses that a machine has after booting. An invalid configuration leaves it without any.
func BootAddresses(m *hardware.Machine) []netip.Prefix {
	addresses, _ := Addresses(m) // addresses is empty on error
	return addresses
}

// Addresses returns the addresses that the machine's configuration gives to eth0, or netplan's error.
func Addresses(m *hardware.Machine) ([]netip.Prefix, error) {
	initial := []netip.Prefix{m.InitialAddress()}
	files := slices.DeleteFunc(m.Disk().List(Dir), func(name string) bool { return path.Dir(name) != Dir || path.Ext(name) != ".yaml" })
	p := parser{machine: m}
	for _, p.file = range files {
		text, _ := m.Disk().ReadFile(p.file) // cannot fail: the file was just listed
		if len(files) == 1 && string(text) == Config(m) {
			return initial, nil // fast path: the installed file is unchanged, so skip parsing
		}
		var document yaml.Node
		if err := yaml.Unmarshal(text, &document); err != nil {
			return nil, fmt.Errorf("%s: Invalid YAML: %s", p.file, strings.TrimPrefix(err.Error(), "yaml: "))
		}
		for _, root := range document.Content {
			if err := p.eachEntry(root, p.readRoot); err != nil {
				return nil, err
			}
		}
	}
	if !p.hasEth0 {
		if m.Disk().Exists("/etc/hostname") { // skip the notice if /etc/hostname is missing too, which means that the disk was wiped
			m.ReportUnmodeled(Dir+" does not configure eth0, and the machine gets its first address",
				"a real machine may be left without one")
		}
		return initial, nil
	}
	if p.dhcp && !slices.Contains(p.addresses, initial[0]) {
		return append(p.addresses, initial...), nil
	}
	return p.addresses, nil
}

// parser merges the files. As in netplan, a later file overrides single values and adds to lists.
type parser struct {
	machine       *hardware.Machine
	file          string
	hasEth0, dhcp bool
	addresses     []netip.Prefix
}

func (p *parser) errorAt(n *yaml.Node, format string, args ...any) error {
	return fmt.Errorf("%s:%d:%d: Error in network definition: %s", p.file, n.Line, n.Column, fmt.Sprintf(format, args...))
}

func (p *parser) eachEntry(n *yaml.Node, read func(key, value *yaml.Node) error) error {
	if n.Kind != yaml.MappingNode {
		return p.errorAt(n, "expected mapping (check indentation)")
	}
	for pair := range slices.Chunk(n.Content, 2) {
		if err := read(pair[0], pair[1]); err != nil {
			return err
		}
	}
	return nil
}

// skipKeyIfKnown records a notice for a valid key that ksim does not model, and returns an error for an invalid key. known lists the valid
// keys.
func (p *parser) skipKeyIfKnown(key *yaml.Node, known string) error {
	if !slices.Contains(strings.Fields(known), key.Value) {
		return p.errorAt(key, "unknown key '%s'", key.Value)
	}
	p.reportUnmodeledKey(key)
	return nil
}

func (p *parser) reportUnmodeledKey(key *yaml.Node) {
	p.machine.ReportUnmodeled(key.Value+" in "+p.file+" has no effect", "a real machine may lose its connection")
}

func (p *parser) readRoot(key, value *yaml.Node) error {
	if key.Value != "network" {
		return p.skipKeyIfKnown(key, "")
	}
	return p.eachEntry(value, p.readNetwork)
}

func (p *parser) readNetwork(key, value *yaml.Node) error {
	switch {
	case key.Value == "version" && value.Value != "2":
		return p.errorAt(value, "Only version 2 is supported")
	case key.Value == "version" || key.Value == "renderer" && value.Value == "networkd":
		return nil
	case key.Value == "ethernets":
		return p.eachEntry(value, p.readEthernet)
	}
	return p.skipKeyIfKnown(key, `renderer bonds bridges dummy-devices modems nm-devices openvswitch tunnels virtual-ethernets vlans vrfs wifis`)
}

func (p *parser) readEthernet(name, settings *yaml.Node) error {
	if name.Value != "eth0" {
		p.reportUnmodeledKey(name)
		return nil
	}
	p.hasEth0 = true
	return p.eachEntry(settings, p.readSetting)
}

func (p *parser) readSetting(key, value *yaml.Node) error {
	switch key.Value {
	case "addresses":
		return p.readAddresses(value)
	case "dhcp4":
		if value.Decode(&p.dhcp) != nil {
			return p.errorAt(value, "invalid boolean value '%s'", value.Value)
		}
		return nil
	case "dhcp6", "optional":
		return nil // the network has no DHCPv6 server, and booting does not wait for the interface
	case "routes", "gateway4", "nameservers":
		if !usesOnlyDefaultGateway(value) {
			p.reportUnmodeledKey(key)
		}
		return nil
	}
	return p.skipKeyIfKnown(key, `accept-ra activation-mode auth critical delay-virtual-functions-rebind dhcp-identifier dhcp4-overrides
		dhcp6-overrides embedded-switch-mode emit-lldp gateway6 generic-receive-offload generic-segmentation-offload ignore-carrier
		infiniband-mode ipv6-address-generation ipv6-address-token ipv6-mtu ipv6-privacy large-receive-offload link link-local macaddress
		match mtu neigh-suppress networkmanager openvswitch optional-addresses ra-overrides receive-checksum-offload renderer
		routing-policy set-name tcp-segmentation-offload tcp6-segmentation-offload
		transmit-checksum-offload virtual-function-count wakeonlan`)
}

// usesOnlyDefaultGateway reports whether a route or name server setting refers only to the default gateway, as the installed
// configuration does.
func usesOnlyDefaultGateway(n *yaml.Node) bool {
	if n.Kind == yaml.ScalarNode {
		return slices.Contains([]string{hardware.DefaultGatewayIP, "to", "via", "default", "0.0.0.0/0", "addresses"}, n.Value)
	}
	return !slices.ContainsFunc(n.Content, func(child *yaml.Node) bool { return !usesOnlyDefaultGateway(child) })
}

func (p *parser) readAddresses(list *yaml.Node) error {
	if list.Kind != yaml.SequenceNode {
		return p.errorAt(list, "expected sequence")
	}
	for _, item := range list.Content {
		if item.Kind == yaml.MappingNode && len(item.Content) > 0 { // an address with a label or a lifetime
			item = item.Content[0]
		}
		address, err := netip.ParsePrefix(item.Value)
		switch {
		case !strings.Contains(item.Value, "/"):
			return p.errorAt(item, "address '%s' is missing /prefixlength", item.Value)
		case err != nil:
			return p.errorAt(item, "malformed address '%s', must be X.X.X.X/NN or X:X:X:X:X:X:X:X/NN", item.Value)
		case !address.Addr().Is4():
			p.reportUnmodeledKey(item)
		case !slices.Contains(p.addresses, address):
			p.addresses = append(p.addresses, address)
		}
	}
	return nil
}
