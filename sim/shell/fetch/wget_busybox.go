package fetch

import (
	"cmp"
	"errors"
	"path"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/hardware"
)

// busyboxWget implements BusyBox's wget (1.36, networking/wget.c), which makes one attempt and exits with status 1 on
// any error.
func busyboxWget(c *programCall) int {
	f := pflag.NewFlagSet("wget", pflag.ContinueOnError)
	quiet := f.BoolP("quiet", "q", false, "")
	spider := f.Bool("spider", false, "")
	headers := f.BoolP("server-response", "S", false, "")
	f.BoolP("continue", "c", false, "")
	unchecked := f.Bool("no-check-certificate", false, "")
	output, dir := f.StringP("output-document", "O", "", ""), f.StringP("directory-prefix", "P", ".", "")
	limit := f.IntP("timeout", "T", 0, "")
	f.IntP("tries", "t", 1, "")
	if err := f.Parse(c.Args[1:]); err != nil || f.NArg() != 1 {
		return c.Failf(1, "Usage: wget [-cqS] [--spider] [-O FILE] [-P DIR] [-T SEC] URL")
	}
	u, err := parseURL(f.Arg(0))
	if err != nil {
		return c.Failf(1, "wget: bad address '%s'", f.Arg(0))
	}
	addresses, inside := resolveClusterAddresses(c, u)
	if !inside {
		if _, _, err := download(c, f.Arg(0), true); err != nil {
			return c.Failf(1, "wget: bad address '%s'", u.Host)
		}
		return wget(c) // downloads from the internet reuse the GNU implementation
	}
	at := addresses[0] // BusyBox tries only the first address
	a := httpRequest{programCall: c, url: u, addresses: []string{at}, timeout: time.Duration(*limit) * time.Second, insecure: true,
		userAgent: "Wget"}
	logf := func(format string, args ...any) {
		if !*quiet {
			c.Failf(0, format, args...)
		}
	}
	logf("Connecting to %s (%s:%d)", u.Host, at, a.port())
	if u.Scheme == "https" && !*unchecked {
		logf("wget: note: TLS certificate validation not implemented")
	}
	r, err := a.do()
	c.Env.ReportIfRefusal(err, "")
	if err == nil && *headers {
		head := strings.TrimSuffix(r.header(c.Env.Machine.Clock().Now()), "\r\n")
		c.Failf(0, "  %s", strings.ReplaceAll(head, "\r\n", "\n  "))
	}
	switch {
	case errors.Is(err, hardware.ErrRefused):
		return c.Failf(1, "wget: can't connect to remote host (%s): Connection refused", at)
	case errors.Is(err, hardware.ErrUnreachable):
		return c.Failf(1, "wget: can't connect to remote host (%s): No route to host", at)
	case errors.Is(err, sim.ErrTimeout), errors.Is(err, hardware.ErrDialTimeout) && *limit > 0:
		return c.Failf(1, "wget: download timed out")
	case errors.Is(err, hardware.ErrDialTimeout):
		return c.Failf(1, "wget: can't connect to remote host (%s): Connection timed out", at)
	case err != nil:
		return c.Failf(1, "wget: error getting response: Connection reset by peer")
	case r.status >= 400:
		return c.Failf(1, "wget: server returned error: HTTP/1.1 %d %s", r.status, statusText(r.status))
	}
	r.warnUnknownImage(c)
	if *spider {
		logf("remote file exists")
		return 0
	}
	return saveBusyboxWgetBody(c, r.body, *output, path.Join(*dir, path.Base("/"+u.Path)), logf)
}

// saveBusyboxWgetBody writes a response body to outputFlag, the value of -O ("-" is standard output). If that is empty, it writes to
// the path given by to, which must not exist yet.
func saveBusyboxWgetBody(c *programCall, text, outputFlag, to string, logf func(string, ...any)) int {
	if path.Base(to) == "/" || path.Base(to) == "." {
		to = path.Join(path.Dir(to), "index.html")
	}
	disk := c.Env.Machine.Disk()
	to = cmp.Or(outputFlag, to)
	switch {
	case to == "-":
		logf("writing to stdout")
		c.Printf("%s", text)
	case outputFlag == "" && disk.Exists(c.Env.PathOnMachine(to)):
		return c.Failf(1, "wget: can't open '%s': File exists", to)
	case c.Env.CheckWrite(to) != nil:
		return c.Failf(1, "wget: can't open '%s': %v", to, c.Env.CheckWrite(to))
	case disk.WriteFile(c.Env.PathOnMachine(to), []byte(text)) != nil:
		return c.Failf(1, "wget: write error: No space left on device")
	default:
		logf("saving to '%s'\n'%[1]s' saved", to)
	}
	return 0
}
