package fetch

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/hardware"
)

func wget(c *programCall) int {
	f := pflag.NewFlagSet("wget", pflag.ContinueOnError)
	quiet, newer := f.BoolP("quiet", "q", false, ""), f.BoolP("timestamping", "N", false, "")
	https := f.Bool("https-only", false, "")
	f.Bool("show-progress", false, "")
	f.Bool("no-verbose", false, "")
	unchecked := f.Bool("no-check-certificate", false, "")
	output, dir := f.StringP("output-document", "O", "", ""), f.StringP("directory-prefix", "P", ".", "")
	limit := f.IntP("timeout", "T", 0, "")
	tries := f.IntP("tries", "t", 20, "")
	spider := f.Bool("spider", false, "")
	if err := f.Parse(c.Args[1:]); err != nil {
		return c.Refusef(2, "wget: %v (or not modelled by ksim)", err)
	}
	if f.NArg() == 0 {
		return c.Failf(1, "wget: missing URL\nUsage: wget [OPTION]... [URL]...")
	}
	status := 0
	logf := func(format string, args ...any) {
		if !*quiet {
			c.Failf(0, format, args...)
		}
	}
	for _, address := range f.Args() {
		if *https && strings.HasPrefix(address, "http:") {
			continue // --https-only skips plain HTTP URLs
		}
		now := c.Env.Machine.Clock().Now().UTC().Format("2006-01-02 15:04:05")
		u, err := parseURL(address)
		if err != nil {
			return c.Failf(1, "wget: bad address '%s'", address)
		}
		if at, inside := resolveClusterAddresses(c, u); inside {
			w := wgetRequest{logf: logf, output: *output, dir: *dir, tries: *tries, checkExistenceOnly: *spider,
				programCall: c, url: u, addresses: at, timeout: time.Duration(*limit) * time.Second, insecure: *unchecked,
				userAgent: "Wget/1.21.4"}
			logf("--%s--  %s", now, w.displayURL())
			status = max(status, w.run())
			continue
		}
		logf("--%s--  %s", now, address)
		a, _, err := download(c, address, true)
		switch {
		case err != nil:
			logf("Resolving %v (%v)... failed: Name or service not known.\nwget: unable to resolve host address ‘%v’", err, err,
				err)
			status = 4
			continue
		case a.status >= 400:
			logf("HTTP request sent, awaiting response... %d Not Found\nERROR %[1]d: Not Found.", a.status)
			status = 8
			continue
		}
		if *spider {
			logf("HTTP request sent, awaiting response... 200 OK\nLength: %d\nRemote file exists.\n", a.content.Size())
			continue
		}
		if *output == "-" {
			text, isText := a.content.(hardware.FileBytes)
			if !isText {
				return c.Refusef(1, "wget: writing a program or an archive to standard output is not modelled by ksim; use -O FILE")
			}
			c.Printf("%s", text)
			continue
		}
		to := path.Join(*dir, path.Base(address))
		if *output != "" {
			to = *output
		}
		for n, name := 1, to; c.Env.Machine.Disk().Exists(c.Env.PathOnMachine(to)) && !*newer && *output == ""; n++ {
			to = fmt.Sprintf("%s.%d", name, n)
		}
		size := a.content.Size()
		logf("HTTP request sent, awaiting response... 200 OK\nLength: %d\nSaving to: ‘%s’\n", size, to)
		if c.Env.IsExecutableInUse(c.Env.PathOnMachine(to)) {
			return c.Failf(3, "%s: Text file busy", to)
		}
		if err := c.Env.CheckWrite(to); err != nil {
			return c.Failf(3, "%s: %v", to, err)
		}
		if c.Env.Machine.Disk().Write(c.Env.PathOnMachine(to), a.content) != nil {
			return c.Failf(3, "%s: No space left on device", to)
		}
		logf("‘%s’ saved [%d/%[2]d]\n", to, size)
	}
	return status
}

