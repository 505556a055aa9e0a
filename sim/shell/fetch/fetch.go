package fetch

import (
	"errors"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models curl (8) and wget (1.21) downloading published releases, and tar and sha256sum as far as those files need
// them. Leaves out: the rest of the internet.

type programCall = program.Call

// Programs returns the commands, in the order in which help lists them.
func Programs() []*program.Program {
	return []*program.Program{
		{Name: "curl", Usage: "curl [-s] [-k] [-L] [-i] [-O] [-m SECONDS] URL...",
			Help: "send a request to a pod, a Service or an API server; download the binaries of a release", Run: curl},
		{Name: "wget", Usage: "wget URL...", Help: "the same", Run: func(c *programCall) int {
			if c.Env.BusyBox {
				return busyboxWget(c)
			}
			return wget(c)
		}},
		{Name: "nslookup", Usage: "nslookup NAME [SERVER]", Help: "ask for the address of a name", Run: nslookup},
		{Name: "dig", Usage: "dig [@SERVER] NAME [+short] [+search] [+tcp]", Help: "the same, in more detail", Run: dig},
		{Name: "nsupdate", Usage: "nsupdate [FILE]", Run: nsupdate,
			Help: "change the addresses of a name: update add NAME TTL A ADDRESS, update delete NAME A ADDRESS, send"},
		{Name: "tar", Usage: "tar -c|-x|-t [-zv] -f FILE [-C DIR] [NAME...]", Help: "create and unpack archives", Run: tar},
		{Name: "sha256sum", Usage: "sha256sum [--check] [FILE...]", Help: "check a downloaded file", Run: sha256sum},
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

func sha256sum(c *programCall) int {
	f := pflag.NewFlagSet("sha256sum", pflag.ContinueOnError)
	check := f.BoolP("check", "c", false, "")
	if err := f.Parse(c.Args[1:]); err != nil {
		return c.Failf(1, "sha256sum: %v (or not modelled by ksim)", err)
	}
	sum := func(name string) string {
		content, err := c.Env.Machine.Disk().Read(c.Env.Path(name))
		if err != nil {
			c.Failf(0, "sha256sum: %s: No such file or directory", name)
			return ""
		}
		if _, made := content.(*hardware.LazyFileText); made {
			text, _ := c.Env.Machine.Disk().ReadFile(c.Env.Path(name)) // cannot fail: the file was just read
			content = hardware.FileBytes(text)
		}
		return sha256Digest(content)
	}
	status := 0
	if !*check {
		for _, name := range f.Args() {
			if found := sum(name); found != "" {
				c.Printf("%s  %s\n", found, name)
			} else {
				status = 1
			}
		}
		return status
	}
	text, ok := c.ReadInputs(f.Args())
	if !ok {
		return 1
	}
	wrong := 0
	for _, line := range program.SplitLines(text) {
		want, name, _ := strings.Cut(line, "  ")
		if found := sum(name); found == want {
			c.Printf("%s: OK\n", name)
		} else {
			detail := ""
			if found == "" {
				detail = " open or read"
			}
			c.Printf("%s: FAILED%s\n", name, detail)
			wrong++
		}
	}
	if wrong > 0 {
		plural := ""
		if wrong > 1 {
			plural = "s"
		}
		return c.Failf(1, "sha256sum: WARNING: %d computed checksum%s did NOT match", wrong, plural)
	}
	return 0
}
