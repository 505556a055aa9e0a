package keepalived

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/pflag"
)

// The options of keepalived 2.2.7, each as its long name, a comma and its letter. Those that take a value end in "=".
const (
	harmlessOptions = "dont-fork,n vrrp,P log-console,l log-detail,D log-facility,S= no-syslog,G dump-conf,d no_bfd,B umask,u= " +
		"pid,p= vrrp_pid,r= checkers_pid,c= bfd_pid,b= core-dump,m address-monitoring,a dont-respawn,R all-config,e"
	unmodeledOptions = "check,C all, release-vips,X dont-release-vrrp,V dont-release-ipvs,I genhash,T snmp,x snmp-agent-socket,A= " +
		"namespace,s= core-dump-pattern,M= config-id,i= signum,= config-test,t version,v help,h"
)

// parseArguments returns the path of the configuration file. It calls notice for the options that are not modeled.
func parseArguments(argv []string, notice func(what, realEffect string)) (path string, err error) {
	f := pflag.NewFlagSet("keepalived", pflag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVarP(&path, "use-file", "f", ConfigPath, "")
	isUnmodeled := map[string]bool{}
	for option := range strings.FieldsSeq(harmlessOptions + " " + unmodeledOptions) {
		names, takesValue := strings.CutSuffix(option, "=")
		name, letter, _ := strings.Cut(names, ",")
		isUnmodeled[name] = isOneOf(option, unmodeledOptions)
		f.StringP(name, letter, "", "")
		if !takesValue {
			f.Lookup(name).NoOptDefVal = "true"
		}
	}
	if err := f.Parse(argv); err != nil {
		if option, unknown := strings.CutPrefix(err.Error(), "unknown flag: "); unknown {
			return "", fmt.Errorf("Unknown option %s", option)
		}
		return "", err
	}
	if f.NArg() > 0 {
		return "", fmt.Errorf("Unexpected argument(s): %s", strings.Join(f.Args(), " "))
	}
	f.Visit(func(option *pflag.Flag) {
		if isUnmodeled[option.Name] {
			notice("keepalived --"+option.Name+" has no effect", "a real keepalived obeys it")
		}
	})
	return path, nil
}
