package keepalived

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ConfigPath is keepalived's configuration file.
const ConfigPath = "/etc/keepalived/keepalived.conf"

// Config holds the settings of the single VRRP instance in keepalived.conf.
type Config struct {
	Name                 string // the instance name, such as VI_1
	StartAsMaster        bool   // "state MASTER": marks the intended initial holder of the VIP and disables nopreempt
	Interface            string
	RouterID             int // virtual_router_id; instances with the same ID share a VIP
	Priority             int // the instance with the highest priority holds the VIP
	AdvertInterval       time.Duration
	NoPreempt            bool   // the VIP does not move back when a higher-priority instance returns
	VirtualIP            string // the VIP with its prefix length, such as 10.0.0.10/24
	HigherPrioSendAdvert bool   // higher_prio_send_advert: a master advertises once more before yielding to a higher priority
	Scripts              []Script
}

// Text renders the configuration in the form used by the kubeadm guides (kubernetes/kubeadm docs/ha-considerations.md).
func (c *Config) Text() string {
	state, preempt := "BACKUP", ""
	if c.StartAsMaster {
		state = "MASTER"
	}
	if c.NoPreempt {
		preempt = "    nopreempt\n"
	}
	var scripts, tracks string
	for _, s := range c.Scripts {
		scripts, tracks = scripts+s.configBlockText(), tracks+"    track_script {\n        "+s.Name+"\n    }\n"
	}
	return scripts + fmt.Sprintf(`vrrp_instance %s {
    state %s
    interface %s
    virtual_router_id %d
    priority %d
    advert_int %d
%s    virtual_ipaddress {
        %s
    }
%s}
`, c.Name, state, c.Interface, c.RouterID, c.Priority, c.AdvertInterval/time.Second, preempt, c.VirtualIP, tracks)
}

// Parse parses keepalived.conf and also returns warnings about the settings that keepalived ignores. It applies
// keepalived's defaults: priority 100, advert_int 1. It returns an error if there is no instance or no VIP.
func Parse(text string) (c *Config, warnings []string, err error) {
	c = &Config{Priority: 100, AdvertInterval: time.Second}
	var blocks []string
	var scripts []Script
	var tracks [][]string
	warn := func(complaint string) {
		if complaint != "" {
			warnings = append(warnings, complaint)
		}
	}
	for _, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		line, _, _ = strings.Cut(line, "!")
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		within := strings.Join(blocks, " ")
		switch {
		case words[len(words)-1] == "{":
			blocks = append(blocks, words[0])
			if words[0] == "vrrp_instance" && len(words) > 2 {
				c.Name = words[1]
			}
			if words[0] == "vrrp_script" {
				scripts = append(scripts, Script{Name: words[1], Interval: time.Second, FailureThreshold: 1, SuccessThreshold: 1})
			}
		case words[0] == "}" && len(blocks) > 0:
			blocks = blocks[:len(blocks)-1]
		case within == "global_defs" && words[0] == "vrrp_higher_prio_send_advert":
			c.HigherPrioSendAdvert = words[len(words)-1] != "false"
		case within == "vrrp_instance virtual_ipaddress":
			c.VirtualIP = words[0]
		case within == "vrrp_instance":
			warn(c.parseSetting(words))
		case within == "vrrp_script":
			warn(scripts[len(scripts)-1].parseSetting(words))
		case within == "vrrp_instance track_script":
			tracks = append(tracks, words)
		}
	}
	for _, words := range tracks {
		warn(c.parseTrackScript(scripts, words))
	}
	switch {
	case c.Name == "":
		return nil, warnings, fmt.Errorf("no vrrp_instance in %s", ConfigPath)
	case c.VirtualIP == "":
		return nil, warnings, fmt.Errorf("(%s) No VIP specified; at least one is required", c.Name)
	case c.NoPreempt && c.StartAsMaster:
		c.NoPreempt = false
		warnings = append(warnings, fmt.Sprintf("(%s) Warning - nopreempt will not work with initial state MASTER - "+
			"clearing", c.Name))
	}
	return c, warnings, nil
}

// parseTrackScript parses a track_script line: a script name and an optional weight that overrides the script's own.
func (c *Config) parseTrackScript(scripts []Script, words []string) (warning string) {
	i := slices.IndexFunc(scripts, func(s Script) bool { return s.Name == words[0] && s.Command != "" })
	if i < 0 {
		return fmt.Sprintf("(%s) track script %s not found, ignoring...", c.Name, words[0])
	}
	s := scripts[i]
	if len(words) > 1 {
		warning = s.parseSetting(words[1:])
	}
	c.Scripts = append(c.Scripts, s)
	return warning
}

// parseSetting parses one instance setting. For an invalid value it returns a warning and keeps the default.
func (c *Config) parseSetting(words []string) (warning string) {
	value := strings.Join(words[1:], " ")
	number := func(least, most int, to func(int)) {
		n, err := strconv.Atoi(value)
		if err != nil || n < least || n > most {
			warning = fmt.Sprintf("(%s) %s '%s' must be between %d & %d", c.Name, words[0], value, least, most)
			return
		}
		to(n)
	}
	switch words[0] {
	case "state":
		c.StartAsMaster = value == "MASTER"
	case "interface":
		c.Interface = value
	case "virtual_router_id":
		number(1, 255, func(n int) { c.RouterID = n })
	case "priority":
		number(1, 255, func(n int) { c.Priority = n })
	case "advert_int":
		number(1, 255, func(n int) { c.AdvertInterval = time.Duration(n) * time.Second })
	case "nopreempt":
		c.NoPreempt = true
	case "higher_prio_send_advert":
		c.HigherPrioSendAdvert = value != "false"
	default:
		return fmt.Sprintf("Unknown keyword '%s'", words[0])
	}
	return warning
}
