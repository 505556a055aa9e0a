package fetch

import (
	"errors"
	"net/url"
	"strings"
	"time"

	"ksim/sim/userland/program"
)

// Models curl (8) and wget (1.21) downloading published releases, and tar as far as those files need
// it. Leaves out: the rest of the internet.

type programCall = program.Call

// Programs returns the commands, in the order in which help lists them.
func Programs() []*program.Program {
	return []*program.Program{
		{Name: "curl", Usage: "curl [-s] [-k] [-L] [-i] [-O] [-m SECONDS] [-X METHOD] [-d DATA] URL...",
			Help: "send a request to a pod, a Service or an API server; download the binaries of a release", Run: curl},
		{Name: "wget", Usage: "wget URL...", Help: "the same", Run: func(c *programCall) int {
			if c.Env.UsesBusyBox {
				return busyboxWget(c)
			}
			return wget(c)
		}},
		{Name: "nslookup", Usage: "nslookup NAME [SERVER]", Help: "ask for the address of a name", Run: nslookup},
		{Name: "dig", Usage: "dig [@SERVER] NAME [+short] [+search] [+tcp]", Help: "the same, in more detail", Run: dig},
		{Name: "nsupdate", Usage: "nsupdate [FILE]", Run: nsupdate,
			Help: "change the addresses of a name: update add NAME TTL A ADDRESS, update delete NAME A ADDRESS, send"},
		{Name: "tar", Usage: "tar -c|-x|-t [-zv] -f FILE [-C DIR] [NAME...]", Help: "create and unpack archives", Run: tar},
		{Name: "gzip", Usage: "gzip [-d] [-c] [-k] [-f] [-t] [FILE...]", Help: "compress files", Run: runGzip},
		{Name: "gunzip", Usage: "gunzip ...", Help: "the same as gzip -d", Run: runGzip},
		{Name: "zcat", Usage: "zcat ...", Help: "the same as gzip -dc", Run: runGzip},
		{Name: "getent", Usage: "getent hosts|ahosts [NAME...]", Help: "look up a name as programs do", Run: getent},
	}
}

// downloadBandwidth is a machine's internet bandwidth in bytes per second. An estimate of about 300 Mbit/s; not
// measured.
const downloadBandwidth = 40_000_000

// parseURL parses a URL. Like curl and wget, it assumes http if there is no scheme.
func parseURL(address string) (*url.URL, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	return url.Parse(address)
}

// download fetches a URL from the simulated internet, following redirects if follow is true, and sleeps for the
// transfer time. It returns an error if the host is unknown.
func download(c *programCall, address string, follow bool) (a internetResponse, took time.Duration, err error) {
	for range 10 {
		parsed, err := parseURL(address)
		if err != nil {
			return a, 0, err
		}
		var known bool
		a, known = fetchReleaseURL(parsed)
		if !known {
			ReportIfOutsideSimulation(c, parsed.Hostname())
			return a, 0, errors.New(parsed.Hostname())
		}
		if a.location == "" || !follow {
			break
		}
		address = a.location
	}
	// the 200ms accounts for a few round trips
	took = 200*time.Millisecond + time.Duration(a.content.Size())*time.Second/downloadBandwidth
	c.Proc.Sleep(took)
	return a, took, nil
}
