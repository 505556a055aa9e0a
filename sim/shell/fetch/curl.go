package fetch

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/shell/kubectl"
)

// curlRun holds the options and exit status of one curl invocation.
type curlRun struct {
	*programCall
	key                                                                     *string
	followRedirects, silent, failOnHTTPError, showErrors, insecure, verbose *bool
	headOnly, includeHeaders                                                *bool
	writeOut, caCert, cert, method                                          *string
	connectTimeout, maxTime                                                 time.Duration // 0 means no timeout
	headers                                                                 *[]string
	outputs                                                                 []string // for each URL, the file given with -o, or remoteNameSentinel for -O
	lastWriteOut                                                            string   // the text of -w for the last request
	retries                                                                 *int
	failedTransiently                                                       bool // the last request timed out, or got a status for which --retry tries again
	dataOptions                                                             []dataOption
	body                                                                    requestBody
	exitStatus                                                              int
}

// remoteNameSentinel is the placeholder for -O in curlRun.outputs. It is not a valid file name.
const remoteNameSentinel = "\x00"

func curl(c *programCall) int {
	f := pflag.NewFlagSet("curl", pflag.ContinueOnError)
	x := &curlRun{programCall: c}
	x.followRedirects = f.BoolP("location", "L", false, "")
	x.silent = f.BoolP("silent", "s", false, "")
	x.failOnHTTPError = f.BoolP("fail", "f", false, "")
	x.showErrors, x.insecure = f.BoolP("show-error", "S", false, ""), f.BoolP("insecure", "k", false, "")
	x.verbose = f.BoolP("verbose", "v", false, "")
	x.headOnly = f.BoolP("head", "I", false, "")
	x.includeHeaders = f.BoolP("include", "i", false, "")
	addOutput := func(file string) error {
		x.outputs = append(x.outputs, file)
		return nil
	}
	f.FuncP("output", "o", "", addOutput)
	f.BoolFuncP("remote-name", "O", "", func(string) error { return addOutput(remoteNameSentinel) })
	x.writeOut, x.method = f.StringP("write-out", "w", "", ""), f.StringP("request", "X", "", "")
	x.addDataFlags(f)
	x.caCert, x.cert = f.String("cacert", "", ""), f.StringP("cert", "E", "", "")
	connectTimeout, maxTime := f.String("connect-timeout", "0", ""), f.StringP("max-time", "m", "0", "")
	x.headers = f.StringArrayP("header", "H", nil, "")
	x.key = f.String("key", "", "")
	for _, name := range []string{"http1.1", "http2", "compressed"} {
		f.Bool(name, false, "")
	}
	f.BoolP("ipv4", "4", false, "")
	f.BoolP("no-buffer", "N", false, "")
	f.BoolP("progress-bar", "#", false, "")
	f.StringP("user-agent", "A", "", "")
	x.retries = f.Int("retry", 0, "")
	if err := f.Parse(c.Args[1:]); err != nil {
		return c.Refusef(2, "curl: %v (or not modelled by ksim)", err)
	}
	var err error
	if x.connectTimeout, err = parseCurlTimeout(*connectTimeout); err != nil {
		return c.Failf(2, "curl: option --connect-timeout: %v", err)
	}
	if x.maxTime, err = parseCurlTimeout(*maxTime); err != nil {
		return c.Failf(2, "curl: option -m: %v", err)
	}
	if slices.Contains(x.outputs, "") {
		return c.Failf(2, "curl: option -o: is badly used here")
	}
	if f.NArg() == 0 {
		return c.Failf(2, "curl: (2) no URL specified\ncurl: try 'curl --help' or 'curl --manual' for more information")
	}
	if err := x.readBody(); err != nil {
		return c.Failf(26, "curl: %v", err)
	}
	for i, address := range f.Args() {
		u, err := parseURL(address)
		if err != nil {
			x.reportError(3, "URL rejected: Malformed input to a URL function")
			continue
		}
		to := ""
		if i < len(x.outputs) {
			to = x.outputs[i]
		}
		if to == remoteNameSentinel {
			to = path.Base(u.Path)
		}
		if at, inside := resolveClusterAddresses(c, u); inside {
			x.getFromClusterWithRetries(u, at, to)
		} else if x.body.method != "" {
			return x.refuseMethod()
		} else {
			x.getFromInternet(address, to)
		}
		if x.lastWriteOut != "" { // with --retry, the -w text is printed only for the last attempt
			x.Printf("%s", x.lastWriteOut)
			x.lastWriteOut = ""
		}
	}
	return x.exitStatus
}