// wgetRequest is a wget request to a server in the simulated cluster.
type wgetRequest struct {
	httpRequest
	logf               func(format string, args ...any)
	output, dir        string
	tries              int // the maximum number of attempts; 0 means unlimited
	checkExistenceOnly bool
}

// run sends the request, retrying as wget does, and returns the exit status.
func (w *wgetRequest) run() int {
	where := fmt.Sprintf("%s:%d", w.url.Hostname(), w.port())
	for n := 1; ; n++ {
		r, err := w.do()
		w.Env.ReportIfRefusal(err, "")
		failed := ""
		switch {
		case err == nil:
			w.logf("Connecting to %s... connected.", where)
			return w.save(r)
		case errors.Is(err, hardware.ErrRefused):
			w.logf("Connecting to %s... failed: Connection refused.", where)
			return 4
		case errors.Is(err, hardware.ErrUnreachable):
			w.logf("Connecting to %s... failed: No route to host.", where)
			return 4
		case errors.As(err, new(certificateProblem)):
			w.logf("Connecting to %s... connected.", where)
			return w.Failf(5, "ERROR: cannot verify %s's certificate, issued by ‘CN=kubernetes’:\n  Unable to locally verify "+
				"the issuer's authority.\nTo connect to %[1]s insecurely, use `--no-check-certificate'.", w.url.Hostname())
		case errors.As(err, new(tlsAlert)):
			return w.Failf(4, "OpenSSL: %v", err)
		case errors.Is(err, errNotTLS):
			return w.Failf(4, "OpenSSL: error:0A00010B:SSL routines::wrong version number\nUnable to establish SSL connection.")
		case errors.Is(err, hardware.ErrDialTimeout), errors.Is(err, sim.ErrTimeout):
			failed = "Connecting to " + where + "... failed: Connection timed out."
		default:
			failed = "Connecting to " + where + "... connected.\nHTTP request sent, awaiting response... No data received."
		}
		if n == w.tries {
			w.logf("%s\nGiving up.\n", failed)
			w.explainClusterIPTimeout(err)
			return 4
		}
		w.logf("%s\nRetrying.\n", failed)
		w.Proc.Sleep(min(time.Duration(n), 10) * time.Second)
	}
}

func (w *wgetRequest) save(r httpResponse) int {
	if r.status >= 400 {
		w.logf("HTTP request sent, awaiting response... %d %s\n%s ERROR %[1]d: %[2]s.\n", r.status, statusText(r.status),
			w.Env.Machine.Clock().Now().UTC().Format("2006-01-02 15:04:05"))
		return 8
	}
	kind := ""
	if r.contentType != "" {
		kind = " [" + strings.Split(r.contentType, ";")[0] + "]"
	}
	w.logf("HTTP request sent, awaiting response... 200 OK\nLength: %d%s", len(r.body), kind)
	r.warnUnknownImage(w.programCall)
	if w.checkExistenceOnly {
		w.logf("Remote file exists.\n")
		return 0
	}
	to := w.output
	if to == "" {
		to = path.Base(w.url.Path)
		if to == "." || to == "/" {
			to = "index.html"
		}
		to = path.Join(w.dir, to)
		for n, name := 1, to; w.Env.Machine.Disk().Exists(w.Env.PathOnMachine(to)); n++ {
			to = fmt.Sprintf("%s.%d", name, n)
		}
	}
	if to == "-" {
		w.logf("Saving to: ‘STDOUT’\n")
		w.Printf("%s", r.body)
		w.logf("\n%s - written to stdout [%d/%[2]d]\n", w.Env.Machine.Clock().Now().UTC().Format("2006-01-02 15:04:05"),
			len(r.body))
		return 0
	}
	if err := w.Env.CheckWrite(to); err != nil {
		return w.Failf(3, "%s: %v", to, err)
	}
	w.logf("Saving to: ‘%s’\n", to)
	if w.Env.Machine.Disk().WriteFile(w.Env.PathOnMachine(to), []byte(r.body)) != nil {
		return w.Failf(3, "%s: No space left on device", to)
	}
	w.logf("‘%s’ saved [%d/%[2]d]\n", to, len(r.body))
	return 0
}
