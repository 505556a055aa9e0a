package keepalived

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// statement is a line of keepalived.conf, with the block that follows it.
type statement struct {
	words []string
	body  []statement
}

func (s statement) value() string { return strings.Join(s.words[1:], " ") }

// tokenPattern matches a line break, a comment, a quoted string, a brace or a word.
var tokenPattern = regexp.MustCompile(`\n|[#!].*|"(?:[^"\\\n]|\\.)*"|[{}]|(?:\$\{\w+\}|[^\s{}#!])+`)

// parser reads keepalived.conf. Like keepalived, it skips what is invalid with a warning.
type parser struct {
	config            *Config
	scripts           []Script // the vrrp_script blocks parsed so far; an instance can track only scripts defined before it
	defaultScriptUser string
	warnings          []string
	reportUnmodeled   func(what, realEffect string)
}

func (p *parser) warn(format string, args ...any) {
	p.warnings = append(p.warnings, fmt.Sprintf(format, args...))
}

func (p *parser) reportIgnored(s statement) {
	p.reportUnmodeled(fmt.Sprintf("%q in keepalived's configuration has no effect", strings.Join(s.words, " ")), "a real keepalived obeys it")
}

// parseUnmodeledStatement handles a statement that is not modeled in its context.
func (p *parser) parseUnmodeledStatement(s statement) {
	switch keyword := s.words[0]; {
	case isOneOf(keyword, harmlessKeywords):
		p.validateHarmlessKeyword(s)
	// $, @ and ~ start keepalived's parameters, conditions and loops.
	case isOneOf(keyword, unmodeledKeywords) || strings.ContainsAny(keyword[:1], "$@~"):
		p.reportIgnored(s)
	default:
		p.warn("Unknown keyword '%s'", keyword)
	}
}

// validateHarmlessKeyword warns about a missing or invalid value of a harmless keyword. keepalived words most of these warnings differently.
func (p *parser) validateHarmlessKeyword(s statement) {
	keyword, value := s.words[0], s.value()
	limits, isNumber := map[string][2]int{"max_auto_priority": {-1, 99}, "smtp_connect_timeout": {0, 4294},
		"vrrp_priority": {-20, 19}}[keyword]
	if value == "" {
		if isOneOf(keyword, "notification_email_from router_id script_user smtp_connect_timeout smtp_server vrrp_priority") {
			p.warn("%s is missing a parameter - ignoring", keyword)
		}
		return
	}
	if n, err := strconv.Atoi(s.words[1]); isNumber && (err != nil || n < limits[0] || n > limits[1]) {
		p.warn("%s '%s' must be in [%d, %d] - ignoring", keyword, value, limits[0], limits[1])
	}
	if keyword == "smtp_alert" && !isOneOf(value, "true on yes false off no") {
		p.warn("Invalid value '%s' for smtp_alert specified", value)
	}
}

func isOneOf(word, list string) bool { return slices.Contains(strings.Fields(list), word) }

// splitStatements parses the syntax of keepalived.conf.
func (p *parser) splitStatements(text string) []statement {
	open := []statement{{}} // stack of unclosed blocks; the bottom entry is the file itself
	endBlock := func() {
		last := len(open) - 1
		open[last-1].body = append(open[last-1].body, open[last])
		open = open[:last]
	}
	startsLine := true
	for _, word := range tokenPattern.FindAllString(text, -1) {
		block := &open[len(open)-1]
		last := len(block.body) - 1
		switch {
		case word == "\n" || word[0] == '#' || word[0] == '!':
		case word == "{" && last >= 0:
			head := block.body[last]
			block.body = block.body[:last]
			open = append(open, head)
		case word == "}" && len(open) > 1:
			endBlock()
		case word == "{" || word == "}":
			p.warn("Unexpected '%s' - ignoring", word)
		case startsLine:
			block.body = append(block.body, statement{words: []string{word}})
		default:
			block.body[last].words = append(block.body[last].words, word)
		}
		startsLine = word == "\n" || word == "{" || word == "}"
	}
	if len(open) > 1 {
		p.warn("There are %d missing '}'s or extra '{'s", len(open)-1)
	}
	for len(open) > 1 {
		endBlock()
	}
	return open[0].body
}

var errNoInstance = errors.New("Warning - keepalived has no configuration to run")