// parseCurlTimeout parses a number of seconds. It returns 0, which means no timeout, for one that is longer than any run.
func parseCurlTimeout(text string) (time.Duration, error) {
	const longerThanAnyRun = 3650 * 24 * time.Hour
	seconds, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil || math.IsNaN(seconds):
		return 0, errors.New("expected a proper numerical parameter")
	case seconds < 0:
		return 0, errors.New("expected a positive numerical parameter")
	case seconds > math.MaxInt64/1000:
		return 0, errors.New("too large number")
	case seconds > longerThanAnyRun.Seconds():
		return 0, nil
	}
	return time.Duration(math.Round(seconds * float64(time.Second))), nil // float: a single multiplication, which rounds the same way on all CPUs
}

func (c *curlRun) refuseMethod() int {
	return c.Refusef(2, "curl: the method %s is not modelled for this URL: %v", c.body.method, kubectl.ErrWriteNotModeled)
}

// reportError prints a curl error message for a URL and sets the exit status to code.
func (c *curlRun) reportError(code int, format string, args ...any) {
	c.exitStatus = code
	if !*c.silent || *c.showErrors {
		c.Failf(0, "curl: (%d) %s", code, fmt.Sprintf(format, args...))
	}
}

// maxRetryDelay limits the pause of --retry, which starts at one second and doubles (curl(1)).
const maxRetryDelay = 10 * time.Minute

// getFromClusterWithRetries is like getFromCluster, but repeats a request that fails transiently as often as --retry says.
func (c *curlRun) getFromClusterWithRetries(u *url.URL, addresses []string, to string) {
	earlierStatus := c.exitStatus
	c.getFromCluster(u, addresses, to)
	for left, delay := *c.retries, time.Second; left > 0 && c.failedTransiently; left, delay = left-1, min(2*delay, maxRetryDelay) {
		c.Proc.Sleep(delay)
		c.exitStatus = earlierStatus
		c.getFromCluster(u, addresses, to)
	}
}

