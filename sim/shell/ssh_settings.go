package shell

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// harmlessSSHKeywords are the ssh_config(5) keywords that ksim can safely ignore, because every simulated machine accepts every login.
const harmlessSSHKeywords = `addkeystoagent addressfamily batchmode casignaturealgorithms certificatefile
	challengeresponseauthentication checkhostip ciphers clearallforwardings compression controlmaster
	controlpath controlpersist enableescapecommandline enablesshkeysign escapechar exitonforwardfailure
	fingerprinthash forwardagent forwardx11 forwardx11timeout forwardx11trusted gatewayports
	globalknownhostsfile gssapiauthentication gssapidelegatecredentials hashknownhosts
	hostbasedacceptedalgorithms hostbasedauthentication hostkeyalgorithms hostkeyalias identitiesonly
	identityagent identityfile ipqos kbdinteractiveauthentication kbdinteractivedevices kexalgorithms
	loglevel macs nohostauthenticationforlocalhost numberofpasswordprompts passwordauthentication
	preferredauthentications protocol pubkeyacceptedalgorithms pubkeyacceptedkeytypes pubkeyauthentication
	rekeylimit requesttty requiredrsasize serveralivecountmax serveraliveinterval stricthostkeychecking
	syslogfacility tcpkeepalive updatehostkeys user userknownhostsfile verifyhostkeydns visualhostkey
	xauthlocation ignoreunknown cipher compressionlevel keepalive rhostsrsaauthentication rsaauthentication useprivilegedport useroaming`

// unmodeledSSHKeywords are the ssh_config(5) keywords that can affect a real ssh but have no effect in ksim. Using one emits a notice.
const unmodeledSSHKeywords = `bindaddress bindinterface canonicaldomains canonicalizefallbacklocal canonicalizehostname
	canonicalizemaxdots canonicalizepermittedcnames channeltimeout connectionattempts dynamicforward
	forkafterauthentication gssapiclientidentity gssapikexalgorithms gssapikeyexchange
	gssapirenewalforcesrekey gssapiserveridentity gssapitrustdns knownhostscommand
	localcommand localforward logverbose obscurekeystroketiming permitlocalcommand permitremoteopen
	pkcs11provider proxyusefdpass remotecommand remoteforward revokedhostkeys securitykeyprovider sendenv
	sessiontype setenv stdinnull streamlocalbindmask streamlocalbindunlink tag tunnel tunneldevice`

// yesNoSSHKeywords are the harmless keywords that take only yes, no, true or false.
const yesNoSSHKeywords = `batchmode challengeresponseauthentication checkhostip clearallforwardings enableescapecommandline
	enablesshkeysign exitonforwardfailure forwardx11 forwardx11trusted gatewayports gssapiauthentication gssapidelegatecredentials
	hashknownhosts hostbasedauthentication identitiesonly kbdinteractiveauthentication keepalive nohostauthenticationforlocalhost
	passwordauthentication tcpkeepalive visualhostkey`

// sshChoicesByKeyword maps the harmlessSSHKeywords that take a fixed set of values to those values (checked against OpenSSH 9.2). It omits
// yesNoSSHKeywords.
var sshChoicesByKeyword = map[string]string{
	"addressfamily":         "any inet inet6",
	"compression":           "yes no",
	"controlmaster":         "yes no true false ask auto autoask",
	"loglevel":              "quiet silent fatal error info verbose debug debug1 debug2 debug3",
	"pubkeyauthentication":  "yes no true false unbound host-bound",
	"requesttty":            "yes no true false auto force",
	"stricthostkeychecking": "yes no true false ask off accept-new",
	"updatehostkeys":        "yes no true false ask",
	"verifyhostkeydns":      "yes no true false ask",
}

// isInvalidSSHChoice reports whether keyword takes a fixed set of values that does not include value. keyword must be in lower case.
func isInvalidSSHChoice(keyword, value string) bool {
	choices := sshChoicesByKeyword[keyword]
	if slices.Contains(strings.Fields(yesNoSSHKeywords), keyword) {
		choices = "yes no true false"
	}
	return choices != "" && !slices.Contains(strings.Fields(choices), strings.ToLower(strings.Trim(value, `"'`)))
}