// Parse parses keepalived.conf and also returns warnings about the settings that keepalived ignores. It calls notice for
// those that are not modeled. It applies keepalived's defaults: priority 100, advert_int 1. It returns an error if there
// is no usable instance.
func Parse(text string, notice func(what, realEffect string)) (c *Config, warnings []string, err error) {
	c = &Config{Priority: 100, AdvertInterval: time.Second}
	p := &parser{config: c, reportUnmodeled: notice}
	var instance statement
	for _, s := range p.splitStatements(text) {
		switch keyword := s.words[0]; {
		case keyword == "global_defs":
			p.parseGlobals(s.body)
		case keyword == "vrrp_script" && len(s.words) > 1:
			if script := p.parseScript(s); c.Name == "" {
				p.scripts = append(p.scripts, script)
			}
		case keyword == "vrrp_instance" && len(s.words) > 1 && c.Name == "":
			instance, c.Name = s, s.words[1]
		default:
			p.parseUnmodeledStatement(s)
		}
	}
	for _, s := range instance.body {
		p.parseInstanceSetting(s)
	}
	switch {
	case c.Name == "":
		notice("keepalived exits because its configuration has no vrrp_instance", "a real keepalived keeps running and does nothing")
		return nil, p.warnings, errNoInstance
	case c.VirtualIP == "":
		return nil, p.warnings, fmt.Errorf("(%s) No VIP specified; at least one is required", c.Name)
	case c.Interface == "":
		notice("a vrrp_instance without an interface uses eth0", "a real keepalived refuses it unless it has unicast peers")
	case c.Interface != "eth0":
		p.warn("WARNING - interface %s for vrrp_instance %s doesn't exist", c.Interface, c.Name)
		return nil, p.warnings, errors.New("Non-existent interface specified in configuration")
	}
	if c.RouterID == 0 {
		return nil, p.warnings, fmt.Errorf("(%s) the virtual router id must be set", c.Name)
	}
	if c.NoPreempt && c.StartAsMaster {
		c.NoPreempt = false
		p.warn("(%s) Warning - nopreempt will not work with initial state MASTER - clearing", c.Name)
	}
	c.Scripts = slices.DeleteFunc(c.Scripts, func(s Script) bool {
		ignored := c.Priority == addressOwnerPriority && s.Weight != 0
		if ignored {
			p.warn("(%s) ignoring tracked script %s with weights due to address_owner", c.Name, s.Name)
		}
		return ignored
	})
	return c, p.warnings, nil
}

func (p *parser) parseGlobals(settings []statement) {
	for _, s := range settings {
		switch keyword := s.words[0]; {
		case keyword == "vrrp_higher_prio_send_advert":
			p.config.HigherPrioSendAdvert = !isOneOf(s.value(), "false off no")
		case keyword == "enable_script_security":
			p.defaultScriptUser = cmp.Or(p.defaultScriptUser, "keepalived_script")
		case keyword == "script_user" && len(s.words) > 1:
			p.defaultScriptUser = s.words[1]
		default:
			p.parseUnmodeledStatement(s)
		}
	}
}

// parseInstanceSetting parses one setting of the instance. For an invalid value it warns and keeps the default.
func (p *parser) parseInstanceSetting(s statement) {
	c, value := p.config, s.value()
	number := func(to func(int)) {
		n, err := strconv.Atoi(value)
		if err != nil || n < 1 || n > 255 {
			p.warn("(%s) %s '%s' must be between 1 & 255", c.Name, s.words[0], value)
			return
		}
		to(n)
	}
	switch s.words[0] {
	case "state":
		c.StartAsMaster = value == "MASTER"
		if !isOneOf(value, "MASTER BACKUP") {
			p.warn("(%s) unknown state '%s', defaulting to BACKUP", c.Name, value)
		}
	case "interface":
		c.Interface = value
	case "virtual_router_id":
		number(func(n int) { c.RouterID = n })
	case "priority":
		number(func(n int) { c.Priority = n })
	case "advert_int":
		if strings.Contains(value, ".") {
			p.reportIgnored(s)
			return
		}
		number(func(n int) { c.AdvertInterval = time.Duration(n) * time.Second })
	case "nopreempt", "preempt":
		c.NoPreempt = s.words[0] == "nopreempt"
	case "higher_prio_send_advert":
		c.HigherPrioSendAdvert = !isOneOf(value, "false off no")
	case "authentication":
		p.parseAuthentication(s.body)
	case "virtual_ipaddress":
		for _, address := range s.body {
			if c.VirtualIP != "" || len(address.words) > 1 && address.value() != "dev eth0" {
				p.reportIgnored(address)
			}
			if c.VirtualIP == "" {
				c.VirtualIP = address.words[0]
			}
		}
	case "track_script":
		for _, track := range s.body {
			p.parseTrackScript(track.words)
		}
	default:
		p.parseUnmodeledStatement(s)
	}
}

// addressOwnerPriority is the priority of the machine that owns the VIP, which nothing may lower (RFC 3768, 5.3.4).
const addressOwnerPriority = 255