// getFromCluster requests a URL from a server in the simulated cluster.
func (c *curlRun) getFromCluster(u *url.URL, addresses []string, to string) {
	c.failedTransiently = false
	a := httpRequest{programCall: c.programCall, url: u, addresses: addresses, insecure: *c.insecure, cert: *c.cert, userAgent: "curl/8.5.0"}
	a.body, a.keyFile = c.body, *c.key
	if addresses[0] == "localhost" { // curl does not look up this name, not even in /etc/hosts
		a.addresses = []string{"127.0.0.1"}
	}
	a.connectTimeout, a.timeout = c.connectTimeout, c.maxTime
	if *c.caCert != "" {
		text, err := c.Env.Machine.Disk().ReadFile(c.Env.PathOnMachine(*c.caCert))
		if err == nil {
			a.rootCAs, err = hardware.ParseCertificates(text)
		}
		if err != nil {
			c.reportError(77, "error setting certificate file: %s", *c.caCert)
			return
		}
	}
	for _, header := range *c.headers {
		if name, value, _ := strings.Cut(header, ":"); strings.EqualFold(name, "Authorization") {
			a.token = strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(value), "Bearer"))
		}
	}
	host, port := u.Hostname(), a.port()
	began := c.Proc.Now()
	r, err := a.do()
	if errors.Is(err, kubectl.ErrWriteNotModeled) {
		c.exitStatus = c.refuseMethod()
		return
	}
	c.Env.ReportIfRefusal(err, "")
	took := c.Proc.Now().Sub(began)
	if *c.verbose && err == nil {
		c.Failf(0, "* Connected to %s (%s) port %d\n> %s %s HTTP/1.1\n> Host: %s\n> User-Agent: %s\n> Accept: */*\n> \n"+
			"< %s", host, host, port, cmp.Or(c.body.method, "GET"), max(u.RequestURI(), "/"), u.Host, a.userAgent,
			strings.ReplaceAll(strings.TrimSuffix(r.header(c.Env.Machine.Clock().Now()), "\r\n"), "\r\n", "\n< "))
	}
	if err != nil {
		c.reportRequestError(err, host, port, took, a.timeout > 0 && took >= a.timeout)
		c.failedTransiently = c.exitStatus == 28
		a.explainClusterIPTimeout(err)
		c.prepareWriteOut(httpResponse{}, u, took)
		return
	}
	body := r.body
	if *c.headOnly || *c.method == "HEAD" {
		body = ""
	}
	if *c.includeHeaders || *c.headOnly {
		body = r.header(c.Env.Machine.Clock().Now()) + body
	}
	c.failedTransiently = slices.Contains([]int{408, 429, 500, 502, 503, 504}, r.status)
	r.warnUnknownImage(c.programCall)
	if *c.failOnHTTPError && r.status >= 400 {
		c.reportError(22, "The requested URL returned error: %d", r.status)
	} else {
		c.writeBody(hardware.FileBytes(body), to, took)
	}
	c.prepareWriteOut(r, u, took)
}

// reportRequestError translates a failed request into curl's error message and exit status.
func (c *curlRun) reportRequestError(err error, host string, port int, took time.Duration, late bool) {
	failed := fmt.Sprintf("Failed to connect to %s port %d after %d ms: ", host, port, took.Milliseconds())
	switch {
	case late:
		c.reportError(28, "Connection timed out after %d milliseconds", took.Milliseconds())
	case errors.Is(err, hardware.ErrDialTimeout) && c.connectTimeout != 0:
		c.reportError(28, "%sTimeout was reached", failed)
	case errors.Is(err, hardware.ErrDialTimeout):
		c.reportError(28, "%sCouldn't connect to server", failed)
	case errors.Is(err, hardware.ErrRefused), errors.Is(err, hardware.ErrUnreachable):
		c.reportError(7, "%sCouldn't connect to server", failed)
	case errors.Is(err, errNotTLS):
		c.reportError(35, "OpenSSL/3.0.13: error:0A00010B:SSL routines::wrong version number")
	case errors.As(err, new(certificateProblem)):
		c.reportError(60, "%v\nMore details here: https://curl.se/docs/sslcerts.html\n\ncurl failed to "+
			"verify the legitimacy of the server and therefore could not\nestablish a secure connection to it. To learn more "+
			"about this situation and\nhow to fix it, please visit the web page mentioned above.", err)
	case errors.As(err, new(tlsAlert)):
		c.reportError(56, "OpenSSL SSL_read: OpenSSL/3.0.13: %v, errno 0", err)
	case errors.Is(err, hardware.ErrReset):
		c.reportError(56, "Recv failure: Connection reset by peer")
	case errors.Is(err, hardware.ErrClosed), errors.Is(err, hardware.ErrConnectionLost), errors.Is(err, sim.ErrTimeout):
		c.reportError(52, "Empty reply from server")
	default:
		c.reportError(58, "%v", err)
	}
}