// applySSHSettings validates the values of ssh's -o option and returns the connection timeout. It refuses settings that would redirect the
// connection.
func applySSHSettings(m *hardware.Machine, settings []string) (time.Duration, error) {
	timeout := synRetryTimeout
	for _, setting := range slices.Backward(settings) { // the first value of a keyword wins
		words := strings.Fields(strings.Replace(setting, "=", " ", 1))
		if len(words) == 0 {
			continue
		}
		keyword := strings.ToLower(words[0])
		switch {
		case len(words) == 1:
			return 0, fmt.Errorf("command-line line 0: no argument after keyword %q", keyword)
		case keyword == "loglevel" && isInvalidSSHChoice(keyword, words[1]):
			return 0, fmt.Errorf("command-line line 0: unsupported log level '%s'", words[1])
		case isInvalidSSHChoice(keyword, words[1]):
			return 0, fmt.Errorf("command-line line 0: unsupported option %q.", words[1])
		case keyword == "port" && words[1] == "22", slices.Contains(strings.Fields(harmlessSSHKeywords), keyword):
		case slices.Contains(strings.Fields(unmodeledSSHKeywords), keyword):
			m.ReportUnmodeled("ssh -o "+words[0]+" has no effect", "the real ssh applies it")
		case keyword == "connecttimeout":
			limit, err := time.ParseDuration(words[1])
			if err != nil {
				limit, err = time.ParseDuration(words[1] + "s")
			}
			if err != nil || limit < 0 || limit%time.Second != 0 {
				return 0, sim.Refusalf("ssh: the option %s is invalid or not modelled by ksim; give a number of seconds", setting)
			}
			timeout = synRetryTimeout
			if limit > 0 {
				timeout = min(limit, synRetryTimeout)
			}
		case (keyword == "proxyjump" || keyword == "proxycommand") && words[1] == "none":
		case slices.Contains([]string{"port", "hostname", "proxyjump", "proxycommand"}, keyword):
			return 0, sim.Refusalf("ssh: the option %s is not modelled by ksim", setting)
		case slices.ContainsFunc(settings, func(other string) bool { return ignoresSSHKeyword(other, keyword) }):
		default:
			return 0, fmt.Errorf("command-line: line 0: Bad configuration option: %s", keyword)
		}
	}
	return timeout, nil
}

// ignoresSSHKeyword reports whether setting is an IgnoreUnknown option with a pattern that matches keyword. keyword must be in lower case.
func ignoresSSHKeyword(setting, keyword string) bool {
	words := strings.FieldsFunc(strings.ToLower(setting), func(r rune) bool { return strings.ContainsRune("= ,", r) })
	return len(words) > 0 && words[0] == "ignoreunknown" && slices.ContainsFunc(words[1:], func(pattern string) bool {
		matches, _ := path.Match(pattern, keyword) // an invalid pattern matches nothing
		return matches
	})
}

// reportSSHConfigFiles gives a notice for each setting in the configuration files of ssh that could change a connection to host.
func reportSSHConfigFiles(env *program.Environment, host string) {
	for _, file := range []string{program.HomeDir + "/.ssh/config", "/etc/ssh/ssh_config"} {
		appliesToHost := true
		for line := range strings.Lines(env.Machine.Disk().ReadText(env.PathOnMachine(file))) {
			words := strings.Fields(strings.Replace(line, "=", " ", 1))
			if len(words) < 2 || strings.HasPrefix(words[0], "#") {
				continue
			}
			switch keyword := strings.ToLower(words[0]); {
			case keyword == "host":
				appliesToHost = slices.ContainsFunc(words[1:], func(pattern string) bool { return program.MatchGlob(pattern, host) })
			case keyword == "port" && words[1] == "22", slices.Contains(strings.Fields(harmlessSSHKeywords), keyword):
			case appliesToHost || keyword == "match":
				env.Machine.ReportUnmodeled(words[0]+" in "+file+" has no effect", "the real ssh applies it")
			}
		}
	}
}