// maxPasswordLength is the size of the authentication data in an advertisement (RFC 2338, 5.3.10).
const maxPasswordLength = 8

func (p *parser) parseAuthentication(settings []statement) {
	enabled, password := false, ""
	for _, s := range settings {
		switch {
		case s.words[0] == "auth_type" && s.value() == "PASS":
			enabled = true
		case s.words[0] == "auth_pass":
			password = strings.Trim(s.value(), `"`)
		default:
			p.parseUnmodeledStatement(s)
		}
	}
	if len(password) > maxPasswordLength {
		p.warn("Truncating auth_pass to %d characters", maxPasswordLength)
		password = password[:maxPasswordLength]
	}
	if enabled {
		p.config.Password = password
	}
}

// parseTrackScript parses a track_script line: a script name and an optional weight that overrides the script's own.
func (p *parser) parseTrackScript(words []string) {
	i := slices.IndexFunc(p.scripts, func(s Script) bool { return s.Name == words[0] && s.Command != "" })
	if i < 0 {
		p.warn("(%s) track script %s not found, ignoring...", p.config.Name, words[0])
		return
	}
	script := p.scripts[i]
	if len(words) > 1 {
		p.parseScriptSetting(&script, statement{words: words[1:]})
	}
	p.config.Scripts = append(p.config.Scripts, script)
}

// parseScript parses a vrrp_script block.
func (p *parser) parseScript(block statement) Script {
	script := Script{Name: block.words[1], Interval: time.Second, FailureThreshold: 1, SuccessThreshold: 1}
	user := cmp.Or(p.defaultScriptUser, "root")
	for _, s := range block.body {
		if s.words[0] == "user" && len(s.words) > 1 {
			user = s.words[1]
			continue
		}
		p.parseScriptSetting(&script, s)
	}
	if user != "root" {
		p.reportUnmodeled(fmt.Sprintf("keepalived runs the script %s as root instead of %s", script.Name, user),
			"a real keepalived discards the script unless that user exists")
	}
	return script
}

// parseCommand returns the first word of a script setting's value, which must be quoted to include arguments. It returns
// "" if that is not a valid command.
func (p *parser) parseCommand(value string) string {
	words, err := splitWords(value)
	if len(words) == 0 {
		words = []string{""}
	}
	args, commandErr := splitWords(words[0])
	if err := cmp.Or(err, commandErr); err != nil {
		p.warn("%v", err)
	}
	if len(args) == 0 {
		return ""
	}
	return words[0]
}

// splitWords splits text at white space outside quotes. Unlike in a shell, a backslash also escapes inside single quotes,
// and no other character is special (lib/parser.c, alloc_strvec_quoted_escaped).
func splitWords(text string) (words []string, err error) {
	var word []rune
	var quote rune
	inWord, escaped := false, false
	for _, r := range text {
		switch {
		case escaped:
			word, escaped = append(word, r), false
		case r == '\\':
			escaped = true
		case quote != 0 && r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		case quote == 0 && (r == ' ' || r == '\t'):
			if inWord {
				words = append(words, string(word))
			}
			word, inWord = nil, false
			continue
		default:
			word = append(word, r)
		}
		inWord = true
	}
	switch {
	case escaped:
		return nil, fmt.Errorf("Missing escape char at end: '%s'", text)
	case quote != 0:
		return nil, fmt.Errorf("String '%s': missing terminating %c", text, quote)
	case inWord:
		words = append(words, string(word))
	}
	return words, nil
}

// parseScriptSetting parses one setting of a script. For an invalid value it warns and keeps the default.
func (p *parser) parseScriptSetting(script *Script, s statement) {
	n, err := strconv.ParseInt(s.value(), 10, 32)
	valid := err == nil && n > 0
	switch key := s.words[0]; {
	case key == "script":
		script.Command = p.parseCommand(s.value())
	case key == "weight" && err == nil && n >= -253 && n <= 253:
		script.Weight = int(n)
	case key == "interval" && valid:
		script.Interval = time.Duration(n) * time.Second
	case key == "timeout" && valid:
		script.Timeout = time.Duration(n) * time.Second
	case key == "fall" && valid:
		script.FailureThreshold = int(n)
	case key == "rise" && valid:
		script.SuccessThreshold = int(n)
	case isOneOf(key, "weight interval timeout fall rise") && len(s.words) == 2 && !strings.Contains(s.value(), "."):
		p.warn("(%s): vrrp script %s value '%s' invalid - ignoring", script.Name, key, s.value())
	default:
		p.parseUnmodeledStatement(s)
	}
}