// prepareWriteOut sets c.lastWriteOut to the -w format with its variables expanded.
func (c *curlRun) prepareWriteOut(r httpResponse, u *url.URL, took time.Duration) {
	if *c.writeOut == "" {
		return
	}
	seconds := fmt.Sprintf("%.6f", took.Seconds())
	text := strings.NewReplacer(`\n`, "\n", `\t`, "\t", "%{http_code}", fmt.Sprintf("%03d", r.status),
		"%{response_code}", fmt.Sprintf("%03d", r.status), "%{time_total}", seconds, "%{time_connect}", seconds,
		"%{time_starttransfer}", seconds, "%{size_download}", fmt.Sprint(len(r.body)), "%{url_effective}", u.String(),
		"%{remote_ip}", u.Hostname(), "%{content_type}", r.contentType, "%{exitcode}", fmt.Sprint(c.exitStatus)).Replace(*c.writeOut)
	if _, rest, found := strings.Cut(text, "%{"); found {
		name, _, _ := strings.Cut(rest, "}")
		c.Env.Machine.ReportUnmodeled("curl -w prints %{"+name+"} as it is", "the real curl prints the value of each variable that it knows")
	}
	c.lastWriteOut = text
}

// getFromInternet downloads a URL from the simulated internet.
func (c *curlRun) getFromInternet(address, to string) {
	if *c.headOnly || *c.includeHeaders {
		c.exitStatus = c.Refusef(2, "curl: -I and -i are not modelled by ksim for URLs outside the cluster")
		return
	}
	a, took, err := download(c.programCall, address, *c.followRedirects)
	switch {
	case err != nil:
		c.reportError(6, "Could not resolve host: %v", err)
	case *c.failOnHTTPError && a.status >= 400:
		c.reportError(22, "The requested URL returned error: %d", a.status)
	default:
		c.writeBody(a.content, to, took)
		c.prepareWriteOut(httpResponse{status: a.status}, &url.URL{Path: address}, took)
	}
}

// writeBody writes a response body to a file or to standard output.
func (c *curlRun) writeBody(content hardware.FileContent, to string, took time.Duration) {
	if to == "" || to == "-" {
		text, ok := content.(hardware.FileBytes)
		if !ok {
			c.exitStatus = c.Failf(23, "Warning: Binary output can mess up your terminal. Use \"--output -\" to tell curl to "+
				"output it to \nWarning: your terminal anyway, or consider \"--output <FILE>\" to save to a file.")
			return
		}
		c.Printf("%s", text)
		return
	}
	if !*c.silent {
		c.Failf(0, "%s", progressMeter(content.Size(), took))
	}
	switch full := c.Env.PathOnMachine(to); {
	case full == "/dev/null":
	case c.Env.IsExecutableInUse(full):
		c.Failf(0, "Warning: Failed to open the file %s: Text file busy", to)
		c.reportError(23, "Failure writing output to destination")
	case !c.Env.IsDir(path.Dir(full)) || c.Env.CheckWrite(to) != nil || c.Env.Machine.Disk().Write(full, content) != nil:
		c.reportError(23, "Failure writing output to destination")
	}
}

// progressMeter returns the final state of curl's progress meter.
func progressMeter(size int64, took time.Duration) string {
	short := func(n int64) string {
		if n < 100_000 {
			return fmt.Sprintf("%5d", n)
		}
		return fmt.Sprintf("%2d.%dM", n>>20, n*10>>20%10)
	}
	clock := "--:--:--"
	if seconds := int(took.Seconds()); seconds > 0 {
		clock = fmt.Sprintf("%2d:%02d:%02d", seconds/3600, seconds/60%60, seconds%60)
	}
	speed := short(size * int64(time.Second) / max(int64(took), 1))
	return fmt.Sprintf("  %% Total    %% Received %% Xferd  Average Speed   Time    Time     Time  Current\n"+
		"                                 Dload  Upload   Total   Spent    Left  Speed\n"+
		"100 %s  100 %[1]s    0     0  %[2]s      0 %[3]s %[3]s --:--:-- %[2]s", short(size), speed, clock)
}
