package keepalived

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ConfigPath is the file that keepalived reads.
const ConfigPath = "/etc/keepalived/keepalived.conf"

// Config is what keepalived.conf says of its one instance.
type Config struct {
	Name      string // VI_1
	Master    bool   // state MASTER: it says who has the address at first, and forbids nopreempt
	Interface string
	RouterID  int // instances with the same one belong together
	Priority  int // the highest has the address
	AdvertInt time.Duration
	NoPreempt bool   // the address stays where it is when a higher priority returns
	Address   string // 10.0.0.10/24
	Answers   bool   // higher_prio_send_advert: a master that meets a higher priority says so before it gives up
	Scripts   []Script
}

// Text writes the configuration as guides for kubeadm have it (kubernetes/kubeadm docs/ha-considerations.md).
func (c *Config) Text() string {
	state, preempt := "BACKUP", ""
	if c.Master {
		state = "MASTER"
	}
	if c.NoPreempt {
		preempt = "    nopreempt\n"
	}
	var scripts, tracks string
	for _, s := range c.Scripts {
		scripts, tracks = scripts+s.text(), tracks+"    track_script {\n        "+s.Name+"\n    }\n"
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
`, c.Name, state, c.Interface, c.RouterID, c.Priority, c.AdvertInt/time.Second, preempt, c.Address, tracks)
}

// Parse reads keepalived.conf, and returns what keepalived complains about and ignores. Defaults are keepalived's:
// priority 100, advert_int 1. Errors: there is nothing to do.
func Parse(text string) (c *Config, complaints []string, err error) {
	c = &Config{Priority: 100, AdvertInt: time.Second}
	var blocks []string
	var scripts []Script
	var tracks [][]string
	complain := func(complaint string) {
		if complaint != "" {
			complaints = append(complaints, complaint)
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
				scripts = append(scripts, Script{Name: words[1], Interval: time.Second, Fall: 1, Rise: 1})
			}
		case words[0] == "}" && len(blocks) > 0:
			blocks = blocks[:len(blocks)-1]
		case within == "global_defs" && words[0] == "vrrp_higher_prio_send_advert":
			c.Answers = words[len(words)-1] != "false"
		case within == "vrrp_instance virtual_ipaddress":
			c.Address = words[0]
		case within == "vrrp_instance":
			complain(c.set(words))
		case within == "vrrp_script":
			complain(scripts[len(scripts)-1].set(words))
		case within == "vrrp_instance track_script":
			tracks = append(tracks, words)
		}
	}
	for _, words := range tracks {
		complain(c.track(scripts, words))
	}
	switch {
	case c.Name == "":
		return nil, complaints, fmt.Errorf("no vrrp_instance in %s", ConfigPath)
	case c.Address == "":
		return nil, complaints, fmt.Errorf("(%s) No VIP specified; at least one is required", c.Name)
	case c.NoPreempt && c.Master:
		c.NoPreempt = false
		complaints = append(complaints, fmt.Sprintf("(%s) Warning - nopreempt will not work with initial state MASTER - "+
			"clearing", c.Name))
	}
	return c, complaints, nil
}

// track takes in a line of track_script: the name of a script, and perhaps a weight instead of its own.
func (c *Config) track(scripts []Script, words []string) (complaint string) {
	i := slices.IndexFunc(scripts, func(s Script) bool { return s.Name == words[0] && s.Command != "" })
	if i < 0 {
		return fmt.Sprintf("(%s) track script %s not found, ignoring...", c.Name, words[0])
	}
	s := scripts[i]
	if len(words) > 1 {
		complaint = s.set(words[1:])
	}
	c.Scripts = append(c.Scripts, s)
	return complaint
}

// set takes in one setting of the instance. What is wrong with it is returned, and it keeps its default.
func (c *Config) set(words []string) (complaint string) {
	value := strings.Join(words[1:], " ")
	number := func(least, most int, to func(int)) {
		n, err := strconv.Atoi(value)
		if err != nil || n < least || n > most {
			complaint = fmt.Sprintf("(%s) %s '%s' must be between %d & %d", c.Name, words[0], value, least, most)
			return
		}
		to(n)
	}
	switch words[0] {
	case "state":
		c.Master = value == "MASTER"
	case "interface":
		c.Interface = value
	case "virtual_router_id":
		number(1, 255, func(n int) { c.RouterID = n })
	case "priority":
		number(1, 255, func(n int) { c.Priority = n })
	case "advert_int":
		number(1, 255, func(n int) { c.AdvertInt = time.Duration(n) * time.Second })
	case "nopreempt":
		c.NoPreempt = true
	case "higher_prio_send_advert":
		c.Answers = value != "false"
	default:
		return fmt.Sprintf("Unknown keyword '%s'", words[0])
	}
	return complaint
}
